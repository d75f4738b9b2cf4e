/** The repeated requests between the nodes of a simulated lab, as players see them. */
import type { NodeHost } from '../../node/node-host.ts'
import { parseTimeMs } from '../../stack/base/text/units.ts'
import type { LabEvent } from '../topology/topology.ts'
import type { LabFlow } from './flow-names.ts'
import type { RequestTally } from './request-tally.ts'
import type { RoundTripFigures } from './round-trips.ts'

export interface TrafficReport extends LabFlow, RoundTripFigures {
  /** `ping`, or a kind that a player adds. */
  readonly kind: string
  readonly sent: number
  /** The answers that came within the timeout. */
  readonly answered: number
  /** The answers that came after it. The times include them. A call that times out is given up, so it has none. */
  readonly late: number
  readonly timeoutMs: number
  /** The reason why an event sent no request; otherwise null. Unanswered requests are a result. */
  readonly failed: string | null
}

export function trafficReport(kind: string, flow: LabFlow, sent: number, tally: RequestTally): TrafficReport {
  const { times, late, timeoutMs } = tally
  return {
    kind,
    ...flow,
    sent,
    answered: times.count - late,
    ...times.figures,
    late,
    timeoutMs,
    failed: sent > 0 ? null : `nothing was sent, since ${flow.from} did not run`,
  }
}

/** Sends the requests of one flow. */
export interface Requester {
  /**
   * @param onLate - takes the time of an answer that comes after the timeout, in ms
   * @returns `overdue` if that may still happen
   */
  request(
    node: NodeHost,
    sequence: number,
    onLate: (ms: number) => void,
  ): Promise<'answered' | 'overdue' | 'failed'>
  close?(): void
}

/** A program that ends together with the requests. */
export interface Companion {
  run(): Promise<void>
  end(): Promise<void>
}

const TIMEOUT_MS = 1_000
const TIMEOUT_MS_MAX = 60_000

/** Time for which each request of an event waits for its answer, in ms. */
export const parseTimeoutMs = ({ timeout }: LabEvent['options']): number =>
  timeout === undefined ? TIMEOUT_MS : parseTimeMs(timeout)

/** @throws RangeError */
export function checkTimeout({ action, options }: LabEvent): void {
  if (!(parseTimeoutMs(options) >= 1 && parseTimeoutMs(options) <= TIMEOUT_MS_MAX))
    throw new RangeError(
      `${action}: "${options['timeout']}" is not a time from 1ms to 1min: write "timeout=5s"`,
    )
}

export interface LabRequests {
  /** The kinds of requests. A player may add one in its constructor. */
  readonly kinds: Map<string, (address: string, timeoutMs: number) => Requester>
  begin(kind: string, event: LabEvent): void
  stop(kind: string, event: LabEvent): void
  addCompanion(program: Companion): void
}
