/**
 * The calls that a client waits for. They leave in batches, in order and one batch at a time, so that the calls of a
 * turn share an RPC, and no retry overtakes an earlier call. Each call ends by its own deadline or signal.
 */
import { StackError } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { RpcError } from '../../rpc/index.ts'
import { OPEN_CALLS_MAX, VALUE_BYTES_MAX } from '../limits.ts'
import { BATCH_CALLS } from '../machine-types.ts'
import { NO_LEADER } from '../refusal.ts'
import { type CallFailure, CLOSED, callError, cancelled, timedOut, toCallFailure } from './failure.ts'
import { type CallLink, isTemporary, unreachableError } from './link.ts'

/** Size of the arguments at which a batch takes no further call. */
const BATCH_BYTES = VALUE_BYTES_MAX
/** Most bytes of arguments that wait. */
const QUEUED_BYTES_MAX = 256 * 1024 * 1024
/** Least time between two searches for calls that have expired, in ms. */
const EXPIRY_STEP_MS = 10
const DONE = Promise.resolve()

const TOO_MANY: CallFailure = {
  code: 'ERR_BUSY',
  reason: `this client waits for ${OPEN_CALLS_MAX} calls, or for 256 MiB of arguments; await some before you make more`,
}
const TOO_SLOW = 'its members reach each other, but too slowly to keep a leader: raise electionMs'
const OTHER_GROUP =
  'only a new group of that name answers, which does not have the state of the first: connect anew'

export interface QueuedCall {
  readonly name: string
  readonly argument: Uint8Array
  readonly timeoutMs: number
  readonly endsAt: Instant
  readonly resolve: (reply: Uint8Array) => void
  readonly reject: (error: unknown) => void
  readonly signal: AbortSignal | undefined
  /** Whether the caller still waits. */
  isOpen: boolean
  /** Its place in the queue, while it is open. */
  position: number
  /** Whether an attempt that has ended may have run the command. */
  mayHaveRun: boolean
  /** Whether an attempt with the command is in progress. */
  isSent: boolean
  /** Of a command that was sent; 0 before. */
  session: number
  number: number
}

/** Makes one attempt at a batch, and ends those of its calls that it can. The others are sent again. */
export type SendBatch = (calls: readonly QueuedCall[], queue: CallQueue) => Promise<void>

export class CallQueue {
  /** The command with the highest number that ended as unknown, until the session has made sure that it cannot run. */
  inDoubt: QueuedCall | null = null
  private readonly runtime: Runtime
  private readonly link: CallLink
  private readonly machine: string
  private readonly send: SendBatch
  private readonly timedOut: typeof timedOut
  /**
   * In the order in which they were made. A call that ends leaves a gap, since it holds its argument and its reply. The
   * array is replaced when gaps are the majority, so a loop over it may still meet calls that have ended.
   */
  private calls: (QueuedCall | null)[] = []
  private openCount = 0
  /** One listener for each signal, since many calls may share one. */
  private readonly bySignal = new Map<AbortSignal, Set<QueuedCall>>()
  private bytes = 0
  private isSending = false
  private isClosed = false
  /** Why the last attempt failed; null if it did not. */
  private lastError: StackError | null = null
  private readonly expiry = new Timer(() => this.expire())
  private readonly onAbort = ({ target }: Event): void => {
    const signal = target as AbortSignal
    for (const call of this.bySignal.get(signal) ?? []) this.fail(call, cancelled(signal))
  }

  /** @param onTimeout - words the failure of a call that has expired */
  constructor(runtime: Runtime, link: CallLink, machine: string, send: SendBatch, onTimeout = timedOut) {
    this.timedOut = onTimeout
    this.runtime = runtime
    this.link = link
    this.machine = machine
    this.send = send
  }

  /** @returns the encoded reply @throws RpcError */
  add(name: string, argument: Uint8Array, timeoutMs: number, signal?: AbortSignal): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const refusal = this.refusalFor(argument, signal)
      if (refusal !== null) throw callError(`${this.machine}.${name}`, refusal, false)
      const endsAt = after(this.runtime.clock.now(), milliseconds(timeoutMs))
      const call: QueuedCall = {
        name,
        argument,
        timeoutMs,
        endsAt,
        resolve,
        reject,
        signal,
        isOpen: true,
        position: this.calls.length,
        mayHaveRun: false,
        isSent: false,
        session: 0,
        number: 0,
      }
      this.calls.push(call)
      this.openCount++
      this.bytes += argument.length
      if (signal !== undefined) this.watch(signal).add(call)
      const isFirst = !this.expiry.armed || endsAt < this.expiry.at
      if (isFirst && Number.isFinite(timeoutMs)) this.runtime.timers.arm(this.expiry, endsAt)
      if (this.isSending) return
      this.isSending = true
      void DONE.then(() => this.sendAll())
    })
  }

  private refusalFor(argument: Uint8Array, signal: AbortSignal | undefined): CallFailure | null {
    if (this.isClosed) return CLOSED
    if (signal?.aborted) return cancelled(signal)
    return this.openCount >= OPEN_CALLS_MAX || this.bytes + argument.length > QUEUED_BYTES_MAX
      ? TOO_MANY
      : null
  }

  private watch(signal: AbortSignal): Set<QueuedCall> {
    let calls = this.bySignal.get(signal)
    if (calls === undefined) {
      this.bySignal.set(signal, (calls = new Set()))
      signal.addEventListener('abort', this.onAbort)
    }
    return calls
  }

  answer(call: QueuedCall, reply: Uint8Array): void {
    if (this.remove(call)) call.resolve(reply)
  }

  fail(call: QueuedCall, failure: CallFailure): void {
    if (!this.remove(call)) return
    const isUnknown = call.mayHaveRun || call.isSent
    const { inDoubt } = this
    if (isUnknown && (inDoubt?.session !== call.session || inDoubt.number < call.number)) this.inDoubt = call
    call.reject(callError(`${this.machine}.${call.name}`, failure, isUnknown))
  }

  get oldest(): QueuedCall | undefined {
    return this.calls.find(call => call !== null)
  }

  private remove(call: QueuedCall): boolean {
    if (!call.isOpen) return false
    call.isOpen = false
    this.calls[call.position] = null
    if (2 * --this.openCount < this.calls.length) this.compact()
    this.bytes -= call.argument.length
    const { signal } = call
    const sharing = signal && this.bySignal.get(signal)
    if (signal && sharing?.delete(call) && sharing.size === 0) {
      this.bySignal.delete(signal)
      signal.removeEventListener('abort', this.onAbort)
    }
    return true
  }

  private compact(): void {
    const calls: QueuedCall[] = []
    for (const call of this.calls) if (call !== null) call.position = calls.push(call) - 1
    this.calls = calls
  }

  private async sendAll(): Promise<void> {
    const { link, runtime } = this
    let repliedAt = runtime.clock.now()
    while (this.openCount > 0) {
      const [batch, { moves }] = [this.nextBatch(), link]
      try {
        await this.send(batch, this)
        this.lastError = null
        repliedAt = runtime.clock.now()
      } catch (error) {
        const isLost = link.otherStore(repliedAt, false, false) !== null
        if (!isLost && isTemporary(error) && runtime.gone === null) {
          this.lastError = error
          if (!this.isClosed) await link.backOff(moves)
        } else
          for (const call of batch)
            this.fail(call, isLost ? { code: 'ERR_NOT_FOUND', reason: OTHER_GROUP } : toCallFailure(error))
      }
    }
    this.isSending = false
  }

  private nextBatch(): QueuedCall[] {
    const batch: QueuedCall[] = []
    let bytes = 0
    for (const call of this.calls) {
      if (batch.length === BATCH_CALLS || bytes >= BATCH_BYTES) break
      if (call === null) continue
      batch.push(call)
      bytes += call.argument.length
    }
    return batch
  }

  private expire(): void {
    const { clock, timers } = this.runtime
    const now = clock.now()
    const cause = this.likelyCause()
    let next = Number.POSITIVE_INFINITY
    for (const call of this.calls)
      if (call?.isOpen && call.endsAt <= now) this.fail(call, this.timedOut(call.timeoutMs, cause))
      else if (call?.isOpen) next = Math.min(next, call.endsAt)
    if (this.openCount > 0)
      timers.arm(this.expiry, Math.max(next, after(now, milliseconds(EXPIRY_STEP_MS))) as Instant)
  }

  /** A member's own refusal says more than a lost connection does. */
  private likelyCause(): StackError | null {
    const { lastError, link } = this
    const reason = link.leaderlessReason
    if (reason === 'too-slow') return new StackError('ERR_BUSY', TOO_SLOW)
    if (reason === 'out-of-reach') return unreachableError()
    const isVague = lastError === null || lastError instanceof RpcError
    return isVague && reason !== null ? new StackError('ERR_BUSY', NO_LEADER) : lastError
  }

  close(): void {
    this.isClosed = true
    this.runtime.timers.cancel(this.expiry)
    for (const call of this.calls) if (call !== null) this.fail(call, CLOSED)
  }
}
