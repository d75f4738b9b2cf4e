/** Certificate requests (PKCS #10, RFC 2986): a public key and names, signed to prove possession of the key. */
import type { KeyObject } from 'node:crypto'
import { Attributes, CertificationRequest, CertificationRequestInfo } from '@peculiar/asn1-csr'
import { Attribute, Extensions, id_ce_subjectAltName, SubjectAlternativeName } from '@peculiar/asn1-x509'
import { StackError } from '../../../stack/base/errors.ts'
import { pemBlocks } from '../../../stack/base/text/pem.ts'
import { CERTIFICATE_BYTES_MAX } from './certificate.ts'
import {
  arrayBufferOf,
  decode,
  decodeUntrusted,
  encode,
  extension,
  extensionIn,
  keyFromInfo,
  toKeyInfo,
} from './der.ts'
import { ACCEPTED_KEYS_HINT, isAcceptedKey, keyText } from './keys.ts'
import {
  type AlternativeNames,
  makeAlternativeNames,
  makeName,
  readAlternativeNames,
  readName,
} from './names.ts'
import { createSigner, isSignedBy, signedBytes } from './signature.ts'

/** RFC 2985 §5.4.2. */
const EXTENSION_REQUEST = '1.2.840.113549.1.9.14'

export interface CertificateRequest extends AlternativeNames {
  readonly publicKey: KeyObject
  readonly commonName: string | null
}

/**
 * @param names - DNS names and addresses
 * @returns DER
 */
export function makeRequest(
  key: KeyObject,
  commonName: string | null,
  names: readonly string[] = [],
): Uint8Array {
  const wanted = new Extensions([extension(id_ce_subjectAltName, makeAlternativeNames(names))])
  const attribute = new Attribute({ type: EXTENSION_REQUEST, values: [arrayBufferOf(encode(wanted))] })
  const certificationRequestInfo = new CertificationRequestInfo({
    subject: makeName(commonName),
    subjectPKInfo: toKeyInfo(key),
    attributes: new Attributes(names.length === 0 ? [] : [attribute]),
  })
  const { algorithm, sign } = createSigner(key)
  const signature = sign(certificationRequestInfo)
  return encode(
    new CertificationRequest({ certificationRequestInfo, signatureAlgorithm: algorithm, signature }),
  )
}

/**
 * Reads a request from PEM or DER, and verifies its signature and the strength of its key. Its names are not verified.
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function parseRequest(data: string | Uint8Array, source = 'the request'): CertificateRequest {
  const der =
    typeof data === 'string'
      ? (pemBlocks(data, source).find(({ label }) => label.endsWith('CERTIFICATE REQUEST'))?.der ??
        Buffer.alloc(0))
      : data
  const { signed, ...request } = decodeUntrusted(
    der,
    source,
    'a certificate request',
    CERTIFICATE_BYTES_MAX,
    () => {
      const whole = decode(der, CertificationRequest)
      const { subject, subjectPKInfo, attributes } = whole.certificationRequestInfo
      const wanted = Array.from(attributes ?? []).find(({ type }) => type === EXTENSION_REQUEST)?.values[0]
      const extensions = wanted === undefined ? [] : Array.from(decode(wanted, Extensions))
      return {
        publicKey: keyFromInfo(subjectPKInfo),
        commonName: readName(subject).commonName,
        ...readAlternativeNames(extensionIn(extensions, id_ce_subjectAltName, SubjectAlternativeName)),
        signed: signedBytes(whole.certificationRequestInfoRaw!, whole.signatureAlgorithm, whole.signature),
      }
    },
  )
  const refuse = (problem: string, hint: string) =>
    new StackError('ERR_BAD_ARGUMENT', `${source} ${problem}`, { hint })
  if (!isAcceptedKey(request.publicKey))
    throw refuse(`has a key that is weak or not supported: ${keyText(request.publicKey)}`, ACCEPTED_KEYS_HINT)
  if (signed.scheme.keyType === null)
    throw refuse(
      `has a signature that is weak or not supported: ${signed.scheme.name}`,
      'sign it with SHA-256',
    )
  if (!isSignedBy(signed, request.publicKey))
    throw refuse('is not signed by the key that it contains', 'make the request again')
  return request
}
