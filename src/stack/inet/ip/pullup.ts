/** Makes a packet's headers contiguous, however a device or module split them. */

import type { Mblk } from '../../streams/mblk/mblk.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import type { Ip } from './ip.ts'

/** Bytes of the transport's header that IP makes contiguous. */
export const TRANSPORT_BYTES = 8

/** Like `pullupmsg`, but counts failures. @param mp - consumed; a message of at least `bytes` bytes */
export function pullUpOrDrop(ip: Ip, mp: Mblk, bytes: number): Mblk | null {
  if (mp.wptr - mp.rptr >= bytes) return mp
  const pulledUp = pullupmsg(mp, bytes)
  if (pulledUp === null) ip.counters['no-buffers']++
  return pulledUp
}
