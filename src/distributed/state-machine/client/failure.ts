/** The errors of calls that got no reply from their command or query. */
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { RpcError } from '../../rpc/index.ts'

export interface CallFailure {
  readonly code: ErrorCode
  readonly reason: string
  readonly cause?: unknown
}

const NOT_DONE_HINT = 'nothing was done'
const UNKNOWN_OUTCOME_HINT = 'the command may have been done, but not twice: make a query to find out'

/** @param call - such as `tickets.buy` */
export function callError(call: string, { code, reason, cause }: CallFailure, mayHaveRun: boolean): RpcError {
  const remedy =
    cause instanceof StackError && cause.hint !== undefined && hasOwnHint(cause) ? `: ${cause.hint}` : ''
  return new RpcError(mayHaveRun ? 'unknown' : 'refused', code, `${call}: ${reason}`, {
    mayHaveRun,
    hint: mayHaveRun ? UNKNOWN_OUTCOME_HINT : `${NOT_DONE_HINT}${remedy}`,
    ...(cause === undefined ? {} : { cause }),
  })
}

/** The usual hints of RPC speak of procedures and interface files. */
const hasOwnHint = (error: StackError): boolean => !(error instanceof RpcError) || error.code === 'ERR_ACCESS'

export const withoutProcedure = (error: Error): string =>
  error instanceof RpcError ? error.why() : error.message

export const toCallFailure = (error: unknown): CallFailure => ({
  code: error instanceof StackError ? error.code : 'ERR_HOST',
  reason: withoutProcedure(error as Error),
  cause: error,
})

export const cancelled = ({ reason }: AbortSignal): CallFailure => ({
  code: 'ERR_CONN_ABORTED',
  reason: 'the caller cancelled it',
  cause: reason,
})

/** @param obstacle - why the last attempt failed; null if none has */
export const timedOut = (timeoutMs: number, obstacle: StackError | null): CallFailure => ({
  code: 'ERR_TIMED_OUT',
  reason: `no answer within ${timeoutMs} ms${obstacle === null ? '' : `: ${withoutProcedure(obstacle)}`}`,
  cause: obstacle ?? undefined,
})

export const CLOSED: CallFailure = { code: 'ERR_STREAM_CLOSED', reason: 'the client is closed' }
