/**
 * The sessions of a server: bounded in number, each with an unguessable handle, and expired after being idle for a
 * while.
 */
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { AUTH_NONE, AUTH_SYS, readSysAuth } from '../auth.ts'
import type { RpcPrincipal } from '../principal.ts'
import {
  readSessionHandle,
  readSessionRequest,
  type SessionHandle,
  type SessionRequest,
  sessionRequest,
  writeSessionHandle,
} from '../session-wire.ts'
import type { ReplyBudget } from './cached-reply.ts'
import type { SavedCall, SavedSession } from './saved-sessions.ts'
import { RpcSession, type SessionLimits, type SessionRecord } from './session.ts'

interface SessionTableOptions extends SessionLimits {
  readonly maxSessions: number
  /** Idle time after which a session may expire, in µs. */
  readonly idleUs: number
  /** Returns 32 unpredictable bits, as an int32. */
  readonly secretWord: () => number
}

/** A session and the principal it acts for. */
export interface OpenSession {
  readonly session: RpcSession
  readonly request: SessionRequest
  readonly principal: RpcPrincipal
  /** Body of the session's AUTH_SHORT credentials. */
  readonly handle: Uint8Array
  readonly secret: Int32Array
  /** Key in the table of clients. */
  readonly key: string
  /** The identity that may use the session (`ownerOf`). Null after a restore, until the holder of its secret calls. */
  owner: string | null
}

const SECRET_WORDS = 4
/** When the table is full, a session may be evicted after the idle timeout divided by this. */
const IDLE_DIVISOR = 4
/** Like `IDLE_DIVISOR`, for a session with no calls yet: 10 s of the default 5 minutes, as its first call is due soon. */
const UNUSED_DIVISOR = 30

export class SessionTable {
  /** Called for each call in progress that its client abandoned. */
  onAbandoned: ((record: SessionRecord) => void) | null = null
  /** Number of sessions that expired because they were idle. */
  expired = 0
  private readonly options: SessionTableOptions
  private readonly budget: ReplyBudget
  private bootHigh: number
  private bootLow: number
  /** Open sessions by number, ordered by last {@link touch}. */
  private readonly open = new Map<number, OpenSession>()
  private readonly byClient = new Map<string, OpenSession>()
  private lastId: number

  /** @param budget - memory budget for the replies of all sessions */
  constructor(options: SessionTableOptions, budget: ReplyBudget) {
    this.options = options
    this.budget = budget
    this.bootHigh = options.secretWord() >>> 0
    this.bootLow = options.secretWord() >>> 0
    this.lastId = options.secretWord()
  }

  get size(): number {
    return this.open.size
  }

  /**
   * Handles a session request. A repeated request gets the same session.
   * @param now - microseconds
   * @returns null if the table is full and all sessions are in use
   */
  request(request: SessionRequest, now: number, owner = ''): OpenSession | null {
    const known = this.byClient.get(keyOf(request, owner))
    if (known !== undefined) {
      if ((known.owner ??= owner) !== owner) return null
      this.touch(known, now)
      return known
    }
    if (this.open.size >= this.options.maxSessions && !this.makeRoom(now)) return null
    const entry = this.createSession(request, now, owner)
    this.add(entry)
    return entry
  }

  /**
   * @param body - body of the AUTH_SHORT credentials
   * @returns null if the session is unknown or has expired; the reply is then AUTH_REJECTEDCRED
   */
  find(body: Uint8Array, now: number, owner = ''): OpenSession | null {
    const handle = readSessionHandle(body)
    if (handle === null || handle.serverBootHigh !== this.bootHigh) return null
    if (handle.serverBootLow !== this.bootLow) return null
    const known = this.open.get(handle.session | 0)
    if (known === undefined || !secretsEqual(known.secret, handle.secret)) return null
    if ((known.owner ??= owner) !== owner) return null
    this.touch(known, now)
    return known
  }

  /**
   * Removes sessions that were idle for the configured time.
   * @returns when to check again, in microseconds; null if never
   */
  expire(now: number): number | null {
    for (const entry of this.open.values()) {
      const due = entry.session.usedAt + this.options.idleUs
      if (due > now) return due
      if (entry.session.running > 0) this.touch(entry, now)
      else this.drop(entry)
    }
    return null
  }

  /** Saves the sessions for the server that takes over these clients. */
  save(): SavedSession[] {
    return [...this.open.values()].map(({ session, request, handle }) => ({
      request: sessionRequest(request).body,
      handle,
      ...session.save(),
    }))
  }

  /**
   * Restores an earlier server's sessions. Call it before any other session exists.
   * @param replyOf - see `Session.restore`
   */
  restore(saved: readonly SavedSession[], now: number, replyOf: (call: SavedCall) => Mblk | null): void {
    for (const { request: body, handle, oldest, calls } of saved.slice(0, this.options.maxSessions)) {
      const sys = readSysAuth(body)
      const request = sys === null ? null : readSessionRequest(sys)
      const known = readSessionHandle(handle)
      if (request === null || known === null) continue
      this.bootHigh = known.serverBootHigh
      this.bootLow = known.serverBootLow
      const entry = this.createEntry(known.session | 0, request, handle, known.secret, now, null)
      entry.session.restore(oldest, calls, replyOf)
      this.add(entry)
    }
  }

  close(): void {
    for (const { session } of this.open.values()) session.close()
    this.open.clear()
    this.byClient.clear()
  }

  private createSession(request: SessionRequest, now: number, owner: string): OpenSession {
    const { windowCalls, secretWord } = this.options
    // Skip ids in use by sessions taken over from an earlier server.
    do this.lastId = (this.lastId + 1) | 0
    while (this.open.has(this.lastId))
    const secret = Int32Array.from({ length: SECRET_WORDS }, () => secretWord())
    const handle: SessionHandle = {
      serverBootHigh: this.bootHigh,
      serverBootLow: this.bootLow,
      session: this.lastId >>> 0,
      windowCalls,
      secret,
    }
    return this.createEntry(this.lastId, request, writeSessionHandle(handle), secret, now, owner)
  }

  private createEntry(
    id: number,
    request: SessionRequest,
    handle: Uint8Array,
    secret: Int32Array,
    now: number,
    owner: string | null,
  ): OpenSession {
    const session = new RpcSession(id, request.clientId, request.boot, this.options, this.budget, now)
    session.onAbandoned = record => this.onAbandoned?.(record)
    const { credentials } = request
    const principal = { flavor: credentials === null ? AUTH_NONE : AUTH_SYS, sys: credentials }
    return { session, request, principal, handle, secret, key: keyOf(request, owner ?? ''), owner }
  }

  private add(entry: OpenSession): void {
    this.open.set(entry.session.id, entry)
    this.byClient.set(entry.key, entry)
  }

  /** Marks a session as used. The table's order is only approximate, to within an eighth of the idle timeout. */
  private touch(entry: OpenSession, now: number): void {
    const { session } = entry
    if (now - session.usedAt < this.options.idleUs / 8) return
    session.usedAt = now
    this.open.delete(session.id)
    this.open.set(session.id, entry)
  }

  /**
   * Makes room by evicting a session that was idle for a fraction of the idle timeout; a live client then requests a
   * new one. Sessions that never had a call go first, and sooner, so a flood of session requests evicts its own
   * sessions.
   */
  private makeRoom(now: number): boolean {
    this.expire(now)
    if (this.open.size < this.options.maxSessions) return true
    const { idleUs } = this.options
    let idle: OpenSession | null = null
    for (const entry of this.open.values()) {
      const { session } = entry
      const idleFor = now - session.usedAt
      if (!session.isUsed && idleFor >= idleUs / UNUSED_DIVISOR) {
        this.drop(entry)
        return true
      }
      if (session.running > 0 || idleFor < idleUs / IDLE_DIVISOR) continue
      if (idle === null || session.usedAt < idle.session.usedAt) idle = entry
    }
    if (idle === null) return false
    this.drop(idle)
    return true
  }

  private drop(entry: OpenSession): void {
    this.open.delete(entry.session.id)
    this.byClient.delete(entry.key)
    entry.session.close()
    this.expired++
  }
}

function keyOf(request: SessionRequest, owner: string): string {
  return `${request.clientId}:${request.boot}:${owner}`
}

/** Compares two secrets in constant time. */
function secretsEqual(a: Int32Array, b: Int32Array): boolean {
  let difference = 0
  for (let i = 0; i < SECRET_WORDS; i++) difference |= a[i]! ^ b[i]!
  return difference === 0
}
