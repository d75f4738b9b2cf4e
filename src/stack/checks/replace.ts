/** Replaces a running module or driver with another version. `runtime.ts` documents these as members of `Stream`. */
import { closeModule, openInstance, retire, setState } from '../streams/instance.ts'
import type { AnyDriver, AnyModule, AnyQueue, DriverLinkSettings } from '../streams/module.ts'
import { join, place, plumbingChanged } from '../streams/plumbing.ts'
import { makePair, qenable } from '../streams/queue.ts'
import type { Stream } from '../streams/stream.ts'
import { callModule } from '../streams/supervisor.ts'
import { admit } from './declaration.ts'
import { drain, moveQueued, resetConnection } from './drain.ts'
import { fallenOn, forgetFallen, standingAbove } from './fallen.ts'
import { watchLoss } from './held-data.ts'
import { instanceOf, noteOptions, notePolicy } from './instance.ts'
import { locateOpenError } from './open-error.ts'

export function openSuccessor(this: Stream, old: AnyQueue, info: AnyModule): AnyQueue {
  drain(old, false)
  const read = makePair<unknown>(this, info, undefined)
  read.next = standingAbove(old)
  read.other.next = old.removed ? read.next.other.next : old.other.next
  try {
    admit(old.stream.runtime, info)
    callModule(read, 'checkDriver', () => info.checkDriver?.(this.driver.name))
    const { options, policy } = instanceOf(old)
    const former = old.removed ? undefined : callModule(old, 'handOver', () => old.info.handOver?.(old))
    openInstance(read, options, former)
    noteOptions(read, options)
    notePolicy(read, policy)
    return read
  } catch (error) {
    retire(read)
    throw locateOpenError(info, this.name, error)
  }
}

export function takeOver(this: Stream, old: AnyQueue, read: AnyQueue): void {
  const hasFallen = fallenOn(this).includes(old)
  if (old.removed && !hasFallen) return dismiss(read)
  const above = standingAbove(old)
  place(read, (hasFallen ? above : old).other.next!.other, above)
  if (closeInFavourOf(old, read, hasFallen))
    resetConnection(this, `the module ${old.info.name} was replaced while it held data`)
  if (hasFallen) forgetFallen(this, one => one === old)
  plumbingChanged(this)
}

/** Closes an instance whose successor is in place, and gives that its queued messages. @returns true if data was lost */
function closeInFavourOf(old: AnyQueue, read: AnyQueue, isClosed: boolean): boolean {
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

export function setDriver(
  this: Stream,
  info: AnyDriver,
  options?: unknown,
  link?: DriverLinkSettings,
  onFault?: ((q: AnyQueue, error: unknown) => void) | null,
): void {
  const old = this.bottom
  const read = makePair<unknown>(this, info, undefined)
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
  Object.assign(this, { driver: info, driverQueue: read })
  join(read, old.next!)
  // A timer or a listener that the old driver has left behind must reach nothing.
  old.next = null
  dismiss(old)
  this.runtime.verifier?.cover(read)
  if (read.other.back !== null) qenable(read.other.back)
  plumbingChanged(this)
}
