/** Says what limits a TCP connection over a span of samples. */
import type { ConnectionEntry, Outline, QueueEntry } from '../../node/watch/entries.ts'

export type LimitCause =
  | 'rate'
  | 'loss'
  | 'window'
  | 'program'
  | 'send-buffer'
  | 'slow-start'
  | 'path'
  | 'idle'
  | 'unknown'

/** All samples are those of one span, oldest first. */
export interface LimitEvidence {
  /** Samples of one end, which may send or receive. */
  readonly own: readonly ConnectionEntry[]
  /** Samples of the other end, if it is watched. */
  readonly peer?: readonly ConnectionEntry[]
  /** Samples of all the lab's queues. */
  readonly queues?: readonly QueueEntry[]
  readonly outline?: Outline
}

export interface TcpLimit {
  readonly cause: LimitCause
  /** One sentence, with figures. */
  readonly text: string
  /** Throughput in the busier direction, in bit/s. */
  readonly rate: number
  /** The busiest queue on the data's way, by the `node` and `link` of its entries, and the link's name. */
  readonly bottleneck: { readonly node: string; readonly link: string; readonly name: string } | null
}

export function limitOf(_: LimitEvidence): TcpLimit {
  return { cause: 'unknown', text: 'There are too few samples.', rate: 0, bottleneck: null }
}
