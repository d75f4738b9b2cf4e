/** etcd's Watch service. One call carries many watches, each with a range, filters and a position in the history. */

import { type Exchange, type MethodHandler, streamingHandler } from '../../../../distributed/grpc/exchange.ts'
import type { GrpcError, GrpcStatus } from '../../../../distributed/grpc/status.ts'
import type { Permit } from '../../../../distributed/store/users/permit.ts'
import { Budget, type Pacer, type Steps } from '../../../../stack/base/steps.ts'
import type { EtcdCallers } from './callers.ts'
import { asEtcdError, etcdError } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import {
  type WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
  watchMethods,
} from './messages/watch.ts'
import { headerOf } from './responses.ts'
import { WatchCursor } from './watch-cursor.ts'

export interface WatchLimits {
  /** Largest fragment of a response in bytes, for clients that accept fragments. */
  readonly fragmentBytes: number
  readonly pacer: Pacer
  readonly callers: EtcdCallers
  /** Calls `action` every `ms` milliseconds. Returns a function that stops it. */
  readonly every: (ms: number, action: () => void) => () => void
}

/** Maximum watches per call. */
const WATCHES_MAX = 100_000
/** Interval of progress notifications for an idle watch that requested them, in ms. */
const PROGRESS_MS = 10 * 60 * 1_000
/** Maximum pending progress requests per call. Further ones share their responses. */
const PROGRESS_REQUESTS_MAX = 100
/** Watch id of a response that is for no particular watch. */
const NO_WATCH = -1n

/** Spells a status as Go does, such as `PermissionDenied`. etcd's client looks for that in a cancel reason. */
const goNameOf = (status: GrpcStatus): string =>
  status.replace(/([A-Z])([A-Z]*)_?/g, (_, first: string, rest: string) => first + rest.toLowerCase())

export const watchService = (store: EtcdStore, limits: WatchLimits): MethodHandler[] => [
  streamingHandler(watchMethods.watch, exchange => {
    new WatchCall(store, exchange, limits)
  }),
]

class WatchCall {
  private readonly store: EtcdStore
  private readonly exchange: Exchange<WatchRequest, WatchResponse>
  private readonly limits: WatchLimits
  private readonly permit: () => Permit
  private readonly watches = new Map<bigint, WatchCursor>()
  /** Watches that wait, in this order, for the client to read the data already sent. */
  private readonly unsynced = new Set<WatchCursor>()
  private readonly budget = new Budget()
  private isCatchingUp = false
  /** Progress requests that wait until all watches have caught up. */
  private progressRequests = 0
  private nextId = 0n
  private stopReporting: (() => void) | null = null

  constructor(store: EtcdStore, exchange: Exchange<WatchRequest, WatchResponse>, limits: WatchLimits) {
    this.store = store
    this.exchange = exchange
    this.limits = limits
    this.permit = limits.callers.follow(exchange)
    exchange.onRequest = request => this.request(request)
    // As in etcd, a client that has ended its requests still receives the events of its watches.
    exchange.onRequestsEnd = () => {}
    exchange.onCancel = () => this.stop()
    exchange.onDrain = () => this.catchUpLater()
  }

  private request({ createRequest, cancelRequest, progressRequest }: WatchRequest): void {
    if (createRequest !== null) this.create(createRequest)
    else if (cancelRequest !== null) this.cancel(cancelRequest.watchId)
    else if (progressRequest !== null)
      this.progressRequests = Math.min(this.progressRequests + 1, PROGRESS_REQUESTS_MAX)
    this.answerProgress()
    this.catchUpLater()
  }

  /** Answers progress requests, but only once every watch of this call has been sent all changes up to the revision. */
  private answerProgress(): void {
    if (this.progressRequests === 0 || this.unsynced.size > 0 || this.exchange.needsDrain) return
    try {
      for (const watch of this.watches.values()) if (!watch.isCurrent) return
    } catch (error) {
      return this.end(error)
    }
    for (; this.progressRequests > 0; this.progressRequests--) this.send({ watchId: NO_WATCH })
  }

  private create(request: WatchCreateRequest): void {
    const refusal = this.refusalOf(request)
    const watchId = refusal === null ? this.idFor(request.watchId) : NO_WATCH
    this.send({ watchId, created: true, canceled: refusal !== null, cancelReason: refusal ?? '' })
    if (refusal !== null) return
    const watch = new WatchCursor(this.store, request, {
      send: response => {
        // The permission may have been revoked since the watch began.
        const denial = this.denialOf(request)
        if (denial === null) this.exchange.send({ ...response, watchId })
        else this.end(denial)
      },
      needsDrain: () => this.exchange.needsDrain,
      onUnsynced: () => {
        this.unsynced.add(watch)
        this.catchUpLater()
      },
      fragmentBytes: this.limits.fragmentBytes,
      onCompacted: compactRevision => {
        this.watches.delete(watchId)
        this.exchange.send({
          header: headerOf(this.store, 0n),
          watchId,
          compactRevision,
          canceled: true,
        })
      },
      onEnd: error => this.end(error),
    })
    this.watches.set(watchId, watch)
    if (request.progressNotify) this.sendProgress()
    watch.begin()
  }

  private denialOf({ key, rangeEnd }: WatchCreateRequest): GrpcError | null {
    try {
      return this.permit().mayRead({ key, end: rangeEnd }) ? null : etcdError('denied')
    } catch (error) {
      return asEtcdError(error)
    }
  }

  private refusalOf(request: WatchCreateRequest): string | null {
    const { key, rangeEnd, watchId } = request
    const denial = this.denialOf(request)
    if (denial !== null) return `rpc error: code = ${goNameOf(denial.status)} desc = ${denial.message}`
    if (rangeEnd.length > 0 && rangeEnd !== '\0' && key >= rangeEnd) return 'mvcc: watcher range is empty'
    if (watchId !== 0n && this.watches.has(watchId))
      return 'mvcc: duplicate watch ID provided on the WatchStream'
    return this.watches.size >= WATCHES_MAX
      ? `etcdserver: a call has ${WATCHES_MAX} watches at the most`
      : null
  }

  private idFor(wanted: bigint): bigint {
    if (wanted !== 0n) return wanted
    while (this.watches.has(this.nextId)) this.nextId++
    return this.nextId++
  }

  private cancel(watchId: bigint): void {
    const watch = this.watches.get(watchId)
    if (watch === undefined) return
    watch.end()
    this.unsynced.delete(watch)
    this.watches.delete(watchId)
    this.send({ watchId, canceled: true })
  }

  private sendProgress(): void {
    this.stopReporting ??= this.limits.every(PROGRESS_MS, () => {
      for (const [watchId, watch] of this.watches) if (watch.isProgressDue()) this.send({ watchId })
    })
  }

  private send(response: Partial<WatchResponse>): void {
    try {
      this.exchange.send({ header: headerOf(this.store), ...response })
    } catch (error) {
      this.end(error)
    }
  }

  /**
   * Schedules catching up. It never runs synchronously: the store may be midway through reporting a revision to the
   * watches.
   */
  private catchUpLater(): void {
    if (this.isCatchingUp || this.exchange.needsDrain || this.unsynced.size + this.progressRequests === 0)
      return
    this.isCatchingUp = true
    this.limits.pacer.runLater(this.catchUp()).catch(error => this.end(error))
  }

  private *catchUp(): Steps<void> {
    for (const watch of this.unsynced) {
      if (this.exchange.needsDrain) break
      // If the watch is still behind afterwards, it rejoins at the end of the line.
      this.unsynced.delete(watch)
      yield* watch.catchUp(this.budget)
    }
    this.isCatchingUp = false
    this.answerProgress()
  }

  private end(error: unknown): void {
    this.stop()
    this.exchange.end(asEtcdError(error))
  }

  private stop(): void {
    this.stopReporting?.()
    for (const watch of this.watches.values()) watch.end()
    this.watches.clear()
    this.unsynced.clear()
    this.progressRequests = 0
  }
}
