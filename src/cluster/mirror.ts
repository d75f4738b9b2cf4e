/** Mirrors data from the store: reads it once, then applies each change. */

import type { StoreClient } from '../store/client/client.ts'
import type { LeaseTime } from '../store/lease/lease.ts'
import { keyBytes, prefixEnd } from '../store/protocol/bytes.ts'
import { StoreRefusal } from '../store/protocol/refusal.ts'
import type { ChangesOfRevision, KeyValue } from '../store/protocol/store-types.ts'
import { pause } from './again.ts'

/** A cluster, or what else lies under one prefix. */
export interface Mirrored {
  readonly keys: { readonly prefix: string }
  /** Revision of the last change applied here. */
  readonly revision: bigint
  load(values: readonly KeyValue[], revision: bigint): void
  apply(changes: ChangesOfRevision): void
}

/** A question about changes is asked again after this time. */
const WAIT_MS = 5_000
/** Between two attempts to reach the store. */
const RETRY_MS = 200

export class Mirror {
  private readonly mirrored: Mirrored
  private readonly store: StoreClient
  private readonly time: LeaseTime
  private readonly listeners = new Set<() => void>()
  private isOver = false
  /** It was read once. */
  isKnown = false

  constructor(store: StoreClient, time: LeaseTime, mirrored: Mirrored) {
    this.store = store
    this.time = time
    this.mirrored = mirrored
  }

  /** Calls back after each revision that changed something. @returns ends that */
  listen(listener: () => void): () => void {
    this.listeners.add(listener)
    return () => void this.listeners.delete(listener)
  }

  /** Until {@link end}. */
  async run(): Promise<void> {
    while (!this.isOver)
      try {
        if (!this.isKnown) await this.read()
        await this.follow()
      } catch (error) {
        // If the missed changes were compacted, read everything again. Otherwise resume at the last revision, so that
        // none is skipped.
        if (error instanceof StoreRefusal && error.reason === 'compacted') this.isKnown = false
        if (!this.isOver) await pause(this.time, RETRY_MS)
      }
  }

  private async read(): Promise<void> {
    const { prefix } = this.mirrored.keys
    const { revision, range } = await this.store.look({ key: prefix, end: prefixEnd(prefix) })
    this.mirrored.load(range.values, revision)
    this.isKnown = true
    this.notifyListeners()
  }

  private async follow(): Promise<void> {
    const { keys, revision } = this.mirrored
    const prefix = keyBytes(keys.prefix)
    for await (const changes of this.store.watch(prefix, revision + 1n, { progressMs: WAIT_MS })) {
      if (this.isOver) return
      this.mirrored.apply(changes)
      if (changes.changes.length > 0) this.notifyListeners()
    }
  }

  private notifyListeners(): void {
    for (const listener of [...this.listeners]) if (!this.isOver) listener()
  }

  end(): void {
    this.isOver = true
    this.listeners.clear()
  }
}
