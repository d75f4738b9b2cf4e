/** A module instance's open options, and its closing. */

import type { StackError } from '../base/errors.ts'
import { failureOf, reportCodeFault } from './checks/code-failure.ts'
import type { AnyQueue, FaultPolicy } from './module.ts'
import { dropDeferred, FLUSHALL, flushq, getq } from './queue.ts'
import { isDatagramSocket, isListener } from './stream-kinds.ts'

/** Open options by instance, kept so that a new version can be opened with them. Few instances have any. */
const optionsOf = new WeakMap<AnyQueue, unknown>()

const isRecord = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** @param read - the read queue of the instance */
export function openedWith(read: AnyQueue): unknown {
  return optionsOf.get(read)
}

/** Merges `options` into the instance's recorded options. */
export function noteOptions(read: AnyQueue, options: unknown): void {
  if (options === undefined) return
  const before = optionsOf.get(read)
  optionsOf.set(read, isRecord(before) && isRecord(options) ? { ...before, ...options } : options)
}

/** Gives an instance the options that {@link openedWith} returned earlier. */
export function restoreOptions(read: AnyQueue, options: unknown): void {
  optionsOf.set(read, options)
}

/** The `onFault` with which an instance was pushed, if any. */
const policies = new WeakMap<AnyQueue, FaultPolicy>()

export const givenPolicy = (read: AnyQueue): FaultPolicy | undefined => policies.get(read)

export function notePolicy(read: AnyQueue, policy: FaultPolicy | undefined): void {
  if (policy !== undefined) policies.set(read, policy)
}

/** The `onFault` of an instance's entry, or else of its module. */
export const chosenPolicy = (read: AnyQueue): FaultPolicy | undefined =>
  policies.get(read) ?? read.info.onFault

/**
 * A listener is never stopped: it carries no data, and its clients would connect and then wait for ever. A datagram
 * socket is stopped by default, so that nothing gets around a cipher that has failed.
 */
export function policyOf(read: AnyQueue): FaultPolicy {
  if (isListener(read.stream)) return 'remove'
  return chosenPolicy(read) ?? (isDatagramSocket(read.stream) ? 'stop' : 'remove')
}

const places = new WeakMap<AnyQueue, number>()

/**
 * Names an instance by its module, its stream, and the lowest number that no other one there has. Unlike a label, the
 * name stays while others come and go, and the instances of all processors get the same one.
 */
export function instanceName(read: AnyQueue): string {
  const { stream, info } = read
  const taken = stream
    .instances()
    .map(({ queue }) => (queue.info === info && queue !== read ? places.get(queue) : -1))
  let place = places.get(read) ?? 0
  while (taken.includes(place)) place++
  places.set(read, place)
  return `${info.name} ${stream.name} ${place}`
}

/** Closes a module; an exception from its `close` is only logged. */
export function closeModule(read: AnyQueue): void {
  try {
    if (read.keeper === null) read.info.close(read)
    else read.keeper.run('close', read.info.close, read.info, read)
  } catch (error) {
    // The message that a module failed on is already free, which its `close` cannot know.
    if (read.keeper?.hasFailed && (error as StackError | null)?.code === 'ERR_MODULE_FAULT') return
    const text = (error instanceof Error && error.stack) || String(error)
    reportCodeFault(
      read.stream.runtime,
      failureOf(read, error),
      `${read.holderName}: ${text}`,
      'stream.close-fault',
    )
  }
}

/** Closes a replacement instance that will not be used after all. */
export function dismiss(read: AnyQueue): void {
  closeModule(read)
  retire(read)
}

/** Permanently retires a queue pair, and frees its queued messages. */
export function retire(read: AnyQueue): void {
  retireQueue(read)
  retireQueue(read.other)
}

function retireQueue(q: AnyQueue): void {
  q.removed = true
  if (q.first !== null) dropQueued(q)
  if (q.deferredFirst !== null) dropDeferred(q)
}

/** Frees all queued messages. A user's module may have broken their chains. */
export function dropQueued(q: AnyQueue): void {
  if (q.keeper === null) return flushq(q, FLUSHALL)
  for (let mp = getq(q); mp !== null; mp = getq(q)) mp.dblk.arena.salvage(mp)
}
