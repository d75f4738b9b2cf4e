/**
 * The loopback link. Sent packets are queued and delivered from the run queue, so a stack that answers itself does not
 * recurse.
 */

import { StackError } from '../../../base/errors.ts'
import { MTU_MAX } from '../../../base/wire.ts'
import { driverFlush } from '../../../streams/flush.ts'
import { nakIoctl } from '../../../streams/ioctl.ts'
import {
  CTL_LINK_QUERY,
  controlCode,
  LINK_CSUM,
  LINK_TRUSTED,
  LINK_TSO4,
  LINK_TSO6,
  LINK_USO,
  makeLinkInfo,
} from '../../../streams/link-info.ts'
import { freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { clearSendOnly } from '../../../streams/mblk/only-sent.ts'
import { M_CTL, M_DATA, M_FLUSH, M_IOCTL } from '../../../streams/mblk/types.ts'
import { builtIn, type DriverInfo } from '../../../streams/module.ts'
import { putnext, qreply } from '../../../streams/putnext.ts'
import { canputnext, getq, putbq, putq, type Queue } from '../../../streams/queue.ts'
import { fitsRead, holdsRead, readCost } from '../../../streams/read-bound.ts'

/** The loopback needs no checksums, segmentation or reassembly. */
const CAPABILITIES = LINK_CSUM | LINK_TSO4 | LINK_TSO6 | LINK_USO | LINK_TRUSTED

export const loopbackDriver: DriverInfo<null> = builtIn({
  name: 'loop',
  driver: true,
  isConnectionless: true,
  hiwat: 4 * 1024 * 1024,
  lowat: 1024 * 1024,
  open: () => null,
  close: () => {},
  read: { put: putnext, service: readService },
  write: { put: writePut, service: writeService },
})

function writePut(q: Queue<null>, mp: Mblk): void {
  if (mp.type === M_DATA) return putq(q, mp)
  if (mp.type === M_FLUSH) return driverFlush(q, mp)
  if (mp.type === M_IOCTL) return nakIoctl(q, mp, new StackError('ERR_IOCTL', 'loop knows no request'))
  if (mp.type === M_CTL && controlCode(mp) === CTL_LINK_QUERY) {
    freemsg(mp)
    const info = makeLinkInfo(q.stream.runtime.arena, { mtu: MTU_MAX, capabilities: CAPABILITIES, up: true })
    if (info !== null) qreply(q, info)
    return
  }
  freemsg(mp)
}

/** Loops back queued packets, within the bound of a read. Packets sent in response wait for the next run. */
function writeService(q: Queue<null>): void {
  if (holdsRead(q)) return
  for (let left = q.zero.messages, passed = 0; left > 0 && q.first !== null; left--) {
    if (!canputnext(q.other)) return
    const cost = readCost(q.first, false)
    passed += cost
    if (!fitsRead(passed, cost)) break
    const mp = getq(q)!
    clearSendOnly(mp)
    qreply(q, mp)
  }
  const mp = getq(q)
  if (mp === null) return
  putbq(q, mp)
  q.scheduler.enable(q)
}

/** Resumes delivery when the upper queue has room again. */
function readService(q: Queue<null>): void {
  q.scheduler.enable(q.other)
}
