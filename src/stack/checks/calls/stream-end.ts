/** Checks that the end of a connection's data does not overtake the data. The reader would take a part for the whole. */

import type { Mblk } from '../../streams/mblk/mblk.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { ORDREL_IND, ORDREL_REQ } from '../../streams/stream-kinds.ts'
import { isByteStream } from '../drain.ts'
import { pendingBytes, warnAtEnd } from '../held-data.ts'
import type { ModuleSupervisor } from '../module-supervisor.ts'
import { type Call, misuse } from './misuse.ts'

const REMEDY = 'Keep M_PROTO messages in order with M_DATA, or free the data first'

const isEnd = ({ isRead }: AnyQueue, { dblk, rptr, wptr }: Mblk): boolean =>
  wptr - rptr === 8 &&
  dblk.sizeClass !== null &&
  dblk.arena.words[rptr >> 2] === (isRead ? ORDREL_IND : ORDREL_REQ)

/**
 * @param mp - an M_DATA or M_PROTO that has arrived at `q`, and that its module now passes on
 * @returns the module's mistake, if it has made one
 */
export function orderError(call: Call, q: AnyQueue, mp: Mblk): Error | null {
  const supervisor = q.keeper as ModuleSupervisor
  const side = q.isRead ? 1 : 2
  let text = 'this data comes after the end of the stream, which the module has passed on already'
  if (mp.type !== M_DATA) {
    if (!isEnd(q, mp) || q.removed || !isByteStream(q.stream)) return null
    const { queued, kept } = pendingBytes(q)
    if (kept > 0) supervisor.endedSides |= side
    // Data that was queued behind the end is the module's own, such as a heartbeat. A kept message may be an incomplete
    // record that the module gives up, unless a timer or a Promise is pending.
    const bytes =
      (supervisor.dequeuedProto === mp ? 0 : queued) +
      (supervisor.isAsync || supervisor.awaitsTimer ? kept : 0)
    if (bytes === 0) {
      warnAtEnd(q, supervisor.missingBytes(q))
      return null
    }
    const isUnserved = q.first !== null && q.service === null
    const where = isUnserved ? ' on a queue that has no "service" procedure' : ''
    text = `the end of the stream would overtake ${bytes} bytes that the module holds${where}`
  } else if ((supervisor.endedSides & side) === 0) return null
  return misuse(call, mp.dblk.arena, `${text}. ${REMEDY}`, 'ERR_MODULE_FAULT')
}
