/** Replaces a running module or driver with another version. */
import { closeModule, openInstance, retire, setState } from '../streams/instance.ts'
import type { AnyDriver, AnyModule, AnyQueue, DriverLinkSettings } from '../streams/module.ts'
import { join, place, plumbingChanged } from '../streams/plumbing.ts'
import { makePair, qenable } from '../streams/queue.ts'
import type { Stream } from '../streams/stream.ts'
import { callModule } from '../streams/supervisor.ts'
import { admit } from './declaration.ts'
import { drain, moveQueued, resetConnection } from './drain.ts'
import { clearFailedInstances, failedInstancesOn, queueAbove } from './failed-instances.ts'
import { watchLoss } from './held-data.ts'
import { instanceOf, recordOptions, recordPolicy } from './instance.ts'
import { locateOpenError } from './open-error.ts'

/**
 * Opens a new version of a module to replace an instance, with that instance's options. Nothing changes until
 * {@link takeOver}.
 * @param old - the instance's read queue; an instance that threw has no state to hand over
 * @throws StackError if `open` throws
 */
export function openSuccessor(old: AnyQueue, info: AnyModule): AnyQueue {
  const { stream } = old
  drain(old, false)
  const read = makePair<unknown>(stream, info, undefined)
  read.next = queueAbove(old)
  read.other.next = old.removed ? read.next.other.next : old.other.next
  try {
    admit(info)
    callModule(read, 'checkDriver', () => info.checkDriver?.(stream.driver.name))
    const { options, policy } = instanceOf(old)
    const former = old.removed ? undefined : callModule(old, 'handOver', () => old.info.handOver?.(old))
    openInstance(read, options, former)
    recordOptions(read, options)
    recordPolicy(read, policy)
    return read
  } catch (error) {
    retire(read)
    throw locateOpenError(info, stream.name, error)
  }
}

/** Replaces the instance `old` with its successor, and closes `old`. Messages on the old queues go to the successor. */
export function takeOver(old: AnyQueue, read: AnyQueue): void {
  const { stream } = old
  const hasFailed = failedInstancesOn(stream).includes(old)
  if (old.removed && !hasFailed) return dismiss(read)
  const above = queueAbove(old)
  place(read, (hasFailed ? above : old).other.next!.other, above)
  if (closeReplaced(old, read, hasFailed))
    resetConnection(stream, `the module ${old.info.name} was replaced while it held data`)
  if (hasFailed) clearFailedInstances(stream, one => one === old)
  plumbingChanged(stream)
}

/** Closes an instance whose successor is in place, and gives that its queued messages. @returns true if data was lost */
function closeReplaced(old: AnyQueue, read: AnyQueue, isClosed: boolean): boolean {
  const sides = [
    [old, read],
    [old.other, read.other],
  ] as const
  // What a user's `close` passes on is output. It must go round the successor, and ahead of the queued messages.
  const maySend = old.keeper !== null && !isClosed
  for (const [from, to] of sides) {
    from.removed = true
    if (!maySend || to.service !== null) moveQueued(from, to)
    from.next = maySend ? to.next : to
  }
  if (isClosed) return false
  const hasLost = watchLoss(old, 'reload')
  closeModule(old)
  for (const [from, to] of sides) {
    moveQueued(from, to)
    // Messages still on their way to the old instance are forwarded.
    from.next = to
  }
  return hasLost()
}

/** Closes an instance that is on no stream, such as a successor that will not be used after all. */
export function dismiss(read: AnyQueue): void {
  closeModule(read)
  retire(read)
}

/**
 * Opens another driver at the bottom, and closes the old one. No stream may be linked below.
 * @throws if `open` throws; the stream is unchanged then
 */
export function setDriver(
  stream: Stream,
  info: AnyDriver,
  options?: unknown,
  link?: DriverLinkSettings,
  onFault?: ((q: AnyQueue, error: unknown) => void) | null,
): void {
  const old = stream.bottom
  const read = makePair<unknown>(stream, info, undefined)
  read.next = old.next
  try {
    setState(
      read,
      callModule(read, 'open', () => info.open(read, options, undefined, link)),
    )
  } catch (error) {
    retire(read)
    throw error
  }
  if (onFault) read.keeper!.onFault = onFault
  Object.assign(stream, { driver: info, driverQueue: read })
  join(read, old.next!)
  // A timer or a listener that the old driver has left behind must reach nothing.
  old.next = null
  dismiss(old)
  stream.runtime.verifier?.cover(read)
  if (read.other.back !== null) qenable(read.other.back)
  plumbingChanged(stream)
}
