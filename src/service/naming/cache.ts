/**
 * Caches all names from the store. Each answer of the store is a lease on this cache: for that long after the request,
 * the cache is no older than the lease. A client that cannot reach the store knows by its own clock when the lease is
 * over.
 */
import { after, type Instant, milliseconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import { pause } from '../../cluster/again.ts'
import type { StoreClient } from '../../store/client/client.ts'
import type { LeaseTime } from '../../store/lease/lease.ts'
import { prefixEnd } from '../../store/protocol/bytes.ts'
import { StoreRefusal } from '../../store/protocol/refusal.ts'
import type { Keepalive } from '../../streams/runtime.ts'
import { Book, PREFIX } from './book.ts'

/** How long an answer keeps the cache valid. */
export const CACHE_MS = 10_000
/** The store is asked for changes again after this time, if there was none. */
const ASK_MS = 3_000
/** Between two attempts to reach the store. */
const RETRY_MS = 200
/**
 * Delay in ms after a change before the next request: the store notifies the other clients meanwhile, and further
 * changes arrive together.
 */
const GATHER_MS = 5

/** For a node this is its `runtime`, whose timers alone do not keep a program running. */
export interface NamesTime extends LeaseTime {
  readonly keepalive?: Keepalive | null
}

type Listener = (changed: ReadonlySet<string>) => void

export class NameCache {
  readonly book = new Book()
  /** Told when it stops being valid, and when it is valid again. */
  onValid: (isValid: boolean) => void = () => {}
  /** Told the keys of instances after each revision that changed some; null: all was read anew. */
  onInstances: (keys: readonly string[] | null) => void = () => {}
  private readonly store: StoreClient
  private readonly time: NamesTime
  private readonly listeners = new Set<Listener>()
  private readonly lapse = new Timer(() => this.onValid(false))
  private validUntil: Instant | null = null
  /** From where changes come next; null: all is read first. */
  private next: { readonly since: bigint; readonly skip: number } | null = null
  /** Changes so far of a revision that arrives in parts. */
  private changed = new Set<string>()
  private changedKeys: string[] = []
  private readonly waiting = new Set<() => void>()
  private isOver = false
  private know: () => void = () => {}
  /** Resolves when it was read once. */
  readonly known = new Promise<void>(resolve => {
    this.know = resolve
  })

  constructor(store: StoreClient, time: NamesTime) {
    this.store = store
    this.time = time
  }

  /** Whether {@link book} matched the store less than {@link CACHE_MS} ago. */
  get isValid(): boolean {
    return this.validUntil !== null && this.time.clock.now() < this.validUntil
  }

  /** Calls back after each revision that changed something, with the services. @returns ends that */
  listen(listener: Listener): () => void {
    this.listeners.add(listener)
    return () => void this.listeners.delete(listener)
  }

  /** Until {@link end}. */
  async run(): Promise<void> {
    while (!this.isOver)
      try {
        const askedAt = this.time.clock.now()
        const hasChanged = this.next === null ? await this.read() : await this.ask(this.next)
        this.extend(askedAt)
        if (hasChanged && !this.isOver) await this.held(pause(this.time, GATHER_MS))
      } catch (error) {
        // The store has discarded the changes since then: read everything again.
        if (error instanceof StoreRefusal && error.reason === 'compacted') this.next = null
        if (!this.isOver) await pause(this.time, RETRY_MS)
      }
  }

  /** @returns whether the store may be notifying other clients at the same time */
  private async read(): Promise<boolean> {
    const { revision, range } = await this.store.look({ key: PREFIX, end: prefixEnd(PREFIX) })
    this.next = { since: revision + 1n, skip: 0 }
    const changed = this.book.load(range.values, revision)
    this.changedKeys = []
    this.onInstances(null)
    this.notifyWatchers(changed)
    this.know()
    return false
  }

  private async ask(from: { readonly since: bigint; readonly skip: number }): Promise<boolean> {
    // A program that was stopped for long does not wait for a change to learn that there was none.
    const waitMs = this.isValid ? ASK_MS : 0
    const reply = await this.store.api.changes({ key: PREFIX, end: prefixEnd(PREFIX), ...from, waitMs })
    if (!reply.isTold) throw new StoreRefusal(reply.refusal)
    const { revisions, next, skip } = reply.told
    for (const { changes, more, revision } of revisions) {
      for (const { now } of changes) {
        const service = this.book.apply(now)
        if (service === null) continue
        this.changed.add(service)
        this.changedKeys.push(now.key)
      }
      if (more) continue
      this.book.revision = revision
      const { changed, changedKeys } = this
      this.changed = new Set()
      this.changedKeys = []
      this.onInstances(changedKeys)
      this.notifyWatchers(changed)
    }
    this.next = { since: next, skip }
    return revisions.length > 0 && skip === 0
  }

  private extend(askedAt: Instant): void {
    if (this.isOver) return
    const wasValid = this.isValid
    this.validUntil = after(askedAt, milliseconds(CACHE_MS))
    if (!this.isValid) return
    this.time.timers.arm(this.lapse, this.validUntil)
    if (!wasValid) this.onValid(true)
    for (const wake of this.waiting) wake()
  }

  private notifyWatchers(changed: ReadonlySet<string>): void {
    if (changed.size === 0) return
    for (const listener of [...this.listeners])
      try {
        if (!this.isOver) listener(changed)
      } catch (error) {
        // The error is the program's own and cannot be handled here; rethrow it later, so that the other listeners
        // still run.
        queueMicrotask(() => {
          throw error
        })
      }
  }

  /** @returns whether it is valid and knows that revision: as soon as it does, or after that time */
  async until(revision: bigint, waitMs: number): Promise<boolean> {
    const isThere = (): boolean => this.isValid && this.book.revision >= revision
    if (isThere() || this.isOver) return isThere()
    const there = new Promise<void>(resolve => {
      const done = (): void => {
        this.time.timers.cancel(timer)
        this.waiting.delete(look)
        resolve()
      }
      const look = (): void => {
        if (isThere() || this.isOver) done()
      }
      const timer = new Timer(done)
      this.time.timers.arm(timer, after(this.time.clock.now(), milliseconds(waitMs)))
      this.waiting.add(look)
    })
    await this.held(there)
    return isThere()
  }

  /** The program goes on for this. */
  private async held(wait: Promise<void>): Promise<void> {
    const { keepalive } = this.time
    keepalive?.ref()
    await wait
    keepalive?.unref()
  }

  end(): void {
    this.isOver = true
    this.validUntil = null
    this.listeners.clear()
    this.onInstances = () => {}
    this.time.timers.cancel(this.lapse)
    for (const wake of this.waiting) wake()
  }
}
