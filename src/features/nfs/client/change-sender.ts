/** Sends queued changes until the server has them. A change that the server refuses stays queued, and is tried again. */
import { backoff, pause } from '../../../stack/base/delay.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { isUnavailable, UnknownChange } from './failure.ts'
import type { QueuedChange, QueuedChanges } from './queued-changes.ts'

/** Pause between attempts, in ms. It grows while the server refuses. */
const RETRY_MS = 1_000
const RETRY_MAX_MS = 8_000

export interface ChangeTarget {
  /** @returns the version to use as the base of any newer change */
  send(path: string, change: QueuedChange): Promise<string | null>
  /** Called once for each refused version of a file. */
  onRefused(path: string, change: QueuedChange, error: StackError): void
}

export class ChangeSender {
  private readonly changes: QueuedChanges
  private readonly runtime: Runtime
  private readonly target: ChangeTarget
  private readonly refused = new WeakSet<QueuedChange>()
  /** Callers of {@link synced}. */
  private readonly waiters: { resolve(): void; reject(error: unknown): void }[] = []
  /** Ends the pause between two rounds. */
  private pause = new AbortController()
  private isRunning = false
  private isClosed = false

  constructor(changes: QueuedChanges, runtime: Runtime, target: ChangeTarget) {
    this.changes = changes
    this.runtime = runtime
    this.target = target
  }

  /** True if a write must queue behind earlier changes. A refused change delays only writes to the same file. */
  mustQueue(path: string): boolean {
    const { changes, refused } = this
    return changes.get(path) !== undefined || changes.paths.some(each => !refused.has(changes.get(each)!))
  }

  /** Starts a round at once, or after the current one. */
  wake(): void {
    this.pause.abort()
    if (!this.isRunning) void this.run()
  }

  /** @throws the server's refusal, once all other changes are sent */
  synced(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.waiters.push({ resolve, reject })
      this.wake()
    })
  }

  close(): void {
    this.isClosed = true
    this.pause.abort()
    for (const { resolve } of this.waiters.splice(0)) resolve()
  }

  private async run(): Promise<void> {
    this.isRunning = true
    for (let refusals = 0; !this.isClosed && this.changes.paths.length > 0;) {
      this.pause = new AbortController()
      const { signal } = this.pause
      // Only these callers get a refusal: a later one may have removed its cause meanwhile.
      const waiterCount = this.waiters.length
      const end = await this.round()
      if (end === 'away') await pause(this.runtime, RETRY_MS)
      else if (end !== 'sent') {
        for (const { reject } of this.waiters.splice(0, waiterCount)) reject(end.refusal)
        if (!signal.aborted) await pause(this.runtime, backoff(RETRY_MS, RETRY_MAX_MS, refusals++), signal)
      }
    }
    this.isRunning = false
    for (const { resolve } of this.waiters.splice(0)) resolve()
  }

  /** Tries each change once. */
  private async round(): Promise<'sent' | 'away' | { readonly refusal: unknown }> {
    const { changes, refused, target } = this
    let first: { readonly refusal: unknown } | null = null
    for (const path of changes.paths) {
      const change = changes.get(path)!
      try {
        await changes.markSent(path, change, await target.send(path, change))
      } catch (error) {
        if (this.isClosed || isUnavailable(error) || error instanceof UnknownChange) return 'away'
        first ??= { refusal: error }
        if (!refused.has(change)) target.onRefused(path, change, error as StackError)
        refused.add(change)
      }
    }
    return first ?? 'sent'
  }
}
