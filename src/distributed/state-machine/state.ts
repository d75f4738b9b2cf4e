/** Makes, saves, restores and digests a user's state: as a plain value, or by the definition's own `snapshot`. */
import { crc32c } from '../../stack/base/crc32c.ts'
import { StackError } from '../../stack/base/errors.ts'
import { bytesText } from '../../stack/base/text/quantities.ts'
import type { StateMachine } from './definition.ts'
import { OWN_SNAPSHOT_BYTES_MAX, STATE_BYTES_MAX, STATE_OBJECTS_MAX } from './limits.ts'
import { PlainStateReader, savePlainState } from './table/saved.ts'
import { withReadTransaction, withWriteTransaction } from './table/transaction.ts'
import { describeThrown, dismissPromise } from './thrown.ts'
import { timeLimitOf, withinLimit } from './time-limit.ts'
import { CborReader } from './values/reader.ts'
import { digestState, encodeState, type StateDigest } from './values/state-writers.ts'
import { NotPlain, TooLarge } from './values/writer.ts'

/** Producing a part takes about as long as hashing this many bytes. */
const PART_COST_BYTES = 16

function checkState(state: unknown, source: string): unknown {
  if (dismissPromise(state)) throw new TypeError(`${source} returned a Promise, and Putnext cannot wait`)
  if (typeof state === 'object' && state !== null) return state
  throw new TypeError(`${source} must return an object that commands can change, such as { count: 0 }`)
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function initialState(machine: StateMachine): unknown {
  let state: unknown
  try {
    state = checkState(
      withWriteTransaction(() => machine.initial()),
      'it',
    )
    if (machine.snapshot !== undefined && state === machine.initial())
      throw new TypeError('it must return a new object each time, or members in one process would share it')
  } catch (cause) {
    const text = `the state machine ${machine.name}: "initial" failed: ${describeThrown(cause).message}`
    throw new StackError('ERR_BAD_ARGUMENT', text, { cause })
  }
  try {
    // A copy, because members in one process would share a constant that `initial` returns.
    if (machine.snapshot === undefined) return restoreState(machine, savePlainState(state))
    computeDigest(machine, state)
    return state
  } catch (error) {
    throw unsaveableError(machine, error, ' as "initial" returns it')
  }
}

/** Converts the state of the version before `machine`. */
export const migrateState = (machine: StateMachine, former: unknown): unknown =>
  checkState(
    withWriteTransaction(() =>
      withinLimit('upgrade.migrate', timeLimitOf(machine, 'migrate'), () => machine.upgrade!.migrate(former)),
    ),
    '"upgrade.migrate"',
  )

/** Each part is valid until the next is read. @throws an error for {@link unsaveableError} */
export function* saveState({ snapshot }: StateMachine, state: unknown): Generator<Uint8Array> {
  if (snapshot === undefined) {
    yield* savePlainState(state)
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

/** Builds a state from the parts of {@link saveState}. Its methods throw StackError `ERR_MODULE_FAULT`. */
export class StateReader {
  private readonly machine: StateMachine
  private readonly plain = new PlainStateReader()
  private readonly parts: Uint8Array[] = []

  constructor(machine: StateMachine) {
    this.machine = machine
  }

  add(part: Uint8Array): void {
    if (this.machine.snapshot) this.parts.push(part)
    else this.withErrorContext(() => this.plain.add(part))
  }

  end(): unknown {
    const { snapshot } = this.machine
    return this.withErrorContext(() =>
      checkState(
        snapshot ? withWriteTransaction(() => snapshot.restore(this.parts)) : this.plain.state,
        '"snapshot.restore"',
      ),
    )
  }

  private withErrorContext<Result>(work: () => Result): Result {
    try {
      return work()
    } catch (cause) {
      const text = `the state machine ${this.machine.name} cannot restore its snapshot: ${describeThrown(cause).message}`
      const hint =
        '"snapshot.restore" must read what "snapshot.save" wrote; another format needs another version'
      throw new StackError('ERR_MODULE_FAULT', text, { cause, hint })
    }
  }
}

/** @throws StackError `ERR_MODULE_FAULT` */
export function restoreState(machine: StateMachine, parts: Iterable<Uint8Array>): unknown {
  const reader = new StateReader(machine)
  for (const part of parts) reader.add(part)
  return reader.end()
}

/**
 * Saves the state as it is now. The rows of tables are encoded only as the result is read, while commands may run.
 * @throws an error for {@link unsaveableError}
 */
export const frozenState = (machine: StateMachine, state: unknown): Iterable<Uint8Array> =>
  machine.snapshot
    ? withReadTransaction(() => Array.from(saveState(machine, state), copyOf))
    : savePlainState(state)

const copyOf = (part: Uint8Array): Uint8Array => new Uint8Array(part)

/**
 * @returns a function that gives a new copy of the present state. Those of a plain state share its tables.
 * @throws an error for {@link unsaveableError}, also if the copy would exceed `bytesMax`
 */
export function copyOfState(
  machine: StateMachine,
  state: unknown,
  bytesMax = machine.snapshot ? OWN_SNAPSHOT_BYTES_MAX : STATE_BYTES_MAX,
): () => unknown {
  if (machine.snapshot) {
    const parts: Uint8Array[] = []
    withReadTransaction(() => {
      for (const part of saveState(machine, state)) {
        bytesMax -= part.length + PART_COST_BYTES
        if (bytesMax < 0) throw new TooLarge()
        parts.push(copyOf(part))
      }
    })
    return () => restoreState(machine, parts.map(copyOf))
  }
  const tables: object[] = []
  const bytes = encodeState(state, tables, bytesMax)
  return () => new CborReader(bytes, 0, number => tables[number]!).finalValue()
}

/** @returns the size apart from tables, which is the same for equal states; null if it is larger, or cannot be saved */
export function sizeWithin(machine: StateMachine, state: unknown, bytesMax: number): number | null {
  try {
    const { sizeBytes } = computeDigest(machine, state, bytesMax)
    return sizeBytes <= bytesMax ? sizeBytes : null
  } catch {
    return null
  }
}

/** @param costBytesMax - the work after which it gives up @throws an error for {@link unsaveableError} */
export function computeDigest(
  machine: StateMachine,
  state: unknown,
  costBytesMax = Number.POSITIVE_INFINITY,
): StateDigest {
  if (machine.snapshot === undefined) return digestState(state, costBytesMax)
  let hash = 0
  let sizeBytes = PART_COST_BYTES
  withReadTransaction(() => {
    for (const part of saveState(machine, state)) {
      hash = crc32c(part, 0, part.length, hash ^ part.length)
      sizeBytes += part.length + PART_COST_BYTES
      if (sizeBytes > costBytesMax) throw new TooLarge()
    }
  })
  return { hash, sizeBytes, costBytes: sizeBytes }
}

/** @param when - follows "cannot be saved" */
export function unsaveableError({ name, snapshot }: StateMachine, cause: unknown, when: string): StackError {
  const reason =
    cause instanceof NotPlain
      ? cause.describe('state')
      : cause instanceof TooLarge
        ? `it exceeds ${bytesText(STATE_BYTES_MAX)} or ${STATE_OBJECTS_MAX} objects`
        : describeThrown(cause).message
  const remedy = snapshot
    ? 'mend "snapshot.save"'
    : 'keep only plain values in the state, or define "snapshot"'
  return new StackError('ERR_BAD_ARGUMENT', `the state of ${name} cannot be saved${when}: ${reason}`, {
    hint: `${remedy}; until then, the log grows and states are not compared`,
    ...(snapshot && { cause }),
  })
}
