/** CRC32C (Castagnoli), as in RFC 3720 §12.1. Uses tables to process sixteen or eight bytes per step. */

/** The polynomial, with its bits reversed. */
const POLYNOMIAL = 0x82f6_3b78
const TABLE_SIZE = 256
const TABLES = 16
/** Fewest bytes for which a view pays, through which words are read. */
const VIEW_BYTES = 384

/** Filled at the first use: every node loads this file, and few need it. */
const TABLE = new Int32Array(TABLES * TABLE_SIZE)

function fill(table: Int32Array): void {
  for (let byte = 0; byte < TABLE_SIZE; byte++) {
    let crc = byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0)
    table[byte] = crc
  }
  for (let i = TABLE_SIZE; i < table.length; i++) {
    const before = table[i - TABLE_SIZE]!
    table[i] = (before >>> 8) ^ table[before & 0xff]!
  }
}

/** @param view - a multiple of sixteen bytes */
function crcWords(view: DataView, crc: number): number {
  const t = TABLE
  for (let at = 0, end = view.byteLength; at < end; at += 16) {
    const a = view.getInt32(at, true) ^ crc
    const b = view.getInt32(at + 4, true)
    const c = view.getInt32(at + 8, true)
    const d = view.getInt32(at + 12, true)
    // The first word comes last: only it has to wait for the step before.
    crc =
      t[768 + (d & 0xff)]! ^
      t[512 + ((d >>> 8) & 0xff)]! ^
      t[256 + ((d >>> 16) & 0xff)]! ^
      t[d >>> 24]! ^
      t[1792 + (c & 0xff)]! ^
      t[1536 + ((c >>> 8) & 0xff)]! ^
      t[1280 + ((c >>> 16) & 0xff)]! ^
      t[1024 + (c >>> 24)]! ^
      t[2816 + (b & 0xff)]! ^
      t[2560 + ((b >>> 8) & 0xff)]! ^
      t[2304 + ((b >>> 16) & 0xff)]! ^
      t[2048 + (b >>> 24)]! ^
      t[3840 + (a & 0xff)]! ^
      t[3584 + ((a >>> 8) & 0xff)]! ^
      t[3328 + ((a >>> 16) & 0xff)]! ^
      t[3072 + (a >>> 24)]!
  }
  return crc
}

/**
 * @param start - CRC of the preceding bytes; 0 if there are none
 * @returns the CRC as a signed 32-bit integer, which needs no allocation
 */
export function crc32c(bytes: Uint8Array, from = 0, to = bytes.length, start = 0): number {
  const t = TABLE
  if (t[1] === 0) fill(t)
  let crc = ~start
  let at = from
  if (to - from >= VIEW_BYTES) {
    at = to - ((to - from) & 15)
    crc = crcWords(new DataView(bytes.buffer, bytes.byteOffset + from, at - from), crc)
  }
  for (const end = to - 7; at < end; at += 8) {
    crc ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
    crc =
      t[1792 + (crc & 0xff)]! ^
      t[1536 + ((crc >>> 8) & 0xff)]! ^
      t[1280 + ((crc >>> 16) & 0xff)]! ^
      t[1024 + (crc >>> 24)]! ^
      t[768 + bytes[at + 4]!]! ^
      t[512 + bytes[at + 5]!]! ^
      t[256 + bytes[at + 6]!]! ^
      t[bytes[at + 7]!]!
  }
  for (; at < to; at++) crc = (crc >>> 8) ^ t[(crc ^ bytes[at]!) & 0xff]!
  return ~crc
}
