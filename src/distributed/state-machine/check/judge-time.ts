/** Judges the times that a group gave its commands against the true time of the simulation. */

import { START_WALL_MS } from '../../../stack/machine/machine.ts'
import type { Operation } from '../../campaign/history.ts'
import type { LedgerLine } from './ledger.ts'

/** Commands of one entry, and the first of a new leader, may share a time. Three calls that are this far apart may not. */
const SPACING_MS = 100
/** How far the time may run ahead, through clocks that run fast. */
const AHEAD_MS_MAX = 1_000
/** How far it may lag, since a leader that finds no majority of right clocks misses the time for which it was down. */
const BEHIND_MS_MAX = 30_000

/** A client's command, with the true times of its call and its answer, in ms since the start. */
export interface TimedCommand extends Pick<LedgerLine, 'nowMs'> {
  readonly operation: Operation
  readonly startMs: number
  readonly endMs: number
}

/**
 * @param commands - in the order of the ledger
 * @param areClocksRight - whether at most one member ever had a wrong clock
 * @returns the first command with a wrong time; null if there is none
 */
export function findWrongTime(
  commands: readonly TimedCommand[],
  areClocksRight: boolean,
): { readonly operation: Operation; readonly fault: string } | null {
  let still: TimedCommand[] = []
  for (const command of commands) {
    const { operation, nowMs, startMs, endMs } = command
    const last = still.at(-1)
    if (last?.nowMs !== nowMs) still = [command]
    else if (startMs >= last.endMs + SPACING_MS) still.push(command)
    if (still.length === 3) return { operation, fault: 'stands still' }
    const ms = nowMs - START_WALL_MS
    if (areClocksRight && (ms > endMs + AHEAD_MS_MAX || ms < startMs - BEHIND_MS_MAX))
      return { operation, fault: `is off by ${Math.round(ms - startMs)} ms, though most clocks are right,` }
  }
  return null
}
