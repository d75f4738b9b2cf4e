/** How a call failed. Unlike with a local call, the caller must know whether the failed call may have run. */
import { type ErrorCode, StackError, type StackErrorOptions } from '../../stack/base/errors.ts'
import { RECORD_FAULTS, type RecordFault, recordFaultText } from './channel/record-mark.ts'
import type { ReplyHeader } from './message.ts'
import {
  AUTH_BADCRED,
  AUTH_REJECTEDCRED,
  acceptName,
  authName,
  GARBAGE_ARGS,
  MSG_ACCEPTED,
  PROC_UNAVAIL,
  PROG_MISMATCH,
  PROG_UNAVAIL,
  RPC_MISMATCH,
} from './status.ts'
import { XdrError } from './xdr/index.ts'

/**
 * The outcome of a failed call.
 * - `refused`: the procedure did not run, so it is safe to call again.
 * - `unknown`: the procedure may have run. The call was sent, and then timed out, lost its connection or was cancelled.
 * - `answered`: the server replied, and {@link RpcError.status} has the reply's status.
 */
export type RpcOutcome = 'refused' | 'unknown' | 'answered'

/** Why a call failed: a whole clause, or one whose subject is the server and is left out. A detail follows it. */
export type FailureReason =
  | string
  | {
      readonly server: string
      readonly detail?: string
      readonly isUnreachable?: true
      /** The callers that the server's `from` rejects; `unknown` if it denies the call and names no remedy. */
      readonly rejected?: 'host' | 'user' | 'unknown' | undefined
      /** The name that a client has given to the server. */
      readonly subject?: string
    }

function formatReason(reason: FailureReason, server = 'the server'): string {
  if (typeof reason === 'string') return reason
  return `${reason.subject ?? server} ${reason.server}${reason.detail === undefined ? '' : `: ${reason.detail}`}`
}

interface RpcErrorOptions extends StackErrorOptions {
  /** @internal */
  readonly reason?: FailureReason
  readonly status?: string | null
  readonly fault?: string | null
  readonly versions?: readonly [low: number, high: number] | null
}

/**
 * The error of a failed remote call. Check {@link outcome} to learn whether the procedure may have run. `code`
 * identifies the error, `hint` says what to do, and `cause` is the underlying error.
 */
export class RpcError extends StackError {
  override readonly name = 'RpcError'
  /** The outcome of the call; {@link mayHaveRun} reduces it to a boolean. */
  readonly outcome: RpcOutcome
  /**
   * Reply status if the outcome is `answered`: `PROG_UNAVAIL`, `SYSTEM_ERR`, `AUTH_TOOWEAK`, … (RFC 5531 §9), or
   * `SUCCESS` if the results could not be decoded. Otherwise null.
   */
  readonly status: string | null
  /**
   * The fault of a reply (`reply-truncated`, `record-long`, `xdr-length`, …), named as in the counters; null if there
   * was none.
   */
  readonly fault: string | null
  /** Lowest and highest supported version, with `PROG_MISMATCH` and `RPC_MISMATCH`; otherwise null. */
  readonly versions: readonly [low: number, high: number] | null
  /** Whether the procedure may have had its effect. A server that answers SYSTEM_ERR may have failed halfway. */
  override readonly mayHaveRun: boolean
  readonly #reason: FailureReason

  constructor(outcome: RpcOutcome, code: ErrorCode, message: string, options: RpcErrorOptions = {}) {
    super(code, message, options)
    this.#reason = options.reason ?? message
    this.outcome = outcome
    this.status = options.status ?? null
    this.fault = options.fault ?? null
    this.versions = options.versions ?? null
    const hasStarted = outcome === 'answered' && (this.status === 'SYSTEM_ERR' || this.status === 'SUCCESS')
    this.mayHaveRun = options.mayHaveRun ?? (outcome === 'unknown' || hasStarted)
  }

  /** @internal */
  get reason(): FailureReason {
    return this.#reason
  }

  /** Why the server has denied the call, or why it cannot be reached. @internal */
  get detail(): string | undefined {
    return typeof this.#reason === 'string' ? undefined : this.#reason.detail
  }

  /** See {@link FailureReason}. An error that results from a denied call has that of its cause. @internal */
  get rejected(): 'host' | 'user' | 'unknown' | undefined {
    const own = typeof this.#reason === 'string' ? undefined : this.#reason.rejected
    for (let cause = this.cause; own === undefined && cause instanceof StackError; cause = cause.cause)
      if (cause instanceof RpcError) return cause.rejected
    return own
  }

  /** True if the client could not connect to the server. @internal */
  get isUnreachable(): boolean {
    return typeof this.#reason !== 'string' && this.#reason.isUnreachable === true
  }

  /** The message without the procedure, for a client that has its own name for the server. @internal */
  why(server?: string): string {
    return formatReason(this.#reason, server)
  }
}

const RETRY_HINT = 'it did not run: you may call again'
const NO_LISTENER_HINT =
  'it did not run, because nothing listens there: check address and port, or start the server'
const FIX_HINT = 'nothing was sent: correct what the message names'
const MISMATCH_HINT = 'nothing was sent: the argument does not match the interface file'
const MAY_HAVE_RUN_HINT =
  'it may have run: ask the server for the state before calling again, mark the procedure @idempotent, or connect with atMostOnce and a longer timeoutMs'

/** Explanation and hint for each record-marking fault in a server's replies. */
const RECORD_FAULT_TEXTS: Readonly<Record<RecordFault, readonly [why: string, hint: string]>> = {
  'record-long': [
    'the record is too long',
    'it may have run: if its result is that long, raise maxMessageBytes; else check that an RPC server is at this port',
  ],
  'record-fragments': [
    'the record has too many fragments',
    'it may have run: have the server send longer fragments',
  ],
  'record-empty': ['the answer is not an RPC record', 'check that an RPC server is at this port'],
  'record-no-buffers': [
    'no memory was left for the answer',
    'it may have run: free what was received, or give the stack a larger arena',
  ],
  'record-memory': [
    'incomplete answers have used up their memory',
    'it may have run: ask for less at a time, or give the stack a larger arena',
  ],
}

/**
 * @param procedure - procedure name, for the message
 * @param cause - its hint, if any, becomes the new error's hint
 */
export function refused(code: ErrorCode, procedure: string, why: FailureReason, cause?: unknown): RpcError {
  const hint = (cause instanceof StackError ? cause.hint : undefined) ?? hintFor(code, cause)
  return createError('refused', code, procedure, why, { hint, ...causeOptions(cause) })
}

export function unknownOutcome(
  code: ErrorCode,
  procedure: string,
  reason: FailureReason,
  cause?: unknown,
  fault: string | null = null,
): RpcError {
  const record = recordFault(cause)
  if (record === null)
    return createError('unknown', code, procedure, reason, {
      hint: MAY_HAVE_RUN_HINT,
      fault,
      ...causeOptions(cause),
    })
  const [explanation, hint] = RECORD_FAULT_TEXTS[record]
  return createError('unknown', code, procedure, `${formatReason(reason)}: ${explanation}`, {
    hint,
    fault: record,
    ...causeOptions(cause),
  })
}

function hintFor(code: ErrorCode, cause: unknown): string {
  if (cause instanceof XdrError && cause.code === 'ERR_BAD_ARGUMENT') return MISMATCH_HINT
  if (code === 'ERR_BAD_ARGUMENT' || code === 'ERR_BAD_ADDRESS') return FIX_HINT
  return cause instanceof StackError && cause.code === 'ERR_CONN_REFUSED' ? NO_LISTENER_HINT : RETRY_HINT
}

/** Returns the record fault that made rpcmod end a connection. */
function recordFault(cause: unknown): RecordFault | null {
  if (!(cause instanceof StackError) || cause.code !== 'ERR_PROTOCOL') return null
  return RECORD_FAULTS.find(fault => cause.message === recordFaultText(fault)) ?? null
}

/** The error that a reply's status stands for. @param reply - not a success */
export function replyError(procedure: string, reply: ReplyHeader): RpcError {
  const { status, low, high } = reply
  if (reply.reply !== MSG_ACCEPTED) return deniedError(procedure, reply)
  const name = acceptName(status)
  const versions = status === PROG_MISMATCH ? ([low, high] as const) : null
  const [code, hint] = ACCEPT_STAT_ERRORS[status] ?? SYSTEM_ERROR
  const detail = versions === null ? name : `${name}, ${formatVersions(low, high)}`
  return createError(
    'answered',
    code,
    procedure,
    { server: `answered ${detail}` },
    {
      status: name,
      versions,
      hint,
    },
  )
}

function formatVersions(low: number, high: number): string {
  return low === high ? `version ${low} is there` : `versions ${low} to ${high} are there`
}

const ACCEPT_STAT_ERRORS: Readonly<Record<number, readonly [ErrorCode, string]>> = {
  [PROG_UNAVAIL]: [
    'ERR_NOT_FOUND',
    'this server does not have the program: check the port, or ask its rpcbind',
  ],
  [PROG_MISMATCH]: ['ERR_NOT_SUPPORTED', 'use a version that the server has'],
  [PROC_UNAVAIL]: [
    'ERR_NOT_SUPPORTED',
    'the server has the program without this procedure: compare the interface files',
  ],
  [GARBAGE_ARGS]: [
    'ERR_BAD_ARGUMENT',
    'the server could not decode the arguments: compare the interface files',
  ],
}

/**
 * SYSTEM_ERR: RFC 5531 §9 defines it for errors such as memory allocation failure. Servers also return it to shed load.
 */
const SYSTEM_ERROR = [
  'ERR_HOST',
  'the server failed or is overloaded: look at its onError, or call later and less often',
] as const

function deniedError(procedure: string, reply: ReplyHeader): RpcError {
  const { status, authStatus, low, high } = reply
  if (status === RPC_MISMATCH) {
    return createError(
      'answered',
      'ERR_NOT_SUPPORTED',
      procedure,
      { server: `speaks versions ${low} to ${high} of RPC` },
      {
        status: 'RPC_MISMATCH',
        versions: [low, high],
        hint: 'nothing but version 2 is in use: check that this is an RPC server',
      },
    )
  }
  const name = authName(authStatus)
  const isCredentials = authStatus === AUTH_BADCRED || authStatus === AUTH_REJECTEDCRED
  const { refusal } = reply
  const rejected = refusal?.hint || isCredentials ? refusal?.rejected : 'unknown'
  return createError(
    'answered',
    'ERR_ACCESS',
    procedure,
    { server: 'denied the call', detail: refusal?.message ?? name, rejected },
    {
      status: name,
      hint:
        refusal?.hint ||
        (isCredentials
          ? 'check the credentials'
          : 'the server wants other credentials, or this host in its option "from"'),
    },
  )
}

/** Returns the error for a call that ran but whose result cannot be decoded. @param cause - the decoder's error */
export function undecodable(procedure: string, cause: unknown): RpcError {
  const reason = cause instanceof Error ? cause.message : String(cause)
  return createError('answered', 'ERR_PROTOCOL', procedure, `the results cannot be decoded: ${reason}`, {
    status: 'SUCCESS',
    fault: cause instanceof XdrError ? cause.fault : null,
    hint: 'the call succeeded, but its results are lost: compare the interface files',
    cause,
  })
}

function causeOptions(cause: unknown): StackErrorOptions {
  return cause === undefined || cause === null ? {} : { cause }
}

/** With Node's frozen intrinsics, `stackTraceLimit` is read-only. */
const mayLimitStack = Object.getOwnPropertyDescriptor(Error, 'stackTraceLimit')?.writable === true

/**
 * Creates an error without a stack trace. The trace would show only the run queue, and is most of an error's cost when
 * a server sheds load.
 */
function createError(
  outcome: RpcOutcome,
  code: ErrorCode,
  procedure: string,
  reason: FailureReason,
  given: RpcErrorOptions,
): RpcError {
  const message = `${procedure}: ${formatReason(reason)}`
  const options = { ...given, reason }
  if (!mayLimitStack) return new RpcError(outcome, code, message, options)
  const limit = Error.stackTraceLimit
  Error.stackTraceLimit = 0
  try {
    return new RpcError(outcome, code, message, options)
  } finally {
    Error.stackTraceLimit = limit
  }
}
