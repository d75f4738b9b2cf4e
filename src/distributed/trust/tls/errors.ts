/** The errors of a TLS connection, in words that say what to do. */
import { StackError } from '../../../stack/base/errors.ts'
import { CertificateError, type CertificateFault } from '../certificates/faults.ts'
import type { CertificateAlert } from './engine.ts'

const SAME_TRUST_HINT = 'give both ends "trust" with the same root, or neither'

export const plainTextError = (isServer: boolean): StackError =>
  isServer
    ? new StackError('ERR_PROTOCOL', 'the client sent plain text, but this port takes only TLS', {
        hint: `use https:// or the client's option for TLS; between nodes, ${SAME_TRUST_HINT}`,
      })
    : new StackError('ERR_PROTOCOL', 'the server answered in plain text, not with TLS', {
        hint: `check the port, and ${SAME_TRUST_HINT}`,
      })

export const handshakeTooSlow = (ms: number): StackError =>
  new StackError('ERR_TIMED_OUT', `the peer did not finish the TLS handshake within ${ms / 1_000} s`, {
    hint: 'check that the peer uses TLS at this port',
  })

export const oldVersionError = (version: string): StackError =>
  new StackError('ERR_PROTOCOL', `the peer uses ${version}, but this protocol needs TLS 1.3`, {
    hint: 'turn on TLS 1.3 at the peer',
  })

export const renegotiationError = (): StackError =>
  new StackError('ERR_PROTOCOL', 'the peer keeps asking for a new handshake on the same connection', {
    hint: 'turn off renegotiation at the peer, or turn on TLS 1.3',
  })

export const handshakeCutOff = (): StackError =>
  new StackError('ERR_CONN_RESET', 'the peer closed the connection during the TLS handshake', {
    hint: `see the peer's log, and ${SAME_TRUST_HINT}`,
  })

export const truncated = (): StackError =>
  new StackError(
    'ERR_CONN_RESET',
    "the connection ended without TLS's close_notify, so data may be missing",
    {
      hint: "the peer stopped or refused this side's certificate (see its log), or the connection was cut on the way",
    },
  )

/** The peer has sent the alert `certificate_revoked`. */
export class RefusedAsRevoked extends StackError {
  constructor() {
    super('ERR_ACCESS', "the peer refused this side's certificate as revoked", {
      hint: 'get a new one: a node with "putnext node join", a user with "putnext login"',
    })
  }
}

/** OpenSSL's reasons, each with its meaning and its remedy. */
const REASONS: readonly (readonly [RegExp, StackError['code'], string, string])[] = [
  [
    /did not return a certificate/,
    'ERR_ACCESS',
    'the client showed no certificate',
    'give the client a certificate, or add "anyone" to this service under trust.allow',
  ],
  [
    /alert certificate required/,
    'ERR_ACCESS',
    'the server requires a certificate, and this side has none',
    'a node gets one with "putnext node join", a user with "putnext login"',
  ],
  [
    /alert certificate expired/,
    'ERR_ACCESS',
    "the peer refused this side's certificate as expired",
    'renew it or log in again, and compare the clocks of both ends',
  ],
  [
    /alert unknown ca/,
    'ERR_ACCESS',
    "the peer does not trust the root of this side's certificate",
    'give both ends the same trust.root',
  ],
  [
    /alert (bad|unsupported) certificate|alert certificate unknown|alert access denied/,
    'ERR_ACCESS',
    "the peer refused this side's certificate",
    'the peer\'s log has the reason; "putnext ca show FILE" explains the certificate',
  ],
  [
    /no application protocol/,
    'ERR_PROTOCOL',
    'the two ends have no application protocol (ALPN) in common',
    'check that the port belongs to the service that you mean',
  ],
  [
    /protocol version|unsupported protocol|version too low|no shared|alert handshake failure/,
    'ERR_PROTOCOL',
    'the two ends have no TLS version or cipher in common',
    'the peer needs TLS 1.3, or 1.2 with ECDHE and AES-GCM or ChaCha20',
  ],
  [
    /bad record mac|decryption failed/,
    'ERR_PROTOCOL',
    'a TLS record was changed on the way',
    'connect again; if it recurs, check the devices between both ends',
  ],
]

/** @param reason - OpenSSL's words */
export function engineError(reason: string): StackError {
  if (reason.includes('alert certificate revoked')) return new RefusedAsRevoked()
  const known = REASONS.find(([pattern]) => pattern.test(reason))
  if (known !== undefined) return new StackError(known[1], known[2], { hint: known[3] })
  return new StackError('ERR_PROTOCOL', `TLS failed: ${reason}`, {
    hint: '"putnext tls explain HOST:PORT" shows a handshake step by step',
  })
}

const ALERTS: Partial<Record<CertificateFault, CertificateAlert>> = {
  revoked: 'certificate_revoked',
  expired: 'certificate_expired',
  'authority-expired': 'certificate_expired',
  'self-signed': 'unknown_ca',
  'unknown-root': 'unknown_ca',
  'unknown-issuer': 'unknown_ca',
  'other-root': 'unknown_ca',
  'missing-intermediate': 'unknown_ca',
}

/** The alert that describes a refusal by `Credentials.verify` best. */
export const alertFor = (error: StackError): CertificateAlert =>
  (error instanceof CertificateError ? ALERTS[error.fault] : undefined) ?? 'bad_certificate'
