/** The beginning and the end of an instance of a module or driver. @see open(9E), close(9E) */

import type { AnyQueue } from './module.ts'
import { dropDeferred, FLUSHALL, flushq, getq } from './queue.ts'
import { callModule } from './supervisor.ts'

/** Calls `open`, and gives its result to both queues. @param former - see `ModuleInfo.open` */
export function openInstance(read: AnyQueue, options: unknown, former?: unknown): void {
  setState(
    read,
    read.keeper === null ? read.info.open(read, options, former) : openSupervised(read, options, former),
  )
}

/** A separate function, because its closure would make the caller allocate a context for every connection. */
function openSupervised(read: AnyQueue, options: unknown, former: unknown): unknown {
  return callModule(read, 'open', () => read.info.open(read, options, former))
}

export function setState(read: AnyQueue, state: unknown): void {
  read.state = state
  read.other.state = state
}

/** Calls `close`. An exception from it is only reported. */
export function closeModule(read: AnyQueue): void {
  const { info, stream } = read
  try {
    if (read.keeper === null) info.close(read)
    else stream.runtime.supervisor.run(read, 'close', info.close, info, read)
  } catch (error) {
    stream.runtime.supervisor.closeFault(read, error)
  }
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
