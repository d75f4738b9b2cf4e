/**
 * Tracks which client holds which file, so that no file changes before its holder is notified (Gray and Cheriton,
 * 1989). Every method takes the time; an operation that has to wait is retried after {@link CacheLeaseTable.onChange}.
 */
import type { Instant } from '../../../../stack/base/time.ts'
import type { Handle, RecallReply } from './cache-types.ts'
import { FILES } from './cache-types.ts'

const SESSIONS_MAX = 1_024
const HOLDS_MAX = 8_192

export interface CacheSession {
  endsAt: Instant
  readonly holds: Map<string, Handle>
  /** Leased files that other clients are waiting to change. */
  readonly contended: Set<string>
  /** The last recall sent to the client, repeated until the client returns those leases. */
  lastRecall: { readonly number: number; readonly keys: readonly string[] }
  /** Wakes the listening call. */
  wake: () => void
  /** Counts the client's calls that wait for recalls. A new one means that the previous one's connection is gone. */
  listeners: number
}

export class CacheLeaseTable {
  /** Called when leases have ended. */
  onChange: () => void = () => {}
  private readonly sessions = new Map<string, CacheSession>()
  private readonly holders = new Map<string, Set<CacheSession>>()
  private readonly changing = new Map<string, number>()

  get isUsed(): boolean {
    return this.sessions.size > 0
  }

  /** Earliest time at which a session expires unless renewed; null if there is none. */
  get nextExpiry(): Instant | null {
    let first: Instant | null = null
    for (const { endsAt } of this.sessions.values()) if (first === null || endsAt < first) first = endsAt
    return first
  }

  /** @returns whether there was room */
  begin(id: string, endsAt: Instant): boolean {
    if (this.sessions.size >= SESSIONS_MAX) return false
    const lastRecall = { number: 0, keys: [] }
    const noListener = { wake: () => {}, listeners: 0 }
    this.sessions.set(id, {
      endsAt,
      holds: new Map(),
      contended: new Set(),
      lastRecall,
      ...noListener,
    })
    return true
  }

  find(id: string): CacheSession | null {
    return this.sessions.get(id) ?? null
  }

  /** @param key - identifies the file; the same for all its handles */
  hold(session: CacheSession, key: string, handle: Handle): boolean {
    if (this.changing.has(key) || session.contended.has(key) || session.lastRecall.keys.includes(key))
      return false
    if (!session.holds.has(key) && session.holds.size >= HOLDS_MAX) return false
    session.holds.set(key, handle)
    let holders = this.holders.get(key)
    if (holders === undefined) {
      holders = new Set()
      this.holders.set(key, holders)
    }
    holders.add(session)
    return true
  }

  ids(): Iterable<string> {
    return this.sessions.keys()
  }

  /** Releases the leases of the last recall, once the client has dropped those files. */
  releaseRecalled(session: CacheSession): void {
    const { keys, number } = session.lastRecall
    session.lastRecall = { number, keys: [] }
    for (const key of keys) this.release(session, key)
  }

  /** Builds a recall: the leased files that other clients want to change, or the last recall again if that was lost. */
  buildRecall(session: CacheSession, isNext: boolean): RecallReply {
    if (isNext) {
      const keys = [...session.contended].slice(0, FILES)
      session.lastRecall = { number: session.lastRecall.number + 1, keys }
      for (const key of keys) session.contended.delete(key)
    }
    const { number, keys } = session.lastRecall
    return { isKnown: true, number, files: keys.flatMap(key => session.holds.get(key) ?? []) }
  }

  private release(session: CacheSession, key: string): void {
    session.holds.delete(key)
    session.contended.delete(key)
    const holders = this.holders.get(key)
    holders?.delete(session)
    if (holders?.size === 0) this.holders.delete(key)
    this.onChange()
  }

  end(id: string): void {
    const session = this.sessions.get(id)
    if (session === undefined) return
    this.sessions.delete(id)
    for (const key of [...session.holds.keys()]) this.release(session, key)
    session.wake()
  }

  expireSessions(now: Instant): void {
    for (const [id, { endsAt }] of this.sessions) if (endsAt <= now) this.end(id)
  }

  /** A change of these files begins: no lease on them is granted until {@link endChange}. */
  beginChange(keys: readonly string[]): void {
    for (const key of keys) this.changing.set(key, (this.changing.get(key) ?? 0) + 1)
  }

  endChange(keys: readonly string[]): void {
    for (const key of keys) {
      const count = this.changing.get(key)! - 1
      if (count === 0) this.changing.delete(key)
      else this.changing.set(key, count)
    }
  }

  /**
   * Recalls the leases on files, even from the client that changes them.
   * @returns whether none of them is held any more
   */
  isFree(keys: readonly string[]): boolean {
    let isFree = true
    for (const key of keys)
      for (const session of this.holders.get(key) ?? []) {
        isFree = false
        if (session.lastRecall.keys.includes(key)) continue
        session.contended.add(key)
        session.wake()
      }
    return isFree
  }
}
