/** A node's check of signed requests. Each is accepted once. */
import type { KeyObject } from 'node:crypto'
import {
  digestOf,
  isSignatureOf,
  parseSentSignature,
  REQUEST_AGE_MS_MAX,
  type RequestTarget,
  statementOf,
} from '../../../node/control/signing/signed-request.ts'
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { AuditAction, AuditAsker } from '../../../stack/transport/audit.ts'
import { parseCertificate } from '../certificates/certificate.ts'
import type { Credentials } from '../credentials.ts'

/**
 * Largest number of signed requests within twice {@link REQUEST_AGE_MS_MAX}. Beyond it, the control port refuses them,
 * and calls over the network are recorded as `tls`.
 */
const NONCES_MAX = 262_144
/** Number of askers' keys that are kept. Reading a certificate takes milliseconds. */
const KEYS_MAX = 1_024

function refuse(problem: string, hint: string): never {
  throw new StackError('ERR_ACCESS', `the signed request ${problem}`, { hint })
}

export class RequestCheck {
  readonly target: RequestTarget
  private readonly credentials: Credentials
  private readonly wallMs: () => number
  /** For each nonce, in the order of arrival, the time of signing, in ms since 1970. */
  private readonly nonces = new Map<string, number>()
  /** Public keys, by their certificates in Base64. */
  private readonly keys = new BoundedMap<string, KeyObject>(KEYS_MAX)

  constructor(target: RequestTarget, credentials: Credentials, wallMs: () => number) {
    this.target = target
    this.credentials = credentials
    this.wallMs = wallMs
  }

  /** @param content - the whole request @throws StackError `ERR_ACCESS`, `ERR_BAD_ARGUMENT`, `ERR_BUSY` */
  verifyRequester(header: string, action: AuditAction, content: string | Uint8Array): AuditAsker {
    const { salt, ...request } = parseSentSignature(header)
    const chain = request.chain.map(der => Buffer.from(der, 'base64'))
    const { kind, name } = this.credentials.verify(chain, 'client')
    if (request.run !== this.target.run)
      refuse('is meant for another node, or an earlier run of this one', 'run the command again')
    const statement = statementOf(this.target.node, action, request)
    const publicKey = this.keyOf(request.chain[0]!)
    if (
      request.digest !== digestOf(salt, content) ||
      !isSignatureOf(publicKey, 'request', statement, request.signature)
    )
      refuse(
        'does not fit its signature',
        'use the same version of Putnext as the node, and the key that belongs to the ticket',
      )
    this.useNonce(request.nonce, request.atMs)
    return { by: `${kind}:${name}`, proof: 'signed', request }
  }

  private keyOf(certificate: string): KeyObject {
    const key = this.keys.get(certificate) ?? parseCertificate(Buffer.from(certificate, 'base64')).publicKey
    this.keys.setNewest(certificate, key)
    return key
  }

  private useNonce(nonce: string, atMs: number): void {
    const nowMs = this.wallMs()
    const { nonces } = this
    if (Math.abs(nowMs - atMs) > REQUEST_AGE_MS_MAX)
      refuse("is more than two minutes away from the node's clock", 'run the command again')
    // Only now, when a second clock agrees: one that is ahead would forget nonces that count again once it is set back.
    this.expireNonces(nowMs)
    if (nonces.has(nonce)) refuse('was sent before', 'run the command again: it signs a new request')
    if (nonces.size >= NONCES_MAX)
      throw new StackError('ERR_BUSY', 'too many signed requests arrived', {
        hint: 'try again in two minutes',
      })
    nonces.set(nonce, atMs)
  }

  private expireNonces(nowMs: number): void {
    const { nonces } = this
    for (const [nonce, signedMs] of nonces) {
      if (Math.abs(nowMs - signedMs) <= REQUEST_AGE_MS_MAX) return
      nonces.delete(nonce)
      if (signedMs < nowMs) continue
      // A nonce from before the clock was set back is kept, and must not hold up those behind it.
      nonces.set(nonce, signedMs)
      return
    }
  }
}
