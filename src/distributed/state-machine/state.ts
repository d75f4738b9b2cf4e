/** Makes, saves, restores and digests a user's state: as a plain value, or by the definition's own `snapshot`. */
import { crc32c } from '../../stack/base/crc32c.ts'
import { StackError } from '../../stack/base/errors.ts'
import { bytesText } from '../../stack/base/text/size.ts'
import type { StateMachine } from './definition.ts'
import { OWN_SNAPSHOT_BYTES_MAX, STATE_BYTES_MAX, STATE_OBJECTS_MAX } from './limits.ts'
import { dismissPromise, thrownOf } from './thrown.ts'
import { decodeValue } from './values/reader.ts'
import { digestState, encodeState, type StateDigest } from './values/state-writers.ts'
import { NotPlain, TooLarge } from './values/writer.ts'

/** Producing a part takes about as long as hashing this many bytes. */
const PART_COST_BYTES = 16

function mustBeState(state: unknown, source: string): unknown {
  if (dismissPromise(state)) throw new TypeError(`${source} returned a Promise, and Putnext cannot wait`)
  if (typeof state === 'object' && state !== null) return state
  throw new TypeError(`${source} must return an object that commands can change, such as { count: 0 }`)
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function initialState(machine: StateMachine): unknown {
  let state: unknown
  try {
    state = mustBeState(machine.initial(), 'it')
    if (machine.snapshot !== undefined && state === machine.initial())
      throw new TypeError('it must return a new object each time, or members in one process would share it')
  } catch (cause) {
    const text = `the state machine ${machine.name}: "initial" failed: ${thrownOf(cause).message}`
    throw new StackError('ERR_BAD_ARGUMENT', text, { cause })
  }
  try {
    // A copy, because members in one process would share a constant that `initial` returns.
    if (machine.snapshot === undefined) return decodeValue(encodeState(state))
    digestOf(machine, state)
    return state
  } catch (error) {
    throw unsaveableError(machine, error, ' as "initial" returns it')
  }
}

/** Converts the state of the version before `machine`. */
export const migrated = (machine: StateMachine, former: unknown): unknown =>
  mustBeState(machine.upgrade!.migrate(former), '"upgrade.migrate"')

/** Each part is valid until the next is read. @throws an error for {@link unsaveableError} */
export function* saveState({ snapshot }: StateMachine, state: unknown): Generator<Uint8Array> {
  if (snapshot === undefined) {
    yield encodeState(state)
    return
  }
  const parts = snapshot.save(state)
  const wrong = '"snapshot.save" must return an array of Uint8Arrays, or yield them'
  if (dismissPromise(parts) || typeof parts?.[Symbol.iterator] !== 'function') throw new TypeError(wrong)
  let total = 0
  for (const part of parts) {
    if (!ArrayBuffer.isView(part) || part.BYTES_PER_ELEMENT !== 1) throw new TypeError(wrong)
    total += part.length + PART_COST_BYTES
    if (total > OWN_SNAPSHOT_BYTES_MAX)
      throw new RangeError(`it exceeds ${bytesText(OWN_SNAPSHOT_BYTES_MAX)}`)
    yield part
  }
}

/** @throws StackError `ERR_MODULE_FAULT` */
export function restoreState({ name, snapshot }: StateMachine, parts: readonly Uint8Array[]): unknown {
  try {
    return mustBeState(snapshot ? snapshot.restore(parts) : decodeValue(parts[0]!), '"snapshot.restore"')
  } catch (cause) {
    const text = `the state machine ${name} cannot restore its snapshot: ${thrownOf(cause).message}`
    const hint =
      '"snapshot.restore" must read what "snapshot.save" wrote; another format needs another version'
    throw new StackError('ERR_MODULE_FAULT', text, { cause, hint })
  }
}

/** @throws an error for {@link unsaveableError} */
export function digestOf(machine: StateMachine, state: unknown): StateDigest {
  if (machine.snapshot === undefined) return digestState(state)
  let hash = 0
  let sizeBytes = PART_COST_BYTES
  for (const part of saveState(machine, state)) {
    hash = crc32c(part, 0, part.length, hash ^ part.length)
    sizeBytes += part.length + PART_COST_BYTES
  }
  return { hash, sizeBytes, costBytes: sizeBytes }
}

/** @param when - follows "cannot be saved" */
export function unsaveableError({ name, snapshot }: StateMachine, cause: unknown, when: string): StackError {
  const reason =
    cause instanceof NotPlain
      ? cause.describe('state')
      : cause instanceof TooLarge
        ? `it exceeds ${bytesText(STATE_BYTES_MAX)} or ${STATE_OBJECTS_MAX} objects`
        : thrownOf(cause).message
  const remedy = snapshot
    ? 'mend "snapshot.save"'
    : 'keep only plain values in the state, or define "snapshot"'
  return new StackError('ERR_BAD_ARGUMENT', `the state of ${name} cannot be saved${when}: ${reason}`, {
    hint: `${remedy}; until then, the log grows and states are not compared`,
    ...(snapshot && { cause }),
  })
}
