/**
 * Reads the Huffman code of RFC 7541, appendix B. It is canonical: codes of one length follow each other in the order of their symbols, so the lengths
 * alone say everything. We write plain text, which every peer takes.
 */

/**
 * Code length in bits of each byte from 0 to 255, as a base-36 digit. The remaining code is the end of string: 30 ones.
 */
const LENGTHS = [
  'dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca',
  'd67777777777777777777777878djde6f56565666577666567655677777fbeds',
  'kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn',
  'qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrq',
].join('')
const BITS_MAX = 30

/** Bytes, by the length of their code and then by number. */
const SYMBOLS = Array.from(LENGTHS, (_, symbol) => symbol).sort((a, b) => bitsOf(a) - bitsOf(b) || a - b)
/** For each length: its first code, how many codes it has, and where their bytes stand in {@link SYMBOLS}. */
const FIRST = new Int32Array(BITS_MAX + 1)
const COUNT = new Int32Array(BITS_MAX + 1)
const PLACE = new Int32Array(BITS_MAX + 1)

function bitsOf(symbol: number): number {
  return Number.parseInt(LENGTHS[symbol]!, 36)
}

for (const symbol of SYMBOLS) COUNT[bitsOf(symbol)]!++
for (let bits = 1; bits <= BITS_MAX; bits++) {
  FIRST[bits] = (FIRST[bits - 1]! + COUNT[bits - 1]!) << 1
  PLACE[bits] = PLACE[bits - 1]! + COUNT[bits - 1]!
}

/** @returns the text, with a character for each byte; null if it is no such code */
export function readHuffman(bytes: Uint8Array, from: number, end: number): string | null {
  let text = ''
  let [code, bits] = [0, 0]
  for (let at = from; at < end; at++) {
    const byte = bytes[at]!
    for (let bit = 7; bit >= 0; bit--) {
      code = (code << 1) | ((byte >> bit) & 1)
      if (++bits > BITS_MAX) return null
      const place = code - FIRST[bits]!
      if (place < 0 || place >= COUNT[bits]!) continue
      text += String.fromCharCode(SYMBOLS[PLACE[bits]! + place]!)
      code = bits = 0
    }
  }
  // §5.2: what fills the last byte is the beginning of the end of a text, and shorter than a byte.
  return bits < 8 && code === (1 << bits) - 1 ? text : null
}
