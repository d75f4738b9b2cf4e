/** The kernel strips a frame's VLAN tag before a packet socket receives it, and reports the tag separately. */
import { TAG_AT, TAG_BYTES } from '../base/vlan.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { prepend } from '../streams/mblk/message.ts'
import { pullupmsg } from '../streams/mblk/pullup.ts'

/**
 * Reinserts a VLAN tag that the kernel stripped, restoring the frame as it was on the wire.
 * @param mp - consumed: a frame
 * @param tag - tag type in the high 16 bits, priority and VLAN in the low 16
 * @returns null if no block is free
 */
export function restoreTag(mp: Mblk, tag: number): Mblk | null {
  const longer = prepend(mp, TAG_BYTES)
  const frame = longer === null ? null : pullupmsg(longer, TAG_BYTES + TAG_AT)
  if (frame === null) return null
  const { bytes } = frame.dblk
  const tagAt = frame.rptr + TAG_AT
  for (let at = frame.rptr; at < tagAt; at++) bytes[at] = bytes[at + TAG_BYTES]!
  for (let i = 0; i < TAG_BYTES; i++) bytes[tagAt + i] = tag >>> (24 - 8 * i)
  return frame
}
