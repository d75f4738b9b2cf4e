/** The errors of failed remote calls, in terms of keys and leases rather than RPC procedures. */

import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { RpcError } from '../../rpc/index.ts'
import { type GroupWording, STORE_GROUP } from '../protocol/group-wording.ts'
import { hintFor, REFUSALS, type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import { LEADER_UNREACHABLE, type LeaderlessReason, REACH_LEADER_HINT } from './leaderless.ts'
import { isUnavailable } from './unavailable.ts'

const hintsFor = (wording: GroupWording) => ({
  refused: `nothing was done: look at address and port, and whether the node there runs and has a ${wording.noun}`,
  answered: 'look at address and port, and at the log of the node there',
})

/** Advice for each kind of request that may have taken effect. */
const INDETERMINATE = {
  change: 'the change may have been done: read the key to find out',
  lease: 'it may have been done: ask again. A lease that is not renewed ends by itself',
  compaction: 'it may have been done: ask again',
} as const
/** Messages for errors that did not come from the store. */
const LOCAL_MESSAGES = new Map<ErrorCode, string>([
  ['ERR_BAD_ARGUMENT', 'nothing was done: correct what the message names'],
  ['ERR_BUSY', 'nothing was done: ask again when others have their answers'],
])

export type RequestKind = keyof typeof INDETERMINATE | 'read'

const tooSlowMessage = (wording: GroupWording): string =>
  `no member leads ${wording.thisGroup} for long: its members reach each other, but too slowly for ${wording.configKey}.electionMs`
const raiseTimeoutHint = (wording: GroupWording): string =>
  `set ${wording.configKey}.electionMs to five round trips between the members, which their logs show; or make their links and disks faster`

/** A member's refusal, with the reason why no leader serves. */
class NoLeader extends StoreRefusal {
  override readonly hint: string
  readonly shortfall: LeaderlessReason

  constructor({ told: message, mayHaveRun, wording }: StoreRefusal, reason: LeaderlessReason) {
    super(message, mayHaveRun, wording)
    this.shortfall = reason
    this.message = leaderlessMessages(wording)[reason]
    this.hint = hintFor(mayHaveRun === true, leaderlessHints(wording)[reason])
  }
}

const leaderlessMessages = (wording: GroupWording): Record<LeaderlessReason, string> => ({
  'no-majority': REFUSALS['not-leader'][1](wording),
  'too-slow': tooSlowMessage(wording),
  'out-of-reach': LEADER_UNREACHABLE,
})
const leaderlessHints = (wording: GroupWording): Record<LeaderlessReason, string> => ({
  'no-majority': 'start members, or repair the network between them',
  'too-slow': raiseTimeoutHint(wording),
  'out-of-reach': REACH_LEADER_HINT,
})
const NOT_LEADING: readonly string[] = ['not-leader', 'leader-lost'] satisfies RefusalReason[]

/**
 * Explains why an attempt got no reply. The client must still be open, so a closed connection means that it switched to
 * another member.
 */
export function withCause(error: unknown, reason: LeaderlessReason | null, wording = STORE_GROUP): unknown {
  if (error instanceof StoreRefusal && NOT_LEADING.includes(error.reason))
    return reason === null || reason === 'no-majority' ? error : new NoLeader(error, reason)
  if (!(error instanceof RpcError) || error.outcome === 'answered' || LOCAL_MESSAGES.has(error.code))
    return error
  const hasMoved = error.code === 'ERR_STREAM_CLOSED'
  if (!hasMoved && reason === null) return error
  const explanation =
    reason === null
      ? 'its leader changed, and the next one did not answer in time'
      : leaderlessMessages(wording)[reason]
  const todo = leaderlessHints(wording)[reason ?? 'no-majority']
  const cause = new StackError('ERR_BUSY', explanation, { cause: error, hint: `nothing was done: ${todo}` })
  return new RpcError(error.outcome, hasMoved ? 'ERR_TIMED_OUT' : error.code, explanation, { cause })
}

/** Whether no reply arrived, so that a retry may succeed. With a bad argument, it cannot. */
const isUnanswered = (error: unknown): boolean =>
  error instanceof RpcError && error.outcome !== 'answered' && error.code !== 'ERR_BAD_ARGUMENT'

export const isTemporary = (error: unknown): boolean => isUnavailable(error) || isUnanswered(error)

/** The same error for a call that certainly changed nothing: a read, or a step before a change is sent. */
export const asNotRun = (error: unknown): unknown => withOutcome(error, false)

/** Rethrows the error of a step that comes before the change. */
export function rethrowAsNotRun(error: unknown): never {
  throw asNotRun(error)
}

/** The same error for a call of which an earlier step may have taken effect. */
export const asMayHaveRun = (error: unknown): unknown => withOutcome(error, true)

/** Makes a copy, since several calls may share one error. */
function withOutcome(error: unknown, mayHaveRun: boolean): unknown {
  if (!(error instanceof StackError) || error.mayHaveRun === mayHaveRun) return error
  if (error instanceof StoreRefusal) {
    const copy = new StoreRefusal(error.told, mayHaveRun, error.wording)
    if (error instanceof NoLeader) return new NoLeader(copy, error.shortfall)
    // A subclass has a more specific message.
    if (error.constructor === StoreRefusal) return copy
    return Object.assign(copy, { message: error.message, hint: hintFor(mayHaveRun, error.hint) })
  }
  const { code, message, cause = error } = error
  const options = { mayHaveRun, hint: hintFor(mayHaveRun, error.hint), cause }
  if (!(error instanceof RpcError)) return new StackError(code, message, options)
  const { status, fault, versions, reason } = error
  const outcome = error.outcome === 'answered' ? 'answered' : mayHaveRun ? 'unknown' : 'refused'
  return new RpcError(outcome, code, message, { ...options, status, fault, versions, reason })
}

/** Rewords an RPC error in terms of the store. A read is never reported as possibly done. */
export function inStoreWording(error: unknown, requestKind: RequestKind, wording = STORE_GROUP): unknown {
  const reworded = error instanceof RpcError ? reword(error, requestKind, wording) : error
  return requestKind === 'read' ? asNotRun(reworded) : reworded
}

function reword(error: RpcError, requestKind: RequestKind, wording: GroupWording): RpcError {
  const { outcome, code, status, fault, versions, cause, mayHaveRun, reason: given } = error
  const reason = error.why(wording.theGroup)
  const message = outcome === 'unknown' ? `${wording.theGroup} did not answer: ${reason}` : reason
  const known = code === 'ERR_ACCESS' ? error.hint : cause instanceof StackError ? cause.hint : undefined
  const hint =
    mayHaveRun && requestKind !== 'read'
      ? INDETERMINATE[requestKind]
      : outcome === 'unknown'
        ? hintFor(false, undefined)
        : (known ?? LOCAL_MESSAGES.get(code) ?? hintsFor(wording)[outcome])
  return new RpcError(outcome, code, message, {
    status,
    fault,
    versions,
    hint,
    mayHaveRun,
    ...(typeof given !== 'string' &&
      given.isUnreachable &&
      outcome !== 'unknown' && { reason: { subject: wording.theGroup, ...given } }),
    ...(cause === undefined ? {} : { cause }),
  })
}
