/** The tests' random numbers. One seed serves a whole run: it is fixed, except in `scripts/test --release`. */
import { createCipheriv, createHash } from 'node:crypto'
import { readSeed } from '../../scripts/project/test/seed.mjs'

const seed = readSeed(process.env['PUTNEXT_TEST_SEED'])
if (typeof seed === 'string') throw new Error(seed)

export const RUN_SEED: number = seed

let stream = streamOf('')

function streamOf(name: string) {
  const key = createHash('sha256').update(`${RUN_SEED} ${name}`).digest()
  return createCipheriv('aes-256-ctr', key, Buffer.alloc(16))
}

/** Makes the following numbers depend only on the seed and `name`, and not on the tests that ran before. */
export function restartRandom(name: string): void {
  stream = streamOf(name)
}

/** @returns bytes that look random, for payloads and test keys */
export const seededBytes = (size: number): Buffer => stream.update(Buffer.alloc(size))

/** @returns a number from 0 to below 1, as `Math.random` does */
export const seededRandom = (): number => seededBytes(4).readUInt32BE() / 2 ** 32
