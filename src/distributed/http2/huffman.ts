/**
 * Decodes the Huffman code of RFC 7541, appendix B. The code is canonical: codes of equal length are in symbol order,
 * so the lengths alone define it. There is no encoder: we send literal strings, which every peer accepts.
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

/** All symbols, sorted by code length and then by value. */
const SYMBOLS = Array.from(LENGTHS, (_, symbol) => symbol).sort(
  (a, b) => codeLength(a) - codeLength(b) || a - b,
)
/** For each code length: its first code, the number of codes, and the offset of their symbols in {@link SYMBOLS}. */
const FIRST = new Int32Array(BITS_MAX + 1)
const COUNT = new Int32Array(BITS_MAX + 1)
const FIRST_INDEX = new Int32Array(BITS_MAX + 1)

function codeLength(symbol: number): number {
  return Number.parseInt(LENGTHS[symbol]!, 36)
}

for (const symbol of SYMBOLS) COUNT[codeLength(symbol)]!++
for (let bits = 1; bits <= BITS_MAX; bits++) {
  FIRST[bits] = (FIRST[bits - 1]! + COUNT[bits - 1]!) << 1
  FIRST_INDEX[bits] = FIRST_INDEX[bits - 1]! + COUNT[bits - 1]!
}

/** @returns the text, with one character per byte; null if the code is invalid */
export function readHuffman(bytes: Uint8Array, from: number, end: number): string | null {
  let text = ''
  let [code, bits] = [0, 0]
  for (let at = from; at < end; at++) {
    const byte = bytes[at]!
    for (let bit = 7; bit >= 0; bit--) {
      code = (code << 1) | ((byte >> bit) & 1)
      if (++bits > BITS_MAX) return null
      const index = code - FIRST[bits]!
      if (index < 0 || index >= COUNT[bits]!) continue
      text += String.fromCharCode(SYMBOLS[FIRST_INDEX[bits]! + index]!)
      code = bits = 0
    }
  }
  // §5.2: padding must be a prefix of the EOS code, and shorter than a byte.
  return bits < 8 && code === (1 << bits) - 1 ? text : null
}
