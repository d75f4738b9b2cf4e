/**
 * Pushes and pops modules while messages flow. An instance is always given by its read queue.
 * @see I_PUSH and I_POP of streamio(7I), qprocson(9F)
 */
import { StackError } from '../base/errors.ts'
import { closeModule, dropQueued, openInstance, retire } from './instance.ts'
import { type AnyModule, type AnyQueue, type FaultPolicy, isDriver } from './module.ts'
import { fault } from './putnext.ts'
import { makePair, qenable } from './queue.ts'
import type { Stream } from './stream.ts'
import { callModule } from './supervisor.ts'

/** Maximum modules per stream. */
export const MODULES_MAX = 24

/** See `Stream.insert`. */
export function insertModule(
  stream: Stream,
  info: AnyModule,
  options: unknown,
  above: AnyQueue,
  onFault: FaultPolicy | undefined,
): void {
  const { supervisor } = stream.runtime
  if (isDriver(info)) throw new StackError('ERR_PLUMBING', `${info.name} is a driver, not a module: open it`)
  if (above.stream !== stream || above.removed || !above.isRead || above === stream.bottom)
    throw new StackError('ERR_PLUMBING', `there is no room below ${above.holderName} on ${stream.name}`)
  if (stream.instances().length >= MODULES_MAX)
    throw new StackError(
      'ERR_PLUMBING',
      `stream ${stream.name} has ${MODULES_MAX} modules, which is the limit`,
    )
  const read = makePair<unknown>(stream, info, undefined)
  // Set the new pair's outgoing links before its incoming ones, so that `open` may send (qprocson in STREAMS).
  read.next = above
  read.other.next = above.other.next
  try {
    supervisor.admit(read, options, onFault, () => {
      callModule(read, 'checkDriver', () => info.checkDriver?.(stream.driver.name))
      openInstance(read, options)
    })
  } catch (error) {
    retire(read)
    throw error
  }
  place(read, above.other.next!.other, above)
  supervisor.inserted(read)
  plumbingChanged(stream)
}

/** See `Stream.remove`. @param isClosing - the whole stream is being closed */
export function removeModule(read: AnyQueue, isClosing: boolean): void {
  const { stream } = read
  const left = stream.runtime.supervisor.leaving(read, isClosing)
  if (read.removed) return
  detach(read)
  left()
  flushRemoved(read)
  plumbingChanged(stream)
}

/** Puts an open instance between two others. */
export function place(read: AnyQueue, below: AnyQueue, above: AnyQueue): void {
  join(below, read)
  join(read, above)
  read.stream.runtime.verifier?.cover(read)
  // Wake the queues that feed the new module. They may be waiting for a full queue beyond it, which would now
  // back-enable the new module instead of them.
  for (const q of [read, read.other]) if (q.back !== null) qenable(q.back)
}

/** Joins the neighbours of an instance, and closes it. */
export function detach(read: AnyQueue): void {
  join(read.other.next!.other, read.next!)
  read.removed = read.other.removed = true
  closeModule(read)
}

/** Frees and counts the messages that are left on the queues of a removed instance. */
export function flushRemoved(read: AnyQueue): void {
  const { counters } = read.stream.runtime
  for (const q of [read, read.other]) {
    for (let mp = q.first; mp !== null; mp = mp.next) counters['messages-flushed-by-pop']++
    dropQueued(q)
    // Wake a queue that was waiting for the removed one.
    if (q.back !== null) qenable(q.back)
  }
}

/** Makes two instances neighbours. */
export function join(below: AnyQueue, above: AnyQueue): void {
  below.next = above
  above.other.next = below.other
  updateShortcuts(above.stream)
}

/** Notifies the multiplexor above a linked stream that its modules have changed. */
export function plumbingChanged(stream: Stream): void {
  const info = stream.lowerInfo
  if (info?.changed === undefined) return
  const q = stream.top as AnyQueue
  try {
    callModule(q, 'changed', () => info.changed!(q))
  } catch (error) {
    if (q.keeper === null) throw error
    fault(q, null, error)
  }
}

/** Recomputes the shortcuts of flow control in both directions. */
export function updateShortcuts(stream: Stream): void {
  updateShortcutsFrom(stream.driverQueue!)
  updateShortcutsFrom(stream.headQueue!.other)
}

/** Computes `forward`, `back` and `splits` for every queue, starting from one end of a stream. */
function updateShortcutsFrom(start: AnyQueue): void {
  let back: AnyQueue | null = null
  let first = start
  let mayGetSuper = false
  for (let q: AnyQueue | null = start; q !== null; q = q.next) {
    q.back = back
    // Only the first of a row of modules splits, so the others cost nothing.
    const acceptsGso: boolean = q === start || q.next === null || q.info.superDatagrams === true
    q.splits = mayGetSuper && !acceptsGso
    mayGetSuper = acceptsGso
    if (q.service === null && q.next !== null) continue
    for (let each = first; each !== q; each = each.next!) each.forward = q
    q.forward = q
    if (q.next !== null) first = q.next
    if (q.service !== null) back = q
  }
}
