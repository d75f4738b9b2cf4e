/** VLAN tags of Ethernet frames (IEEE 802.1Q, 802.1ad). `at` is where the frame begins. */

import { u16 } from './bytes.ts'
import type { ReadonlyBytes } from './checksum.ts'

export const TAG_BYTES = 4
/** A tag stands behind the two hardware addresses. */
export const TAG_AT = 12
/** Tags of one frame that do not count against the MTU: a provider's and a customer's. */
const TAGS_MAX = 2

export const isTagType = (type: number): boolean => type === 0x8100 || type === 0x88a8

/** Bytes of a frame's tags. @param end - of the bytes that may be read */
export function tagBytes(bytes: ReadonlyBytes, at: number, end: number): number {
  let size = 0
  for (let tag = at + TAG_AT; size < TAGS_MAX * TAG_BYTES && tag + TAG_BYTES <= end; tag += TAG_BYTES) {
    if (!isTagType(u16(bytes, tag))) break
    size += TAG_BYTES
  }
  return size
}

/** The VLAN of a frame's first tag; 0 without a tag, or with one that has only a priority. */
export const vlanOf = (bytes: ReadonlyBytes, at: number, end: number): number =>
  tagBytes(bytes, at, end) === 0 ? 0 : u16(bytes, at + TAG_AT + 2) & 0xfff
