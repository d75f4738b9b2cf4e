/**
 * The arms that a benchmark compares, the times of their loads, and the checks that their data has arrived. A benchmark
 * that loses data fails, because its rate would mean nothing.
 */

import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../stack/base/errors.ts'
import type { LoadSeconds } from './loads.ts'

export interface LoadTimes extends LoadSeconds {
  readonly signal: AbortSignal | undefined
}

/** The times without the signal, for another process. */
export const withoutSignal = ({ signal: _, ...times }: LoadTimes): LoadSeconds => times

/** Time that a process may take beyond the duration of its load, in ms. */
export const TIMEOUT_MS = 15_000

/** Longest wait for the result of a load, in ms. */
export function loadTimeoutMs({ seconds, warmupSeconds }: LoadSeconds): number {
  return Math.ceil((seconds + warmupSeconds) * 1_000) + TIMEOUT_MS
}

/** Returns the measurement window and the timeout for the reply. */
export const during = ({ seconds, warmupSeconds }: Pick<LoadTimes, 'seconds' | 'warmupSeconds'>) =>
  [
    { startAt: Date.now() + warmupSeconds * 1_000, seconds },
    loadTimeoutMs({ seconds, warmupSeconds }),
  ] as const

/** A process of an arm. */
export interface ArmProcess {
  start(): Promise<void>
  /** Does nothing if the process was not started. */
  stop(): Promise<unknown>
}

/** One of the candidates that a scenario compares. */
export interface Arm {
  readonly name: string
  readonly title: string
  /** The arm's processes. Started in this order, stopped in reverse. */
  readonly parts: readonly ArmProcess[]
  /** Unmeasured setup that runs after the processes have started. */
  readonly begin?: (times: LoadTimes) => Promise<void>
  /** @returns figures by name */
  run(times: LoadTimes, round: number): Promise<Readonly<Record<string, number>>>
  /** Unmeasured check after the last load of the processes. Between two loads, its unusual work would slow the second. */
  readonly verify?: () => Promise<void>
  /** The arm is another project's program. If it fails, the report gives the reason and the other arms continue. */
  readonly isBaseline?: boolean
  /** Called if the arm fails; arms of other names then continue. Otherwise only a baseline may fail. */
  readonly failed?: (error: StackError) => void
}

export type ArmSetup = Omit<Arm, 'run'>

/** Returns the arm with a warm-up load after each start. Real nodes run for weeks, and V8 compiles in the first seconds. */
export const withWarmup = (arm: Arm, warmupSeconds = 3): Arm => ({
  ...arm,
  begin: async ({ isTrial }) => {
    if (!isTrial) await arm.run({ seconds: 0.1, warmupSeconds, signal: undefined }, 0)
  },
})

export const asBaseline = (arm: Arm): Arm => ({ ...arm, isBaseline: true })

/** How a scenario's rounds differ from the usual ones. */
export interface ScenarioTiming {
  /** Duration of each load, if the scenario sets its own. */
  readonly seconds?: number
  /**
   * Keep the arms' processes from round to round, so that a long warm-up is needed only once. The arms must then share
   * no address, and be idle between their loads.
   */
  readonly keep?: boolean
  /** The arms mostly wait for a slow link, so all arms of all such scenarios run side by side. */
  readonly mostlyWaits?: boolean
}

export const wrongLength = (arrived: number, sent: number): StackError =>
  new StackError('ERR_PROTOCOL', `${arrived} of ${sent} bytes arrived`)

/** @throws StackError `ERR_PROTOCOL` */
export function requireSameDigest({ sent, arrived }: Readonly<Record<'sent' | 'arrived', string>>): void {
  if (sent !== arrived)
    throw new StackError('ERR_PROTOCOL', `other bytes arrived (${arrived}) than were sent (${sent})`)
}

/**
 * Waits until a sender has no data left.
 * @param pendingBytes - returns the bytes that were written, and have not arrived
 * @throws StackError `ERR_TIMED_OUT`
 */
export async function drain(pendingBytes: () => number, limitMs = TIMEOUT_MS): Promise<void> {
  for (const end = performance.now() + limitMs; pendingBytes() > 0; await delay(1))
    if (performance.now() > end)
      throw new StackError('ERR_TIMED_OUT', `${pendingBytes()} bytes were sent, but did not arrive`)
}
