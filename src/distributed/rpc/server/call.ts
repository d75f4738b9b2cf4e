/** A call being served: the handler's context, plus the server's own state for the call. Reused for later calls. */
import type { Instant } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { NO_AUTH, type OpaqueAuth } from '../auth.ts'
import { ANONYMOUS_PRINCIPAL, type RpcPrincipal } from '../principal.ts'
import type { RpcContext } from '../stub-types.ts'
import type { XdrOpaque } from '../xdr/opaque.ts'
import type { ServerChannel } from './channel.ts'
import type { DispatchEntry } from './dispatch.ts'
import type { CachedCall } from './duplicate-cache.ts'
import type { Lane, QueueEntry, ServiceQueue } from './service-queue.ts'
import type { SessionRecord } from './session.ts'
import type { ProcedureCounter } from './settings.ts'

/** A channel that delivers calls and carries their replies. */
export type CallChannel = ServerChannel<ServerCall>
export type ServerQueue = ServiceQueue<ServerCall>
export type ServerEntry = DispatchEntry<ServerQueue, ProcedureCounter>

const NEVER = Number.POSITIVE_INFINITY

export class ServerCall implements RpcContext, QueueEntry {
  /** Link in the waiting list or the free list. */
  next: ServerCall | null = null
  waitingBytes = 0
  /** The call's xid, an int32. */
  id = 0
  /** Channel on which the reply is sent. */
  channel: CallChannel | null = null
  /** Channel on which the call first arrived. A session call may be answered on another connection. */
  originChannel: CallChannel | null = null
  envelope: Mblk | null = null
  entry: ServerEntry | null = null
  lane: Lane<ServerCall> | null = null
  principal: RpcPrincipal = ANONYMOUS_PRINCIPAL
  signature: NonNullable<RpcContext['signature']> | null = null
  /** The verifier to send with the reply. */
  verifier: OpaqueAuth = NO_AUTH
  /** The call's arguments, while it is queued. */
  mp: Mblk | null = null
  /** The call's at-most-once record, if the call must not run twice. */
  session: SessionRecord | null = null
  cached: CachedCall | null = null
  /** Times in µs. {@link deadlineAt} and {@link waitUntil} are Infinity for never. */
  beganAt = 0
  deadlineAt = NEVER
  waitUntil = NEVER
  isMeasured = false
  /** `XdrOpaque` values to free when the reply is sent. */
  views: readonly XdrOpaque[] | null = null
  private moreViews: XdrOpaque[] | null = null
  isCancelled = false
  /** Whether the handler called `stepAside`: the call waits without occupying a slot in its queue. */
  isBlocking = false
  /** Links in the connection's list of calls whose handler promise is pending. */
  prevRunning: ServerCall | null = null
  nextRunning: ServerCall | null = null
  /** Promise callbacks, created once per call object. */
  readonly onResult: (result: unknown) => void
  readonly onFailure: (error: unknown) => void
  private readonly runtime: Runtime
  private readonly onStepAside: (call: ServerCall) => void
  private controller: AbortController | null = null
  private timer: Timer | null = null

  constructor(
    runtime: Runtime,
    settled: (call: ServerCall, result: unknown) => void,
    failed: (call: ServerCall, error: unknown) => void,
    onStepAside: (call: ServerCall) => void,
  ) {
    this.runtime = runtime
    this.onStepAside = onStepAside
    this.onResult = result => settled(this, result)
    this.onFailure = error => failed(this, error)
  }

  get xid(): number {
    return this.id >>> 0
  }

  get peer(): string {
    return this.channel!.channel.peerOf(this.envelope)
  }

  get connection(): RpcContext['connection'] {
    return this.channel!.channel.connection
  }

  get deadline(): number | null {
    return this.deadlineAt === NEVER ? null : this.deadlineAt
  }

  get signal(): AbortSignal {
    if (this.controller === null) {
      this.controller = new AbortController()
      if (this.isCancelled) this.controller.abort()
      else this.watchDeadline()
    }
    return this.controller.signal
  }

  freeWithAnswer(view: XdrOpaque): void {
    this.moreViews ??= []
    this.moreViews.push(view)
  }

  stepAside(): void {
    if (this.isBlocking) return
    this.isBlocking = true
    this.onStepAside(this)
  }

  /** Cancels the call: its reply is no longer awaited. */
  cancel(): void {
    if (this.isCancelled) return
    this.isCancelled = true
    if (this.timer !== null) this.runtime.timers.cancel(this.timer)
    this.controller?.abort()
  }

  /** Frees the call's `XdrOpaque` values once the reply is encoded. */
  freeViews(): void {
    if (this.views !== null) for (const view of this.views) view.free()
    if (this.moreViews !== null) for (const view of this.moreViews) view.free()
    this.views = null
    this.moreViews = null
  }

  /** Resets the object for another call. The caller must already have freed its resources. */
  reset(): void {
    this.channel = null
    this.originChannel = null
    this.envelope = null
    this.entry = null
    this.lane = null
    this.principal = ANONYMOUS_PRINCIPAL
    this.signature = null
    this.verifier = NO_AUTH
    this.mp = null
    this.session = null
    this.cached = null
    this.deadlineAt = NEVER
    this.waitUntil = NEVER
    this.isMeasured = false
    this.isCancelled = false
    this.isBlocking = false
    this.controller = null
    if (this.timer?.armed) this.runtime.timers.cancel(this.timer)
  }

  private watchDeadline(): void {
    if (this.deadlineAt === NEVER) return
    this.timer ??= new Timer(() => this.cancel())
    this.runtime.timers.arm(this.timer, this.deadlineAt as Instant)
  }
}

/** Maximum number of call objects kept for reuse. */
const FREE_MAX = 1_024

export class CallPool {
  private first: ServerCall | null = null
  private free = 0
  private readonly createCall: () => ServerCall

  constructor(make: () => ServerCall) {
    this.createCall = make
  }

  acquire(): ServerCall {
    const call = this.first
    if (call === null) return this.createCall()
    this.first = call.next
    call.next = null
    this.free--
    return call
  }

  release(call: ServerCall): void {
    call.reset()
    if (this.free >= FREE_MAX) return
    call.next = this.first
    this.first = call
    this.free++
  }
}
