/**
 * The first bytes of a flow's data, by which a sink knows the flow, also behind an address translator. They are part of
 * the measured payload.
 */

/** The upper half of the first byte. It keeps text and zeros from looking like a flow. */
const MARK = 0xa0
const ID_BITS = 20
const WORD = 2 ** 32

/** The mark and the id take 3 bytes. The other 5 hold the offset of the flow's last byte, or 0 if it has no size. */
export const STREAM_HEADER_BYTES = 8

export function writeStreamHeader(view: DataView, id: number, bytes: number): void {
  const last = Math.max(0, bytes - 1)
  view.setUint32(0, (MARK << 24) | (id << 8) | Math.floor(last / WORD))
  view.setUint32(4, last % WORD)
}

/** @returns -1 if the bytes are not those of a flow */
export function readFlowId(bytes: Uint8Array): number {
  if ((bytes[0]! & 0xf0) !== MARK) return -1
  return ((bytes[0]! << 16) | (bytes[1]! << 8) | bytes[2]!) & ((1 << ID_BITS) - 1)
}

/** @returns 0 for a flow without a size */
export function readStreamSize(view: DataView): number {
  const last = view.getUint8(3) * WORD + view.getUint32(4)
  return last === 0 ? 0 : last + 1
}

/** A datagram has the mark and the id in 3 bytes, a spare byte, its number in 4, and its time in 8. */
export function writeDatagramHeader(view: DataView, id: number, number: number, sentUs: number): void {
  view.setUint32(0, (MARK << 24) | (id << 8))
  view.setUint32(4, number)
  view.setFloat64(8, sentUs)
}

export const readDatagramNumber = (view: DataView): number => view.getUint32(4)
export const readDatagramTime = (view: DataView): number => view.getFloat64(8)
