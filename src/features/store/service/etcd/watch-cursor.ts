/**
 * One watch: a position in the history. While the client keeps up, changes are sent as they happen; otherwise they are
 * read from the history later.
 * A revision's changes are never split across responses, except as fragments, because a client that reconnects resumes
 * at the next revision.
 */

import { refuseCompacted, StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { weightOf } from '../../../../distributed/store/protocol/weight.ts'
import { rangeTest } from '../../../../distributed/store/server/watches.ts'
import type { KeyRevision } from '../../../../distributed/store/state/history.ts'
import type { Budget, Steps } from '../../../../stack/base/steps.ts'
import { etcdError } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import type { EventMessage } from './messages/kv.ts'
import { FILTER_DELETE, FILTER_PUT, type WatchCreateRequest, type WatchResponse } from './messages/watch.ts'
import { eventOf, headerOf } from './responses.ts'

export interface WatchListener {
  readonly send: (answer: Partial<WatchResponse>) => void
  /** Whether the client has yet to read earlier responses. */
  readonly needsDrain: () => boolean
  /** This watch needs a call of `catchUp`. */
  readonly onUnsynced: () => void
  readonly fragmentBytes: number
  /** The watch needs a compacted revision, and has ended. */
  readonly onCompacted: (revision: bigint) => void
  /** The store has stopped serving the watch. */
  readonly onEnd: (error: unknown) => void
}

/**
 * Target size of a response built from the history, in bytes. The revision that crosses this size is the last included.
 */
const RESPONSE_BYTES = 256 * 1024

/** The events of one answer, in fragments if the watch allows them. */
class Events {
  readonly fragments: EventMessage[][] = []
  bytes = 0
  private readonly request: WatchCreateRequest
  private readonly fragmentBytes: number
  private freeBytes = 0

  constructor(request: WatchCreateRequest, fragmentBytes: number) {
    this.request = request
    this.fragmentBytes = request.fragment ? fragmentBytes : Number.POSITIVE_INFINITY
  }

  add(change: KeyRevision): void {
    const { filters, prevKv } = this.request
    const { now, before } = change
    if (filters.includes(now.changes > 0n ? FILTER_PUT : FILTER_DELETE)) return
    const bytes = weightOf(now) + (prevKv && before !== null ? weightOf(before) : 0)
    if (bytes > this.freeBytes) {
      this.fragments.push([])
      this.freeBytes = this.fragmentBytes
    }
    this.fragments.at(-1)!.push(eventOf(change, prevKv))
    this.freeBytes -= bytes
    this.bytes += bytes
  }
}

export class WatchCursor {
  private readonly store: EtcdStore
  private readonly request: WatchCreateRequest
  private readonly listener: WatchListener
  /** The first revision that may have changes that were not sent. */
  private next: bigint
  /** Whether the watch has caught up, so that new changes are sent immediately. */
  private isSynced = false
  private stop: (() => void) | null = null
  private hasSent = false

  constructor(store: EtcdStore, request: WatchCreateRequest, listener: WatchListener) {
    this.store = store
    this.request = request
    this.listener = listener
    this.next = request.startRevision > 0n ? request.startRevision : store.revision + 1n
  }

  begin(): void {
    const { key, rangeEnd: end } = this.request
    this.stop = this.store.watch({
      key,
      end,
      onChanges: (revision, changes) => this.onChanges(revision, changes),
      onBehind: revision => this.fallBehind(revision),
      // Report `leader-changed`, which makes the client reopen the watch from its current position.
      onEnd: () => this.listener.onEnd(etcdError('leader-changed')),
    })
    this.isSynced = this.next > this.store.revision
    if (!this.isSynced) this.listener.onUnsynced()
  }

  end(): void {
    this.stop?.()
    this.stop = null
  }

  /**
   * Whether a progress notification for the store's revision may be sent. False if the watch starts at a later
   * revision: a client that reconnects resumes after the last revision it received, and would start too early.
   */
  get isCurrent(): boolean {
    return this.isSynced && this.next <= this.store.revision + 1n
  }

  /** Whether the watch requested periodic progress notifications, and was sent nothing since the last call. */
  isProgressDue(): boolean {
    const isDue = this.request.progressNotify && !this.hasSent && this.isCurrent
    this.hasSent = false
    return isDue
  }

  private onChanges(revision: bigint, changes: readonly KeyRevision[]): void {
    if (!this.isSynced || revision < this.next) return
    if (this.listener.needsDrain()) return this.fallBehind(revision)
    this.next = revision + 1n
    const events = new Events(this.request, this.listener.fragmentBytes)
    for (const change of changes) events.add(change)
    this.send(events, revision)
  }

  private fallBehind(revision: bigint): void {
    if (!this.isSynced) return
    if (revision > this.next) this.next = revision
    this.isSynced = false
    this.listener.onUnsynced()
  }

  /** Sends one answer from the history. */
  *catchUp(budget: Budget): Steps<void> {
    try {
      const events = yield* this.read(budget)
      if (this.stop === null) return
      const { revision } = this.store
      this.send(events, revision)
      this.isSynced = this.next > revision
      if (!this.isSynced) this.listener.onUnsynced()
      if (budget.spend(events.bytes)) yield
    } catch (error) {
      if (this.stop === null) return
      this.end()
      if (error instanceof StoreRefusal && error.revision !== null) this.listener.onCompacted(error.revision)
      else this.listener.onEnd(error)
    }
  }

  private *read(budget: Budget): Steps<Events> {
    const { history } = this.store
    refuseCompacted(this.next < history.compacted, history.compacted)
    const isInRange = rangeTest({ key: this.request.key, end: this.request.rangeEnd })
    const events = new Events(this.request, this.listener.fragmentBytes)
    const last = history.revision
    const release = history.hold()
    try {
      for (; this.next <= last && events.bytes < RESPONSE_BYTES && this.stop !== null; this.next++) {
        for (const position of history.positionsAt(this.next)) {
          if (isInRange(history.keyOf(position))) events.add(history.changeOf(position))
          if (budget.spend()) yield
        }
      }
      return events
    } finally {
      release()
    }
  }

  private send({ fragments }: Events, revision: bigint): void {
    if (fragments.length === 0) return
    this.hasSent = true
    const header = headerOf(this.store, revision)
    for (const [i, events] of fragments.entries())
      this.listener.send({ header, events, fragment: i < fragments.length - 1 })
  }
}
