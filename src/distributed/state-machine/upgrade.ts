/** Takes a state from one version of a definition to a later one. */
import { StackError } from '../../stack/base/errors.ts'
import type { StateMachine } from './definition.ts'
import { computeDigest, frozenState, migrateState, restoreState, unsaveableError } from './state.ts'
import { describeThrown } from './thrown.ts'
import { catchTimeout, TimedOutCall } from './time-limit.ts'

/** A migration of a copy of the state. It holds until the next command runs. */
export interface UpgradeTrial {
  readonly version: number
  /** How many commands had run. */
  readonly commandCount: number
  /** Null if the migration worked. */
  readonly failure: string | null
  /** The migrated copy; undefined after a failure, and once the trial no longer holds. */
  state: unknown
}

/** A definition, followed by those that it upgrades from. */
export const versionChain = (machine: StateMachine): StateMachine[] =>
  machine.upgrade ? [machine, ...versionChain(machine.upgrade.from)] : [machine]

/** May change `state`. @throws what `upgrade.migrate` throws */
export const migrateTo = (target: StateMachine, version: number, state: unknown): unknown =>
  versionChain(target)
    .filter(step => step.version > version)
    .reduceRight((former, step) => migrateState(step, former), state)

/** Leaves `state` as it is. */
export function tryUpgrade(
  running: StateMachine,
  target: StateMachine,
  state: unknown,
  commandCount: number,
  scheduledNames: readonly string[],
): UpgradeTrial {
  const { version } = target
  try {
    const missing = scheduledNames.find(name => !Object.hasOwn(target.commands, name))
    if (missing !== undefined)
      throw new Error(`the command ${missing} is still scheduled, so the new version must keep it`)
    const parts = saveOrThrow(running, '', () =>
      Array.from(frozenState(running, state), part => new Uint8Array(part)),
    )
    const former = restoreState(running, parts)
    const copy = catchTimeout(() => migrateTo(target, running.version, former))
    if (copy instanceof TimedOutCall) throw new Error(`it did not end within ${copy.limitMs} ms`)
    saveOrThrow(target, ' as "upgrade.migrate" returns it', () => computeDigest(target, copy))
    return { version, commandCount, failure: null, state: copy }
  } catch (error) {
    return { version, commandCount, failure: describeThrown(error).message, state: undefined }
  }
}

function saveOrThrow<T>(machine: StateMachine, when: string, save: () => T): T {
  try {
    return save()
  } catch (error) {
    throw unsaveableError(machine, error, when)
  }
}

export const trialError = ({ name, version }: StateMachine, trial: UpgradeTrial): StackError =>
  new StackError(
    'ERR_MODULE_FAULT',
    `the state machine ${name} goes on with version ${version}, because the migration to version ${trial.version} failed on a copy of its state (${trial.failure})`,
    { hint: `restart the members one at a time, with a mended "upgrade.migrate" or with version ${version}` },
  )
