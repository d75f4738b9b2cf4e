/** What is remembered of a module's instance beside its queues: how it was pushed, and what became of it. */

import type { ModuleFailure } from '../streams/health/failures.ts'
import type { AnyQueue, FaultPolicy } from '../streams/module.ts'
import { kindOfStream } from '../streams/stream-kinds.ts'
import type { InstanceSupervisor } from '../streams/supervisor.ts'

/** For a user's module, this record is its supervisor. A built-in module gets one when it needs one. */
export class InstanceRecord {
  /** The options, with all later changes. A new version is opened with them. */
  options: unknown = undefined
  /** The `onFault` with which it was pushed, if any. */
  policy: FaultPolicy | undefined = undefined
  /** Its number in {@link instanceName}; -1 until it has one. */
  number = -1
  /** The read queue of the stopper that has taken its place, if it has failed. */
  stopper: AnyQueue | null = null
  /** The failure of the instance that it has replaced, if any. */
  replaced: ModuleFailure | undefined = undefined
}

/** A field of `Queue` would make every connection larger. */
const builtIns = new WeakMap<AnyQueue, InstanceRecord>()
const BLANK: Readonly<InstanceRecord> = new InstanceRecord()

/** @param read - the read queue of the instance */
export const instanceOf = (read: AnyQueue): Readonly<InstanceRecord> =>
  (read.keeper as (InstanceSupervisor & InstanceRecord) | null) ?? builtIns.get(read) ?? BLANK

export function changeInstance(read: AnyQueue, change: Partial<InstanceRecord>): void {
  if (instanceOf(read) === BLANK) builtIns.set(read, new InstanceRecord())
  Object.assign(instanceOf(read), change)
}

const isRecord = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

export const openedWith = (read: AnyQueue): unknown => instanceOf(read).options

/** Merges `options` into the instance's recorded options. */
export function recordOptions(read: AnyQueue, options: unknown): void {
  if (options === undefined) return
  const before = openedWith(read)
  changeInstance(read, {
    options: isRecord(before) && isRecord(options) ? { ...before, ...options } : options,
  })
}

export function recordPolicy(read: AnyQueue, policy: FaultPolicy | undefined): void {
  if (policy !== undefined) changeInstance(read, { policy })
}

/**
 * The `onFault` of an instance's entry, or else of its module, or else `stop`. A listener carries no data, so there is
 * nothing to stop: each of its connections has instances of its own.
 */
export function policyOf(read: AnyQueue): FaultPolicy {
  if (kindOfStream(read.stream) === 'listener') return 'remove'
  return instanceOf(read).policy ?? read.info.onFault ?? 'stop'
}

/**
 * Names an instance by its module, its stream, and the lowest number that no other one there has. Unlike a label, the
 * name stays while others come and go, and the instances of all processors get the same one.
 */
export function instanceName(read: AnyQueue): string {
  const { stream, info } = read
  const taken = stream
    .instances()
    .map(({ queue }) => (queue.info === info && queue !== read ? instanceOf(queue).number : -1))
  let number = Math.max(0, instanceOf(read).number)
  while (taken.includes(number)) number++
  changeInstance(read, { number })
  return `${info.name} ${stream.name} ${number}`
}
