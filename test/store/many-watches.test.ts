/** Ten thousand who watch one key of a store that three nodes have. */
import { expect, it } from 'vitest'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, text } from './site.ts'

const CONNECTIONS = 10
const WATCHES = 1_000
const CHANGES = 6
/** As nodes have it by default. */
const ARENA_BYTES = 64 * 1024 * 1024

it('each hears of each change once, in order, also when the leader dies between them', async () => {
  const world = new World({ seed: 3 })
  const config = (member: number) => ({
    ...memberConfig(member, { limits: { watches: 2 * CONNECTIONS * WATCHES } }),
    arena: { size: ARENA_BYTES },
  })
  for (const member of [1, 2, 3]) await world.start(config(member))
  const router = await world.start({ ...routerConfig(3), arena: { size: ARENA_BYTES } })
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  const clients: StoreClient[] = []
  while (clients.length < CONNECTIONS) clients.push(await world.until(connectStore(router, place(1))))
  const hear = async (client: StoreClient): Promise<string> => {
    let heard = ''
    for await (const { changes } of client.watch('k', 2n)) {
      for (const { now } of changes) heard += text(now.value)
      if (heard.length >= CHANGES) break
    }
    return heard
  }
  const watches = clients.flatMap(client => Array.from({ length: WATCHES }, () => hear(client)))
  for (let change = 0; change < CHANGES; change++) {
    await world.run(100)
    if (change === CHANGES / 2) {
      const group = await world.until(Group.connect(router, place(2)))
      const { members } = await world.until(group.members())
      group.close()
      await world.kill(members.find(({ leads }) => leads)!.name)
    }
    await world.until(clients[0]!.put('k', `${change}`))
  }
  const expected = Array.from({ length: CHANGES }, (_, change) => `${change}`).join('')
  expect(new Set(await world.until(Promise.all(watches)))).toEqual(new Set([expected]))
  for (const client of clients) await world.until(client.close())
  await world.end()
})
