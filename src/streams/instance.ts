/** A module instance's open options, and its closing. */
import type { AnyQueue } from './module.ts'
import { dropDeferred, FLUSHALL, flushq } from './queue.ts'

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

/** Closes a module; an exception from its `close` is only logged. */
export function closeModule(read: AnyQueue): void {
  try {
    read.info.close(read)
  } catch (error) {
    read.stream.runtime.event('error', 'stream.close-fault', `${read.holderName}: ${String(error)}`)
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
  if (q.first !== null) flushq(q, FLUSHALL)
  if (q.deferredFirst !== null) dropDeferred(q)
}
