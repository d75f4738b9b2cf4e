/** Hand-made entries for tests of the timeline. Node `nK` has the address 10.0.0.K. */

import type {
  FaultEntry,
  MarkEntry,
  Outline,
  PacketEntry,
  TimelineEntry,
} from '../../src/node/watch/entries.ts'
import { ACK, IPPROTO_TCP } from '../../src/stack/base/wire.ts'
import type { PlacedEvent } from '../../src/tools/timeline/api-types.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'

/** @param links - pairs, as "n1--n2" */
export const outlineOfNodes = (count: number, links: readonly string[] = []): Outline => ({
  name: 'test',
  mode: 'sim',
  nodes: Array.from({ length: count }, (_, at) => ({
    ...{ name: `n${at + 1}`, kind: 'stack', addresses: [`10.0.0.${at + 1}`], services: [] },
  })),
  links: links.map(name => ({
    ...{ name, kind: 'pair', impair: null },
    ends: name.split('--').map(node => ({ node, interfaces: [name] })),
  })),
})

export interface TestSegment {
  readonly from: number
  readonly to: number
  readonly id?: number
  readonly sequence?: number
  /** Bytes of payload; 10 by default. */
  readonly length?: number
  readonly hops?: number
}

function packet(node: number, ms: number, isSent: boolean, segment: TestSegment): PacketEntry {
  const { from, to, id = 0, sequence = id * 10, length = 10, hops = 64 } = segment
  const head = Buffer.alloc(40)
  head.set([0x45, 0, 0, 0, id >> 8, id, 0, 0, hops, IPPROTO_TCP, 0, 0, 10, 0, 0, from, 10, 0, 0, to])
  head.set([0, from, 0, to], 20)
  head.writeUInt32BE(sequence, 24)
  head.set([0x50, ACK, 1], 32)
  const stamp = { node: `n${node}`, us: ms * 1_000 }
  return { type: 'packet', ...stamp, link: 'eth0', isSent, bytes: 40 + length, head: head.toString('base64') }
}

export const sent = (ms: number, segment: TestSegment, node = segment.from): PacketEntry =>
  packet(node, ms, true, segment)

export const received = (ms: number, segment: TestSegment, node = segment.to): PacketEntry =>
  packet(node, ms, false, segment)

export const marked = (ms: number, node: number, text: string, rest: Partial<MarkEntry> = {}): MarkEntry => ({
  ...{ type: 'mark', node: `n${node}`, us: ms * 1_000, kind: 'vote', text, ...rest },
})

/** @param words - as in a lab file: "cut n1--n2 from=n1" */
export function played(ms: number, words: string): FaultEntry {
  const [action = '', ...rest] = words.split(' ')
  const options = Object.fromEntries(rest.filter(word => word.includes('=')).map(word => word.split('=')))
  return { type: 'fault', us: ms * 1_000, action, targets: rest.filter(word => !word.includes('=')), options }
}

export function timelineOf(entries: readonly TimelineEntry[], outline = outlineOfNodes(4)): Timeline {
  const timeline = new Timeline(outline)
  timeline.add(entries)
  return timeline
}

/** The events as they are shown long after the last one. */
export const shownLater = (entries: readonly TimelineEntry[], outline?: Outline): readonly PlacedEvent[] =>
  timelineOf([...entries, played(9_000, 'heal')], outline)
    .rows({})
    .events.slice(0, -1)
