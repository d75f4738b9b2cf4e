/**
 * The commands that wait for their time. They are part of the replicated state, so only the log decides when one runs:
 * at the first entry of calls whose time has reached it. They run in the order of their times, and then of their numbers.
 * A command that not all members have is held until they do: to run it would halt some, and to drop it would lose it.
 */
import { crc32c } from '../../stack/base/crc32c.ts'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { bytesText } from '../../stack/base/text/quantities.ts'
import { encodeArgument } from './calls.ts'
import type { StateMachine, StateMachineContext } from './definition.ts'
import { DUE_PER_ENTRY_MAX, SCHEDULED_BYTES_MAX, SCHEDULED_MAX } from './limits.ts'
import { CborReader } from './values/reader.ts'
import { CborWriter } from './values/writer.ts'

/** What a command asked for. */
export interface ScheduleRequest {
  readonly name: string
  readonly argument: Uint8Array
  /** A whole number. */
  readonly afterMs: number
}

export interface DueCommand {
  /** Counts the scheduled commands of a group, from 1. */
  readonly number: number
  readonly name: string
  readonly argument: Uint8Array
}

/** Never changes, so a snapshot needs no copy of it. */
interface ScheduledCommand {
  readonly dueMs: number
  readonly number: number
  readonly name: string
  /** In Latin-1: a short string needs a fraction of the memory of a typed array. */
  readonly argument: string
  readonly hash: number
}

/** What the head of a snapshot says of the schedule. */
export interface SavedSchedule {
  readonly lastNumber: number
  readonly count: number
}

/** The time since 1970 that a `Date` can hold. A sum of two such times is still exact. */
const AFTER_MS_MAX = 8.64e15 / 2
/** Size at which a part of a snapshot takes no further command. */
const PART_BYTES = 64 * 1024
const EXAMPLE = "as in schedule('expire', id, { afterMs: 30_000 })"

const isBefore = (one: ScheduledCommand, other: ScheduledCommand): boolean =>
  one.dueMs < other.dueMs || (one.dueMs === other.dueMs && one.number < other.number)

const latin1 = ({ buffer, byteOffset, length }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, length).toString('latin1')

/** CRCs are linear, so the multiplications keep two changes from cancelling out. */
function hashCommand(dueMs: number, number: number, name: string, argument: Uint8Array): number {
  let hash = crc32c(argument)
  for (const word of [crc32c(Buffer.from(name)), dueMs | 0, (dueMs / 2 ** 32) | 0, number | 0])
    hash = Math.imul(hash ^ (hash >>> 15), 0x9e37_79b1) ^ word
  return Math.imul(hash ^ (hash >>> 15), 0x9e37_79b1) >> 1
}

/** Checks the arguments of `context.schedule`. @throws StackError */
function scheduleRequest(
  machine: StateMachine,
  name: unknown,
  argument: unknown,
  options: unknown,
): ScheduleRequest {
  if (typeof name !== 'string')
    throw new StackError('ERR_BAD_ARGUMENT', `schedule() needs the name of a command, ${EXAMPLE}`)
  if (!Object.hasOwn(machine.commands, name)) {
    const hint = didYouMean(name, Object.keys(machine.commands))
    throw new StackError('ERR_NOT_FOUND', `schedule(): ${machine.name} has no command "${name}"; ${hint}`)
  }
  const { afterMs, ...others } = (options ?? {}) as { afterMs?: unknown }
  if (typeof afterMs !== 'number' || !(Math.abs(afterMs) <= AFTER_MS_MAX) || Object.keys(others).length > 0)
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `schedule(): the third argument must be { afterMs } with a finite number, ${EXAMPLE}`,
    )
  return { name, argument: encodeArgument(machine, name, argument), afterMs: Math.max(0, Math.ceil(afterMs)) }
}

/** While the log has format 1. It is a TypeError because members of 0.7.0 throw one here, and results are compared. */
export const scheduleTooEarly: StateMachineContext['schedule'] = () => {
  throw new TypeError('schedule() needs a later release of Putnext than 0.7.0 on all members: upgrade them')
}

/**
 * Makes `context.schedule` for one run of a command.
 * @param waitingCount - with `waitingBytes`, what the schedule held when the command first ran
 * @param requests - gets what the command asks for
 */
export const scheduler =
  (
    machine: StateMachine,
    waitingCount: number,
    waitingBytes: number,
    requests: ScheduleRequest[],
  ): StateMachineContext['schedule'] =>
  (name, argument, options) => {
    const request = scheduleRequest(machine, name, argument, options)
    if (
      waitingCount + requests.length >= SCHEDULED_MAX ||
      waitingBytes + request.argument.length > SCHEDULED_BYTES_MAX
    )
      throw new StackError(
        'ERR_BUSY',
        `schedule(): at most ${SCHEDULED_MAX} commands with ${bytesText(SCHEDULED_BYTES_MAX)} of arguments may wait; let one command do the work of several`,
      )
    waitingBytes += request.argument.length
    requests.push(request)
  }

export class Schedule {
  /** The sum of the hashes of the waiting commands; 0 without any. */
  hash = 0
  /** Of the waiting commands' arguments. */
  bytes = 0
  lastNumber = 0
  /** A binary heap. */
  private readonly heap: ScheduledCommand[] = []
  private readonly held: ScheduledCommand[] = []
  /** The names that may run; null for all. */
  private allowed: ReadonlySet<string> | null = null
  private readonly countsByName = new Map<string, number>()

  get size(): number {
    return this.heap.length + this.held.length
  }

  /** The time of the first command; infinite if none waits, or all are held. */
  get dueMs(): number {
    return this.heap[0]?.dueMs ?? Number.POSITIVE_INFINITY
  }

  /** The names of the commands that wait. */
  get names(): string[] {
    return [...this.countsByName].flatMap(([name, count]) => (count > 0 ? name : [])).sort()
  }

  /** The names of the commands that are held. */
  get heldNames(): string[] {
    return this.held.length === 0 ? [] : this.names.filter(name => !this.allows(name))
  }

  private allows(name: string): boolean {
    return this.allowed?.has(name) ?? true
  }

  /** Holds the commands of all other names, and releases those of these. */
  allow(names: readonly string[]): void {
    const isSame = this.names.every(name => this.allows(name) === names.includes(name))
    this.allowed = new Set(names)
    if (isSame) return
    for (const command of this.heap.splice(0).concat(this.held.splice(0))) this.insert(command)
  }

  /** @returns a hash of the requests; 0 if there are none */
  addAll(nowMs: number, requests: readonly ScheduleRequest[]): number {
    const before = this.hash
    for (const { name, argument, afterMs } of requests)
      this.add(nowMs + afterMs, ++this.lastNumber, name, argument)
    return (this.hash - before) | 0
  }

  private add(dueMs: number, number: number, name: string, argument: Uint8Array): void {
    const hash = hashCommand(dueMs, number, name, argument)
    const added: ScheduledCommand = { dueMs, number, name, argument: latin1(argument), hash }
    this.insert(added)
    this.count(added, 1)
  }

  private insert(added: ScheduledCommand): void {
    const { heap } = this
    if (!this.allows(added.name)) {
      this.held.push(added)
      return
    }
    let at = heap.length
    for (let parent = (at - 1) >> 1; at > 0 && isBefore(added, heap[parent]!); parent = (at - 1) >> 1) {
      heap[at] = heap[parent]!
      at = parent
    }
    heap[at] = added
  }

  private count({ name, argument, hash }: ScheduledCommand, sign: 1 | -1): void {
    this.countsByName.set(name, (this.countsByName.get(name) ?? 0) + sign)
    this.bytes += sign * argument.length
    this.hash = (this.hash + sign * hash) | 0
  }

  /**
   * Removes and yields the commands that run at one entry. Those that they schedule wait for the next entry, so that a
   * command that schedules itself cannot hold up the others.
   */
  *due(nowMs: number): Generator<DueCommand, void> {
    const { heap, lastNumber } = this
    for (let left = DUE_PER_ENTRY_MAX; left > 0 && this.dueMs <= nowMs; left--) {
      const { number, name, argument } = heap[0]!
      if (number > lastNumber) return
      this.removeFirst()
      yield { number, name, argument: Buffer.from(argument, 'latin1') }
    }
  }

  private removeFirst(): void {
    const { heap } = this
    this.count(heap[0]!, -1)
    const last = heap.pop()!
    if (heap.length === 0) return
    let at = 0
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++
      if (!isBefore(heap[child]!, last)) break
      heap[at] = heap[child]!
      at = child
    }
    heap[at] = last
  }

  /** The parts show the schedule as it is now, however late and often they are read. Each is valid until the next is read. */
  save(): { readonly head: SavedSchedule; readonly parts: Iterable<Uint8Array> } {
    const commands = this.heap.concat(this.held)
    return {
      head: { lastNumber: this.lastNumber, count: this.size },
      parts: { [Symbol.iterator]: () => encodeCommands(commands) },
    }
  }

  /** Reads a part of `save`. @returns false, and ignores the part, if it has read all of them */
  restore({ count }: SavedSchedule, part: Uint8Array): boolean {
    if (this.size === count) return false
    for (const reader = new CborReader(part, 0); !reader.isAtEnd;)
      this.add(reader.value() as number, reader.value() as number, reader.name(), reader.byteString())
    return true
  }
}

function* encodeCommands(commands: readonly ScheduledCommand[]): Generator<Uint8Array> {
  const writer = new CborWriter(Number.POSITIVE_INFINITY)
  for (const { dueMs, number, name, argument } of commands) {
    writer.value(dueMs)
    writer.value(number)
    writer.value(name)
    writer.byteString(Buffer.from(argument, 'latin1'))
    if (writer.length < PART_BYTES) continue
    yield writer.written
    writer.length = 0
  }
  if (writer.length > 0) yield writer.written
}
