/** Makes certificates: a root, authorities below it, and those of nodes, people and hosts. */

import { createHash, type KeyObject } from 'node:crypto'
import * as x509 from '@peculiar/asn1-x509'
import { StackError } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'
import { timeText } from '../../../stack/base/text/quantities.ts'
import { requireTime } from '../../../stack/base/time.ts'
import type { PeerIdentity } from '../../../stack/transport/trust.ts'
import type { CertifiedKey } from '../credentials.ts'
import { type Certificate, certificatesPem, parseCertificate, quoteHolder } from './certificate.ts'
import { encode, extension, serialInteger, toKeyInfo } from './der.ts'
import { ACCEPTED_KEYS_HINT, isAcceptedKey, keyPem, keyText, type NewKeyType, newKey } from './keys.ts'
import { isSameName, makeAlternativeNames, makeName } from './names.ts'
import { createSigner } from './signature.ts'

export const DAY_MS = 86_400_000
export const LEAF_LIFETIME_MS = DAY_MS
export const AUTHORITY_LIFETIME_MS = 5 * 365 * DAY_MS
export const ROOT_LIFETIME_MS = 20 * 365 * DAY_MS
/** Time by which a certificate's validity starts early, for peers whose clocks are behind. */
export const BACKDATE_MS = 60_000
/** RFC 5280 appendix A: the longest common name or unit. */
const NAME_LENGTH_MAX = 64
export const IDENTITY_NAME = /^[A-Za-z0-9_][A-Za-z0-9_.@+-]{0,63}$/

/** A private key with its certificates, parsed. */
export interface KeyHolder {
  readonly key: KeyObject
  /** The holder's certificate, followed by those of the authorities below the root. A root has only its own. */
  readonly chain: readonly Certificate[]
}

/** Options of {@link makeRoot}, {@link makeAuthority} and {@link issueKey}. */
export interface IssueOptions {
  /** Time of day, in ms since 1970. */
  readonly nowMs: number
  /** Source of the serial number: `runtime.identity`, or a `HostRandom`. */
  readonly random: Random
  /** Counted from `nowMs`. A certificate never outlives its issuer's. */
  readonly lifetimeMs?: number | undefined
  /** Type of the key, where one is made; P-256 by default. */
  readonly keyType?: NewKeyType | undefined
  /** In place of `BACKDATE_MS`. Not for a node, whose time of issue is computed from its start. @internal */
  readonly backdateMs?: number | undefined
}

/** The identity for which a certificate is issued. */
export interface CertificateSubject {
  readonly kind: PeerIdentity['kind']
  /** For a host: one of its DNS names or addresses, which is added to `names`. */
  readonly name: string
  readonly groups?: readonly string[] | undefined
  /** DNS names and addresses under which the holder may serve. */
  readonly names?: readonly string[] | undefined
}

/** Creates a root certificate authority (CA): a new key and its self-signed certificate. */
export function makeRoot(name: string, options: IssueOptions): KeyHolder {
  const key = newKey(options.keyType)
  const content = { subject: makeName(name), key, extensions: authorityExtensions(1) }
  return { key, chain: [signCertificate({ key, chain: [] }, content, options, ROOT_LIFETIME_MS)] }
}

/** Makes an authority that issues leaves, and no further authorities. */
export function makeAuthority(root: KeyHolder, name: string, options: IssueOptions): KeyHolder {
  const key = newKey(options.keyType)
  const content = { subject: makeName(name), key, extensions: authorityExtensions(0) }
  return { key, chain: [signCertificate(root, content, options, AUTHORITY_LIFETIME_MS), ...belowRoot(root)] }
}

/**
 * Certifies a public key. The caller has checked that the subject is true.
 * @returns the new certificate, followed by those of the authorities below the root
 * @throws StackError `ERR_BAD_ARGUMENT` for a bad name or a weak key, or if the issuer has expired
 */
export function issueCertificate(
  issuer: KeyHolder,
  publicKey: KeyObject,
  { kind, name, groups = [], names = [] }: CertificateSubject,
  options: IssueOptions,
): Certificate[] {
  for (const one of kind === 'host' ? groups : [name, ...groups])
    if (!IDENTITY_NAME.test(one))
      throw new StackError('ERR_BAD_ARGUMENT', `${JSON.stringify(one)} cannot be a name in a certificate`, {
        hint: `use 1 to ${NAME_LENGTH_MAX} letters, digits and _ . @ + -`,
      })
  const subject = makeName(name.length > NAME_LENGTH_MAX ? null : name, groups)
  const alternatives =
    kind === 'host'
      ? makeAlternativeNames([name, ...names])
      : makeAlternativeNames(names, [`putnext:${kind}:${name}`])
  const purposes = [...(kind === 'person' ? [] : [x509.id_kp_serverAuth]), x509.id_kp_clientAuth]
  const extensions = [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints(), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature), true),
    extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(purposes)),
    // RFC 5280 §4.2.1.6: critical if the subject is empty.
    extension(x509.id_ce_subjectAltName, alternatives, subject.length === 0),
  ]
  const content = { subject, key: publicKey, extensions }
  return [signCertificate(issuer, content, options, LEAF_LIFETIME_MS), ...belowRoot(issuer)]
}

/** Makes a key and certifies it. */
export function issueKey(issuer: KeyHolder, subject: CertificateSubject, options: IssueOptions): KeyHolder {
  const key = newKey(options.keyType)
  return { key, chain: issueCertificate(issuer, key, subject, options) }
}

/** Converts a key and its certificate chain to PEM. */
export const certifiedKeyOf = ({ key, chain }: KeyHolder): CertifiedKey => ({
  key: keyPem(key),
  chain: certificatesPem(chain),
})

const belowRoot = ({ chain }: KeyHolder): Certificate[] =>
  chain.filter(one => !isSameName(one.subject, one.issuer))

const authorityExtensions = (pathLenConstraint: number): x509.Extension[] => [
  extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true, pathLenConstraint }), true),
  extension(
    x509.id_ce_keyUsage,
    new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign),
    true,
  ),
]

/** The extension that names the signer's key; none if the signer's own certificate has no such name. */
export function issuerKeyExtensions(signer: Certificate | undefined): x509.Extension[] {
  if (!signer?.keyId) return []
  const keyIdentifier = new x509.KeyIdentifier(Buffer.from(signer.keyId, 'hex'))
  return [extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier }))]
}

/** 126 random bits, positive and always 16 bytes long (RFC 5280 §4.1.2.2). */
function newSerial(random: Random): string {
  const words = [(random.int32() >>> 2) | 0x4000_0000, random.int32(), random.int32(), random.int32()]
  return words.map(word => (word >>> 0).toString(16).padStart(8, '0')).join('')
}

export interface CertificateContent {
  readonly subject: x509.Name
  readonly key: KeyObject
  readonly extensions: readonly x509.Extension[]
}

/**
 * @param issuer - with an empty chain for a certificate that signs itself
 */
export function signCertificate(
  issuer: KeyHolder,
  { subject, key, extensions }: CertificateContent,
  { nowMs, random, lifetimeMs, backdateMs = BACKDATE_MS }: IssueOptions,
  defaultLifetimeMs: number,
): Certificate {
  requireTime('nowMs', nowMs, 'date')
  requireTime('lifetimeMs', lifetimeMs ?? defaultLifetimeMs, 'ms')
  const [above] = issuer.chain
  if (!isAcceptedKey(key))
    throw new StackError('ERR_BAD_ARGUMENT', `a key of the type ${keyText(key)} cannot be certified`, {
      hint: ACCEPTED_KEYS_HINT,
    })
  if (above !== undefined && above.untilMs <= nowMs)
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `the CA ${quoteHolder(above)} expired at ${timeText(above.untilMs)}`,
      {
        hint: "make a new CA with the root's key",
      },
    )
  const subjectPublicKeyInfo = toKeyInfo(key)
  // RFC 7093 §2, method 1.
  const keyId = createHash('sha256')
    .update(Buffer.from(subjectPublicKeyInfo.subjectPublicKey))
    .digest()
    .subarray(0, 20)
  const untilMs = Math.min(
    nowMs + (lifetimeMs ?? defaultLifetimeMs),
    above?.untilMs ?? Number.POSITIVE_INFINITY,
  )
  const { algorithm, sign } = createSigner(issuer.key)
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: serialInteger(newSerial(random)),
    signature: algorithm,
    issuer: above?.subject.encoded ?? subject,
    validity: new x509.Validity({ notBefore: new Date(nowMs - backdateMs), notAfter: new Date(untilMs) }),
    subject,
    subjectPublicKeyInfo,
    extensions: new x509.Extensions([
      ...extensions,
      extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(Uint8Array.from(keyId))),
      ...issuerKeyExtensions(above),
    ]),
  })
  const signatureValue = sign(tbsCertificate)
  return parseCertificate(
    encode(new x509.Certificate({ tbsCertificate, signatureAlgorithm: algorithm, signatureValue })),
  )
}
