/** Rewords the errors of failed remote calls in terms of keys and leases, rather than RPC procedures. */
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { RpcError } from '../../rpc/index.ts'
import { hintFor, REFUSALS, type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import { type LeaderLack, OUT_OF_REACH, REACH_LEADER } from './leaderless.ts'

const HINTS = {
  refused: 'nothing was done: look at address and port, and whether the node there runs and has a store',
  answered: 'look at address and port, and at the log of the node there',
} as const

/** Advice for each kind of request that may have taken effect. */
const UNSURE = {
  change: 'the change may have been done: read the key to find out',
  lease: 'it may have been done: ask again. A lease that is not renewed ends by itself',
  compaction: 'it may have been done: ask again',
} as const
/** Messages for errors that did not come from the store. */
const OWN = new Map<ErrorCode, string>([
  ['ERR_BAD_ARGUMENT', 'nothing was done: correct what the message names'],
  ['ERR_BUSY', 'nothing was done: ask again when others have their answers'],
])

export type AskedFor = keyof typeof UNSURE | 'read'

const TOO_SLOW =
  'no member leads this store for long: its members reach each other, but too slowly for services.store.electionMs'
const RAISE_TIMEOUT =
  'set services.store.electionMs to five round trips between the members, which their logs show; or make their links and disks faster'

/** A member's refusal, with the reason why no leader serves. */
class NoLeader extends StoreRefusal {
  override readonly hint: string
  readonly lack: LeaderLack

  constructor({ told, mayHaveRun }: StoreRefusal, lack: LeaderLack) {
    super(told, mayHaveRun)
    this.lack = lack
    this.message = LACKS[lack]
    this.hint = hintFor(mayHaveRun === true, REMEDIES[lack])
  }
}

const LACKS: Record<LeaderLack, string> = {
  'no-majority': REFUSALS['not-leader'][1],
  'too-slow': TOO_SLOW,
  'out-of-reach': OUT_OF_REACH,
}
const REMEDIES: Record<LeaderLack, string> = {
  'no-majority': 'start members, or repair the network between them',
  'too-slow': RAISE_TIMEOUT,
  'out-of-reach': REACH_LEADER,
}
const NOT_LEADING: readonly string[] = ['not-leader', 'leader-lost'] satisfies RefusalReason[]

/**
 * Explains why an attempt got no reply. The client must still be open, so a closed connection means that it switched to
 * another member.
 */
export function withCause(error: unknown, lack: LeaderLack | null): unknown {
  if (error instanceof StoreRefusal && NOT_LEADING.includes(error.reason))
    return lack === null || lack === 'no-majority' ? error : new NoLeader(error, lack)
  if (!(error instanceof RpcError) || error.outcome === 'answered' || OWN.has(error.code)) return error
  const hasMoved = error.code === 'ERR_STREAM_CLOSED'
  if (!hasMoved && lack === null) return error
  const why = lack === null ? 'its leader changed, and the next one did not answer in time' : LACKS[lack]
  const todo = REMEDIES[lack ?? 'no-majority']
  const cause = new StackError('ERR_BUSY', why, { cause: error, hint: `nothing was done: ${todo}` })
  return new RpcError(error.outcome, hasMoved ? 'ERR_TIMED_OUT' : error.code, why, { cause })
}

/** The same error for a call that certainly changed nothing: a read, or a step before a change is sent. */
export const notDone = (error: unknown): unknown => withOutcome(error, false)

/** Rethrows the error of a step that comes before the change. */
export function beforeSending(error: unknown): never {
  throw notDone(error)
}

/** The same error for a call of which an earlier step may have taken effect. */
export const maybeDone = (error: unknown): unknown => withOutcome(error, true)

/** Makes a copy, since several calls may share one error. */
function withOutcome(error: unknown, mayHaveRun: boolean): unknown {
  if (!(error instanceof StackError) || error.mayHaveRun === mayHaveRun) return error
  if (error instanceof StoreRefusal) {
    const copy = new StoreRefusal(error.told, mayHaveRun)
    if (error instanceof NoLeader) return new NoLeader(copy, error.lack)
    // A subclass has a more specific message.
    if (error.constructor === StoreRefusal) return copy
    return Object.assign(copy, { message: error.message, hint: hintFor(mayHaveRun, error.hint) })
  }
  const { code, message, cause = error } = error
  const options = { mayHaveRun, hint: hintFor(mayHaveRun, error.hint), cause }
  if (!(error instanceof RpcError)) return new StackError(code, message, options)
  const { status, fault, versions } = error
  const outcome = error.outcome === 'answered' ? 'answered' : mayHaveRun ? 'unknown' : 'refused'
  return new RpcError(outcome, code, message, { ...options, status, fault, versions })
}

/** Rewords an RPC error in terms of the store. A read is never reported as possibly done. */
export function inWordsOfStore(error: unknown, asked: AskedFor): unknown {
  const reworded = error instanceof RpcError ? reword(error, asked) : error
  return asked === 'read' ? notDone(reworded) : reworded
}

function reword(error: RpcError, asked: AskedFor): RpcError {
  const { outcome, code, status, fault, versions, cause, mayHaveRun } = error
  const why = error.message.replace(/^(?:STORE_\w+|connect): /, '').replace(/^the server /, 'the store ')
  const message = outcome === 'unknown' ? `the store did not answer: ${why}` : why
  const known = code === 'ERR_ACCESS' ? error.hint : cause instanceof StackError ? cause.hint : undefined
  const hint =
    mayHaveRun && asked !== 'read'
      ? UNSURE[asked]
      : outcome === 'unknown'
        ? hintFor(false, undefined)
        : (known ?? OWN.get(code) ?? HINTS[outcome])
  return new RpcError(outcome, code, message, {
    status,
    fault,
    versions,
    hint,
    mayHaveRun,
    ...(cause === undefined ? {} : { cause }),
  })
}
