/**
 * Public keys and signatures in the format of minisign. Its first two lines are the format of signify. Both use
 * Ed25519: over the file itself (legacy), or over its BLAKE2b-512 hash (prehashed).
 */

import { createHash, createPublicKey, type KeyObject, sign, verify } from 'node:crypto'
import { StackError } from '../../../stack/base/errors.ts'
import { decodeBase64, ED25519, KEY_ID_BYTES, linesOf, parseEncodedKey, UNTRUSTED } from './encoded-key.ts'

const TRUSTED = 'trusted comment: '
const PREHASHED = 'ED'
const ED25519_BYTES = 64
const SIGNATURE_BYTES = 2 + KEY_ID_BYTES + ED25519_BYTES

/** A public or a secret key. */
export interface SigningKey {
  /** Random number by which a signature names its key. */
  readonly id: Buffer
  readonly key: KeyObject
}

export interface FileSignature {
  readonly keyId: Buffer
  readonly isPrehashed: boolean
  readonly bytes: Buffer
  /** The trusted comment, and the signature over `bytes` and it. Null in a signature of signify. */
  readonly comment: { readonly text: Buffer; readonly signature: Buffer } | null
}

/** A key's number as minisign prints it. */
export const formatKeyId = (id: Buffer): string => Buffer.from(id).reverse().toString('hex').toUpperCase()

export const rawPublicKey = (key: KeyObject): Buffer =>
  Buffer.from(key.export({ format: 'jwk' }).x!, 'base64url')

/** The public key as one word, as `modules.trusted` and `minisign -P` accept it. */
export const publicKeyWord = ({ id, key }: SigningKey): string =>
  Buffer.concat([Buffer.from(ED25519), id, rawPublicKey(key)]).toString('base64')

export const formatPublicKey = (key: SigningKey): string =>
  `${UNTRUSTED}minisign public key ${formatKeyId(key.id)}\n${publicKeyWord(key)}\n`

/** Takes what {@link parseEncodedKey} takes. @throws StackError `ERR_BAD_CONFIG` */
export function parsePublicKey(text: string, name: string): SigningKey {
  const bytes = Buffer.from(parseEncodedKey(text, name), 'base64')
  const x = bytes.subarray(2 + KEY_ID_BYTES).toString('base64url')
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' })
  return { id: bytes.subarray(2, 2 + KEY_ID_BYTES), key }
}

const signedForm = (content: Uint8Array, isPrehashed: boolean): Uint8Array =>
  isPrehashed ? createHash('blake2b512').update(content).digest() : content

/** @returns the text of a signature file */
export function makeSignature(
  content: Uint8Array,
  secret: SigningKey,
  comment: string,
  isPrehashed: boolean,
): string {
  const bytes = sign(null, signedForm(content, isPrehashed), secret.key)
  return [
    `${UNTRUSTED}signature from the key ${formatKeyId(secret.id)}`,
    Buffer.concat([Buffer.from(isPrehashed ? PREHASHED : ED25519), secret.id, bytes]).toString('base64'),
    `${TRUSTED}${comment}`,
    sign(null, Buffer.concat([bytes, Buffer.from(comment)]), secret.key).toString('base64'),
    '',
  ].join('\n')
}

/**
 * Signs checksums for `signify -C`, which knows neither prehashed signatures nor trusted comments. A signature of the
 * file itself would do too, but nodes would accept that without the file's name and version.
 */
export function makeSignedChecksums(
  files: Iterable<readonly [string, Uint8Array]>,
  secret: SigningKey,
): string {
  const list = [...files]
    .map(([path, bytes]) => `SHA256 (${path}) = ${createHash('sha256').update(bytes).digest('hex')}\n`)
    .join('')
  const [comment, signature] = linesOf(makeSignature(Buffer.from(list), secret, '', false))
  return `${comment}\n${signature}\n${list}`
}

/** @throws StackError `ERR_ACCESS` */
export function parseSignature(file: Buffer, name: string): FileSignature {
  const refuse = (problem: string): never => {
    throw new StackError('ERR_ACCESS', `${name} ${problem}`, {
      hint: 'copy the signature again, or sign the file again: putnext module sign FILE',
    })
  }
  const field = (line: string | undefined, bytes: number): Buffer => {
    const length = 4 * Math.ceil(bytes / 3)
    if (line === undefined || line.length < length) return refuse('is truncated')
    if (line.length > length) return refuse('has extra bytes after the signature')
    const decoded = decodeBase64(line)
    return decoded?.length === bytes ? decoded : refuse('is damaged: a line is not Base64')
  }
  // Latin-1 keeps the exact bytes of the trusted comment.
  const [first = '', second, third, fourth, ...rest] = linesOf(file.toString('latin1'))
  if (!first.startsWith(UNTRUSTED) && !UNTRUSTED.startsWith(first))
    refuse('is not a signature of minisign or signify')
  const line = field(second, SIGNATURE_BYTES)
  const algorithm = line.toString('latin1', 0, 2)
  if (algorithm !== ED25519 && algorithm !== PREHASHED) refuse('uses an unknown algorithm')
  const isPrehashed = algorithm === PREHASHED
  const head = {
    keyId: line.subarray(2, 2 + KEY_ID_BYTES),
    isPrehashed,
    bytes: line.subarray(2 + KEY_ID_BYTES),
  }
  if (third === undefined) return isPrehashed ? refuse('is truncated') : { ...head, comment: null }
  if (!third.startsWith(TRUSTED) && !TRUSTED.startsWith(third)) refuse('has extra bytes after the signature')
  const signature = field(fourth, ED25519_BYTES)
  if (rest.length > 0) refuse('has extra bytes after the signature')
  return { ...head, comment: { text: Buffer.from(third.slice(TRUSTED.length), 'latin1'), signature } }
}

export const verifiesContent = (
  { bytes, isPrehashed }: FileSignature,
  content: Uint8Array,
  { key }: SigningKey,
): boolean => verify(null, signedForm(content, isPrehashed), key, bytes)

export const verifiesComment = ({ bytes, comment }: FileSignature, { key }: SigningKey): boolean =>
  comment === null || verify(null, Buffer.concat([bytes, comment.text]), key, comment.signature)
