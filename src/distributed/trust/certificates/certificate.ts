/** Reads X.509 certificates (RFC 5280) into plain values. Reading proves nothing: `chain.ts` verifies. */

import { createHash, type KeyObject } from 'node:crypto'
import * as x509 from '@peculiar/asn1-x509'
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { pemBlocks, toPem } from '../../../stack/base/text/pem.ts'
import type { PeerIdentity } from '../../../stack/transport/trust.ts'
import { DerFault, decode, decodeUntrusted, encode, extensionIn, formatSerial, keyFromInfo } from './der.ts'
import { isAcceptedKey } from './keys.ts'
import { type AlternativeNames, type DistinguishedName, readAlternativeNames, readName } from './names.ts'
import { isSignedBy, type SignedBytes, signedBytes } from './signature.ts'

export const CERTIFICATE_BYTES_MAX = 32 * 1024

/** A parsed X.509 certificate. @sealed */
export interface Certificate extends AlternativeNames {
  readonly der: Uint8Array
  /** SHA-256 of {@link der}, in lower-case hexadecimal. */
  readonly fingerprint: string
  /** In upper-case hexadecimal, as OpenSSL prints it. */
  readonly serial: string
  readonly subject: DistinguishedName
  readonly issuer: DistinguishedName
  /** Start and end of the validity, both included, in ms since 1970. */
  readonly fromMs: number
  readonly untilMs: number
  readonly publicKey: KeyObject
  /** SHA-256 of the public key. An authority keeps it when its certificate is renewed. */
  readonly keyHash: string
  /** Identifiers that the certificate gives for its own key and for its issuer's, in hexadecimal. */
  readonly keyId: string | null
  readonly issuerKeyId: string | null
  readonly isAuthority: boolean
  /** Number of authorities that may follow below this one; null for any. */
  readonly pathLength: number | null
  /** As `digitalSignature`, `keyCertSign`, `crlSign`; null if the certificate sets no limit. */
  readonly keyUsages: readonly string[] | null
  /** Extended key usages: `server`, `client`, or an object identifier; null if the certificate sets no limit. */
  readonly purposes: readonly string[] | null
  /** @internal */
  readonly nameConstraints: x509.NameConstraints | null
  /** Critical extensions that are not implemented here. */
  readonly unknownCritical: readonly string[]
  readonly signed: SignedBytes
}

/** Policies may be ignored as long as none is required (RFC 5280 §6.1.1); policy constraints are not in this list. */
const SUPPORTED_EXTENSIONS = [
  x509.id_ce_basicConstraints,
  x509.id_ce_keyUsage,
  x509.id_ce_extKeyUsage,
  x509.id_ce_subjectAltName,
  x509.id_ce_nameConstraints,
  x509.id_ce_certificatePolicies,
]
const PURPOSES: Readonly<Record<string, string>> = {
  [x509.id_kp_serverAuth]: 'server',
  [x509.id_kp_clientAuth]: 'client',
}

const sha256 = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex')
const toHex = (id: { buffer: ArrayBufferLike } | null | undefined): string | null =>
  id ? Buffer.from(id.buffer).toString('hex') : null

const RECENT_MAX = 256
/** The certificates read last, by fingerprint. Reading one takes milliseconds, and a node meets the same few again and again. */
const recent = new BoundedMap<string, Certificate>(RECENT_MAX)

/** @param source - name of the bytes, for messages @throws StackError `ERR_BAD_ARGUMENT` */
export function parseCertificate(der: Uint8Array, source = 'the data'): Certificate {
  const fingerprint = sha256(der)
  const certificate = recent.get(fingerprint) ?? readCertificate(Buffer.from(der), fingerprint, source)
  recent.setNewest(fingerprint, certificate)
  return certificate
}

function readCertificate(der: Uint8Array, fingerprint: string, source: string): Certificate {
  return decodeUntrusted(der, source, 'a certificate', CERTIFICATE_BYTES_MAX, () => {
    const decoded = decode(der, x509.Certificate)
    const body = decoded.tbsCertificate
    if (!encode(body.signature).equals(encode(decoded.signatureAlgorithm)))
      throw new DerFault('it names two different signature algorithms')
    const fromMs = body.validity.notBefore.getTime().getTime()
    const untilMs = body.validity.notAfter.getTime().getTime()
    if (Number.isNaN(fromMs + untilMs)) throw new DerFault('it has an invalid date')
    const certificate = {
      der,
      fingerprint,
      serial: formatSerial(body.serialNumber),
      subject: readName(body.subject),
      issuer: readName(body.issuer),
      fromMs,
      untilMs,
      publicKey: keyFromInfo(body.subjectPublicKeyInfo),
      keyHash: sha256(encode(body.subjectPublicKeyInfo)),
      ...readExtensions(Array.from(body.extensions ?? [])),
      signed: signedBytes(decoded.tbsCertificateRaw!, decoded.signatureAlgorithm, decoded.signatureValue),
    }
    // Version 1 has no extensions, so OpenSSL and Go take a self-signed one for an authority.
    const isOldRoot =
      body.version === x509.Version.v1 &&
      body.extensions === undefined &&
      isAcceptedKey(certificate.publicKey) &&
      isSignedBy(certificate.signed, certificate.publicKey)
    return isOldRoot ? { ...certificate, isAuthority: true } : certificate
  })
}

function readExtensions(all: readonly x509.Extension[]) {
  const constraints = extensionIn(all, x509.id_ce_basicConstraints, x509.BasicConstraints)
  const purposes = extensionIn(all, x509.id_ce_extKeyUsage, x509.ExtendedKeyUsage)
  const issuerKey = extensionIn(all, x509.id_ce_authorityKeyIdentifier, x509.AuthorityKeyIdentifier)
  return {
    ...readAlternativeNames(extensionIn(all, x509.id_ce_subjectAltName, x509.SubjectAlternativeName)),
    keyId: toHex(extensionIn(all, x509.id_ce_subjectKeyIdentifier, x509.SubjectKeyIdentifier)),
    issuerKeyId: toHex(issuerKey?.keyIdentifier),
    isAuthority: constraints?.cA === true,
    pathLength: constraints?.pathLenConstraint === undefined ? null : Number(constraints.pathLenConstraint),
    keyUsages: extensionIn(all, x509.id_ce_keyUsage, x509.KeyUsage)?.toJSON() ?? null,
    purposes: purposes === null ? null : Array.from(purposes, id => PURPOSES[id] ?? id),
    nameConstraints: extensionIn(all, x509.id_ce_nameConstraints, x509.NameConstraints),
    unknownCritical: all
      .filter(one => one.critical && !SUPPORTED_EXTENSIONS.includes(one.extnID))
      .map(one => one.extnID),
  }
}

/**
 * Reads all certificates of a PEM text, or the one of DER bytes.
 * @returns at least one
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function parseCertificates(data: string | Uint8Array, source = 'the text'): Certificate[] {
  if (typeof data !== 'string') return [parseCertificate(data, source)]
  const blocks = pemBlocks(data, source)
  const found = blocks.filter(({ label }) => /^(X509 )?CERTIFICATE$/.test(label))
  if (found.length > 0) return found.map(({ der }) => parseCertificate(der, source))
  const label = blocks[0]?.label.toLowerCase()
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `${source} holds ${label ? `a ${label}, but ` : ''}no certificate`,
    {
      hint:
        label === 'pkcs7'
          ? `unpack it: openssl pkcs7 -print_certs -in ${source}`
          : label === 'trusted certificate'
            ? `convert it: openssl x509 -in ${source}`
            : 'give the file with the line BEGIN CERTIFICATE',
    },
  )
}

/** Encodes certificates as one PEM text, in the given order. */
export const certificatesPem = (certificates: readonly Certificate[]): string =>
  certificates.map(({ der }) => toPem('CERTIFICATE', der)).join('')

/** The identity that a certificate claims. Believe it only after its chain was verified. */
export function identityOf(certificate: Certificate): PeerIdentity {
  const { subject, serial, untilMs, uris } = certificate
  const claim = uris.map(uri => /^putnext:(node|person):(.+)$/.exec(uri)).find(match => match !== null)
  const kind = (claim?.[1] ?? 'host') as PeerIdentity['kind']
  const hostNames = [...certificate.dnsNames, ...certificate.addresses]
  const more = kind === 'host' && hostNames.length > 1 ? { hostNames } : {}
  return {
    kind,
    name: claim?.[2] ?? hostNameOf(certificate),
    groups: subject.units,
    serial,
    untilMs,
    ...more,
  }
}

/** Authorities check a host's alternative names, so its common name counts only if it is one of them, or alone. */
function hostNameOf({ subject: { commonName }, dnsNames, addresses }: Certificate): string {
  const names = [...dnsNames, ...addresses]
  return names.find(name => name === commonName?.toLowerCase()) ?? names[0] ?? commonName ?? ''
}

/** The holder's name in quotes, for messages. */
export const quoteHolder = (certificate: Certificate): string =>
  `"${certificate.subject.commonName ?? (identityOf(certificate).name || certificate.subject.text)}"`
