/** The one rule for a command that gets SIGINT or SIGTERM. Whatever it returns, unfinished work is no success. */
import type { Arguments } from './arguments.ts'
import type { CommandSpec } from './command.ts'
import type { ErrorDocument, Output } from './output.ts'

/** The exit code of a process that SIGTERM has ended before it could handle signals. */
const KILLED_BY_SIGTERM = 143

export const CUT_SHORT: ErrorDocument = {
  code: 'ERR_INTERRUPTED',
  message: 'interrupted',
  hint: 'the command was cut short, so any results are incomplete',
}

/** Whether the declaration says that a signal is a normal end of this command line, or is left to its program. */
export function expectsSignal({ runsUntilStopped, runsProgram }: CommandSpec, args: Arguments): boolean {
  return [runsUntilStopped, runsProgram].some(is => (typeof is === 'function' ? is(args) : is === true))
}

/**
 * Whether a signal has cut short a command that does not expect one.
 * @param code - what the command returned
 */
export function isCutShort(code: number | undefined, out: Output, signal: AbortSignal): boolean {
  if (!signal.aborted) return false
  // The other process applies this rule itself.
  if (out.isHandedOver) return code === KILLED_BY_SIGTERM
  return !out.hadResultBeforeSignal
}
