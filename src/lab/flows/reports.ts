/** The results of the event `flows`, and the totals of a run. Moments are in ms, on the clock of the events. */

import type { LimitCause } from '../../node/watch/tcp-limit.ts'
import type { LabFlow } from '../player/flow-names.ts'
import type { RoundTripFigures } from '../player/round-trips.ts'

/** The cause of a flow's rate, in the words of `putnext connections`. */
export interface FlowLimit {
  readonly cause: LimitCause
  /** One sentence, with figures. */
  readonly text: string
}

/** One flow of a workload. Flows with a size that start in the warm-up have none. */
export interface FlowResult {
  readonly id: number
  readonly from: string
  readonly to: string
  /** Null if it has a duration. */
  readonly sizeBytes: number | null
  /** When it sent its SYN or its first datagram, or asked for a connection that stays open; null if it never did. */
  readonly startMs: number | null
  /** When its first data arrived; null if none did. */
  readonly firstDataMs: number | null
  /**
   * From its start until its last byte arrived; null if it has a duration, or is unfinished.
   *
   * TCP's timers fire on a grid of 1 ms, like Linux's jiffies at `HZ=1000`. A flow that waits for a loss probe or a
   * timeout can therefore take up to 1 ms more or less if its start shifts.
   */
  readonly completionMs: number | null
  readonly received: number
  /** Null if it is unfinished. */
  readonly bitsPerSecond: number | null
  readonly retransmits: number | null
  readonly lostPercent: number | null
  /** The reason why it did not finish; null if it did. */
  readonly unfinished: string | null
  /**
   * Null unless it is a TCP flow with a duration or at least 1 MB. It must be measured for at least 50 ms. The diagnosis
   * uses up to 48 samples of the sender.
   */
  readonly limit: FlowLimit | null
}

/** The figures of all flows of one event. */
export interface WorkloadFigures {
  readonly flows: number
  readonly unfinished: number
  /** The true start of its first flow, also if that is in the warm-up. */
  readonly startMs: number | null
  /** Time in which `received` bytes arrived. */
  readonly seconds: number
  readonly sent: number
  readonly received: number
  /** The throughput of all flows together. */
  readonly bitsPerSecond: number
  /** Jain's index of the flows' throughputs; null if a flow with a size is unfinished, or nothing arrived. */
  readonly jainIndex: number | null
  readonly retransmits: number | null
  /**
   * Completion times; null for flows without a size. An unfinished flow counts as slower than all others, so a figure
   * that depends on its time is null.
   */
  readonly completion: RoundTripFigures | null
  /** One-way delays of the datagrams; null unless it used UDP, like the next two. */
  readonly delay: RoundTripFigures | null
  readonly lostPercent: number | null
  readonly jitterMs: number | null
  /** True if the simulation's limit for a sender without `rate=` held a flow back. */
  readonly isCapped: boolean
  /** The causes that limited its long flows, the most frequent first. */
  readonly limits: readonly { readonly cause: LimitCause; readonly flows: number }[]
  readonly each: readonly FlowResult[]
}

/** A workload has either its figures, or the reason why it failed. `from` and `to` are as in the event. */
export type WorkloadReport = LabFlow & {
  /** The table that `sizes=` names, with its mean and its largest size. */
  readonly sizes?: { readonly file: string; readonly meanBytes: number; readonly maxBytes: number }
} & (
    | (WorkloadFigures & { readonly failed: null })
    | (Readonly<Record<keyof WorkloadFigures, null>> & { readonly failed: string })
  )

/**
 * All flows of the events `iperf` and `flows` together. A run has no total if a warm-up ends during a test that iperf3
 * runs.
 */
export interface RunTotal {
  readonly flows: number
  readonly unfinished: number
  /** From the beginning of the first measurement, or the end of the latest warm-up, to the end of the last. */
  readonly seconds: number
  readonly received: number
  readonly bitsPerSecond: number
  /** Jain's index of the throughputs of the flows with a duration; null without such flows. */
  readonly jainIndex: number | null
}
