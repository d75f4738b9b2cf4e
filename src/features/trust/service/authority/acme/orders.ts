/** Orders with their authorizations (RFC 8555 §7.1.3 to §7.1.6). They are kept in memory, for an hour. */
import { isoTime } from '../../../../../stack/base/text/quantities.ts'
import { isAddress } from '../policy.ts'
import { randomToken } from './nonces.ts'
import type { AcmeProblem } from './problem.ts'

const ORDER_MS = 3_600_000
/** Largest number of orders for one account, and in total. The oldest is dropped first; those of nodes last. */
export const ORDERS_PER_ACCOUNT_MAX = 32
const ORDERS_MAX = 4_096

export type ChallengeType = 'http-01' | 'dns-01'

export interface AcmeAuthorization {
  /** An address or a DNS name, which may be a wildcard. */
  readonly name: string
  readonly token: string
  readonly offered: readonly ChallengeType[]
  status: 'pending' | 'valid' | 'invalid' | 'deactivated'
  /** The challenge that the client chose. It has only one attempt. */
  attempt: { readonly type: ChallengeType; error: AcmeProblem | null; validatedMs: number | null } | null
}

export interface AcmeOrder {
  readonly id: string
  readonly account: string
  readonly isOfNode: boolean
  readonly untilMs: number
  readonly authorizations: readonly AcmeAuthorization[]
  /** The certificate and its chain as PEM, after finalization. */
  chain: string | null
}

export const identifierOf = (name: string): { type: 'ip' | 'dns'; value: string } => ({
  type: isAddress(name) ? 'ip' : 'dns',
  value: name,
})

export function orderStatus({ chain, authorizations }: AcmeOrder): 'pending' | 'ready' | 'valid' | 'invalid' {
  if (chain !== null) return 'valid'
  if (authorizations.every(({ status }) => status === 'valid')) return 'ready'
  return authorizations.every(({ status }) => status === 'valid' || status === 'pending')
    ? 'pending'
    : 'invalid'
}

/** @param base - the URL below which the ACME resources are */
export function orderView(base: string, order: AcmeOrder): object {
  const { id, authorizations } = order
  return {
    status: orderStatus(order),
    expires: isoTime(order.untilMs),
    identifiers: authorizations.map(({ name }) => identifierOf(name)),
    authorizations: authorizations.map((_, index) => `${base}/authorization/${id}/${index}`),
    finalize: `${base}/finalize/${id}`,
    certificate: order.chain === null ? undefined : `${base}/certificate/${id}`,
    error: authorizations.find(({ attempt }) => attempt?.error)?.attempt?.error,
  }
}

export function authorizationView(base: string, order: AcmeOrder, index: number): object {
  const { name, status, offered, attempt } = order.authorizations[index]!
  const isWildcard = name.startsWith('*.')
  const shown = attempt === null ? offered : [attempt.type]
  return {
    status,
    expires: isoTime(order.untilMs),
    identifier: identifierOf(isWildcard ? name.slice(2) : name),
    wildcard: isWildcard || undefined,
    challenges: shown.map(type => challengeView(base, order, index, type)),
  }
}

export function challengeView(base: string, order: AcmeOrder, index: number, type: ChallengeType): object {
  const { token, attempt } = order.authorizations[index]!
  const view = { type, url: `${base}/challenge/${order.id}/${index}/${type}`, token }
  if (attempt?.type !== type) return { ...view, status: 'pending' }
  if (attempt.error !== null) return { ...view, status: 'invalid', error: attempt.error }
  if (attempt.validatedMs === null) return { ...view, status: 'processing' }
  return { ...view, status: 'valid', validated: isoTime(attempt.validatedMs) }
}

export class AcmeOrders {
  /** By ID, the oldest first. */
  private readonly orders = new Map<string, AcmeOrder>()

  add(wanted: Pick<AcmeOrder, 'account' | 'isOfNode' | 'authorizations'>, nowMs: number): AcmeOrder {
    const own = this.forAccount(wanted.account, nowMs)
    if (own.length >= ORDERS_PER_ACCOUNT_MAX) this.orders.delete(own[0]!.id)
    if (this.orders.size >= ORDERS_MAX) {
      const all = [...this.orders.values()]
      this.orders.delete((all.find(({ isOfNode }) => !isOfNode) ?? all[0]!).id)
    }
    const order = { ...wanted, id: randomToken(), untilMs: nowMs + ORDER_MS, chain: null }
    this.orders.set(order.id, order)
    return order
  }

  find(id: string, nowMs: number): AcmeOrder | null {
    this.expire(nowMs)
    return this.orders.get(id) ?? null
  }

  forAccount(account: string, nowMs: number): AcmeOrder[] {
    this.expire(nowMs)
    return [...this.orders.values()].filter(order => order.account === account)
  }

  private expire(nowMs: number): void {
    for (const { id, untilMs } of this.orders.values()) {
      if (untilMs > nowMs) return
      this.orders.delete(id)
    }
  }
}
