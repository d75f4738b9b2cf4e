import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { HANG_MS, until } from '../../../test/support/until.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { Wires } from '../links/wires.ts'
import type { TimelineEntry } from '../watch/entries.ts'
import { hostNowUs } from '../watch/host-clock.ts'
import { WATCHES_MAX } from '../watch/stack-probe.ts'
import { ControlClient } from './client.ts'
import { ControlPort } from './control.ts'

let directory: string
let a: Node
let b: Node
let port: ControlPort
let client: ControlClient

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-watch-'))
  const wires = new Wires()
  const start = (name: string, address: string): Promise<Node> => {
    const links = [{ name: 'w0', driver: 'wire', wire: 'lan', addresses: [address] }]
    return Node.start(checkNodeConfig({ version: 1, name, arena: { size: '4MiB' }, links }), {
      shim: null,
      wires,
    })
  }
  a = await start('a', '10.0.0.1/24')
  b = await start('b', '10.0.0.2/24')
  port = await ControlPort.open(a, { path: join(directory, 'a.sock') })
  client = new ControlClient(port.path)
})

afterEach(async () => {
  await port.close()
  for (const node of [a, b]) expect((await node.close()).arenaWhole).toBe(true)
  rmSync(directory, { recursive: true })
})

const ping = () => a.network.ping({ address: '10.0.0.2', sequence: 1, bytes: 56, timeoutMs: HANG_MS })

/** Reads up to the first entry that passes a test, and leaves the watch open. */
async function readUntil(
  entries: AsyncGenerator<TimelineEntry>,
  isLast: (entry: TimelineEntry) => boolean,
): Promise<TimelineEntry[]> {
  const read: TimelineEntry[] = []
  do read.push((await entries.next()).value)
  while (!isLast(read.at(-1)!))
  return read
}

describe('node/control-watch', () => {
  it("gives each of two readers the packets on the host's clock, and the plumbing to the one that asks", async () => {
    const [one, two] = [await client.watch(), await client.watch()]
    const before = hostNowUs()
    await ping()
    const after = hostNowUs()
    await one.askPlumbing()
    a.events.add('info', 'test.ended', 'the last')
    const isLast = ({ type }: TimelineEntry): boolean => type === 'mark'
    for (const watch of [one, two]) {
      const entries = await readUntil(watch.entries, isLast)
      const packets = entries.filter(entry => entry.type === 'packet')
      expect(packets).toMatchObject(
        [true, false].map(isSent => ({ node: 'a', link: 'w0', isSent, bytes: 84 })),
      )
      const times = [before, ...packets.map(({ us }) => us), after]
      expect(times).toEqual(times.toSorted((x, y) => x - y))
      expect(entries.filter(({ type }) => type === 'plumbing')).toHaveLength(watch === one ? 1 : 0)
    }
  })

  it('refuses one watch too many and an unknown id, and lets go of the node when all readers have left', async () => {
    const stop = new AbortController()
    for (let i = 0; i < WATCHES_MAX; i++) (await client.watch(stop.signal)).entries.next().catch(() => {})
    await expect(client.watch()).rejects.toMatchObject({ code: 'ERR_BUSY' })
    await expect(client.json('GET', '/watch/plumbing?id=x')).rejects.toMatchObject({ code: 'ERR_NOT_FOUND' })
    stop.abort()
    await until(() => a.runtime.watcher === null)
  })
})
