/** A watch of one stack, in virtual time. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type StackSide, Stacks } from '../../src/lab/sim/stacks.ts'
import { EventLog } from '../../src/node/base/event-log.ts'
import type { PacketEntry, PlumbingEntry, TimelineEntry } from '../../src/node/watch/entries.ts'
import { BUDGETS } from '../../src/node/watch/event-tap.ts'
import { NodeWatch, type NodeWatchOptions } from '../../src/node/watch/node-watch.ts'
import { HEAD_BYTES } from '../../src/node/watch/packet-ring.ts'
import { UNNAMED_MAX } from '../../src/node/watch/plumbing-snapshot.ts'
import { COUNTED_PACKETS, PLUMBING_US } from '../../src/node/watch/stack-probe.ts'
import { parseAddress } from '../../src/stack/base/address/address.ts'
import { milliseconds } from '../../src/stack/base/time.ts'
import { impairModule } from '../../src/stack/driver/index.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { copymsg, messageFrom } from '../../src/stack/streams/mblk/pullup.ts'
import type { ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import {
  allocUnitdata,
  FAMILY,
  REMOTE,
  REMOTE_PORT,
  UNITDATA_REQ,
} from '../../src/stack/transport/unitdata.ts'

let stacks: Stacks
let entries: TimelineEntry[]
let events: EventLog
let sender: Stream

beforeEach(() => {
  stacks = new Stacks({ arena: { sizeBytes: 8 * 1024 * 1024, poison: false } })
  entries = []
  events = new EventLog()
  sender = Stream.open(stacks.client.runtime, 'udp', { options: { bind: { port: 40_000 } } })
  for (const port of [7, 9]) {
    const discard = Stream.open(stacks.server.runtime, 'udp', { options: { bind: { port } } })
    discard.onReadable = () => {
      for (let mp = discard.getmsg(); mp !== null; mp = discard.getmsg()) freemsg(mp)
    }
  }
})

afterEach(() => stacks.close())

function watch(
  options: Partial<NodeWatchOptions> = {},
  { runtime, link }: StackSide = stacks.client,
): NodeWatch {
  const node = { name: 'a', runtime, events, links: new Map([['wire0', { stream: link! }]]) }
  return new NodeWatch(node, {
    nowUs: () => stacks.clock.now(),
    sink: more => entries.push(...more),
    ...options,
  })
}

function send(port: number, payload = Buffer.alloc(10), address = stacks.server.address): void {
  const { arena } = stacks
  const mp = allocUnitdata(arena, UNITDATA_REQ)!
  const { family, words } = parseAddress(address)!
  arena.words[(mp.rptr >> 2) + FAMILY] = family
  arena.words.set(words, (mp.rptr >> 2) + REMOTE)
  arena.words[(mp.rptr >> 2) + REMOTE_PORT] = port
  mp.cont = messageFrom(arena, payload, 0, payload.length, 'edge')
  sender.putmsg(mp)
  stacks.settle()
}

function connect(port: number): [client: TcpConnection, server: TcpConnection] {
  const listener = TcpListener.open(stacks.server.runtime, { port })
  const client = TcpConnection.connect(stacks.client.runtime, { address: stacks.server.address, port })
  stacks.settle()
  return [client, listener.accept()!]
}

const all = <Type extends TimelineEntry['type']>(type: Type) =>
  entries.filter(entry => entry.type === type) as Extract<TimelineEntry, { type: Type }>[]
const leftOut = (): number => all('gap').reduce((sum, { count }) => sum + count, 0)
const headOf = ({ head }: PacketEntry): Buffer => Buffer.from(head, 'base64')
const sentTo = (port: number, at = 22): number =>
  all('packet').filter(packet => headOf(packet).readUInt16BE(at) === port).length
const pass = (ms: number): void => void stacks.clock.advance(milliseconds(ms))

describe('node/watch: packets and marks', () => {
  it("keeps their order and the first bytes, and its copies are not the stack's", () => {
    const watching = watch()
    const payload = Buffer.from(Array.from({ length: 300 }, (_, i) => i))
    const copied = (): number => Object.values(stacks.arena.copies).reduce((sum, { bytes }) => sum + bytes, 0)
    const before = copied()
    stacks.client.runtime.watcher!.mark({ kind: 'vote', text: 'first' })
    send(7, payload)
    stacks.client.runtime.watcher!.mark({ kind: 'vote', text: 'second' })
    send(7)
    expect(copied() - before).toBe(310)
    watching.report()
    expect(entries).toMatchObject([
      { text: 'first' },
      { bytes: 328 },
      { text: 'second' },
      { bytes: 38 },
      { type: 'counts' },
    ])
    expect(headOf(all('packet')[0]!).subarray(28)).toEqual(payload.subarray(0, HEAD_BYTES - 28))
  })

  it.each([
    ['address', 22],
    ['address6', 42],
  ] as const)('a flood leaves room for a quiet flow, also while nothing is read (%s)', (address, portAt) => {
    const watching = watch()
    for (let i = 0; i < 5_000; i++) {
      send(9, undefined, stacks.server[address])
      if (i % 100 === 99) send(7, undefined, stacks.server[address])
      pass(10)
    }
    watching.report()
    expect(sentTo(7, portAt)).toBe(50)
    expect(sentTo(9, portAt)).toBeLessThanOrEqual(BUDGETS.packets.burst / 2)
    expect(sentTo(9, portAt) + leftOut()).toBe(5_000)
    entries = []
    send(9, undefined, stacks.server[address])
    watching.report()
    expect([sentTo(9, portAt), leftOut()]).toEqual([1, 0])
  })

  it('floods of entries and calls leave room for elections and roles', () => {
    const watching = watch()
    const { runtime } = stacks.client
    for (let i = 0; i < 10_000; i++) runtime.watcher!.mark({ kind: i % 2 ? 'entry' : 'call', text: 'flood' })
    runtime.watcher!.mark({ kind: 'election', text: 'stands' })
    runtime.markRole({ kind: 'entry', text: 'leads', role: ['store', 'leader'] })
    watching.report()
    expect(all('mark').slice(-2)).toMatchObject([{ text: 'stands' }, { text: 'leads' }])
    expect(all('mark').length).toBeLessThan(BUDGETS.marks.burst)
    expect(all('mark').length + leftOut()).toBe(10_002)
  })

  it('a prompt watch passes on a transfer at once and whole, and refills without reports', () => {
    watch({ isImmediate: true })
    for (let i = 0; i < 5_000; i++) send(9)
    expect(sentTo(9)).toBe(5_000)
    for (let i = 0; i < 20_000; i++) stacks.client.runtime.watcher!.mark({ kind: 'call', text: 'flood' })
    expect(all('mark')).toHaveLength(10_000)
    pass(1_000)
    stacks.client.runtime.refresh()
    stacks.client.runtime.watcher!.mark({ kind: 'call', text: 'later' })
    expect(entries.at(-1)).toMatchObject({ text: 'later' })
  })

  it("leaves out the loopback and the page's port, without a gap", () => {
    const watching = watch({ hiddenPort: 80 }, stacks.server)
    connect(80)
    TcpConnection.connect(stacks.server.runtime, { address: '127.0.0.1', port: 81 })
    stacks.settle()
    connect(82)
    watching.report()
    expect([all('packet').length, sentTo(82), leftOut()]).toEqual([3, 2, 0])
  })

  it('begins with the roles, and shows log events that have no mark of their own', () => {
    const { runtime } = stacks.client
    runtime.markRole({ kind: 'election', text: 'leads', because: ['vote'], role: ['store', 'leader'] })
    const watching = watch()
    events.add('info', 'store.leads', 'term 3')
    events.add('error', 'stream.module-fault', 'it threw\n  at line 3')
    watching.report()
    expect(all('mark').map(({ text, because, role }) => ({ text, because, role }))).toEqual([
      { text: 'leads (before the watch began)', role: ['store', 'leader'] },
      { text: 'stream.module-fault: it threw' },
    ])
  })
})

describe('node/watch: counts', () => {
  it('reports changes only, and keeps the losses of a module that was taken off', () => {
    const link = stacks.client.link!
    link.push(impairModule, { loss: '100%' })
    send(7)
    const watching = watch()
    send(7)
    send(7)
    watching.report()
    watching.report()
    link.pop()
    link.push(impairModule, { delay: '1s' })
    send(7)
    watching.report()
    expect(all('counts')).toMatchObject([
      { link: 'wire0', packets: 2, bytes: 76, lost: 2, queued: 0 },
      { link: 'wire0', packets: 3, bytes: 114, lost: 2, queued: 38 },
    ])
  })
})

describe('node/watch: plumbing', () => {
  const copier: ModuleInfo = {
    ...{ name: 'copier', hiwat: 1_024, lowat: 256, open: () => null, close: () => {} },
    read: { put: putnext },
    write: {
      put: (q, mp) => {
        putnext(q, copymsg(mp)!)
        freemsg(mp)
      },
    },
  }
  function look(watching: NodeWatch): PlumbingEntry {
    watching.reportPlumbing()
    return all('plumbing').at(-1)!
  }
  const streamOf = ({ streams }: PlumbingEntry, name: string) =>
    streams.find(one => one.name.startsWith(name))!

  it('counts messages and charges each copy to its instance, until the looks end', () => {
    const link = stacks.client.link!
    link.push(copier)
    const { put } = link.find('copier').other
    const watching = watch()
    send(7)
    look(watching)
    for (let i = 0; i < 3; i++) send(7)
    const seen = look(watching)
    expect(
      streamOf(seen, 'wire0').instances.map(({ label, write, copied }) => [label, write.messages, copied]),
    ).toEqual([
      ['head', 0, {}],
      ['copier', 3, { stack: 3 * 38 }],
      ['wire', 3, {}],
    ])
    expect(streamOf(seen, 'ip-udp')).toMatchObject({ under: 'udp', over: 'ip' })
    expect(streamOf(seen, 'wire0')).toMatchObject({ under: 'ip', over: null })
    pass(PLUMBING_US / 1_000 + 1)
    watching.report()
    expect(link.find('copier').other.put).toBe(put)
    look(watching)
    watching.close()
    expect([link.find('copier').other.put, stacks.client.runtime.watcher]).toEqual([put, null])
  })

  it('a busy stack counts briefly, estimates the rest, and says so', () => {
    const link = stacks.client.link!
    link.push(copier)
    const queue = link.find('copier').other
    const { put } = queue
    const watching = watch()
    watching.reportPlumbing()
    for (const total of [1, 2].map(round => round * (COUNTED_PACKETS + 500))) {
      for (let i = 0; i < COUNTED_PACKETS; i++) send(7)
      watching.report()
      expect(queue.put).toBe(put)
      for (let i = 0; i < 500; i++) send(7)
      watching.reportPlumbing()
      const { write, copied } = streamOf(all('plumbing').at(-1)!, 'wire0').instances[1]!
      expect(write.messages / total).toBeCloseTo(1, 1)
      expect(copied['stack']! / total / 38).toBeCloseTo(1, 1)
    }
    send(7)
    watching.reportPlumbing()
    expect(all('plumbing').map(({ isEstimate }) => isEstimate)).toEqual([undefined, true, true, undefined])
    watching.close()
    expect(queue.put).toBe(put)
  })

  it("charges a program's copies to the head of its connection", () => {
    const [client, server] = connect(80)
    const watching = watch()
    look(watching)
    client.write(Buffer.alloc(1_000))
    server.write(Buffer.alloc(200))
    stacks.settle()
    expect(client.fill(Buffer.alloc(500), 0, 500)).toBe(200)
    expect(streamOf(look(watching), 'tcp:').instances).toMatchObject([
      { copied: { edge: 1_200 }, read: { messages: 1 } },
      { write: { messages: 1 } },
    ])
  })

  it('shows a few of many streams, and wakes none', () => {
    const { runtime } = stacks.client
    TcpListener.open(stacks.server.runtime, { port: 80, backlog: 2_000 })
    for (let i = 0; i < 1_500; i++) {
      TcpConnection.connect(runtime, { address: stacks.server.address, port: 80 })
      stacks.settle()
    }
    const resting = (): number => [...runtime.streams].filter(({ isResting }) => isResting).length
    const before = resting()
    const seen = look(watch())
    expect([before > 500, resting()]).toEqual([true, before])
    expect(seen.streams.filter(({ name }) => name.startsWith('tcp:')).length).toBe(UNNAMED_MAX - 1)
    expect(seen.streams.length + seen.more).toBe(runtime.streams.size)
    expect(JSON.stringify(seen).length).toBeLessThan(64 * 1024)
  })
})
