/** Private and public keys: making, reading and judging them. */
import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { StackError } from '../../../stack/base/errors.ts'
import { pemBlocks } from '../../../stack/base/text/pem.ts'

/** Every TLS program accepts P-256. Ed25519 signatures have a fixed length, so a simulation repeats with them. */
export type NewKeyType = 'p256' | 'ed25519'

const RSA_BITS_MIN = 2_048
/** Larger keys only make a verifier work longer. */
const RSA_BITS_MAX = 8_192
const CURVES: Readonly<Record<string, string>> = {
  prime256v1: 'P-256',
  secp384r1: 'P-384',
  secp521r1: 'P-521',
}

/** Makes a private key. It always comes from the host's generator, never from a seed. */
export function newKey(type: NewKeyType = 'p256'): KeyObject {
  const pair =
    type === 'p256' ? generateKeyPairSync('ec', { namedCurve: 'P-256' }) : generateKeyPairSync('ed25519')
  return pair.privateKey
}

export const keyPem = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }) as string

export const publicKeyOf = (key: KeyObject): KeyObject => (key.type === 'public' ? key : createPublicKey(key))

/** True if two keys, each private or public, belong to one pair. */
export const isSamePair = (a: KeyObject, b: KeyObject): boolean =>
  a.asymmetricKeyType === b.asymmetricKeyType && publicKeyOf(a).equals(publicKeyOf(b))

/** The algorithm and size, as `ECDSA P-256` or `RSA 2048`. */
export function keyText({ asymmetricKeyType: type, asymmetricKeyDetails: details }: KeyObject): string {
  if (type === 'ec')
    return `ECDSA ${CURVES[details?.namedCurve ?? ''] ?? details?.namedCurve ?? 'on a custom curve'}`
  if (type === 'ed25519' || type === 'ed448') return `E${type.slice(1)}`
  return `${type?.toUpperCase() ?? 'unknown'} ${details?.modulusLength ?? ''}`.trim()
}

export function isAcceptedKey({
  asymmetricKeyType: type,
  asymmetricKeyDetails: details,
}: KeyObject): boolean {
  if (type === 'ec') return (details?.namedCurve ?? '') in CURVES
  if (type !== 'rsa' && type !== 'rsa-pss') return type === 'ed25519' || type === 'ed448'
  const bits = details?.modulusLength ?? 0
  return bits >= RSA_BITS_MIN && bits <= RSA_BITS_MAX && (details?.publicExponent ?? 0n) >= 3n
}

export const ACCEPTED_KEYS_HINT = `make a new key: P-256, P-384, Ed25519, or RSA with ${RSA_BITS_MIN} to ${RSA_BITS_MAX} bits`

/**
 * Reads a private key from PEM or DER: PKCS #8, SEC 1 or PKCS #1.
 * @param source - name of the data, for messages
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function parseKey(data: string | Uint8Array, source = 'the key'): KeyObject {
  const refuse = (problem: string, hint: string) =>
    new StackError('ERR_BAD_ARGUMENT', `${source} ${problem}`, { hint })
  const encrypted = () =>
    refuse('is encrypted with a passphrase', `decrypt it: openssl pkey -in ${source} -out plain.key`)
  const blocks = typeof data === 'string' ? pemBlocks(data, source) : []
  const block = blocks.find(({ label }) => label.endsWith('PRIVATE KEY'))
  if (block?.isEncrypted || block?.label.startsWith('ENCRYPTED')) throw encrypted()
  if (block?.label.startsWith('OPENSSH'))
    throw refuse('is a key for SSH', 'give the key that was made for the certificate')
  if (block === undefined && blocks.length > 0)
    throw refuse(
      `holds a ${blocks[0]!.label.toLowerCase()}, but no private key`,
      'give the file with the line BEGIN PRIVATE KEY; were key and certificate swapped?',
    )
  const key = Buffer.from(block?.der ?? data)
  for (const type of ['pkcs8', 'sec1', 'pkcs1'] as const)
    try {
      return createPrivateKey({ key, format: 'der', type })
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_MISSING_PASSPHRASE') throw encrypted()
    }
  throw refuse(
    'is not a private key',
    'give a key as PEM or DER; a .p12 or .pfx file is unpacked by: openssl pkcs12 -noenc -in FILE',
  )
}
