/** A store and its clients on nodes with little memory for packets. */
import { expect, it } from 'vitest'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { World } from '../../src/entry/sim.ts'
import { routerConfig, storeConfig, text } from './site.ts'

/** A block each would be more than an arena of 8 MiB has. */
const WATCHES = 6_000
const TOO_MANY = 5

it.each([1, 6])(
  'six thousand watches wait, of %i clients, and everything else goes on',
  async connections => {
    const failures: string[] = []
    const onEvent = (_: string, { level, text }: { level: string; text: string }): void => {
      if (level === 'error') failures.push(text)
    }
    const world = new World({ seed: 3, onEvent })
    await world.start(storeConfig(1, { watches: WATCHES }))
    const router = await world.start(routerConfig(1))
    const clients: StoreClient[] = []
    while (clients.length < connections)
      clients.push(await world.until(connectStore(router, { address: '10.0.1.2' })))
    const hear = async (client: StoreClient): Promise<string | null> => {
      for await (const { changes } of client.watch('k', 2n)) return text(changes[0]!.now.value)
      return null
    }
    const watches = Array.from({ length: WATCHES }, (_, i) => hear(clients[i % connections]!))
    await world.run(5_000)
    for (let more = 0; more < TOO_MANY; more++)
      await expect(world.until(hear(clients[0]!))).rejects.toMatchObject({ reason: 'watches-limit' })
    await world.until(clients[0]!.put('other', 'x'), 5_000)
    expect(text((await world.until(clients.at(-1)!.get('other'), 5_000))?.value)).toBe('x')
    await world.until(clients[0]!.put('k', 'heard'), 5_000)
    expect(new Set(await world.until(Promise.all(watches), 60_000))).toEqual(new Set(['heard']))
    expect(failures).toEqual([])
    for (const client of clients) await world.until(client.close())
    await world.end()
  },
)
