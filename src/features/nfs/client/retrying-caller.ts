/**
 * Makes calls to a server that may be unreachable for a while, and reports which server is awaited and for how long at
 * most.
 */

import type { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { RpcError } from '../../../distributed/rpc/outcome.ts'
import type { RpcCaller, RpcCallOptions, RpcProcedure } from '../../../distributed/rpc/stub-types.ts'
import { backoff, pause } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { callGuarded } from '../../../stack/base/rethrow.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Nfsstat3 } from '../service/protocol/nfs3-types.ts'

/** Time without a reply after which the wait is reported, in ms. */
const REPORT_WAIT_MS = 2_000
/** Delay before retrying after NFS3ERR_JUKEBOX, or after a lost call, in ms. */
const PAUSE_MS = 100
const PAUSE_MAX_MS = 5_000

/**
 * Why a caller waits: the server does not answer, or defers the call (NFS3ERR_JUKEBOX), usually because a file is
 * locked.
 */
export type WaitReason = 'away' | 'busy'

export interface RetryOptions {
  /** The server's name, for messages. */
  readonly name: string
  /** How long a call waits for an unreachable server, in ms. */
  readonly patienceMs: number
  /** Aborts all calls. */
  readonly signal: AbortSignal | undefined
  /** Called with the reason when a call has waited for two seconds, and with `null` when the wait is over. */
  readonly onWaiting: ((reason: WaitReason | null) => void) | undefined
}

export class RetryingCaller implements RpcCaller {
  /** The underlying caller, for calls that block by design. */
  readonly caller: RpcClient
  private readonly runtime: Runtime
  private readonly options: RetryOptions
  private readonly callOptions: RpcCallOptions
  private readonly timer = new Timer(() => this.check())
  private outstanding = 0
  private repliedAt = 0
  private reason: WaitReason | null = null

  constructor(caller: RpcClient, runtime: Runtime, options: RetryOptions) {
    this.caller = caller
    this.runtime = runtime
    this.options = options
    const { patienceMs, signal } = options
    this.callOptions = signal === undefined ? { timeoutMs: patienceMs } : { timeoutMs: patienceMs, signal }
  }

  async call<A, R>(procedure: RpcProcedure<A, R>, argument: A, options?: RpcCallOptions): Promise<R> {
    if (this.outstanding++ === 0) {
      this.repliedAt = this.runtime.clock.now()
      this.arm()
    }
    try {
      const reply = await this.caller.call(procedure, argument, options ?? this.callOptions)
      this.noteReply()
      return reply
    } finally {
      this.outstanding--
      if (this.outstanding === 0) this.runtime.timers.cancel(this.timer)
    }
  }

  private noteReply(): void {
    this.repliedAt = this.runtime.clock.now()
    this.report('away', false)
  }

  private report(reason: WaitReason, isSo: boolean): void {
    if ((this.reason === reason) === isSo) return
    this.reason = isSo ? reason : null
    callGuarded(() => this.options.onWaiting?.(this.reason))
  }

  private arm(): void {
    const { clock, timers } = this.runtime
    if (!this.timer.armed) timers.arm(this.timer, after(clock.now(), milliseconds(REPORT_WAIT_MS / 2)))
  }

  private check(): void {
    if (this.outstanding === 0) return
    const sinceReplyUs = this.runtime.clock.now() - this.repliedAt
    if (sinceReplyUs >= REPORT_WAIT_MS * 1_000) this.report('away', true)
    this.arm()
  }

  /**
   * Repeats a call until the server answers it.
   * @param action - runs again if its answer was lost
   * @throws StackError `ERR_TIMED_OUT` if the server was unreachable for longer than `patienceMs`, with the last
   * `RpcError` as its cause; or the server's refusal of the protocol. Only the caller knows whether `action` changes
   * anything, so it sets `mayHaveRun`.
   */
  async answered<R extends { readonly status: number }>(action: () => Promise<R>): Promise<R> {
    const { clock } = this.runtime
    const { signal } = this.options
    const startedAt = clock.now()
    const end = startedAt + this.options.patienceMs * 1_000
    try {
      for (let failures = 0; ; failures++) {
        try {
          const reply = await action()
          const isPutOff = reply.status === Nfsstat3.NFS3ERR_JUKEBOX
          if (!isPutOff || clock.now() >= end) return reply
          if (clock.now() - startedAt >= REPORT_WAIT_MS * 1_000) this.report('busy', true)
        } catch (error) {
          const isLate = clock.now() >= end || signal?.aborted === true
          if (!isLost(error) || isLate) throw this.explainError(error)
        }
        const leftMs = Math.max(1, (end - clock.now()) / 1_000)
        await pause(this.runtime, Math.min(backoff(PAUSE_MS, PAUSE_MAX_MS, failures), leftMs), signal)
        if (signal?.aborted)
          throw new StackError('ERR_CONN_ABORTED', 'the caller cancelled it', { cause: signal.reason })
      }
    } finally {
      this.report('busy', false)
    }
  }

  /** Rewords the error of an unanswered call for users who do not know RPC. */
  private explainError(error: unknown): unknown {
    const isUnavailable =
      error instanceof RpcError && error.outcome !== 'answered' && error.code !== 'ERR_CONN_ABORTED'
    if (!isUnavailable) return error
    const { name, patienceMs } = this.options
    const { gone } = this.runtime
    if (gone !== null)
      return new StackError(
        gone.code,
        `the file server at ${name} cannot be asked any more: ${gone.message}`,
        {
          cause: error,
          mayHaveRun: false,
          hint: 'do it again when that runs, or by another node or the kernel: then it goes on while the server is away',
        },
      )
    return new StackError(
      'ERR_TIMED_OUT',
      `the file server at ${name} did not answer for ${patienceMs / 1_000} s`,
      {
        cause: error,
        mayHaveRun: false,
        hint: 'look whether it runs and can be reached, then do it again, or wait longer (patienceMs, --wait); if it has another address now, connect again',
      },
    )
  }
}

/** Whether the call's outcome is unknown: the connection was lost, or the server stopped or was overloaded. */
function isLost(error: unknown): boolean {
  if (!(error instanceof RpcError)) return false
  if (error.status === 'SYSTEM_ERR') return true
  return error.outcome === 'unknown' && error.code !== 'ERR_TIMED_OUT' && error.code !== 'ERR_CONN_ABORTED'
}
