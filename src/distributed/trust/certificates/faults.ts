/** Every reason to refuse a certificate, each with its own message and remedy. */

import { StackError } from '../../../stack/base/errors.ts'
import { timeText } from '../../../stack/base/text/quantities.ts'
import { type Certificate, quoteHolder } from './certificate.ts'
import { ACCEPTED_KEYS_HINT, keyText } from './keys.ts'
import type { Revocation } from './revocation-list.ts'

type Wording = readonly [message: string, hint: string]

const describeCertificate = (one: Certificate): string => `the certificate of ${quoteHolder(one)}`
const quoteIssuer = ({ issuer }: Certificate): string => `"${issuer.commonName ?? issuer.text}"`
const REISSUE_HINT = 'ask its CA for a new certificate'

const WORDINGS = {
  absent: (): Wording => [
    'the peer sent no certificate',
    'give it a certificate and its key; people use "putnext login"',
  ],
  malformed: (message: string): Wording => [message, REISSUE_HINT],
  'too-long': (most: number): Wording => [
    `the chain has more than ${most} certificates`,
    "send only the holder's certificate and the CAs above it",
  ],
  'too-large': (most: number): Wording => [
    `the chain has more than ${most} bytes`,
    `${REISSUE_HINT} with fewer names`,
  ],
  unexplained: (): Wording => [
    'the chain does not lead to a trusted root; too many such chains arrive to examine each',
    'find the reason with "putnext ca show FILE --root ROOT"',
  ],
  'self-signed': (one: Certificate): Wording => [
    `${describeCertificate(one)} is signed only by itself`,
    'replace it with one from the CA, or add it to the trusted roots',
  ],
  'unknown-root': (root: Certificate): Wording => [
    `the chain ends at the root ${quoteHolder(root)}, which is not trusted here`,
    `if its fingerprint ${root.fingerprint} is the right one, add it to the trusted roots`,
  ],
  'unknown-issuer': (one: Certificate): Wording => [
    `the CA ${quoteHolder(one)} was certified by ${quoteIssuer(one)}, which is not a trusted root`,
    'both sides need the same root: compare the fingerprints with "putnext ca show"',
  ],
  'other-root': (one: Certificate): Wording => [
    `${describeCertificate(one)} comes from another ${quoteIssuer(one)} than the one known here: the names are equal, the keys are not`,
    'the CA was probably made anew: get its current root and a new certificate',
  ],
  'missing-intermediate': (one: Certificate): Wording => [
    `${describeCertificate(one)} came without that of its issuer ${quoteIssuer(one)}, which is not a trusted root`,
    "append the issuer's certificate to the holder's certificate file, or check that both sides have the same root",
  ],
  'bad-signature': (one: Certificate): Wording => [
    `the signature on ${describeCertificate(one)} is not that of ${quoteIssuer(one)}`,
    `it was changed or forged: ${REISSUE_HINT}`,
  ],
  'weak-signature': (one: Certificate): Wording => [
    `${describeCertificate(one)} has a signature that is weak or not supported: ${one.signed.scheme.name}`,
    `${REISSUE_HINT}, signed with SHA-256`,
  ],
  'weak-key': (one: Certificate): Wording => [
    `${describeCertificate(one)} has a key that is weak or not supported: ${keyText(one.publicKey)}`,
    ACCEPTED_KEYS_HINT,
  ],
  'unknown-extension': (one: Certificate): Wording => [
    `${describeCertificate(one)} has the critical extension ${one.unknownCritical[0]}, which is not supported`,
    `${REISSUE_HINT} without it`,
  ],
  'not-authority': (one: Certificate): Wording => [
    `${quoteHolder(one)} signed a certificate, but is not a CA`,
    'get the certificate from a CA: one whose own certificate says CA:TRUE',
  ],
  'may-not-sign': (one: Certificate): Wording => [
    `the key of the CA ${quoteHolder(one)} may not sign certificates`,
    'make the CA again, with the key usage keyCertSign',
  ],
  'path-length': (one: Certificate): Wording => [
    `${quoteHolder(one)} allows ${one.pathLength} CAs below itself, and the chain has more`,
    'get the certificate from a CA that is nearer to the root',
  ],
  'outside-constraints': (authority: Certificate, name: string): Wording => [
    `the CA ${quoteHolder(authority)} may not certify ${name}`,
    'use a name within its name constraints, or another CA',
  ],
  'unsupported-constraint': (authority: Certificate, form: string): Wording => [
    `the CA ${quoteHolder(authority)} limits names of the form ${form}, which cannot be checked here`,
    'use a CA that limits only DNS names, addresses and subjects',
  ],
  'authority-as-peer': (one: Certificate): Wording => [
    `${describeCertificate(one)} is a CA's, and cannot be used for connections`,
    'use it to issue a certificate: "putnext ca issue"',
  ],
  'key-usage': (one: Certificate): Wording => [
    `the key of ${quoteHolder(one)} may not sign handshakes`,
    `${REISSUE_HINT} with the key usage digitalSignature`,
  ],
  purpose: (one: Certificate, role: string): Wording => [
    `${describeCertificate(one)} is not valid for a ${role}`,
    `${REISSUE_HINT} with the extended key usage ${role}Auth`,
  ],
  'wrong-name': (one: Certificate, name: string): Wording => [
    `${describeCertificate(one)} is not valid for ${name}, only for ${[...one.dnsNames, ...one.addresses].slice(0, 8).join(', ')}`,
    `connect to one of these, or ${REISSUE_HINT} that includes ${name}`,
  ],
  'no-names': (one: Certificate, name: string): Wording => [
    `${describeCertificate(one)} lists no DNS name or address, so it is not valid for ${name}`,
    `${REISSUE_HINT} with ${name} as a subject alternative name; the common name does not count`,
  ],
  'not-yet-valid': (one: Certificate, nowMs: number): Wording => [
    `${describeCertificate(one)} is not valid before ${timeText(one.fromMs)}, and it is ${timeText(nowMs)} here`,
    'check the clocks of this machine and of the CA',
  ],
  expired: (holder: string, untilMs: number, isPerson: boolean): Wording => [
    `the ${isPerson ? 'ticket' : 'certificate'} of ${holder} expired at ${timeText(untilMs)}`,
    isPerson
      ? 'log in again: "putnext login"'
      : 'renew it; if that time has not come yet, check the clock here',
  ],
  'authority-expired': (one: Certificate): Wording => [
    `the CA ${quoteHolder(one)} expired at ${timeText(one.untilMs)}`,
    'make a new CA, and issue its certificates again',
  ],
  revoked: (holder: string, { serial, atMs }: Revocation, isPerson = false): Wording => [
    `the certificate of ${holder} (serial ${serial}) was revoked at ${timeText(atMs)}`,
    isPerson ? 'log in again: "putnext login"' : `make a new key and ${REISSUE_HINT}`,
  ],
} as const

/** The reason why a certificate was rejected. */
export type CertificateFault = keyof typeof WORDINGS

/** The `ERR_ACCESS` error for a rejected certificate. `fault` gives the reason. */
export class CertificateError extends StackError {
  /** A stable name of what is wrong with the certificate. */
  readonly fault: CertificateFault

  /** @internal */
  constructor(fault: CertificateFault, [message, hint]: Wording) {
    super('ERR_ACCESS', message, { hint })
    this.fault = fault
  }
}

export function certificateError<Fault extends CertificateFault>(
  fault: Fault,
  ...details: Parameters<(typeof WORDINGS)[Fault]>
): CertificateError {
  return new CertificateError(fault, (WORDINGS[fault] as (...all: unknown[]) => Wording)(...details))
}
