/**
 * Logins at the authority: a password and a certificate request yield a ticket, which is a short-lived certificate with
 * the user's groups. The authority revokes a ticket when its user is removed, gets a new password or leaves a group.
 */
import { createHash } from 'node:crypto'
import * as v from 'valibot'
import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import { AuthChangeKind, type UserRecord } from '../../../../distributed/store/protocol/store-types.ts'
import { certificatesPem } from '../../../../distributed/trust/certificates/certificate.ts'
import { IDENTITY_NAME } from '../../../../distributed/trust/certificates/issue.ts'
import { parseRequest } from '../../../../distributed/trust/certificates/request.ts'
import type { WebReply, WebRequest } from '../../../../node/services/http1/server.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { parseJson } from '../../../../stack/base/text/json.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { networkRequester } from '../../../../stack/transport/audit.ts'
import { PasswordVerifier, TooManyAttempts } from '../users/password-verifier.ts'
import type { Issuer } from './issuer.ts'
import type { CertificateRecord } from './records.ts'
import { REVOCATION_REASONS } from './settings.ts'
import { UserSource } from './user-source.ts'

/** Lifetime of a ticket unless the login asks for another, in ms. The authority's `lifetime` limits both. */
const TICKET_MS = 12 * 3_600_000
/** Interval at which open tickets are compared with the store's users, in ms. */
const REVIEW_MS = 5_000
/** Start of the account of a certificate that a login ordered. */
const LOGIN_PREFIX = 'login:'

const LOGIN = v.object({
  name: v.string(),
  password: v.string(),
  /** A certificate request, as PEM. Only its key is used. */
  request: v.string(),
  lifetimeMs: v.optional(v.pipe(v.number(), v.minValue(1_000))),
  newPassword: v.optional(v.pipe(v.string(), v.nonEmpty())),
})
export type LoginRequest = v.InferOutput<typeof LOGIN>

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function parseLogin(body: string) {
  let login: LoginRequest
  try {
    login = v.parse(LOGIN, parseJson(body))
  } catch {
    // The parser's own message could quote the password.
    throw new StackError('ERR_BAD_ARGUMENT', 'this is not a login', {
      hint: 'send JSON with the strings name, password and request, or use "putnext login"',
    })
  }
  return { ...login, publicKey: parseRequest(login.request).publicKey }
}

/** Changes with each new password, also if a user is removed and added again. */
const accountOf = ({ password }: UserRecord): string =>
  LOGIN_PREFIX +
  createHash('sha256')
    .update(password?.salt ?? '')
    .digest('hex')
    .slice(0, 16)

export class Logins {
  private readonly runtime: Runtime
  private readonly issuer: Issuer
  private readonly save: () => Promise<void>
  private readonly source: UserSource
  private readonly timer = new Timer(() => void this.review())
  private isClosed = false
  private isWarned = false

  /** @param save - makes the issuer's changes durable, and their entries in the audit log */
  constructor(context: ClusterServiceContext, issuer: Issuer, save: () => Promise<void>) {
    this.runtime = context.host.runtime
    this.issuer = issuer
    this.save = save
    this.source = new UserSource(context)
    this.reviewLater()
  }

  login(request: WebRequest): Promise<WebReply> {
    return handlePost(request, async () => {
      const {
        name,
        password,
        publicKey,
        lifetimeMs = TICKET_MS,
        newPassword,
      } = parseLogin(request.body.toString())
      const { address } = request
      const verifier = PasswordVerifier.forRuntime(this.runtime)
      let user = await verifier.check({ name, password, address }, async () =>
        (await this.source.users()).get(name),
      )
      if (user === null)
        throw new StackError('ERR_ACCESS', 'wrong name or password', {
          hint: 'an administrator sets a new password with "putnext user passwd"',
        })
      if (newPassword !== undefined) {
        user = { ...user, password: await verifier.hash(newPassword, address) }
        const changed = { user: name, password: user.password }
        await this.source.change({ kind: AuthChangeKind.SET_PASSWORD, newPassword: changed })
      }
      const order = {
        kind: 'person' as const,
        name,
        publicKey,
        // Other roles still count in the store, which looks its users up by name.
        groups: user.roles.filter(role => IDENTITY_NAME.test(role)),
        lifetimeMs: Math.min(lifetimeMs, this.issuer.setup.lifetimeMs),
      }
      const requester = { by: `person:${name}`, proof: 'password' } as const
      const chain = this.issuer.issue(
        order,
        { cause: `a login from ${address}`, asker: requester },
        accountOf(user),
      )
      this.reviewLater()
      await this.save()
      return {
        status: 200,
        headers: { 'content-type': 'application/x-pem-file' },
        body: certificatesPem(chain),
      }
    })
  }

  /** Revokes the ticket with which the caller has connected. */
  logout(request: WebRequest): Promise<WebReply> {
    return handlePost(request, async () => {
      const { peer, address } = request
      const ticket = this.tickets.find(({ serial, name }) => serial === peer?.serial && name === peer.name)
      if (ticket === undefined)
        throw new StackError('ERR_ACCESS', 'the caller has no open ticket of this CA', {
          hint: 'an administrator revokes other certificates with "putnext ca revoke"',
        })
      this.issuer.revoke([ticket], REVOCATION_REASONS.retired, {
        cause: `a logout from ${address}`,
        asker: networkRequester(peer, address),
      })
      await this.save()
      return { status: 204 }
    })
  }

  private get tickets(): CertificateRecord[] {
    const { records } = this.issuer.setup
    const nowMs = this.issuer.readClocks()
    return [...records.certificates.values()].filter(
      one => one.account?.startsWith(LOGIN_PREFIX) && one.revoked === null && !records.isExpired(one, nowMs),
    )
  }

  private reviewLater(): void {
    const { clock, timers } = this.runtime
    if (!this.isClosed && !this.timer.armed && this.tickets.length > 0)
      timers.arm(this.timer, after(clock.now(), milliseconds(REVIEW_MS)))
  }

  private async review(): Promise<void> {
    // List the tickets first, so that none is newer than the users that it is compared with.
    const { tickets } = this
    try {
      const users = await this.source.users()
      const outdated = tickets.filter(({ name, groups, account }) => {
        const user = users.get(name)
        return (
          user === undefined || accountOf(user) !== account || groups.some(one => !user.roles.includes(one))
        )
      })
      if (outdated.length > 0 && !this.isClosed) {
        this.issuer.revoke(outdated, REVOCATION_REASONS['affiliation-changed'], 'a change of the user')
        await this.save()
      }
      this.isWarned = false
    } catch (error) {
      if (!this.isWarned && !this.isClosed)
        this.runtime.event('warn', 'authority.tickets-unchecked', (error as Error).message)
      this.isWarned = true
    }
    this.reviewLater()
  }

  close(): void {
    this.isClosed = true
    this.source.close()
    this.runtime.timers.cancel(this.timer)
  }
}

/** Answers a POST. Errors have the form of RFC 9457, as those of ACME do. */
async function handlePost({ method }: WebRequest, action: () => Promise<WebReply>): Promise<WebReply> {
  if (method !== 'POST') return { status: 405, headers: { allow: 'POST' } }
  try {
    return await action()
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    const isEarly = error instanceof TooManyAttempts
    return {
      status: isEarly
        ? 429
        : error.code === 'ERR_ACCESS'
          ? 403
          : error.code === 'ERR_BAD_ARGUMENT'
            ? 400
            : 503,
      headers: {
        'content-type': 'application/problem+json',
        ...(isEarly ? { 'retry-after': `${error.waitSeconds}` } : {}),
      },
      body: JSON.stringify({ type: 'about:blank', detail: error.message, hint: error.hint }),
    }
  }
}
