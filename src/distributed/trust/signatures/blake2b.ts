/**
 * BLAKE2b of one block (RFC 7693). The checksum in minisign's secret keys is BLAKE2b-256, and Node offers only
 * BLAKE2b-512, which begins from another state. Signatures use Node's, which hashes 20 MB in 26 ms.
 * `@noble/hashes` 2.5.1 takes 200 ms for that, and would install 60 more files, beyond the package's limit.
 */
import { assert } from '../../../stack/base/assert.ts'

const BLOCK_BYTES = 128
const IV = [
  0x6a09e667f3bcc908n,
  0xbb67ae8584caa73bn,
  0x3c6ef372fe94f82bn,
  0xa54ff53a5f1d36f1n,
  0x510e527fade682d1n,
  0x9b05688c2b3e6c1fn,
  0x1f83d9abfb41bd6bn,
  0x5be0cd19137e2179n,
]
/** Order of the message words in each round, one hexadecimal digit per word (§2.7). */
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
]
const ROUNDS = 12
/** Indexes of the state words that each step of a round mixes: four columns, then four diagonals (§3.2). */
const STEPS = ['048c', '159d', '26ae', '37bf', '05af', '16bc', '278d', '349e']

const digits = (text: string): number[] => [...text].map(digit => Number.parseInt(digit, 16))
const rotate = (word: bigint, bits: bigint): bigint => (word >> bits) | (word << (64n - bits))

export function blake2b(message: Uint8Array, digestBytes: number): Buffer {
  assert(message.length <= BLOCK_BYTES, 'the message has one block')
  const block = Buffer.alloc(BLOCK_BYTES)
  block.set(message)
  const start = IV.with(0, IV[0]! ^ 0x0101_0000n ^ BigInt(digestBytes))
  const v = BigUint64Array.from([...start, ...IV])
  v[12]! ^= BigInt(message.length)
  v[14] = ~v[14]!
  for (let round = 0; round < ROUNDS; round++) {
    const words = digits(SIGMA[round % SIGMA.length]!).map(at => block.readBigUInt64LE(8 * at))
    for (const [step, indexes] of STEPS.entries()) {
      const [a, b, c, d] = digits(indexes) as [number, number, number, number]
      for (const half of [0, 1]) {
        v[a]! += v[b]! + words[2 * step + half]!
        v[d] = rotate(v[d]! ^ v[a]!, half === 0 ? 32n : 16n)
        v[c]! += v[d]!
        v[b] = rotate(v[b]! ^ v[c]!, half === 0 ? 24n : 63n)
      }
    }
  }
  const digest = Buffer.alloc(64)
  for (const [at, word] of start.entries()) digest.writeBigUInt64LE(word ^ v[at]! ^ v[at + 8]!, 8 * at)
  return digest.subarray(0, digestBytes)
}
