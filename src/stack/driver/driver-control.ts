/** Handling of messages other than packets, shared by all drivers in this folder. */
import { StackError } from '../base/errors.ts'
import { driverFlush } from '../streams/flush.ts'
import { nakIoctl, readIoctl } from '../streams/ioctl.ts'
import { CTL_LINK_QUERY, controlCode, type LinkInfo, makeLinkInfo } from '../streams/link-info.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { M_CTL, M_FLUSH, M_IOCTL } from '../streams/mblk/types.ts'
import type { AnyQueue } from '../streams/module.ts'
import { qreply } from '../streams/putnext.ts'

/**
 * Handles a downstream message that is not a packet: performs and reflects M_FLUSH, answers a link query, refuses an
 * unknown request, and frees everything else.
 * @param q - the driver's write queue
 * @param mp - consumed
 * @param info - the link's properties, for answering a query
 * @see open(9E) and the driver rules of the flush handling chapter of STREAMS
 */
export function driverControl(q: AnyQueue, mp: Mblk, info: LinkInfo): void {
  switch (mp.type) {
    case M_FLUSH:
      return driverFlush(q, mp)
    case M_IOCTL: {
      const { command } = readIoctl(mp)
      return nakIoctl(q, mp, new StackError('ERR_IOCTL', `${q.info.name} knows no request "${command}"`))
    }
    case M_CTL:
      if (controlCode(mp) === CTL_LINK_QUERY) return answerQuery(q, mp, info)
      return freemsg(mp)
    default:
      return freemsg(mp)
  }
}

function answerQuery(q: AnyQueue, query: Mblk, info: LinkInfo): void {
  freemsg(query)
  const mp = makeLinkInfo(q.stream.runtime.arena, info)
  if (mp !== null) qreply(q, mp)
}
