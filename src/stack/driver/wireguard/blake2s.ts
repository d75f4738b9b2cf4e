/**
 * BLAKE2s with a key and a chosen digest length (RFC 7693). `node:crypto` has neither.
 * `@noble/hashes` 2.5.1 would install 60 more files, beyond the package's limit, and take 7 ms longer to load. On
 * Node 20 it makes a mac1 in 6 µs instead of 9, which is lost in a handshake of 3 ms.
 */
import { i32le } from '../../base/bytes.ts'

const BLOCK_BYTES = 64
/** RFC 7693 §2.6. */
const IV = Int32Array.of(
  0x6a09e667,
  0xbb67ae85,
  0x3c6ef372,
  0xa54ff53a,
  0x510e527f,
  0x9b05688c,
  0x1f83d9ab,
  0x5be0cd19,
)
/** RFC 7693 §2.7: the order of the message's words in each round, one hexadecimal digit for each. */
const SIGMA = [
  '0123456789abcdef',
  'ea489fd61c02b753',
  'b8c052fdae367194',
  '7931dcbe265a40f8',
  '905724afe1bc683d',
  '2c6a0b834d75fe19',
  'c51fed4a0763928b',
  'db7ec13950f4862a',
  '6fe9b308c2d714a5',
  'a2847615fb9e3cd0',
].map(row => Uint8Array.from(row, digit => Number.parseInt(digit, 16)))

const state = new Int32Array(8)
const v = new Int32Array(16)
const block = new Uint8Array(BLOCK_BYTES)

const rotateRight = (word: number, bits: number): number => (word >>> bits) | (word << (32 - bits))

/** RFC 7693 §3.1. @param x - index of a word of the block, as `y` */
function mix(a: number, b: number, c: number, d: number, x: number, y: number): void {
  v[a] = v[a]! + v[b]! + i32le(block, 4 * x)
  v[d] = rotateRight(v[d]! ^ v[a]!, 16)
  v[c] = v[c]! + v[d]!
  v[b] = rotateRight(v[b]! ^ v[c]!, 12)
  v[a] = v[a]! + v[b]! + i32le(block, 4 * y)
  v[d] = rotateRight(v[d]! ^ v[a]!, 8)
  v[c] = v[c]! + v[d]!
  v[b] = rotateRight(v[b]! ^ v[c]!, 7)
}

/** RFC 7693 §3.2. @param total - bytes hashed so far, with `bytes` */
function compress(bytes: Uint8Array, total: number, isLast: boolean): void {
  block.fill(0).set(bytes)
  v.set(state)
  v.set(IV, 8)
  v[12]! ^= total
  if (isLast) v[14] = ~v[14]!
  for (const s of SIGMA) {
    for (let i = 0; i < 4; i++) mix(i, 4 + i, 8 + i, 12 + i, s[2 * i]!, s[2 * i + 1]!)
    for (let i = 0; i < 4; i++)
      mix(i, 4 + ((i + 1) & 3), 8 + ((i + 2) & 3), 12 + ((i + 3) & 3), s[8 + 2 * i]!, s[9 + 2 * i]!)
  }
  for (let i = 0; i < 8; i++) state[i]! ^= v[i]! ^ v[i + 8]!
}

/**
 * @param key - 0 to 32 bytes
 * @param data - less than 4 GiB
 * @param digestBytes - 1 to 32
 */
export function blake2s(key: Uint8Array, data: Uint8Array, digestBytes: number): Uint8Array {
  state.set(IV)
  state[0]! ^= 0x0101_0000 | (key.length << 8) | digestBytes
  const before = key.length === 0 ? 0 : BLOCK_BYTES
  if (before > 0 || data.length === 0) compress(key, before, data.length === 0)
  for (let at = 0; at < data.length; at += BLOCK_BYTES) {
    const end = Math.min(at + BLOCK_BYTES, data.length)
    compress(data.subarray(at, end), before + end, end === data.length)
  }
  const digest = new Uint8Array(digestBytes)
  for (let i = 0; i < digestBytes; i++) digest[i] = state[i >> 2]! >>> (8 * (i & 3))
  return digest
}
