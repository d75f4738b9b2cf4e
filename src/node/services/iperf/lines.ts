/** The progress reports of a test: lines of JSON on the control port. */
import type { EndName, SenderFigures } from './bulk.ts'
import type { DatagramFigures } from './datagram-header.ts'
import type { TestParameters } from './parameters.ts'

export interface LineStream {
  /** Stream number, the same on both sides: 1, 3, 4, … */
  readonly number: number
  /** Whether the reporting node is the sender. */
  readonly sending: boolean
}

export interface IntervalStream extends LineStream {
  readonly bytes: number
  /** Retransmissions in the interval; null for a receiver. */
  readonly retransmits: number | null
  readonly figures: SenderFigures | null
  /** UDP statistics for the interval; jitter is the current value. */
  readonly datagrams: DatagramFigures | null
}

export interface IntervalLine {
  readonly kind: 'interval'
  /** Seconds since measuring began. For an `omitted` (warm-up) interval, seconds since the first byte. */
  readonly start: number
  readonly end: number
  readonly omitted: boolean
  readonly streams: readonly IntervalStream[]
}

export interface EndStream extends LineStream {
  readonly sent: number
  readonly sentSeconds: number
  readonly received: number
  readonly receivedSeconds: number
  /** null if the sender does not know. */
  readonly retransmits: number | null
  /** UDP statistics, as the receiver saw them, but `packets` is the sender's count. */
  readonly datagrams: DatagramFigures | null
  /** The receiver's count of datagrams, lost ones too. It lacks those after the last one that arrived. */
  readonly packetsSeen?: number
}

/** CPU usage, in percent of one processor. */
export interface CpuUse {
  readonly total: number
  readonly user: number
  readonly system: number
}

export interface EndLine {
  readonly kind: 'end'
  readonly streams: readonly EndStream[]
  readonly cpu: { readonly own: CpuUse; readonly remote: CpuUse }
  readonly congestion: { readonly own: string; readonly remote: string }
  /** The server's own report, if the client asked for it. */
  readonly serverOutput?: string
  /** Reasons to doubt the figures, which a node adds for its client. */
  readonly warnings?: readonly string[]
}

export interface StartLine {
  readonly kind: 'start'
  readonly role: 'client' | 'server'
  readonly parameters: TestParameters
  /**
   * Segment payload size of the control connection. Datagrams of this size are not fragmented. Known only to UDP
   * clients.
   */
  readonly segmentBytes?: number
  readonly streams: readonly (LineStream & { readonly local: EndName; readonly remote: EndName })[]
}

export type IperfLine =
  | ({ readonly kind: 'listening' } & EndName)
  /** The server accepted a control connection. */
  | ({ readonly kind: 'accepted' } & EndName)
  | StartLine
  | IntervalLine
  | EndLine
  /** A test failed. A server keeps running. */
  | { readonly kind: 'failed'; readonly reason: string }

export type LineReporter = (line: IperfLine) => void
