/** Random numbers of an incarnation come from the seed. Node's own functions check sizes and ranges. */
import crypto from 'node:crypto'
import fs from 'node:fs'
import { Prng, type Random } from '../../../stack/base/prng.ts'
import { outsideIncarnations, type ProgramIncarnation, perIncarnation } from '../incarnation.ts'
import { fsBinding } from '../internals.ts'
import type { Patches, Untyped } from '../patches.ts'
import { mapResult } from './file-results.ts'
import { REAL_RANDOM_HINT, warn } from './warnings.ts'

const NAME_LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789'

/** A second stream for keys, names and SQLite, whose use leaves the program's other numbers as they are. */
export const spareRandomOf = perIncarnation((incarnation): Random => {
  const copy = Object.assign(new Prng(0), incarnation.random)
  return new Prng(copy.int32())
})

export const spareBytes = (incarnation: ProgramIncarnation, size: number): Buffer =>
  fill(spareRandomOf(incarnation), Buffer.alloc(size))

/** Returns 53 random bits as a number in [0, 1). Programs make ids from all its digits. */
export const fraction = (random: Random): number => ((random.int32() >>> 11) + random.unit()) / 2 ** 21

/** Offset and size count elements, as in `randomFill`. */
function fill(random: Random, target: Untyped, offset = 0, size = Number.POSITIVE_INFINITY): Untyped {
  const width = target.BYTES_PER_ELEMENT ?? 1
  const all = new Uint8Array(target.buffer ?? target, target.byteOffset, target.byteLength)
  const bytes = all.subarray(offset * width, (offset + size) * width)
  for (let i = 0; i < bytes.length; i++) bytes[i] = random.int32()
  return target
}

/** @see RFC 9562, sections 5.4 and 5.7 */
function uuid(incarnation: ProgramIncarnation, version: 4 | 7): string {
  const bytes = fill(incarnation.random, Buffer.alloc(16))
  if (version === 7) bytes.writeUIntBE(Date.now(), 0, 6)
  bytes[6] = (bytes[6] & 0x0f) | (version << 4)
  bytes[8] = (bytes[8] & 0x3f) | 0x80
  return bytes.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

function secretKey(
  incarnation: ProgramIncarnation,
  type: 'hmac' | 'aes',
  options: { length: number },
): crypto.KeyObject {
  const { symmetricKeySize } = outsideIncarnations(() => crypto.generateKeySync(type, options))
  return crypto.createSecretKey(spareBytes(incarnation, symmetricKeySize!))
}

async function webKey(
  this: Untyped,
  incarnation: ProgramIncarnation,
  args: Untyped[],
  original: Untyped,
): Promise<unknown> {
  const real = await original.apply(this, args)
  const { algorithm, extractable, usages } = real
  if (/^(AES-(CBC|CTR|GCM|KW)|HMAC)$/.test(algorithm?.name) && algorithm.length % 8 === 0)
    return this.importKey(
      'raw',
      spareBytes(incarnation, algorithm.length / 8),
      algorithm,
      extractable,
      usages,
    )
  warn(
    incarnation,
    `subtle.generateKey() for ${(algorithm ?? real.publicKey.algorithm).name}`,
    REAL_RANDOM_HINT,
  )
  return real
}

/** Draws the name that mkdtemp(3) would, and makes the folder or file with an ordinary call. */
export function patchTemporaryNames(patches: Patches): void {
  const { calls } = fsBinding
  const { O_RDWR, O_CREAT, O_EXCL } = fs.constants
  const randomName = (
    incarnation: ProgramIncarnation,
    prefix: string | Uint8Array,
    encoding: Untyped,
  ): [Buffer, Buffer | string] => {
    const letters = Array.from(
      { length: 6 },
      () => NAME_LETTERS[spareRandomOf(incarnation).below(NAME_LETTERS.length)],
    )
    const path = Buffer.concat([Buffer.from(prefix), Buffer.from(letters.join(''))])
    if (fs.existsSync(path)) return randomName(incarnation, prefix, encoding)
    return [path, encoding === 'buffer' ? path : path.toString(encoding ?? 'utf8')]
  }
  patches.swap(calls, 'mkdtemp', (incarnation, [prefix, encoding, ...request]) => {
    const [path, name] = randomName(incarnation, prefix, encoding)
    return mapResult(calls.mkdir, [path, 0o700, false, ...request], () => name)
  })
  patches.swap(calls, 'mkstemp', (incarnation, [prefix, encoding, ...request]) => {
    const [path, name] = randomName(incarnation, prefix, encoding)
    return mapResult(calls.open, [path, O_RDWR | O_CREAT | O_EXCL, 0o600, ...request], fd => [name, fd])
  })
}

export function patchRandom(patches: Patches): void {
  const swapWithCallback = (
    name: string,
    generate: (incarnation: ProgramIncarnation, args: Untyped[], original: Untyped) => unknown,
  ): void =>
    patches.swap(crypto, name, (incarnation, args, original) => {
      const callback = typeof args.at(-1) === 'function' && args.pop()
      const value = generate(incarnation, args, original)
      return callback ? incarnation.afterWorkTime(() => setImmediate(callback, null, value)) : value
    })
  swapWithCallback('randomBytes', (incarnation, args, original) =>
    fill(incarnation.random, original(...args)),
  )
  swapWithCallback('randomFill', (_, [target, offset, size]) => crypto.randomFillSync(target, offset, size))
  swapWithCallback('randomInt', (incarnation, args, original) => {
    original(...args)
    const [min, max] = args[1] === undefined ? [0, args[0]] : args
    return min + Math.floor(fraction(incarnation.random) * (max - min))
  })
  patches.swap(crypto, 'randomFillSync', (incarnation, args, original) =>
    fill(incarnation.random, original(...args), args[1], args[2]),
  )
  for (const alias of ['pseudoRandomBytes', 'prng', 'rng']) patches.set(crypto, alias, crypto.randomBytes)
  swapWithCallback('generateKey', (incarnation, [type, options]) => secretKey(incarnation, type, options))
  patches.swap(crypto, 'generateKeySync', (incarnation, [type, options]) =>
    secretKey(incarnation, type, options),
  )
  patches.swap(Object.getPrototypeOf(crypto.subtle), 'generateKey', webKey)
  patches.swap(Math, 'random', incarnation => fraction(incarnation.random))
  const web = Object.getPrototypeOf(crypto.webcrypto)
  for (const target of [crypto, web]) patches.swap(target, 'randomUUID', incarnation => uuid(incarnation, 4))
  patches.swap(crypto, 'randomUUIDv7', incarnation => uuid(incarnation, 7))
  patches.swap(web, 'getRandomValues', function (incarnation, args, original) {
    return fill(incarnation.random, original.apply(this, args))
  })
}
