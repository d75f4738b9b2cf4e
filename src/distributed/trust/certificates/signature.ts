/** Signatures on certificates, requests and revocation lists (RFC 5758, 4055, 8410). */
import { constants, type KeyObject, sign, verify } from 'node:crypto'
import { AlgorithmIdentifier } from '@peculiar/asn1-x509'
import { StackError } from '../../../stack/base/errors.ts'
import { arrayBufferOf, encode } from './der.ts'
import { ACCEPTED_KEYS_HINT, keyText } from './keys.ts'

export interface SignatureScheme {
  /** As `ECDSA with SHA-256`; the object identifier of an unknown one. */
  readonly name: string
  /** Node's name for the type of key; null for a scheme that is weak or unknown. */
  readonly keyType: string | null
  readonly hash: string | null
  /** Size of the salt of RSA-PSS, in bytes. */
  readonly saltLength?: number
}

export interface SignedBytes {
  readonly bytes: Uint8Array
  readonly scheme: SignatureScheme
  readonly signature: Uint8Array
}

const hashedScheme = (name: string, keyType: string, bits: number): SignatureScheme => ({
  name: `${name} with SHA-${bits}`,
  keyType,
  hash: `sha${bits}`,
})
const refusedScheme = (name: string): SignatureScheme => ({ name, keyType: null, hash: null })

const SCHEMES: ReadonlyMap<string, SignatureScheme> = new Map([
  ['1.2.840.10045.4.3.2', hashedScheme('ECDSA', 'ec', 256)],
  ['1.2.840.10045.4.3.3', hashedScheme('ECDSA', 'ec', 384)],
  ['1.2.840.10045.4.3.4', hashedScheme('ECDSA', 'ec', 512)],
  ['1.2.840.113549.1.1.11', hashedScheme('RSA', 'rsa', 256)],
  ['1.2.840.113549.1.1.12', hashedScheme('RSA', 'rsa', 384)],
  ['1.2.840.113549.1.1.13', hashedScheme('RSA', 'rsa', 512)],
  ['1.3.101.112', { name: 'Ed25519', keyType: 'ed25519', hash: null }],
  ['1.3.101.113', { name: 'Ed448', keyType: 'ed448', hash: null }],
  ['1.2.840.10045.4.1', refusedScheme('ECDSA with SHA-1')],
  ['1.2.840.113549.1.1.5', refusedScheme('RSA with SHA-1')],
  ['1.2.840.113549.1.1.4', refusedScheme('RSA with MD5')],
])

const RSA_PSS = '1.2.840.113549.1.1.10'
/** The start of the parameters of RSA-PSS that name a hash of the SHA-2 family, in hexadecimal (RFC 4055 §3.1). */
const PSS_HASH = /^30..a0..30..06096086480165030402(0[123])/
/** Their end, if the salt does not have the default size of 20 bytes. */
const PSS_SALT = /a2(?:030201|040202)(..|....)(?:a303020101)?$/

export function signedBytes(
  bytes: ArrayBuffer,
  identifier: AlgorithmIdentifier,
  signature: ArrayBuffer,
): SignedBytes {
  return {
    bytes: new Uint8Array(bytes),
    scheme: parseScheme(identifier),
    signature: new Uint8Array(signature),
  }
}

function parseScheme({ algorithm, parameters }: AlgorithmIdentifier): SignatureScheme {
  if (algorithm !== RSA_PSS) return SCHEMES.get(algorithm) ?? refusedScheme(algorithm)
  const hex = Buffer.from(parameters ?? new ArrayBuffer(0)).toString('hex')
  const hash = PSS_HASH.exec(hex)?.[1]
  if (hash === undefined) return refusedScheme('RSA-PSS with SHA-1')
  const saltLength = Number.parseInt(PSS_SALT.exec(hex)?.[1] ?? '14', 16)
  return { ...hashedScheme('RSA-PSS', 'rsa-pss', 128 + 128 * Number(hash)), saltLength }
}

export function isSignedBy({ bytes, scheme, signature }: SignedBytes, key: KeyObject): boolean {
  const isPss = scheme.keyType === 'rsa-pss'
  if (key.asymmetricKeyType !== scheme.keyType && !(isPss && key.asymmetricKeyType === 'rsa')) return false
  try {
    return verify(
      scheme.hash,
      bytes,
      isPss ? { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: scheme.saltLength } : key,
      signature,
    )
  } catch {
    return false
  }
}

/** The algorithm that `key` signs with, and a function that signs an ASN.1 value with it. */
export function createSigner(key: KeyObject): {
  algorithm: AlgorithmIdentifier
  sign(value: unknown): ArrayBuffer
} {
  const found = [...SCHEMES].find(([, { keyType }]) => keyType === key.asymmetricKeyType)
  if (found === undefined)
    throw new StackError('ERR_NOT_SUPPORTED', `cannot sign with a key of the type ${keyText(key)}`, {
      hint: ACCEPTED_KEYS_HINT,
    })
  const [algorithm, { hash, keyType }] = found
  return {
    algorithm: new AlgorithmIdentifier(keyType === 'rsa' ? { algorithm, parameters: null } : { algorithm }),
    sign: value => arrayBufferOf(sign(hash, encode(value), key)),
  }
}
