/** The resources of ACME (RFC 8555 §7.1): a request comes in and its reply goes out, without waiting or I/O. */
import * as v from 'valibot'
import { httpField } from '../../../../../node/services/http1/http-head.ts'
import type { WebReply, WebRequest } from '../../../../../node/services/http1/server.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import type { Issuer } from '../issuer.ts'
import type { AccountRecord } from '../records.ts'
import {
  accountUrl,
  accountView,
  changeKey,
  checkActive,
  newAccount,
  type SignedRequest,
  updateAccount,
} from './accounts.ts'
import { checkSignature, jsonOf, keyOfJwk, readJws } from './jws.ts'
import { Nonces } from './nonces.ts'
import { AcmeOrdering, type HostPolicy } from './ordering.ts'
import { type AcmeOrder, authorizationView, challengeView, orderStatus, orderView } from './orders.ts'
import { AcmeProblem, parseShape } from './problem.ts'

export const ACME_PATH = '/acme'
const HOST = /^(?:\[[0-9a-f:.]+\]|[\w.-]+)(?::[0-9]+)?$/i
const SIGNED =
  /^(?:new-account|new-order|revoke|key-change|(?:account|orders?|finalize|certificate|authorization|challenge)\/.+)$/
const DEACTIVATE = v.object({ status: v.literal('deactivated') })
const POLL = { 'retry-after': '1' }

const json = (status: number, value: object, headers: Readonly<Record<string, string>> = {}): WebReply => ({
  status,
  headers: { 'content-type': 'application/json', ...headers },
  body: JSON.stringify(value),
})

const notFound = (detail: string, hint: string): AcmeProblem =>
  new AcmeProblem('malformed', detail, { status: 404, hint })

function toAcmeProblem(error: unknown): AcmeProblem {
  if (error instanceof AcmeProblem) return error
  if (!(error instanceof StackError)) throw error
  const { code, message, hint } = error
  if (code === 'ERR_BUSY') return new AcmeProblem('rateLimited', message, { hint })
  if (code === 'ERR_NOT_FOUND') return new AcmeProblem('malformed', message, { status: 404, hint })
  return new AcmeProblem(code === 'ERR_ACCESS' ? 'unauthorized' : 'malformed', message, { hint })
}

export function problemReply(problem: AcmeProblem): WebReply {
  return json(problem.status, problem, {
    'content-type': 'application/problem+json',
    ...problem.extras.headers,
  })
}

function allowOnly(method: string, allowed: readonly string[]): void {
  if (allowed.includes(method)) return
  const allow = allowed.join(', ')
  throw new AcmeProblem('malformed', `this resource takes only ${allow}`, { status: 405, headers: { allow } })
}

export class AcmeServer {
  private readonly issuer: Issuer
  private readonly admitsHosts: boolean
  private readonly ordering: AcmeOrdering
  private readonly nonces = new Nonces()

  constructor(issuer: Issuer, policy: HostPolicy) {
    this.issuer = issuer
    this.admitsHosts = policy.names.length > 0
    this.ordering = new AcmeOrdering(issuer, policy)
  }

  /** Answers a request below {@link ACME_PATH}. Save the tables before the reply leaves. */
  answer(request: WebRequest): WebReply {
    const host = httpField(request.fields, 'host')
    if (!HOST.test(host))
      return problemReply(new AcmeProblem('malformed', 'the request needs one valid Host field'))
    const base = `https://${host}${ACME_PATH}`
    let reply: WebReply
    try {
      reply = this.route(base, request)
    } catch (error) {
      reply = problemReply(toAcmeProblem(error))
    }
    const link = [reply.headers?.['link'] ?? [], `<${base}/directory>;rel="index"`].flat().join(', ')
    const common = { link, 'replay-nonce': this.nonces.make(), 'cache-control': 'no-store' }
    return { ...reply, headers: { ...reply.headers, ...common } }
  }

  private route(base: string, request: WebRequest): WebReply {
    const { method } = request
    const path = request.target.slice(ACME_PATH.length + 1)
    if (path === 'directory' || path === 'new-nonce') {
      allowOnly(method, ['GET', 'HEAD', 'POST'])
      if (method === 'POST') this.verify(base, path, request)
      return path === 'directory' ? this.directory(base) : { status: method === 'HEAD' ? 200 : 204 }
    }
    if (!SIGNED.test(path)) throw notFound('there is no such resource', `begin at ${base}/directory`)
    allowOnly(method, ['POST'])
    const { signed, account } = this.verify(base, path, request)
    if (path === 'revoke') {
      this.ordering.revoke(account, signed)
      return { status: 200 }
    }
    if (account !== null) return this.routeAccount(path, account, signed)
    const created = newAccount(this.issuer, signed, this.admitsHosts)
    return json(created.isNew ? 201 : 200, accountView(base, created.account), {
      location: accountUrl(base, created.account),
    })
  }

  private directory(base: string): WebReply {
    return json(200, {
      newNonce: `${base}/new-nonce`,
      newAccount: `${base}/new-account`,
      newOrder: `${base}/new-order`,
      revokeCert: `${base}/revoke`,
      keyChange: `${base}/key-change`,
      meta: { externalAccountRequired: !this.admitsHosts },
    })
  }

  /** RFC 8555 §6.2 to §6.5. The account is null if the request contains its key. */
  private verify(base: string, path: string, { fields, body, address }: WebRequest) {
    if (!/^application\/jose\+json\s*(?:;|$)/i.test(httpField(fields, 'content-type')))
      throw new AcmeProblem('malformed', 'the Content-Type must be application/jose+json', { status: 415 })
    const label = 'the request'
    const jws = readJws(jsonOf(body, label), label)
    const { jwk, kid, url, nonce } = jws.header
    if ((jwk === undefined) === (kid === undefined))
      throw new AcmeProblem('malformed', 'the header must have either "jwk" or "kid"')
    if (path !== 'revoke' && (path === 'new-account') !== (kid === undefined))
      throw new AcmeProblem(
        'malformed',
        `this resource needs "${kid === undefined ? 'kid' : 'jwk'}" in the header`,
      )
    if (url !== `${base}/${path}`)
      throw new AcmeProblem('unauthorized', `the request is signed for another URL than ${base}/${path}`)
    if (nonce === undefined) throw new AcmeProblem('badNonce', 'the header has no nonce')
    if (!this.nonces.use(nonce))
      throw new AcmeProblem('badNonce', 'the nonce is unknown, or was used already', {
        hint: 'retry with the new one',
      })
    const account = kid === undefined ? null : this.accountAt(base, kid)
    const key = keyOfJwk(account?.jwk ?? jwk)
    checkSignature(jws, key, label)
    if (account !== null) checkActive(account)
    return { account, signed: { base, url, address, key, payload: jws.payload } satisfies SignedRequest }
  }

  private accountAt(base: string, kid: string): AccountRecord {
    const account = this.issuer.setup.records.accounts.get(kid.slice(kid.lastIndexOf('/') + 1))
    if (account !== undefined && accountUrl(base, account) === kid) return account
    throw new AcmeProblem('accountDoesNotExist', 'there is no account at the URL in "kid"', {
      hint: 'register again',
    })
  }

  private routeAccount(path: string, account: AccountRecord, request: SignedRequest): WebReply {
    const { base, payload } = request
    const { issuer, ordering } = this
    const [resource, id = '', ...rest] = path.split('/')
    const nowMs = issuer.setup.wallMs()
    const orderUrl = (order: AcmeOrder): string => `${base}/order/${order.id}`
    if ((resource === 'account' || resource === 'orders') && id !== account.id)
      throw new AcmeProblem('unauthorized', 'the request is signed by another account')
    if (resource === 'orders') {
      const open = ordering.orders.forAccount(id, nowMs).filter(order => orderStatus(order) !== 'invalid')
      return json(200, { orders: open.map(orderUrl) })
    }
    if (resource === 'account' || resource === 'key-change') {
      if (resource === 'key-change') changeKey(issuer, account, request)
      else if (payload !== undefined) updateAccount(issuer, account, payload)
      return json(200, accountView(base, account), { location: accountUrl(base, account) })
    }
    const order =
      resource === 'new-order' ? ordering.newOrder(account, payload) : ordering.orders.find(id, nowMs)
    if (order === null)
      throw notFound('there is no such order', 'orders last an hour, or until a restart: order again')
    if (order.account !== account.id)
      throw new AcmeProblem('unauthorized', 'the order belongs to another account')
    if (resource === 'authorization' || resource === 'challenge')
      return this.authorize(account, order, rest, request)
    if (resource === 'finalize') ordering.finalize(account, order, request)
    if (resource !== 'certificate')
      return json(resource === 'new-order' ? 201 : 200, orderView(base, order), { location: orderUrl(order) })
    if (order.chain === null) throw notFound('the order has no certificate', 'finalize it first')
    return {
      status: 200,
      headers: { 'content-type': 'application/pem-certificate-chain' },
      body: order.chain,
    }
  }

  private authorize(
    account: AccountRecord,
    order: AcmeOrder,
    [at, name]: string[],
    request: SignedRequest,
  ): WebReply {
    const { base, payload } = request
    const index = Number(at)
    const authorization = order.authorizations[index]
    const type = authorization?.offered.find(one => one === name)
    if (authorization === undefined || type !== name)
      throw notFound('there is no such authorization or challenge', 'use the URLs in the order')
    if (type !== undefined) {
      if (payload !== undefined) this.ordering.attempt(account, authorization, type)
      const link = `<${base}/authorization/${order.id}/${index}>;rel="up"`
      return json(200, challengeView(base, order, index, type), { link, ...POLL })
    }
    if (payload !== undefined)
      authorization.status = parseShape(DEACTIVATE, payload, 'the authorization').status
    return json(200, authorizationView(base, order, index), authorization.status === 'pending' ? POLL : {})
  }
}
