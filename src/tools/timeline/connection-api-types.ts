/** The page's questions about TCP connections, and their answers. Times are seconds since the timeline's start. */
import type { TcpLimit } from '../../node/watch/tcp-limit.ts'

export type SecondsSpan = readonly [from: number, until: number]

export interface ListedConnection {
  /** The name that its packets have on the timeline: "tcp n1:40222 n2:7400". */
  readonly name: string
  /** The name of its flow, if an event `iperf` or `flows` has made the connection. */
  readonly flow?: string
  /** The end that has sent more, and the other one. */
  readonly sender: string
  readonly receiver: string
  readonly bytes: number
  readonly phase: 'not begun' | 'open' | 'ended'
  readonly limit: TcpLimit
  /** The time for which `limit` holds: the part of the connection's lifetime that is nearest to the moment. */
  readonly judged: SecondsSpan
}

/** `GET /api/connections`: the busiest first. */
export interface ConnectionsReply {
  readonly connections: readonly ListedConnection[]
  /** Connections that are kept, but not listed. */
  readonly more: number
}

/** One value for each of the answer's `seconds`; null where it is unknown. */
export type PlotValues = readonly (number | null)[]

/** Sizes are in bytes, and sequence numbers count from the first point. */
export type PlotLine =
  | 'sent'
  | 'acked'
  | 'retransmits'
  | 'sacked'
  | 'inFlight'
  | 'cwnd'
  | 'peerWindow'
  | 'rttMs'
  | 'minRttMs'
  | 'bitsPerSecond'

/** A range of sequence numbers at one time. */
export type SequenceMark = readonly [seconds: number, from: number, to: number]

export interface ConnectionCurves {
  readonly seconds: readonly number[]
  readonly lines: Readonly<Record<PlotLine, PlotValues>>
  readonly retransmissions: readonly SequenceMark[]
  readonly sacks: readonly SequenceMark[]
}

/** `GET /api/plots`. */
export interface PlotsReply extends ListedConnection, ConnectionCurves {
  readonly span: SecondsSpan
  /** Bytes in the queue of each link that was the bottleneck at some time. */
  readonly queues: readonly { readonly name: string; readonly values: PlotValues }[]
  readonly faults: readonly { readonly seconds: number; readonly text: string }[]
}
