/**
 * Links streams below a multiplexor. The head's queues of a linked stream run the multiplexor's lower side.
 * @see I_LINK and I_UNLINK of streamio(7I)
 */
import { StackError } from '../base/errors.ts'
import { dropQueued, setState } from './instance.ts'
import { type AnyQueue, isBuiltIn, type LowerInfo } from './module.ts'
import { plumbingChanged, updateShortcuts } from './plumbing.ts'
import { put } from './putnext.ts'
import { getq, lowerSideNames } from './queue.ts'
import type { Stream } from './stream.ts'
import { headInfo } from './stream-head.ts'
import { callModule } from './supervisor.ts'

/** See `Stream.link`. */
export function linkBelow(upper: Stream, lower: Stream, options: unknown): number {
  const { driver, bottom } = upper
  const info = driver.lower
  if (info === undefined)
    throw new StackError(
      'ERR_PLUMBING',
      `${driver.name} is not a multiplexor: nothing can be linked below it`,
    )
  if (lower === upper) throw new StackError('ERR_PLUMBING', 'a stream cannot be linked below itself')
  if (lower.lowerInfo !== null)
    throw new StackError('ERR_BUSY', `stream ${lower.name} is linked below a multiplexor already`)
  const q = lower.top as AnyQueue
  setProcedures(lower, info)
  if (isBuiltIn(driver)) lowerSideNames.delete(q)
  else {
    lowerSideNames.set(q, driver.name)
    upper.runtime.supervisor.attach(q, driver, bottom)
  }
  try {
    setState(
      q,
      callModule(q, 'link', () => info.link(bottom, q, options)),
    )
  } catch (error) {
    setProcedures(lower, null)
    throw error
  }
  const id = upper.nextLink++
  upper.links ??= new Map()
  upper.links.set(id, lower)
  plumbingChanged(lower)
  // Pass the messages queued at the head to the multiplexor. Limit the loop to their current count, since it may queue
  // them again.
  for (let left = q.zero.messages; left > 0 && q.first !== null; left--) put(q, getq(q)!)
  return id
}

/** See `Stream.unlink`. */
export function unlinkBelow(upper: Stream, id: number): void {
  const lower = upper.links?.get(id)
  if (lower === undefined) throw new StackError('ERR_NOT_FOUND', `stream ${upper.name} has no link ${id}`)
  upper.links!.delete(id)
  const q = lower.top as AnyQueue
  try {
    callModule(q, 'unlink', () => lower.lowerInfo?.unlink(q))
  } finally {
    setProcedures(lower, null)
  }
}

/** Gives the head's queue pair the procedures of a multiplexor's lower side, or restores its own. */
function setProcedures(stream: Stream, info: LowerInfo<unknown> | null): void {
  const read = stream.top as AnyQueue
  if (info === null) {
    dropQueued(read)
    dropQueued(read.other)
    read.keeper = read.other.keeper = null
  }
  stream.lowerInfo = info
  const side = info ?? headInfo
  for (const q of [read, read.other]) {
    const { put, service } = q.isRead ? side.read : side.write
    q.put = put as AnyQueue['put']
    q.service = (service as AnyQueue['service']) ?? null
    q.hiwat = side.hiwat
    q.lowat = side.lowat
  }
  if (info === null) setState(read, stream.head)
  else stream.runtime.verifier?.cover(read)
  updateShortcuts(stream)
}
