/** The functions of §5.4 of the WireGuard paper. All but two come from `node:crypto`, and none draws random numbers. */
import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createHmac,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  type KeyObject,
} from 'node:crypto'
import { blake2s } from '@noble/hashes/blake2.js'
import { i32le, putI32le } from '../../base/bytes.ts'

export const KEY_BYTES = 32
export const TAG_BYTES = 16
export const NONCE_BYTES = 12
export const NOTHING: Uint8Array = new Uint8Array(0)

const CIPHER = 'chacha20-poly1305'
const CIPHER_OPTIONS = { authTagLength: TAG_BYTES }
/** The bytes in front of an X25519 key in PKCS #8 (RFC 8410 §7). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b656e04220420', 'hex')
const CHACHA_CONSTANT = Buffer.from('expand 32-byte k')

export function hash(first: Uint8Array, second: Uint8Array): Uint8Array {
  return createHash('blake2s256').update(first).update(second).digest()
}

/** `node:crypto` has no BLAKE2s with a key. */
export const mac = (key: Uint8Array, data: Uint8Array): Uint8Array => blake2s(data, { key, dkLen: TAG_BYTES })

/** HKDF (RFC 5869) with BLAKE2s. @returns three keys, of which most callers need the first one or two */
export function deriveKeys(key: Uint8Array, input: Uint8Array): [Uint8Array, Uint8Array, Uint8Array] {
  const secret = createHmac('blake2s256', key).update(input).digest()
  const expand = (before: Uint8Array, number: number): Uint8Array =>
    createHmac('blake2s256', secret).update(before).update(Uint8Array.of(number)).digest()
  const first = expand(NOTHING, 1)
  const second = expand(first, 2)
  const third = expand(second, 3)
  secret.fill(0)
  return [first, second, third]
}

/** ChaCha20-Poly1305 (RFC 8439). @returns the cipher text and its tag */
export function encrypt(
  key: Uint8Array,
  nonce: Uint8Array,
  plain: Uint8Array,
  extra: Uint8Array,
): Uint8Array {
  const cipher = createCipheriv(CIPHER, key, nonce, CIPHER_OPTIONS)
  if (extra.length > 0) cipher.setAAD(extra, { plaintextLength: plain.length })
  return Buffer.concat([cipher.update(plain), cipher.final(), cipher.getAuthTag()])
}

/** @param sealed - at least a tag @returns null if the tag is wrong */
export function decrypt(
  key: Uint8Array,
  nonce: Uint8Array,
  sealed: Uint8Array,
  extra: Uint8Array,
): Uint8Array | null {
  const length = sealed.length - TAG_BYTES
  const decipher = createDecipheriv(CIPHER, key, nonce, CIPHER_OPTIONS)
  decipher.setAuthTag(sealed.subarray(length))
  if (extra.length > 0) decipher.setAAD(extra, { plaintextLength: length })
  const plain = decipher.update(sealed.subarray(0, length))
  try {
    decipher.final()
    return plain
  } catch {
    return null
  }
}

/**
 * HChaCha20 (draft-irtf-cfrg-xchacha §2.2) is ChaCha20's block without the last addition. So this takes a block from
 * OpenSSL and subtracts the input again.
 * @param nonce - 16 bytes
 */
export function hchacha20(key: Uint8Array, nonce: Uint8Array): Uint8Array {
  const block = createCipheriv('chacha20', key, nonce).update(new Uint8Array(64))
  const subkey = new Uint8Array(KEY_BYTES)
  for (let at = 0; at < 16; at += 4) {
    putI32le(subkey, at, i32le(block, at) - i32le(CHACHA_CONSTANT, at))
    putI32le(subkey, 16 + at, i32le(block, 48 + at) - i32le(nonce, at))
  }
  return subkey
}

/** Turns the key and 24-byte nonce of XChaCha20-Poly1305 into the arguments of {@link encrypt} and {@link decrypt}. */
export function extendNonce(key: Uint8Array, nonce: Uint8Array): [key: Uint8Array, nonce: Uint8Array] {
  return [hchacha20(key, nonce.subarray(0, 16)), Buffer.concat([new Uint8Array(4), nonce.subarray(16)])]
}

/** An X25519 key pair (RFC 7748). */
export class KeyPair {
  readonly publicKey: Uint8Array
  private readonly key: KeyObject

  constructor(privateKey: Uint8Array) {
    const der = Buffer.concat([PKCS8_PREFIX, privateKey])
    this.key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' })
    der.fill(0)
    this.publicKey = Buffer.from(createPublicKey(this.key).export({ format: 'jwk' }).x!, 'base64url')
  }

  /** @returns the shared secret; null for a point of low order, with which the secret would be all zeros */
  agree(other: Uint8Array): Uint8Array | null {
    const key = { kty: 'OKP', crv: 'X25519', x: Buffer.from(other).toString('base64url') }
    try {
      return diffieHellman({ privateKey: this.key, publicKey: createPublicKey({ key, format: 'jwk' }) })
    } catch {
      return null
    }
  }
}

export const formatKey = (key: Uint8Array): string => Buffer.from(key).toString('base64')

/** Accepts only the one spelling that wg(8) accepts. */
export function parseKey(text: string): Uint8Array | null {
  const key = Buffer.from(text, 'base64')
  return key.length === KEY_BYTES && formatKey(key) === text ? key : null
}
