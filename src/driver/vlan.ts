/** The kernel takes the VLAN tag off a frame before a packet socket gets it, and reports it beside the frame. */
import { TAG_AT, TAG_BYTES } from '../base/vlan.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { prepend } from '../streams/mblk/message.ts'
import { pullupmsg } from '../streams/mblk/pullup.ts'

/**
 * Puts a tag back that the kernel took off, so that the frame is as it was on the cable.
 * @param mp - consumed: a frame; @param tag - its type above its 16 bits of priority and VLAN
 * @returns null when no block is left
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
