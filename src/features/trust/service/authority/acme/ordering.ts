/** The way from an order to a certificate (RFC 8555 §7.4, §7.5), and its revocation (§7.6). */
import * as v from 'valibot'
import {
  certificatesPem,
  parseCertificate,
} from '../../../../../distributed/trust/certificates/certificate.ts'
import { isSamePair } from '../../../../../distributed/trust/certificates/keys.ts'
import {
  type CertificateRequest,
  parseRequest,
} from '../../../../../distributed/trust/certificates/request.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import type { Issuer } from '../issuer.ts'
import { canonicalSubject, isAddress, matchesPolicy } from '../policy.ts'
import type { AccountRecord } from '../records.ts'
import { REVOCATION_REASONS } from '../settings.ts'
import type { SignedRequest } from './accounts.ts'
import { base64url } from './jws.ts'
import { randomToken } from './nonces.ts'
import {
  type AcmeAuthorization,
  type AcmeOrder,
  AcmeOrders,
  type ChallengeType,
  orderStatus,
} from './orders.ts'
import { AcmeProblem, parseShape } from './problem.ts'

const IDENTIFIERS_MAX = 100
/** Most challenges that are being validated at one time. */
export const VALIDATIONS_MAX = 128

const IDENTIFIER = v.object({
  type: v.pipe(v.string(), v.maxLength(32)),
  value: v.pipe(v.string(), v.maxLength(256)),
})
const NO_TIMES = v.optional(v.never('the CA sets the time of validity'))
const NEW_ORDER = v.object({
  identifiers: v.pipe(v.array(IDENTIFIER), v.minLength(1), v.maxLength(IDENTIFIERS_MAX)),
  notBefore: NO_TIMES,
  notAfter: NO_TIMES,
})
const FINALIZE = v.object({ csr: base64url })
const REVOKE = v.object({ certificate: base64url, reason: v.optional(v.number()) })

export interface PendingChallenge {
  readonly type: ChallengeType
  readonly name: string
  readonly token: string
  readonly keyAuthorization: string
}

export interface HostPolicy {
  /** Patterns of the names and addresses that hosts may order. */
  readonly names: readonly string[]
  readonly challenges: readonly ChallengeType[]
  /** Resolves to null if the challenge is met. */
  validate(challenge: PendingChallenge): Promise<AcmeProblem | null>
}

export class AcmeOrdering {
  readonly orders = new AcmeOrders()
  private readonly issuer: Issuer
  private readonly policy: HostPolicy
  private validations = 0

  constructor(issuer: Issuer, policy: HostPolicy) {
    this.issuer = issuer
    this.policy = policy
  }

  newOrder(account: AccountRecord, payload: unknown): AcmeOrder {
    const { identifiers } = parseShape(NEW_ORDER, payload, 'the order')
    const names = [...new Set(identifiers.map(nameOfIdentifier))]
    this.checkNames(account, names)
    const isOfNode = account.grant !== null
    const authorizations = names.map(
      (name): AcmeAuthorization => ({
        name,
        token: randomToken(),
        attempt: null,
        ...(isOfNode
          ? { status: 'valid', offered: [] }
          : { status: 'pending', offered: this.challengesFor(name) }),
      }),
    )
    return this.orders.add({ account: account.id, isOfNode, authorizations }, this.issuer.setup.wallMs())
  }

  private checkNames({ grant }: AccountRecord, names: readonly string[]): void {
    const { records, wallMs } = this.issuer.setup
    const reject = (detail: string, hint: string): AcmeProblem =>
      new AcmeProblem('rejectedIdentifier', detail, { hint })
    const foreign = names.find(
      name => !(grant?.names.includes(name) ?? matchesPolicy(this.policy.names, name)),
    )
    if (foreign !== undefined)
      throw grant === null
        ? reject(`this CA does not certify ${foreign}`, 'add it to services.authority.names')
        : reject(`${foreign} is not a name of the node ${grant.name}`, `it has ${grant.names.join(', ')}`)
    const claim = grant === null ? records.findNameConflict(names, wallMs()) : null
    if (claim !== null) throw reject(`${claim.name} is reserved for a node`, 'order another name')
  }

  private challengesFor(name: string): readonly ChallengeType[] {
    const unfit = isAddress(name) ? 'dns-01' : name.startsWith('*.') ? 'http-01' : null
    const offered = this.policy.challenges.filter(type => type !== unfit)
    if (offered.length > 0) return offered
    throw new AcmeProblem(
      'rejectedIdentifier',
      `the wildcard ${name} needs the challenge dns-01, which is off`,
      {
        hint: 'list name servers under services.authority.nameServers',
      },
    )
  }

  /** Begins to validate, unless that has happened already. */
  attempt({ thumbprint }: AccountRecord, authorization: AcmeAuthorization, type: ChallengeType): void {
    const { name, token } = authorization
    if (authorization.status !== 'pending' || authorization.attempt !== null) return
    if (this.validations >= VALIDATIONS_MAX)
      throw new AcmeProblem('rateLimited', `${VALIDATIONS_MAX} challenges are being validated`, {
        headers: { 'retry-after': '10' },
      })
    this.validations++
    authorization.attempt = { type, error: null, validatedMs: null }
    void this.policy
      .validate({ type, name, token, keyAuthorization: `${token}.${thumbprint}` })
      .then(error => {
        this.validations--
        authorization.attempt = {
          type,
          error,
          validatedMs: error === null ? this.issuer.setup.wallMs() : null,
        }
        if (authorization.status === 'pending') authorization.status = error === null ? 'valid' : 'invalid'
      })
  }

  finalize(account: AccountRecord, order: AcmeOrder, { payload, key }: SignedRequest): void {
    const status = orderStatus(order)
    if (status !== 'ready') throw new AcmeProblem('orderNotReady', `the order is ${status}, not ready`)
    const request = parseCsr(parseShape(FINALIZE, payload, 'the finalization').csr)
    const names = order.authorizations.map(({ name }) => name)
    const { grant } = account
    // A node may have joined since the order was made.
    this.checkNames(account, names)
    checkRequest(request, names, grant?.name)
    if (isSamePair(key, request.publicKey))
      throw new AcmeProblem('badCSR', 'the CSR has the key of the account', {
        hint: 'make a key for the certificate',
      })
    // Only the key comes from the CSR. A node gets all of its names, or it would lose some at its next renewal.
    const subject =
      grant === null
        ? { kind: 'host' as const, name: names[0]!, names: names.slice(1) }
        : { kind: 'node' as const, ...grant }
    const chain = this.issuer.issue(
      { ...subject, publicKey: request.publicKey },
      `account ${account.id}`,
      account.id,
    )
    order.chain = certificatesPem(chain)
  }

  /** @param account - null if the request is signed by the key that it contains */
  revoke(account: AccountRecord | null, { payload, key }: SignedRequest): void {
    const { certificate: text, reason = 0 } = parseShape(REVOKE, payload, 'the revocation')
    const reasons = Object.values(REVOCATION_REASONS)
    if (!reasons.includes(reason))
      throw new AcmeProblem('badRevocationReason', `the reason must be one of ${reasons.join(', ')}`)
    const certificate = parseCertificate(Buffer.from(text, 'base64url'), '"certificate"')
    const record = this.issuer.recordFor(certificate)
    const mayRevoke =
      account === null
        ? isSamePair(key, certificate.publicKey)
        : record.account === account.id || (record.kind === 'host' && this.hasProved(account, record.names))
    if (!mayRevoke)
      throw new AcmeProblem('unauthorized', 'this key may not revoke the certificate', {
        hint: "sign with the certificate's key, or with the account that ordered it",
      })
    const by = account === null ? "the certificate's key" : `account ${account.id}`
    if (this.issuer.revoke([record], reason, by).length === 0)
      throw new AcmeProblem('alreadyRevoked', 'the certificate is revoked already')
  }

  private hasProved({ id }: AccountRecord, names: readonly string[]): boolean {
    const all = this.orders.forAccount(id, this.issuer.setup.wallMs()).flatMap(order => order.authorizations)
    return (
      names.length > 0 && names.every(name => all.some(one => one.name === name && one.status === 'valid'))
    )
  }
}

function nameOfIdentifier({ type, value }: v.InferOutput<typeof IDENTIFIER>): string {
  if (type !== 'dns' && type !== 'ip')
    throw new AcmeProblem('unsupportedIdentifier', `the type ${JSON.stringify(type)} is neither dns nor ip`)
  const name = canonicalSubject(value)
  if (name !== null && isAddress(name) === (type === 'ip')) return name
  throw new AcmeProblem(
    'malformed',
    `${JSON.stringify(value)} is not ${type === 'ip' ? 'an address' : 'a DNS name'}`,
  )
}

function parseCsr(csr: string): CertificateRequest {
  try {
    return parseRequest(Buffer.from(csr, 'base64url'), 'the CSR')
  } catch (error) {
    throw error instanceof StackError ? new AcmeProblem('badCSR', error.message, { hint: error.hint }) : error
  }
}

/** The CSR must have exactly the names of the order. */
function checkRequest(request: CertificateRequest, names: readonly string[], node: string | undefined): void {
  const { commonName, dnsNames, addresses, uris, otherForms } = request
  if (uris.length + otherForms.length > 0)
    throw new AcmeProblem('badCSR', 'the CSR has a name that is neither a DNS name nor an address')
  const common =
    commonName === null || commonName === node ? [] : [canonicalSubject(commonName) ?? commonName]
  const requested = [...dnsNames, ...addresses, ...common]
  const extra = requested.find(name => !names.includes(name))
  if (extra !== undefined)
    throw new AcmeProblem('badCSR', `the CSR has the name ${extra}, which is not in the order`)
  const missing = names.find(name => !requested.includes(name) && name !== commonName)
  if (missing !== undefined) throw new AcmeProblem('badCSR', `the CSR lacks the name ${missing} of the order`)
}
