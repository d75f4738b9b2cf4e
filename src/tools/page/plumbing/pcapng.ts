/** Finds the whole blocks of a pcapng stream (draft-ietf-opsawg-pcapng, section 3.1), which may end anywhere. */

const BYTE_ORDER_MAGIC = 0x1a2b3c4d
const ENHANCED_PACKET = 6
const BLOCK_BYTES_MIN = 12

/** @returns the length of the whole blocks, and the number of packets among them */
export function wholeBlocks(file: ArrayBuffer): { readonly bytes: number; readonly packets: number } {
  const view = new DataView(file)
  let [bytes, packets] = [0, 0]
  const isLittle = file.byteLength >= BLOCK_BYTES_MIN && view.getUint32(8, true) === BYTE_ORDER_MAGIC
  while (bytes + BLOCK_BYTES_MIN <= file.byteLength) {
    const length = view.getUint32(bytes + 4, isLittle)
    if (length < BLOCK_BYTES_MIN || bytes + length > file.byteLength) break
    if (view.getUint32(bytes, isLittle) === ENHANCED_PACKET) packets++
    bytes += length
  }
  return { bytes, packets }
}

/** An empty statistics block, little-endian. It marks a capture that the user stopped as complete. */
export const CLOSING_BLOCK = Uint8Array.from([5, 24, 0, 0, 0, 24].flatMap(word => [word, 0, 0, 0]))
