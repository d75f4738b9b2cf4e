/** Secret keys in the format of minisign: plain, or masked with a stream that scrypt derives from a password. */
import { createPrivateKey, generateKeyPairSync, randomBytes, scryptSync } from 'node:crypto'
import { blake2b } from '@noble/hashes/blake2.js'
import { StackError } from '../../../stack/base/errors.ts'
import { decodeBase64, ED25519, KEY_ID_BYTES, linesOf, UNTRUSTED } from './encoded-key.ts'
import { rawPublicKey, type SigningKey } from './minisign.ts'

const KDF = 2
const CHECKSUM_KIND = 4
const SALT = 6
const OPERATIONS = 38
const MEMORY = 46
/** Offset of the part that a password masks: the key's number, seed, public half and checksum. */
const SECRET = 54
const SEED = SECRET + KEY_ID_BYTES
const PUBLIC = SEED + 32
const CHECKSUM = PUBLIC + 32
const KEY_BYTES = CHECKSUM + 32
const SIGNIFY_KEY_BYTES = 104
/** DER that precedes the seed of an Ed25519 key in PKCS #8 (RFC 8410 §7). */
const PKCS8 = Buffer.from('302e020100300506032b657004220420', 'hex')
const SCRYPT_R = 8

/** Cost of one guess of the password, in the terms of libsodium. */
export interface PasswordCost {
  readonly operations: number
  readonly memoryBytes: number
}

/** Cost that minisign uses. A key that demands more is refused. */
const FULL_COST: PasswordCost = { operations: 2 ** 25, memoryBytes: 2 ** 30 }

export const newSigningKey = (): SigningKey => ({
  id: randomBytes(KEY_ID_BYTES),
  key: generateKeyPairSync('ed25519').privateKey,
})

/** Masks or unmasks a key in place. Chooses the parameters of scrypt as libsodium does. */
function mask(bytes: Buffer, password: string): void {
  const operations = Math.max(32_768, Number(bytes.readBigUInt64LE(OPERATIONS)))
  const memoryBytes = Number(bytes.readBigUInt64LE(MEMORY))
  const isBoundByTime = operations < memoryBytes / 32
  const max = isBoundByTime ? operations / (4 * SCRYPT_R) : memoryBytes / (128 * SCRYPT_R)
  let N = 2
  while (2 * N <= max) N *= 2
  const p = isBoundByTime ? 1 : Math.max(1, Math.floor(operations / 4 / N / SCRYPT_R))
  const options = { N, r: SCRYPT_R, p, maxmem: 2 * FULL_COST.memoryBytes }
  const stream = scryptSync(password, bytes.subarray(SALT, OPERATIONS), KEY_BYTES - SECRET, options)
  for (const [at, byte] of stream.entries()) bytes[SECRET + at]! ^= byte
}

const checksumOf = (bytes: Buffer): Buffer =>
  Buffer.from(
    blake2b(Buffer.concat([bytes.subarray(0, KDF), bytes.subarray(SECRET, CHECKSUM)]), { dkLen: 32 }),
  )

/** @param password - null for a key without one */
export function formatSecretKey({ id, key }: SigningKey, password: string | null, cost = FULL_COST): string {
  const bytes = Buffer.alloc(KEY_BYTES)
  bytes.write(ED25519)
  bytes.write('B2', CHECKSUM_KIND)
  bytes.set(id, SECRET)
  bytes.write(key.export({ format: 'jwk' }).d!, SEED, 'base64url')
  bytes.set(rawPublicKey(key), PUBLIC)
  bytes.set(checksumOf(bytes), CHECKSUM)
  if (password !== null) {
    bytes.write('Sc', KDF)
    bytes.set(randomBytes(OPERATIONS - SALT), SALT)
    bytes.writeBigUInt64LE(BigInt(cost.operations), OPERATIONS)
    bytes.writeBigUInt64LE(BigInt(cost.memoryBytes), MEMORY)
    mask(bytes, password)
  }
  return `${UNTRUSTED}minisign ${password === null ? '' : 'encrypted '}secret key\n${bytes.toString('base64')}\n`
}

export interface SecretKeyFile {
  readonly hasPassword: boolean
  /** @throws StackError `ERR_ACCESS` for a wrong password, `ERR_BAD_CONFIG` */
  open(password: string): SigningKey
}

/** @throws StackError `ERR_BAD_CONFIG` */
export function parseSecretKey(text: string, name: string): SecretKeyFile {
  const refuse = (problem: string, hint = 'name the .key file that "putnext module keygen" wrote'): never => {
    throw new StackError('ERR_BAD_CONFIG', `${name} ${problem}`, { hint })
  }
  const stored = decodeBase64(linesOf(text)[1] ?? '') ?? Buffer.alloc(0)
  const kinds = stored.toString('latin1', 0, SALT)
  if (stored.length === SIGNIFY_KEY_BYTES && kinds.startsWith('EdBK'))
    refuse('is a secret key of signify', 'sign with signify itself: nodes accept its signatures')
  if (stored.length !== KEY_BYTES || !['EdScB2', 'Ed\0\0B2'].includes(kinds))
    refuse('is not a secret key of minisign')
  const hasPassword = stored[KDF] !== 0
  if (
    stored.readBigUInt64LE(OPERATIONS) > FULL_COST.operations ||
    stored.readBigUInt64LE(MEMORY) > FULL_COST.memoryBytes
  )
    refuse('is damaged: its password would need more work than minisign ever asks for')
  return {
    hasPassword,
    open(password) {
      const bytes = Buffer.from(stored)
      if (hasPassword) mask(bytes, password)
      // Without a password, minisign leaves the checksum empty.
      if (hasPassword && !checksumOf(bytes).equals(bytes.subarray(CHECKSUM)))
        throw new StackError('ERR_ACCESS', `the password of ${name} is wrong`, {
          hint: 'try again; a lost password needs a new key: putnext module keygen',
        })
      const key = createPrivateKey({
        key: Buffer.concat([PKCS8, bytes.subarray(SEED, PUBLIC)]),
        format: 'der',
        type: 'pkcs8',
      })
      if (!rawPublicKey(key).equals(bytes.subarray(PUBLIC, CHECKSUM)))
        refuse('is damaged: its two halves do not match')
      return { id: bytes.subarray(SECRET, SEED), key }
    },
  }
}
