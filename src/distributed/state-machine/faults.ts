/** The reasons for which a member stops serving, in words. */
import { StackError } from '../../stack/base/errors.ts'
import type { StateMachine } from './definition.ts'
import { describeThrown } from './thrown.ts'
import type { TimedOutCall } from './time-limit.ts'

export interface MachineFault {
  /**
   * - `differs`: the majority has another state, or had other results.
   * - `no-majority`: the members differ, and no majority agrees.
   * - `version`: the definition cannot run this log, so nothing is applied.
   * - `endless`: a command was stopped halfway, so nothing more is applied.
   */
  readonly kind: 'differs' | 'no-majority' | 'version' | 'endless'
  readonly error: StackError
}

/** A command in the log. `initial` and `upgrade.migrate` count as commands. */
export interface LoggedCommand {
  readonly name: string
  readonly index: number
}

/** Where a member first differs from a report. */
export interface StateDifference {
  /** The first command of each name since the states were last equal, in the order of the log. */
  readonly suspects: readonly LoggedCommand[]
  /** The command after which the difference showed; null if it showed at the checkpoint. */
  readonly at: LoggedCommand | null
  readonly isResult: boolean
  /** The queries that this member has run since the last agreement. */
  readonly queries: readonly string[]
  /** Whether this member began with a snapshot. */
  readonly isRestored: boolean
  /** Whether the comparison was made without this member, as before its restart. */
  readonly isReplay: boolean
  readonly engines: Engines
}

/** Versions of Node.js and V8, in words; null if unknown. */
export interface Engines {
  readonly own: string | null
  /** That of the leader at this point of the log. */
  readonly logged: string | null
}

export const formatCommand = ({ name, index }: LoggedCommand): string => `"${name}" (entry ${index})`

const quoteNames = (names: readonly string[]): string => names.map(name => `"${name}"`).join(', ')

function likelyCauses({ suspects, at, isResult, queries, isRestored }: StateDifference): string[] {
  const [first, ...later] = suspects
  const isFirst = at?.index === first?.index && at?.name === first?.name
  const command = isFirst ? 'it' : at && formatCommand(at)
  return [
    first
      ? `The first command that may be at fault is ${formatCommand(first)}`
      : 'No command ran since the states were last equal',
    at && (isResult ? `The result of ${command} differs` : `The state differs after ${command}`),
    later.length > 0 && `Later commands that may be at fault: ${quoteNames(later.map(({ name }) => name))}`,
    queries.length > 0 && `A query may have changed the state: this member ran ${quoteNames(queries)}`,
    isRestored &&
      'This member has restored a snapshot, which lacks any data that is kept outside the state or not saved',
  ].filter(sentence => typeof sentence === 'string')
}

const REPLAYED = 'This showed when it replayed the log, so the code may have changed without a new version'
const REPLAY_HINT =
  'go back to the former code, and make the change a new version, with "upgrade". If no code can repeat the log, ' +
  'set "acceptReplayUpTo" in the definition to the applied entry in the status, and restart every member'
const FIX_HINT =
  'a command may use only its state, argument and context (not the clock or Math.random), and a query must not ' +
  'write. Mend the code, keep its version, and restart every member. If one still differs, remove its directory'

const ENGINE_HINT =
  'start every member with the former Node.js, stop them all cleanly, so that each saves its state, and then start ' +
  'them with the new one'

/** @returns null if nothing points to the engine */
function engineCause({ engines: { own, logged }, isReplay }: StateDifference): string | null {
  if (own === null || own === logged) return null
  const differently = 'which may compute ** or Math.pow differently'
  if (logged !== null)
    return `This member runs ${own.trim()}, and the leader ran these commands with ${logged.trim()}, ${differently}`
  return isReplay ? `An earlier Putnext wrote the log, perhaps with another Node.js, ${differently}` : null
}

export function differenceFault(
  name: string,
  hasMajority: boolean,
  difference: StateDifference,
): MachineFault {
  const summary = hasMajority
    ? `this member of the state machine ${name} differs from the majority, and has stopped serving`
    : `the members of the state machine ${name} differ and no majority agrees, so all have stopped serving`
  const isReplay = hasMajority && difference.isReplay
  const engine = engineCause(difference)
  const sentences = [
    summary,
    ...likelyCauses(difference),
    ...(isReplay ? [REPLAYED] : []),
    ...(engine ? [engine] : []),
  ]
  const forCode = isReplay ? REPLAY_HINT : FIX_HINT
  // 0.7.0 saves nothing at a stop, so only "acceptReplayUpTo" helps with its logs.
  const isKnown = engine !== null && difference.engines.logged !== null
  const hint = isKnown ? `${ENGINE_HINT}. If the code is the cause: ${forCode}` : forCode
  return {
    kind: hasMajority ? 'differs' : 'no-majority',
    error: new StackError('ERR_MODULE_FAULT', sentences.join('. '), { hint }),
  }
}

const haltFault = (text: string, hint: string): MachineFault => ({
  kind: 'version',
  error: new StackError('ERR_NOT_SUPPORTED', `${text}, so this member applies nothing`, { hint }),
})

/** @param name - the name in the log @param version - the version in the log */
export function versionFault(own: StateMachine, name: string, version: number): MachineFault {
  if (name !== own.name)
    return haltFault(
      `the log belongs to the state machine ${name}, not to ${own.name}`,
      'give each state machine its own directory',
    )
  return haltFault(
    `the log of the state machine ${name} needs version ${version}, and the code has version ${own.version}`,
    version > own.version
      ? `start this member with version ${version}`
      : `add upgrade: { from, migrate } with the definition of version ${version}, or start that version`,
  )
}

export const missingCommandFault = ({ name }: StateMachine, command: LoggedCommand): MachineFault =>
  haltFault(
    `the group of ${name} has run ${formatCommand(command)}, and the code lacks that command`,
    'start this member with code that has it. To remove a command, first stop its calls, and let its scheduled runs end',
  )

export const upgradeFault = ({ name, version }: StateMachine, thrown: unknown): MachineFault =>
  haltFault(
    `the state machine ${name} cannot change to version ${version} (${describeThrown(thrown).message})`,
    'mend "upgrade.migrate", and restart every member',
  )

const SLOW_HINT = 'if it is only slow, raise "timeLimitMs" in the definition'

export const endlessFault = (
  machine: StateMachine,
  { name, limitMs }: TimedOutCall,
  index: number,
): MachineFault => ({
  kind: 'endless',
  error: new StackError(
    'ERR_MODULE_FAULT',
    `the command ${formatCommand({ name, index })} of the state machine ${machine.name} did not end within ${limitMs} ms, so this member has stopped serving`,
    { hint: `mend its loop, keep the version, and restart every member; ${SLOW_HINT}` },
  ),
})

export const endlessQueryError = (machine: StateMachine, { name, limitMs }: TimedOutCall): StackError =>
  new StackError('ERR_TIMED_OUT', `the query ${machine.name}.${name} did not end within ${limitMs} ms`, {
    hint: `look for a loop; ${SLOW_HINT}`,
  })

/** Whether the member applies nothing more until it is restarted. */
export const isHalt = (fault: MachineFault | null): boolean =>
  fault?.kind === 'version' || fault?.kind === 'endless'

export const newerFormatFault = (name: string): MachineFault =>
  haltFault(
    `a later version of Putnext wrote the log of the state machine ${name}`,
    'start the version of Putnext that the other members run',
  )
