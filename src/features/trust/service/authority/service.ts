/**
 * A running authority: its HTTPS port, its file, and the calls of the control port and of other services. The port
 * takes 512 connections, 64 per client address, for 30 s each, and resets further ones. A request body above 64 KiB
 * gets status 413.
 */

import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import { holderFiles, readAuthority } from '../../../../distributed/trust/certificates/authority-files.ts'
import {
  type Certificate,
  certificatesPem,
  parseCertificates,
} from '../../../../distributed/trust/certificates/certificate.ts'
import { trustedPath, validityError } from '../../../../distributed/trust/certificates/chain.ts'
import { readKeyHolder } from '../../../../distributed/trust/certificates/files.ts'
import { DAY_MS, type KeyHolder } from '../../../../distributed/trust/certificates/issue.ts'
import { TlsTrust } from '../../../../distributed/trust/tls/enable.ts'
import {
  textReply,
  type WebHandler,
  type WebReply,
  type WebRequest,
  WebServer,
} from '../../../../node/services/http1/server.ts'
import { KERNEL_ADDRESS } from '../../../../node/services/options.ts'
import { joinHostPort } from '../../../../stack/base/address/hosts.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { callGuarded } from '../../../../stack/base/rethrow.ts'
import { isPem } from '../../../../stack/base/text/pem.ts'
import { timeText } from '../../../../stack/base/text/quantities.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import { validateChallenge } from './acme/challenges.ts'
import { AcmeProblem } from './acme/problem.ts'
import { ACME_PATH, AcmeServer, problemReply } from './acme/server.ts'
import { credulousTrust } from './client/client-trust.ts'
import type { FetchedList } from './client/renewal.ts'
import { type CertificateOrder, Issuer, type JoinCode } from './issuer.ts'
import { Logins } from './logins.ts'
import { RECEIPT_FIELD, RECEIPT_PATH, RECEIPT_VERSION, readReceipt } from './receipts.ts'
import {
  type CertificateRecord,
  type NodeGrant,
  type ShownCertificate,
  toShownCertificate,
} from './records.ts'
import { openRecords, type RecordsFile } from './records-file.ts'
import { namesText, type UnconfirmedNode } from './revocation-acks.ts'
import type { ListReceipt, SignedList } from './revocation-lists.ts'
import { AUTHORITY_PORT, type AuthorityConfig, REVOCATION_REASONS } from './settings.ts'

export interface AuthorityListing {
  /** Fingerprint of the root. */
  readonly root: string
  readonly nowMs: number
  /** The certificates that have not expired, and the last one of each node. */
  readonly certificates: readonly ShownCertificate[]
  readonly codes: readonly (NodeGrant & { readonly untilMs: number })[]
  /** Present while nodes have not confirmed the latest revocation. */
  readonly unconfirmed?: readonly UnconfirmedNode[]
}

export type RevocationReason = keyof typeof REVOCATION_REASONS

/** Time before the end of the authority's own certificate from which it warns daily, in ms. */
const WARNING_MS = 60 * DAY_MS
/** Time beyond `refresh` after which a node's receipt is overdue, in ms. A node retries at least once a minute. */
const RECEIPT_MS = 75_000
/** Pause between two checks for overdue receipts, in ms. */
const RECEIPT_REVIEW_MS = 15_000
const PEM = { 'content-type': 'application/x-pem-file' }

export class AuthorityService {
  readonly root: Certificate
  /** Called after each revocation, so that the authority's own node applies it at once. */
  onRevoked: (() => void) | null = null
  private readonly config: AuthorityConfig
  private readonly context: ClusterServiceContext
  private readonly file: RecordsFile
  private readonly issuer: Issuer
  private readonly web: WebServer
  private readonly routes = new Map<string, WebHandler>()
  private readonly acme: AcmeServer
  private readonly logins: Logins
  /** Entries of the audit log for the decision that was just made. */
  private readonly entries: Promise<unknown>[] = []
  /** The last list that was published, and the write of its number. */
  private published: { readonly list: SignedList; readonly saving: Promise<void> } | null = null
  private warnedMs = Number.NEGATIVE_INFINITY
  private readonly receiptTimer = new Timer(() => this.reviewReceipts())
  private loggedOverdue: string | null = null
  private readonly closing = new AbortController()
  private readonly totals = { code: 0, joined: 0, issued: 0, revoked: 0, acmeProblems: 0 }

  private constructor(
    config: AuthorityConfig,
    context: ClusterServiceContext,
    file: RecordsFile,
    outside: SocketHost,
  ) {
    const { runtime } = context.host
    const { names, httpPort, nameServers, port } = config
    const trust = ownTrust(context)
    const roots = parseCertificates(trust.credentials.roots)
    const signer = readSigner(config, context)
    this.config = config
    this.context = context
    this.file = file
    this.root = rootOf(signer, roots, runtime.wallMs())
    this.issuer = new Issuer({
      signer,
      roots,
      records: file.state,
      lifetimeMs: config.lifetime,
      wallMs: runtime.wallMs,
      monotonicMs: () => runtime.clock.now() / 1_000,
      random: runtime.identity,
      report: (action, text, by) => {
        const { cause, asker: requester } = typeof by === 'string' ? { cause: by, asker: undefined } : by
        this.totals[action]++
        runtime.event('info', `authority.${action}`, `${text}; by ${cause}`)
        if (action === 'issued' || action === 'revoked')
          runtime.watcher?.mark({
            kind: 'trust',
            text: `${action === 'issued' ? 'issues' : 'revokes'} the certificate ${text}`,
          })
        const entry = context.audit?.record(
          { action: `authority.${action}`, detail: { text, cause } },
          requester,
        )
        if (entry !== undefined) this.entries.push(entry)
        entry?.catch(() => {})
        if (action === 'issued') this.warnOfExpiry(signer.chain[0]!.untilMs)
        if (action !== 'revoked') return
        this.reviewReceiptsLater()
        callGuarded(() => this.onRevoked?.())
      },
    })
    const { signal } = this.closing
    const setup = { host: outside, trust: credulousTrust(outside), names, httpPort, nameServers, signal }
    this.acme = new AcmeServer(this.issuer, {
      names,
      challenges: nameServers.length === 0 ? ['http-01'] : ['http-01', 'dns-01'],
      validate: challenge => validateChallenge(setup, challenge),
    })
    const ofList = {
      'cache-control': `max-age=${config.refresh / 1_000}`,
      [RECEIPT_FIELD]: `${RECEIPT_VERSION}`,
    }
    this.publish('/root.crt', PEM, async () => certificatesPem([this.root]))
    this.publish(
      '/crl',
      { 'content-type': 'application/pkix-crl', ...ofList },
      async () => (await this.durableList()).der,
    )
    this.publish('/crl.pem', { ...PEM, ...ofList }, async () => (await this.durableList()).pem)
    this.web = new WebServer(runtime, { port }, trust, request => this.answer(request))
    this.logins = new Logins(context, this.issuer, () => this.afterSave(undefined))
    this.route('/login', request => this.logins.login(request))
    this.route('/logout', request => this.logins.logout(request))
    this.route(RECEIPT_PATH, request => this.answerReceipt(request))
    this.reviewReceiptsLater()
  }

  /** @throws StackError `ERR_BAD_CONFIG`, or the error of a file or of the port */
  static async start(config: AuthorityConfig, context: ClusterServiceContext): Promise<AuthorityService> {
    // Before the directory is made, so that a mistyped one is reported.
    ownTrust(context)
    readSigner(config, context)
    const outside = config.kernel === true ? await context.machineSockets() : context.host
    const file = await openRecords(context.disk, context.path(config.directory))
    try {
      return new AuthorityService(config, context, file, outside)
    } catch (error) {
      await file.close()
      throw error
    }
  }

  private warnOfExpiry(untilMs: number): void {
    const nowMs = this.context.host.runtime.wallMs()
    if (untilMs - nowMs > WARNING_MS || Math.abs(nowMs - this.warnedMs) < DAY_MS) return
    this.warnedMs = nowMs
    this.context.warn(
      'authority.expires',
      `at ${timeText(untilMs)}: run "putnext ca init --renew", and restart this node`,
    )
  }

  get counters(): Readonly<Record<string, number>> {
    const { code: codes, ...others } = this.totals
    return { ...this.web.counters, codes, ...others }
  }

  /** Returns a sentence while the authority cannot issue certificates. @internal */
  health(): string | null {
    const fault = this.issuer.clockFault()
    return fault === null ? null : `${fault.message}; ${fault.hint}`
  }

  /** The warning while a revocation is overdue at a node. The authority itself still does its job. @internal */
  overdueRevocation(): { readonly message: string; readonly hint: string } | null {
    const { issuer, config } = this
    const late = issuer.revocationAcks.overdue(config.refresh + RECEIPT_MS, issuer.readClocks())
    if (late.length === 0) return null
    return {
      message: `a revocation is not confirmed by ${namesText(late)}`,
      hint: 'look for trust.no-revocations in the log there, or revoke a node that is gone',
    }
  }

  private reviewReceiptsLater(): void {
    const { clock, timers } = this.context.host.runtime
    if (this.closing.signal.aborted || this.receiptTimer.armed || this.issuer.revocationAcks.isComplete)
      return
    timers.arm(this.receiptTimer, after(clock.now(), milliseconds(RECEIPT_REVIEW_MS)))
  }

  private reviewReceipts(): void {
    const overdue = this.overdueRevocation()
    const text = overdue && `${overdue.message}; ${overdue.hint}`
    if (text !== null && text !== this.loggedOverdue) this.context.warn('authority.unconfirmed', text)
    this.loggedOverdue = text
    this.reviewReceiptsLater()
  }

  get refreshMs(): number {
    return this.config.refresh
  }

  /** The address for `node join`: one that the node's certificate contains, if there is such a one. */
  get address(): string {
    return this.addressNear(null)
  }

  /** As {@link address}, but prefers an address of the node that the client is known to reach. */
  addressNear(reached: string | null): string {
    const { config, context } = this
    const { addresses, dnsNames } = parseCertificates(ownTrust(context).credentials.own!.chain)[0]!
    const listening = config.kernel === true ? [config.address ?? KERNEL_ADDRESS] : context.addresses()
    const certified = listening.filter(one => addresses.includes(one))
    const host =
      certified.find(one => one === reached) ?? certified[0] ?? addresses[0] ?? dnsNames[0] ?? context.name
    return config.port === AUTHORITY_PORT ? host : joinHostPort(host, config.port)
  }

  /** Serves a further path over HTTPS, as `/login`. The handler gets every method, and also callers without a certificate. */
  route(path: string, handler: WebHandler): void {
    this.routes.set(path, handler)
  }

  private publish(
    path: string,
    headers: Readonly<Record<string, string>>,
    body: () => Promise<string | Uint8Array>,
  ): void {
    const { wallMs } = this.context.host.runtime
    this.route(path, async ({ method }) =>
      method === 'GET' || method === 'HEAD'
        ? { status: 200, body: await body(), headers: { ...headers, date: new Date(wallMs()).toUTCString() } }
        : { status: 405, headers: { allow: 'GET, HEAD' } },
    )
  }

  /** A list leaves after its number is saved. If the disk fails it leaves anyway, since revocations must take effect. */
  private async durableList(): Promise<SignedList> {
    const list = this.issuer.signedList()
    if (this.published?.list !== list) this.published = { list, saving: this.saveOrWarn() }
    await this.published.saving
    return list
  }

  private saveOrWarn(): Promise<void> {
    return this.file.save().catch((error: Error) => {
      if (!this.closing.signal.aborted) this.context.warn('authority.not-saved', error.message)
    })
  }

  private async answerReceipt({ method, body }: WebRequest): Promise<WebReply> {
    if (method !== 'POST') return { status: 405, headers: { allow: 'POST' } }
    try {
      const { chain, receipt } = readReceipt(body)
      await this.confirm({ chain }, receipt)
      return { status: 204 }
    } catch (error) {
      if (error instanceof AcmeProblem) return problemReply(error)
      if (error instanceof StackError) return problemReply(new AcmeProblem('unauthorized', error.message))
      throw error
    }
  }

  private async answer(request: WebRequest): Promise<WebReply> {
    const handler = this.routes.get(request.target.split('?')[0]!)
    if (handler !== undefined) return handler(request)
    if (!request.target.startsWith(`${ACME_PATH}/`))
      return textReply(404, `this CA serves ${[`${ACME_PATH}/directory`, ...this.routes.keys()].join(', ')}`)
    const reply = this.acme.answer(request)
    if (reply.status >= 400) this.totals.acmeProblems++
    try {
      return await this.afterSave(reply)
    } catch (error) {
      this.context.warn('authority.not-saved', (error as Error).message)
      return problemReply(new AcmeProblem('serverInternal', 'the CA cannot write to its disk'))
    }
  }

  /** No result leaves before the change that caused it is durable, and in the audit log. */
  private async afterSave<T>(result: T): Promise<T> {
    await Promise.all([this.file.save(), ...this.entries.splice(0)]).catch(cause => {
      if (!(cause instanceof StackError)) throw cause
      throw new StackError(cause.code, cause.message, {
        cause,
        mayHaveRun: true,
        hint: `the change is in effect, but a restart of the CA may undo it: ${cause.hint ?? 'repair its disk'}`,
      })
    })
    return result
  }

  /**
   * Certifies a key, such as that of a user's ticket. The caller has checked the holder.
   * @param by - the cause, for the logs
   * @returns the certificate, followed by the authority's
   * @throws StackError `ERR_BAD_ARGUMENT`, `ERR_BUSY`
   */
  async issue(order: CertificateOrder, by: string): Promise<Certificate[]> {
    return this.afterSave(this.issuer.issue(order, by))
  }

  /** @param replaces - see `CodeRecord.replaces` @throws StackError `ERR_ALREADY` */
  async makeCode(grant: NodeGrant, by: string, lifetimeMs?: number, replaces = false): Promise<JoinCode> {
    return this.afterSave(this.issuer.makeCode(grant, by, lifetimeMs, replaces))
  }

  /**
   * @param target - a serial number, `KIND:NAME`, a name alone, or a certificate as PEM
   * @returns the certificates that were not revoked before; none if the target had only a code
   * @throws StackError `ERR_NOT_FOUND`, `ERR_ALREADY`, `ERR_BAD_ARGUMENT`
   */
  async revoke(target: string, reason: RevocationReason, by: string): Promise<CertificateRecord[]> {
    const targets = this.recordsOf(target)
    if (
      targets.some(
        ({ kind, name, revoked }) => kind === 'node' && name === this.context.name && revoked === null,
      )
    )
      throw new StackError(
        'ERR_BAD_ARGUMENT',
        `${this.context.name} runs the CA, and nodes would refuse its revocation list`,
        {
          hint: 'if its key was stolen, so was that of the CA: begin anew with "putnext ca init"',
        },
      )
    const revoked = this.issuer.revoke(targets, REVOCATION_REASONS[reason], by)
    if (revoked.length > 0 || this.file.state.withdraw(target.replace(/^node:/, '')))
      return this.afterSave(revoked)
    await this.file.save()
    if (targets.length > 0)
      throw new StackError('ERR_ALREADY', `${isPem(target) ? 'the certificate' : target} is revoked already`)
    throw new StackError('ERR_NOT_FOUND', `the CA knows no certificate or code of ${target}`, {
      hint: '"putnext ca list" shows them; for one that was issued by hand, or after a restored backup was made, give its file',
    })
  }

  private recordsOf(target: string): CertificateRecord[] {
    if (isPem(target)) {
      const [certificate, ...above] = parseCertificates(target)
      return [this.issuer.recordFor(certificate!, ...above)]
    }
    const serial = target.replaceAll(':', '').toUpperCase()
    const matches = [...this.file.state.certificates.values()].filter(
      one => one.serial === serial || one.name === target || `${one.kind}:${one.name}` === target,
    )
    const holders = [...new Set(matches.map(({ kind, name }) => `${kind}:${name}`))]
    if (holders.length <= 1) return matches
    throw new StackError('ERR_BAD_ARGUMENT', `several holders have the name ${target}`, {
      hint: `write ${holders.join(' or ')}`,
    })
  }

  list(): AuthorityListing {
    const { records, wallMs } = this.issuer.setup
    const nowMs = wallMs()
    const unconfirmed = this.issuer.revocationAcks.unconfirmed()
    const all = [...records.certificates.values()]
    const last = new Map(all.filter(({ kind }) => kind === 'node').map(one => [one.name, one]))
    return {
      root: this.root.fingerprint,
      nowMs,
      certificates: all
        .filter(one => one.untilMs >= nowMs || last.get(one.name) === one)
        .map(toShownCertificate),
      codes: records.openCodes(nowMs).map(({ grant, untilMs }) => ({ ...grant, untilMs })),
      ...(unconfirmed.length > 0 && { unconfirmed }),
    }
  }

  async register({ chain }: KeyHolder): Promise<void> {
    await this.afterSave(this.issuer.admit(chain))
  }

  async renew({ chain }: KeyHolder): Promise<Certificate[]> {
    return this.issue(
      { kind: 'node', ...this.issuer.admit(chain), publicKey: chain[0]!.publicKey },
      'its own node',
    )
  }

  async revocations(): Promise<FetchedList> {
    const { issuer, config } = this
    return {
      pem: issuer.signedList().pem,
      refreshMs: config.refresh,
      nowMs: issuer.readClocks(),
    }
  }

  /** Accepts a node's receipt for a revocation list. @internal */
  async confirm({ chain }: Pick<KeyHolder, 'chain'>, receipt: ListReceipt): Promise<void> {
    const { revocationAcks } = this.issuer
    const wasComplete = revocationAcks.isComplete
    this.issuer.acceptReceipt(chain, receipt)
    // Nodes confirm again after a restart, so a write for each receipt is not worth its cost.
    if (!wasComplete && revocationAcks.isComplete) void this.saveOrWarn()
  }

  close(): Promise<void> {
    this.closing.abort()
    this.context.host.runtime.timers.cancel(this.receiptTimer)
    this.logins.close()
    this.web.close()
    return this.file.close()
  }
}

function ownTrust({ host, name }: ClusterServiceContext): TlsTrust {
  const trust = trustOf(host.runtime)
  if (trust instanceof TlsTrust) return trust
  throw new StackError(
    'ERR_BAD_CONFIG',
    'services.authority: its node needs a certificate, and the key "trust"',
    {
      hint: `"putnext ca issue node ${name} --for ADDRESS" makes the one and prints the other`,
    },
  )
}

function readSigner(
  { directory, certificate, key }: AuthorityConfig,
  { path }: ClusterServiceContext,
): KeyHolder {
  if (certificate === undefined && key === undefined) return readAuthority(path(directory)).authority
  const defaults = holderFiles(directory, 'authority')
  const label = (source: string): string => (isPem(source) ? source : path(source))
  return readKeyHolder(label(certificate ?? defaults.certificate), label(key ?? defaults.key))
}

function rootOf({ chain }: KeyHolder, roots: readonly Certificate[], nowMs: number): Certificate {
  try {
    const path = trustedPath(chain, roots, nowMs)
    // A clock that is behind may be set later. Until then the authority is unhealthy, and still serves its list.
    const lapse = validityError(path, Math.max(nowMs, ...path.map(({ fromMs }) => fromMs)))
    if (lapse !== null) throw lapse
    if (path[0]!.isAuthority) return path.at(-1)!
    throw new StackError('ERR_BAD_CONFIG', 'its certificate may not sign others')
  } catch (cause) {
    throw new StackError('ERR_BAD_CONFIG', `services.authority: ${(cause as Error).message}`, {
      cause,
      hint: 'it needs a valid CA below trust.root: see "putnext ca init" and its option --renew',
    })
  }
}
