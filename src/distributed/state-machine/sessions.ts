/**
 * Makes each call run once (Ongaro, "Consensus: Bridging Theory and Practice", §6.3). A session keeps the replies that
 * its client still waits for. Sessions are part of the replicated state, so only the log decides when one ends.
 */
import { StackError } from '../../stack/base/errors.ts'
import { EXPIRED, refusalReply } from './calls.ts'
import { CACHED_REPLY_BYTES_MAX, OPEN_CALLS_MAX, SESSION_IDLE_MS, SESSIONS_MAX } from './limits.ts'

export interface MachineSession {
  readonly id: number
  usedMs: number
  /** The lowest number that the client still waits for. */
  firstOpen: number
  /** The highest number that has run. A lower one that has not was given up, and must not overtake it. */
  lastNumber: number
  /** The replies that are kept, and their calls' numbers, which rise. */
  replies: Uint8Array[]
  numbers: number[]
}

export type SavedSessions = readonly (Omit<MachineSession, 'replies' | 'numbers'> & {
  readonly replies: Map<number, Uint8Array>
})[]

/** The memory that a kept reply needs besides its bytes. */
const REPLY_OVERHEAD_BYTES = 128

const replyCost = (reply: Uint8Array): number => reply.length + REPLY_OVERHEAD_BYTES

export class Sessions {
  /** The session that was idle longest comes first. */
  private readonly byId = new Map<number, MachineSession>()
  private cachedBytes = 0
  private nowMs = 0

  get count(): number {
    return this.byId.size
  }

  /** Sets the log's time, and ends the sessions that have been idle too long. */
  advance(nowMs: number): void {
    if (nowMs === this.nowMs) return
    this.nowMs = nowMs
    for (const { id, usedMs } of this.byId.values()) {
      if (nowMs - usedMs < SESSION_IDLE_MS) return
      this.close(id)
    }
  }

  open(id: number): void {
    if (this.byId.has(id)) return
    if (this.byId.size >= SESSIONS_MAX) this.close(this.byId.keys().next().value!)
    this.byId.set(id, { id, usedMs: this.nowMs, firstOpen: 0, lastNumber: 0, replies: [], numbers: [] })
  }

  close(id: number): void {
    const session = this.byId.get(id)
    if (session !== undefined) this.dropBelow(session, Number.POSITIVE_INFINITY)
    this.byId.delete(id)
  }

  private dropBelow(session: MachineSession, number: number): void {
    const { replies, numbers } = session
    let count = 0
    while (count < numbers.length && numbers[count]! < number)
      this.cachedBytes -= replyCost(replies[count++]!)
    if (count === 0) return
    session.replies = replies.slice(count)
    session.numbers = numbers.slice(count)
  }

  /** Marks a session as used, and drops the replies below `firstOpen`. @returns null if the session has ended */
  resume(id: number, firstOpen: number): MachineSession | null {
    const session = this.byId.get(id)
    if (session === undefined) return null
    session.usedMs = this.nowMs
    this.byId.delete(id)
    this.byId.set(id, session)
    this.dropBelow(session, firstOpen)
    session.firstOpen = Math.max(session.firstOpen, firstOpen)
    return session
  }

  /** @returns null if the call is new, and must run */
  replyTo(session: MachineSession, number: number): Uint8Array | null {
    if (number < session.firstOpen) return EXPIRED
    if (number <= session.lastNumber) return session.replies[session.numbers.indexOf(number)] ?? EXPIRED
    if (number - session.firstOpen < OPEN_CALLS_MAX) return null
    return refusalReply(
      new StackError(
        'ERR_BUSY',
        `a client may be ${OPEN_CALLS_MAX} calls ahead of its oldest open call at most`,
      ),
    )
  }

  /** Makes room by ending idle sessions. If that is not enough, a retry learns only that the outcome is unknown. */
  cacheReply(session: MachineSession, number: number, reply: Uint8Array): void {
    const limitBytes = CACHED_REPLY_BYTES_MAX - replyCost(reply)
    if (this.cachedBytes > limitBytes)
      for (const other of this.byId.values()) {
        if (other !== session && other.replies.length > 0) this.close(other.id)
        if (this.cachedBytes <= limitBytes) break
      }
    const cached = this.cachedBytes > limitBytes ? EXPIRED : reply
    session.replies.push(cached)
    session.numbers.push(number)
    session.lastNumber = number
    this.cachedBytes += replyCost(cached)
  }

  save(): SavedSessions {
    return Array.from(this.byId.values(), ({ replies, numbers, ...rest }) => ({
      ...rest,
      replies: new Map(replies.map((reply, at) => [numbers[at]!, reply])),
    }))
  }

  restore(saved: SavedSessions, nowMs: number): void {
    this.nowMs = nowMs
    for (const { id, usedMs, firstOpen, lastNumber, replies } of saved) {
      const numbers = [...replies.keys()]
      this.byId.set(id, { id, usedMs, firstOpen, lastNumber, replies: [...replies.values()], numbers })
      for (const reply of replies.values()) this.cachedBytes += replyCost(reply)
    }
  }
}
