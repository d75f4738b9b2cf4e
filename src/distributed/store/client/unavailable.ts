/** Decides whether a store's failure to answer, or its refusal, is temporary. */
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import type { StoreStatus } from '../protocol/store-types.ts'

const UNAVAILABLE: ReadonlySet<string> = new Set<ErrorCode>([
  ...(['ERR_HOST', 'ERR_BUSY', 'ERR_TIMED_OUT'] as const),
  ...(['ERR_CONN_REFUSED', 'ERR_CONN_RESET', 'ERR_CONN_ABORTED'] as const),
  ...(['ERR_HOST_UNREACHABLE', 'ERR_NETWORK_UNREACHABLE', 'ERR_NETWORK_DOWN'] as const),
])

/** Refusals that are temporary. */
const TEMPORARY_REFUSALS: ReadonlySet<string> = new Set<RefusalReason>([
  'disk-full',
  'reopening',
  'not-leader',
  'leader-lost',
  'etcd-away',
])

/** Whether an error means that the store is down, starting, unreachable or overloaded. */
export const isUnavailable = (error: unknown): boolean =>
  error instanceof StoreRefusal
    ? TEMPORARY_REFUSALS.has(error.reason)
    : error instanceof StackError && UNAVAILABLE.has(error.code)

export const NOT_LEADER = 'not-leader' satisfies RefusalReason

/** Extracts the refusal reason from any kind of reply; null if it is not a refusal. */
function refusalReason(reply: unknown): string | null {
  if (reply === -1) return NOT_LEADER
  if (typeof reply === 'string') return reply === '' ? null : reply
  const { refusal = null, cluster, compacted } = (reply ?? {}) as Partial<StoreStatus> & { refusal?: string }
  // A member that is not the leader reports a status with cluster 0.
  return cluster === 0n && compacted !== undefined ? NOT_LEADER : refusal
}

export const isNotLeading = (reply: unknown): boolean => refusalReason(reply) === NOT_LEADER

/** True for a refusal that is temporary. */
export const isUnavailableReply = ({ refusal }: { readonly refusal: string }): boolean =>
  TEMPORARY_REFUSALS.has(refusal)

/**
 * Refusals of a change that the store gives only after it has found no earlier answer, and whose cause never goes away.
 * So no other attempt has taken effect, and none that arrives late can.
 */
const PERMANENT: ReadonlySet<string> = new Set<RefusalReason>([
  ...(['key-empty', 'key-twice', 'value-given', 'too-deep', 'txn-too-long'] as const),
  ...(['lease-lost', 'lease-missing', 'compacted'] as const),
])

export const isPermanent = (refusal: string): boolean => PERMANENT.has(new StoreRefusal(refusal).reason)

const LIMITS: ReadonlySet<string> = new Set<RefusalReason>(['requests-limit', 'bytes-limit'])

/** Whether a change was refused because its client has too many others under way. */
export const isOverLimit = (error: unknown): boolean =>
  error instanceof StoreRefusal && LIMITS.has(error.reason)

/** @throws StoreRefusal if the refusal is temporary, or another member can answer instead */
export function throwIfTemporary<T>(answer: T): T {
  const reason = refusalReason(answer)
  if (reason !== null && TEMPORARY_REFUSALS.has(reason)) throw new StoreRefusal(reason)
  return answer
}
