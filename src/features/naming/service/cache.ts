/**
 * Caches all names from the store. Each reply from the store keeps the cache valid for a fixed time, counted from the
 * request. So a client that cannot reach the store knows by its own clock when the cache has become invalid.
 */

import { Mirror, type MirroredState } from '../../../distributed/cluster/mirror.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import type { LeaseTime } from '../../../distributed/store/lease/lease.ts'
import type { ChangesOfRevision, KeyValue } from '../../../distributed/store/protocol/store-types.ts'
import { delay } from '../../../stack/base/delay.ts'
import { callGuarded } from '../../../stack/base/rethrow.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Keepalive } from '../../../stack/streams/runtime.ts'
import { PREFIX, ServiceRegistry } from './registry.ts'

/** How long an answer keeps the cache valid. */
export const CACHE_MS = 10_000
/** Maximum time that one request to the store waits for changes, in ms. */
const LONG_POLL_MS = 3_000
/**
 * Delay in ms between a change and the next request. It lets the store notify other clients, and batches further
 * changes.
 */
const BATCH_DELAY_MS = 5

/** The clock for naming; on a node, its `runtime`. Timers alone do not keep a program running, hence `keepalive`. */
export interface NamesTime extends LeaseTime {
  readonly keepalive?: Keepalive | null
}

type Listener = (changed: ReadonlySet<string>) => void

export class NameCache implements MirroredState {
  readonly keys = { prefix: PREFIX }
  readonly registry = new ServiceRegistry()
  /** Called when the cache becomes invalid, and when it becomes valid again. */
  onValid: (isValid: boolean) => void = () => {}
  /** Called with the keys of the changed instances after each revision; with null after a full reload. */
  onInstances: (keys: readonly string[] | null) => void = () => {}
  private readonly mirror: Mirror
  private readonly time: NamesTime
  private readonly listeners = new Set<Listener>()
  private readonly expiryTimer = new Timer(() => this.onValid(false))
  private validUntil: Instant | null = null
  private readonly waiting = new Set<() => void>()
  private hasEnded = false
  private readonly firstLoad = Promise.withResolvers<void>()
  /** Resolves after the first load. */
  readonly loaded = this.firstLoad.promise

  constructor(store: StoreClient, time: NamesTime) {
    this.mirror = new Mirror(store, time, this)
    this.time = time
  }

  /** Whether {@link registry} matched the store less than {@link CACHE_MS} ago. */
  get isValid(): boolean {
    return this.validUntil !== null && this.time.clock.now() < this.validUntil
  }

  /**
   * Calls `listener` with the changed services after each revision that changed any.
   * @returns a function that removes the listener
   */
  listen(listener: Listener): () => void {
    this.listeners.add(listener)
    return () => void this.listeners.delete(listener)
  }

  /** Keeps the cache up to date until {@link end}. */
  run(): Promise<void> {
    return this.mirror.run()
  }

  /**
   * How long a request waits for changes. 0 if the cache is invalid, as after a long pause, so that it is renewed at
   * once.
   */
  get waitMs(): number {
    return this.isValid ? LONG_POLL_MS : 0
  }

  load(values: readonly KeyValue[], revision: bigint): void {
    const changed = this.registry.load(values, revision)
    this.onInstances(null)
    this.notifyWatchers(changed)
    this.firstLoad.resolve()
  }

  apply({ changes, revision }: ChangesOfRevision): void {
    const services = changes.map(({ now }) => this.registry.apply(now))
    this.registry.revision = revision
    this.onInstances(changes.map(({ now }) => now.key))
    this.notifyWatchers(new Set(services.filter(service => service !== null)))
  }

  async onReply(sentAt: Instant, hasChanged: boolean): Promise<void> {
    this.extend(sentAt)
    if (hasChanged) await this.keepAliveUntil(delay(this.time, BATCH_DELAY_MS))
  }

  private extend(sentAt: Instant): void {
    const wasValid = this.isValid
    this.validUntil = after(sentAt, milliseconds(CACHE_MS))
    if (!this.isValid) return
    this.time.timers.arm(this.expiryTimer, this.validUntil)
    if (!wasValid) this.onValid(true)
    for (const wake of this.waiting) wake()
  }

  private notifyWatchers(changed: ReadonlySet<string>): void {
    if (changed.size === 0) return
    for (const listener of [...this.listeners]) if (!this.hasEnded) callGuarded(() => listener(changed))
  }

  /** Waits up to `waitMs` for the cache to be valid and to include `revision`. @returns whether it does */
  async until(revision: bigint, waitMs: number): Promise<boolean> {
    const exists = (): boolean => this.isValid && this.registry.revision >= revision
    if (exists() || this.hasEnded) return exists()
    const there = new Promise<void>(resolve => {
      const done = (): void => {
        this.time.timers.cancel(timer)
        this.waiting.delete(check)
        resolve()
      }
      const check = (): void => {
        if (exists() || this.hasEnded) done()
      }
      const timer = new Timer(done)
      this.time.timers.arm(timer, after(this.time.clock.now(), milliseconds(waitMs)))
      this.waiting.add(check)
    })
    await this.keepAliveUntil(there)
    return exists()
  }

  /** Keeps the process alive until `wait` resolves. */
  private async keepAliveUntil(wait: Promise<void>): Promise<void> {
    const { keepalive } = this.time
    keepalive?.ref()
    await wait
    keepalive?.unref()
  }

  end(): void {
    this.hasEnded = true
    this.mirror.end()
    this.validUntil = null
    this.listeners.clear()
    this.onInstances = () => {}
    this.time.timers.cancel(this.expiryTimer)
    for (const wake of this.waiting) wake()
  }
}
