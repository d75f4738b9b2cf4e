/**
 * The timeline claims no order that a run does not have. The truth comes from a serial number that each packet gets
 * in place of its IPv4 identification, and that the timeline never sees.
 */
import { expect, it } from 'vitest'
import { parseLab } from '../../src/entry/lab.ts'
import type { Node } from '../../src/entry/node.ts'
import { LabWatch } from '../../src/lab/inproc/lab-watch.ts'
import { outlineOf } from '../../src/lab/inspect/outline.ts'
import type { MarkEntry, PacketEntry } from '../../src/node/watch/entries.ts'
import type { Mark } from '../../src/stack/base/mark.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import type { PlacedEvent } from '../../src/tools/timeline/api-types.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'
import { seedsOf } from '../support/run-size.ts'
import { startSimulation } from '../support/sim/simulation.ts'

const TROUBLE = 'loss=10% duplicate=10% delay=30ms jitter=25ms reorder=20%'
const labOf = (seed: number): string => `
version: 1
name: order
mode: sim
seed: ${seed}
nodes:
  n1..3: { services: { store: { directory: data, replicated: true } } }
  anna:
links: [n1 -- n2, n2 -- n3, n1 -- n3, anna -- n3]
events:
  - at 0s: found n1 n2 n3
  - at 2100ms: impair n1--n2 ${TROUBLE}
  - at 2100ms: impair n2--n3 ${TROUBLE}
  - at 2100ms: impair anna--n3 loss=10% duplicate=10% delay=400ms jitter=350ms
  - at 2200ms: count anna n1 n2 n3 every=300ms
  - at 2200ms: call anna n2 every=200ms
  - at 2200ms: ping anna n1
  - at 3s: kill n1 for=1500ms
  - at 3s: impair n2--n3 loss=10% delay=500ms
  - at 6s: restart n2
`

function identify(header: Buffer, identification: number): void {
  header.writeUInt16BE(identification, 4)
  header.writeUInt16BE(0, 10)
  let sum = 0
  for (let at = 0; at < (header[0]! & 15) * 4; at += 2) sum += header.readUInt16BE(at)
  header.writeUInt16BE(0xffff - (((sum - 1) % 0xffff) + 1), 10)
}

async function run(seed: number) {
  const topology = parseLab('order.yaml', labOf(seed))
  const outline = outlineOf(topology)
  const entries: (PacketEntry | MarkEntry)[] = []
  /** By event: its vector clock, and the sending of a receipt. */
  const truths: { readonly clock: number[]; readonly sending: number | undefined }[] = []
  const clocks = outline.nodes.map(() => outline.nodes.map(() => 0))
  /** Receipts whose sending nobody saw. The stack would take an exception here for a module's fault. */
  let unstamped = 0
  /** By serial number. */
  const sendings: { readonly id: number; readonly identification: number }[] = []
  const started = ({ name: node, runtime }: Node): void => {
    const lane = outline.nodes.findIndex(({ name }) => name === node)
    const add = (entry: PacketEntry | MarkEntry, sending?: number): void => {
      const heard = truths[sending ?? -1]?.clock
      const clock = clocks[lane]!.map((count, at) => Math.max(count + Number(at === lane), heard?.[at] ?? 0))
      truths.push({ clock: (clocks[lane] = clock), sending })
      entries.push(entry)
    }
    const packet = (link: string, mp: Mblk, isSent: boolean): void => {
      if (link === 'lo') return
      const blocks: Buffer[] = []
      for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont)
        blocks.push(Buffer.from(bp.dblk.bytes.buffer, bp.dblk.bytes.byteOffset + bp.rptr, bp.wptr - bp.rptr))
      const seen = Buffer.concat(blocks)
      const isOwn = outline.nodes[lane]!.addresses.includes(seen.subarray(12, 16).join('.'))
      const stamp = isSent && isOwn ? undefined : sendings[seen.readUInt16BE(4)]!
      if (!isSent && stamp === undefined) unstamped++
      if (stamp !== undefined) identify(seen, stamp.identification)
      if (isSent)
        identify(blocks[0]!, sendings.push({ id: entries.length, identification: seen.readUInt16BE(4) }) - 1)
      const head = seen.toString('base64', 0, 240)
      const us = runtime.clock.now()
      add(
        { type: 'packet', node, us, link, isSent, bytes: seen.length, head },
        isSent ? undefined : stamp!.id,
      )
    }
    const mark = (given: Mark): void => add({ type: 'mark', node, us: runtime.clock.now(), ...given })
    runtime.watcher = { mark, packet, frame() {}, refused() {}, copied() {} }
  }
  // A restarted node sends before its start has ended, so it is watched from its creation on.
  const watch = Object.assign(new LabWatch(topology), { started })
  const simulation = await startSimulation(topology, { log() {}, watch })
  await simulation.runTo(9_000)
  await simulation.end()
  expect(unstamped).toBe(0)
  const timeline = new Timeline(outline)
  timeline.add(entries)
  const precedes = (a: number, b: number): boolean =>
    a !== b && truths[a]!.clock.every((count, at) => count <= truths[b]!.clock[at]!)
  return { timeline, truths, precedes }
}

it.each(seedsOf(4))(
  'draws only true arrows, with loss, duplicates, reordering, a router and restarts: seed %i',
  async seed => {
    const { timeline, truths, precedes } = await run(seed)
    const events: PlacedEvent[] = []
    for (let around = 0; events.length < truths.length; around += 200) {
      // Far from the rows, so that the relation has to pass many messages.
      const selected = Math.min(truths.length - 1, Math.max(0, around + ((around * 7) % 500) - 250))
      const shown = timeline.rows({ around, selected }).events
      const isFalse = ({ id, relation }: PlacedEvent): boolean =>
        (relation === 'before' && !precedes(id, selected)) ||
        (relation === 'after' && !precedes(selected, id))
      expect(shown.filter(isFalse)).toEqual([])
      events.push(...shown.filter(({ id }) => id >= events.length))
    }
    const arrows = events.filter(({ from }) => from !== undefined)
    expect(arrows.filter(({ id, lane, from }) => from!.lane === lane || !precedes(from!.id, id))).toEqual([])

    const receipts = events.filter(({ id }) => truths[id]!.sending !== undefined)
    const arrived = new Set(receipts.map(({ id }) => truths[id]!.sending))
    expect(events.filter(({ id, isLost }) => isLost && arrived.has(id))).toEqual([])
    // An arrow may begin at an earlier sending of the same bytes, but at no other packet.
    const isOther = ({ id, from }: PlacedEvent): boolean =>
      from === undefined || events[from.id]!.text !== events[truths[id]!.sending!]!.text.replace(' again', '')
    expect(receipts.filter(one => one.from?.id !== truths[one.id]!.sending && isOther(one))).toEqual([])

    // The run had all that it should show.
    expect(receipts.length).toBeGreaterThan(arrived.size + 10)
    expect(events.filter(({ isLost }) => isLost).length).toBeGreaterThan(10)
    expect(arrows.filter(({ kind }) => kind !== 'packet').length).toBeGreaterThan(50)
  },
)
