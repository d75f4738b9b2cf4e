/** JSON Web Signatures (RFC 7515) in the one form that ACME allows (RFC 8555 §6.2), for clients and the server. */
import {
  createHash,
  createHmac,
  createPublicKey,
  type KeyObject,
  sign,
  timingSafeEqual,
  verify,
} from 'node:crypto'
import * as v from 'valibot'
import { jsonProblem, parseJson } from '../../../../../stack/base/text/json.ts'
import type { Jwk } from '../records.ts'
import { AcmeProblem, parseShape } from './problem.ts'

/** The signature algorithms, each with its hash and the type of key that it takes. */
const ALGORITHMS: ReadonlyMap<string, { readonly hash: string | null; readonly key: string }> = new Map([
  ['ES256', { hash: 'sha256', key: 'prime256v1' }],
  ['ES384', { hash: 'sha384', key: 'secp384r1' }],
  ['ES512', { hash: 'sha512', key: 'secp521r1' }],
  ['RS256', { hash: 'sha256', key: 'rsa' }],
  ['EdDSA', { hash: null, key: 'ed25519' }],
])
const MAC = 'HS256'
/** Sizes of RSA keys, in bits. Larger keys, like large exponents, would let an attacker use much CPU time. */
const RSA_BITS_MIN = 2_048
const RSA_BITS_MAX = 4_096
const RSA_EXPONENT = 65_537n

export const base64url = v.pipe(v.string(), v.regex(/^[\w-]*$/, 'must be base64url without padding'))
const FLATTENED = v.strictObject({ protected: base64url, payload: base64url, signature: base64url })
const HEADER = v.object({
  alg: v.string(),
  url: v.string(),
  nonce: v.optional(v.string()),
  kid: v.optional(v.string()),
  jwk: v.optional(v.record(v.string(), v.unknown())),
  /** A certificate chain, in base64 (RFC 7515 §4.1.6). */
  x5c: v.optional(v.pipe(v.array(v.string()), v.minLength(1), v.maxLength(4))),
  crit: v.optional(v.never('no extension is supported')),
})

export type FlattenedJws = v.InferOutput<typeof FLATTENED>
export type JwsHeader = v.InferOutput<typeof HEADER>

export interface Jws {
  readonly header: JwsHeader
  /** Undefined for an empty payload, which is a POST-as-GET (§6.3). */
  readonly payload: unknown
  readonly signed: Buffer
  readonly signature: Buffer
}

/** @throws AcmeProblem */
export function jsonOf(bytes: Buffer, label: string): unknown {
  try {
    return parseJson(bytes.toString())
  } catch (error) {
    throw new AcmeProblem('malformed', `${label} is ${jsonProblem(error)}`)
  }
}

/** Parses without verifying. @param label - names the JWS in errors @throws AcmeProblem */
export function readJws(value: unknown, label: string): Jws {
  const flat = parseShape(FLATTENED, value, label)
  const decode = (text: string, part: string): unknown => jsonOf(Buffer.from(text, 'base64url'), part)
  const header = `the header of ${label}`
  return {
    header: parseShape(HEADER, decode(flat.protected, header), header),
    payload: flat.payload === '' ? undefined : decode(flat.payload, `the payload of ${label}`),
    signed: Buffer.from(`${flat.protected}.${flat.payload}`),
    signature: Buffer.from(flat.signature, 'base64url'),
  }
}

const typeOf = (key: KeyObject): string | undefined =>
  key.asymmetricKeyDetails?.namedCurve ?? key.asymmetricKeyType

const algorithmFor = (key: KeyObject): string | undefined =>
  [...ALGORITHMS].find(([, algorithm]) => algorithm.key === typeOf(key))?.[0]

/** @returns the reason why a public key is not accepted; null if it is */
export function weaknessOf(key: KeyObject): string | null {
  if (algorithmFor(key) === undefined)
    return `keys of the type ${typeOf(key)} are not supported: use P-256, P-384, P-521, Ed25519 or RSA`
  if (key.asymmetricKeyType !== 'rsa') return null
  const { modulusLength: bits = 0, publicExponent } = key.asymmetricKeyDetails!
  if (bits < RSA_BITS_MIN || bits > RSA_BITS_MAX)
    return `the RSA key has ${bits} bits: use ${RSA_BITS_MIN} to ${RSA_BITS_MAX}`
  return publicExponent === RSA_EXPONENT ? null : `the RSA key must have the exponent ${RSA_EXPONENT}`
}

/** @throws AcmeProblem */
export function keyOfJwk(jwk: unknown): KeyObject {
  let key: KeyObject
  try {
    key = createPublicKey({ key: jwk as Jwk, format: 'jwk' })
  } catch {
    throw new AcmeProblem('badPublicKey', 'the JWK is not a public key')
  }
  const weakness = 'd' in (jwk as object) ? 'the JWK contains a private key: make a new one' : weaknessOf(key)
  if (weakness !== null) throw new AcmeProblem('badPublicKey', weakness)
  return key
}

/** The public part of a key as a JWK, with its members in the order of RFC 7638. */
export function jwkOf(key: KeyObject): Jwk {
  const jwk = (key.type === 'private' ? createPublicKey(key) : key).export({ format: 'jwk' })
  return Object.fromEntries(Object.entries(jwk).sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** The thumbprint of RFC 7638, which identifies a key. */
export const thumbprintOf = (key: KeyObject): string =>
  createHash('sha256')
    .update(JSON.stringify(jwkOf(key)))
    .digest('base64url')

/** @throws AcmeProblem unless `key` made the signature */
export function checkSignature({ header, signed, signature }: Jws, key: KeyObject, label: string): void {
  const algorithm = ALGORITHMS.get(header.alg)
  if (algorithm === undefined || algorithm.key !== typeOf(key)) {
    const fault = algorithm === undefined ? 'is not supported' : 'does not fit the key'
    const members = { algorithms: [...ALGORITHMS.keys()] }
    throw new AcmeProblem('badSignatureAlgorithm', `the algorithm of ${label} ${fault}`, { members })
  }
  if (!verify(algorithm.hash, signed, { key, dsaEncoding: 'ieee-p1363' }, signature))
    throw new AcmeProblem('malformed', `the signature of ${label} is wrong`)
}

const macOf = (key: Uint8Array, signed: Buffer): Buffer => createHmac('sha256', key).update(signed).digest()

export function hasMac({ header, signed, signature }: Jws, key: Uint8Array): boolean {
  const expected = macOf(key, signed)
  return header.alg === MAC && signature.length === expected.length && timingSafeEqual(signature, expected)
}

/** @param key - a private key, or the key of a MAC @param payload - undefined for a POST-as-GET */
export function signJws(key: KeyObject | Uint8Array, header: object, payload: unknown): FlattenedJws {
  const encode = (value: unknown): string => Buffer.from(JSON.stringify(value) ?? '').toString('base64url')
  const alg = key instanceof Uint8Array ? MAC : algorithmFor(key)!
  const parts = { protected: encode({ alg, ...header }), payload: encode(payload) }
  const signed = Buffer.from(`${parts.protected}.${parts.payload}`)
  const signature =
    key instanceof Uint8Array
      ? macOf(key, signed)
      : sign(ALGORITHMS.get(alg)!.hash, signed, { key, dsaEncoding: 'ieee-p1363' })
  return { ...parts, signature: signature.toString('base64url') }
}
