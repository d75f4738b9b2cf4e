/** Mirrors data from the store: reads it once, then applies each change. */

import { delay } from '../../stack/base/delay.ts'
import type { Instant } from '../../stack/base/time.ts'
import type { StoreClient } from '../store/client/client.ts'
import { endOfPrefix } from '../store/client/text-keys.ts'
import type { LeaseTime } from '../store/lease/lease.ts'
import { StoreRefusal } from '../store/protocol/refusal.ts'
import type { ChangeOfKey, ChangesOfRevision, KeyValue } from '../store/protocol/store-types.ts'

/** State stored under one key prefix, such as a cluster. */
export interface MirroredState {
  readonly keys: { readonly prefix: string }
  load(values: readonly KeyValue[], revision: bigint): void
  /** Called with all changes of one revision. A revision without changes only advances the revision number. */
  apply(changes: ChangesOfRevision): void
  /** Longest time that the next request waits for a change, in ms; 5 seconds by default. */
  readonly waitMs?: number
  /**
   * Called after each answer from the store. The next request waits for the returned promise.
   * @param askedAt - time of the request; the copy is at least as new as the store was at that time
   * @param hasChanged - the answer ended with a complete revision, which the store may still be sending to other
   * clients
   */
  onReply?(askedAt: Instant, hasChanged: boolean): Promise<void>
}

/** Long-poll timeout in ms for a request for changes. */
const WAIT_MS = 5_000
/** Delay between attempts to reach the store, in ms. */
const RETRY_MS = 200

export class Mirror {
  private readonly mirrored: MirroredState
  private readonly store: StoreClient
  private readonly time: LeaseTime
  private readonly listeners = new Set<() => void>()
  private isClosed = false
  /** Where the next changes begin; null if everything has to be read first. */
  private next: { readonly since: bigint; readonly skip: number } | null = null
  /** Changes received so far of a revision that arrives in several parts. */
  private partialChanges: readonly ChangeOfKey[] = []

  constructor(store: StoreClient, time: LeaseTime, mirrored: MirroredState) {
    this.store = store
    this.time = time
    this.mirrored = mirrored
  }

  /** Whether the mirror is complete: everything was read, and no change was missed after that read. */
  get isSynced(): boolean {
    return this.next !== null
  }

  /** Calls `listener` after each revision that changed something. @returns a function that removes the listener */
  listen(listener: () => void): () => void {
    this.listeners.add(listener)
    return () => void this.listeners.delete(listener)
  }

  /** Follows the store until {@link end} is called. */
  async run(): Promise<void> {
    while (!this.isClosed)
      try {
        const sentAt = this.time.clock.now()
        const hasChanged = this.next === null ? await this.read() : await this.follow(this.next)
        if (!this.isClosed) await this.mirrored.onReply?.(sentAt, hasChanged)
      } catch (error) {
        // If the missed changes were compacted, read everything again. Otherwise resume at the last revision, so that
        // none is skipped.
        if (error instanceof StoreRefusal && error.reason === 'compacted') this.next = null
        if (!this.isClosed) await delay(this.time, RETRY_MS)
      }
  }

  private async read(): Promise<false> {
    const { prefix } = this.mirrored.keys
    const { revision, range } = await this.store.look({ key: prefix, end: endOfPrefix(prefix) })
    this.mirrored.load(range.values, revision)
    this.advanceTo(revision)
    this.notifyListeners()
    return false
  }

  private async follow(from: { readonly since: bigint; readonly skip: number }): Promise<boolean> {
    const { keys, waitMs = WAIT_MS } = this.mirrored
    const key = keys.prefix
    const { revisions, next, skip } = await this.store.changes({
      key,
      end: endOfPrefix(key),
      ...from,
      waitMs,
    })
    const parts = revisions.length > 0 ? revisions : [{ revision: next - 1n, changes: [], more: skip > 0 }]
    for (const part of parts) {
      if (this.isClosed) return false
      const changes = this.partialChanges.concat(part.changes)
      if (part.more) {
        this.partialChanges = changes
        continue
      }
      this.mirrored.apply({ ...part, changes })
      this.advanceTo(part.revision)
      if (changes.length > 0) this.notifyListeners()
    }
    this.next = { since: next, skip }
    return revisions.length > 0 && skip === 0
  }

  private advanceTo(revision: bigint): void {
    this.next = { since: revision + 1n, skip: 0 }
    this.partialChanges = []
  }

  private notifyListeners(): void {
    for (const listener of [...this.listeners]) if (!this.isClosed) listener()
  }

  end(): void {
    this.isClosed = true
    this.listeners.clear()
  }
}
