/** The steps that certificates, requests and revocation lists share when they are encoded and decoded. */
import { createPublicKey, type KeyObject } from 'node:crypto'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import { Extension, SubjectPublicKeyInfo } from '@peculiar/asn1-x509'
import { StackError } from '../../../stack/base/errors.ts'
import { publicKeyOf } from './keys.ts'

/** A decoder's own objection to its input, as a clause for the user: `it is cut off`. */
export class DerFault extends Error {}

export const encode = (value: unknown): Buffer => Buffer.from(AsnConvert.serialize(value))

/** Every element has at least two bytes, so the callers' limits of size also bound their number. */
export const decode = <T>(der: ArrayBuffer | ArrayBufferView, type: new () => T): T =>
  AsnConvert.parse(der as ArrayBuffer, type, { berOptions: { maxNodes: der.byteLength } })

export const arrayBufferOf = (bytes: Uint8Array): ArrayBuffer => Uint8Array.from(bytes).buffer

export const extension = (extnID: string, value: unknown, critical = false): Extension =>
  new Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) })

/** An extension whose value is an INTEGER that is not negative and has at most 127 bytes. */
export function integerExtension(extnID: string, value: bigint): Extension {
  const digits = new Uint8Array(serialInteger(value.toString(16)))
  const extnValue = new OctetString(Uint8Array.of(0x02, digits.length, ...digits))
  return new Extension({ extnID, critical: false, extnValue })
}

/** Decodes the extension with this identifier; null if there is none. */
export function extensionIn<T>(all: readonly Extension[], id: string, type: new () => T): T | null {
  const found = all.filter(({ extnID }) => extnID === id)
  // RFC 5280 §4.2: two programs could each believe a different one.
  if (found.length > 1) throw new DerFault(`it has the extension ${id} twice`)
  return found[0] === undefined ? null : decode(found[0].extnValue.buffer, type)
}

export const toKeyInfo = (key: KeyObject): SubjectPublicKeyInfo =>
  decode(publicKeyOf(key).export({ type: 'spki', format: 'der' }), SubjectPublicKeyInfo)

export const keyFromInfo = (info: SubjectPublicKeyInfo): KeyObject =>
  createPublicKey({ key: encode(info), type: 'spki', format: 'der' })

/** A serial number as OpenSSL and Node print it: upper-case hexadecimal in whole bytes, without the sign's byte. */
export const formatSerial = (integer: ArrayBuffer): string =>
  Buffer.from(integer)
    .toString('hex')
    .toUpperCase()
    .replace(/^(?:00)+(?=.)/, '')

export function serialInteger(serial: string): ArrayBuffer {
  const even = serial.length % 2 === 0 ? serial : `0${serial}`
  return arrayBufferOf(Buffer.from(/^[0-7]/.test(even) ? even : `00${even}`, 'hex'))
}

/** Size of the SEQUENCE that `der` begins with, including its header; -1 if there is none. */
function sequenceBytes(der: Uint8Array): number {
  const first = der[1] ?? 0x80
  if (der[0] !== 0x30 || first === 0x80 || first > 0x83) return -1
  if (first < 0x80) return 2 + first
  const digits = der.subarray(2, 2 + (first & 3))
  return 2 + digits.length + digits.reduce((length, byte) => length * 256 + byte, 0)
}

/**
 * Runs a decoder on untrusted bytes, and turns each of its failures into one kind of error.
 * @param label - as `a certificate`
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function decodeUntrusted<T>(
  der: Uint8Array,
  source: string,
  label: string,
  maxBytes: number,
  read: () => T,
): T {
  try {
    const size = sequenceBytes(der)
    if (der.length > maxBytes) throw new DerFault(`it has more than ${maxBytes} bytes`)
    if (size < 0) throw new DerFault('it is neither PEM nor DER')
    if (size !== der.length)
      throw new DerFault(size > der.length ? 'it is cut off' : 'other bytes follow its end')
    return read()
  } catch (cause) {
    const reason = cause instanceof DerFault ? cause.message : 'its structure is different'
    throw new StackError('ERR_BAD_ARGUMENT', `${source} is not ${label}: ${reason}`, {
      cause,
      hint: 'get it again from its source, as PEM or DER',
    })
  }
}
