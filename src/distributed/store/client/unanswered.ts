/** Rewords the errors of failed remote calls in terms of keys and leases, rather than RPC procedures. */
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { RpcError } from '../../rpc/index.ts'
import { REFUSALS } from '../protocol/refusal.ts'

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
const ONLY_READ = 'nothing was changed: ask again'

export type AskedFor = keyof typeof UNSURE | 'read'

/**
 * Explains why an attempt got no reply. The client must still be open, so a closed connection means that it switched to
 * another member.
 * @param isLeaderless - the members that answer have no leader
 */
export function withCause(error: unknown, isLeaderless: boolean): unknown {
  if (!(error instanceof RpcError) || error.outcome === 'answered' || OWN.has(error.code)) return error
  const hasMoved = error.code === 'ERR_STREAM_CLOSED'
  if (!hasMoved && !isLeaderless) return error
  const why = isLeaderless
    ? REFUSALS['not-leader'][1]
    : 'its leader changed, and the next one did not answer in time'
  const cause = new StackError('ERR_BUSY', why, {
    cause: error,
    hint: 'nothing was done: start members, or repair the network between them',
  })
  return new RpcError(error.outcome, hasMoved ? 'ERR_TIMED_OUT' : error.code, why, { cause })
}

/** Rewords an RPC error in terms of the store. Returns any other error unchanged. */
export function inWordsOfStore(error: unknown, asked: AskedFor): unknown {
  if (!(error instanceof RpcError)) return error
  const { outcome, code, status, fault, versions, cause } = error
  const why = error.message.replace(/^(?:STORE_\w+|connect): /, '').replace(/^the server /, 'the store ')
  const message = outcome === 'unknown' ? `the store did not answer: ${why}` : why
  const known = cause instanceof StackError ? cause.hint : undefined
  const hint =
    error.mayHaveRun && asked !== 'read'
      ? UNSURE[asked]
      : outcome === 'unknown'
        ? ONLY_READ
        : (known ?? OWN.get(code) ?? HINTS[outcome])
  return new RpcError(outcome, code, message, {
    status,
    fault,
    versions,
    hint,
    ...(cause === undefined ? {} : { cause }),
  })
}
