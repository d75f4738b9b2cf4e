/**
 * The server side of an at-most-once session: which of one client's calls ran, and their replies.
 *
 * The client's xids increase, and each call carries its oldest xid that is neither answered nor abandoned. That xid
 * starts a window of {@link SessionLimits.windowCalls} numbers. Every call seen in the window has a record; calls
 * outside it never run. So records are never evicted: memory is bounded by the window and by the byte limit on replies.
 *
 * Pure: decides what to do with a call, and never runs one.
 */
import { assert } from '../../../stack/base/errors.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { type CachedState, type CallRecord, freeReply, type ReplyBudget, replyBytes } from './cached-reply.ts'
import { type SavedCall, savedReply } from './saved-sessions.ts'
import { seqAdd, seqDiff, seqGeq, seqGt, seqLt } from './seq32.ts'

/** The action to take for a call. */
export type CallVerdict =
  /** A new call: run it, and report to the session how it ended. */
  | 'run'
  /** The original is still in progress: drop the duplicate. */
  | 'in-progress'
  /** The call already ran: resend the cached reply. */
  | 'answered'
  /** The call already ran, but its reply was too large to cache: drop the duplicate. */
  | 'unkept'
  /** A new call, but no more replies can be cached: refuse it. It is recorded as refused. */
  | 'full'
  /** The call was refused before: refuse it again. */
  | 'shed'
  /** The client has its reply or gave up: drop the call. */
  | 'stale'
  /** The xid belongs to a different call: drop this one. */
  | 'changed'
  /** The xid is beyond the window, where our clients never send: drop the call. */
  | 'beyond'

export interface SessionLimits {
  /** How far a call's xid may be ahead of the client's oldest outstanding xid. */
  readonly windowCalls: number
  /** Most bytes that the replies of one session may hold. */
  readonly maxReplyBytes: number
}

/** One call of a session. */
export class SessionRecord implements CallRecord {
  readonly session: RpcSession
  readonly xid: number
  readonly checksum: number
  state: CachedState
  reply: Mblk | null = null
  replyBytes = 0
  /** The server's handle for the call while it is `running`; opaque to the session. */
  holder: unknown = null

  constructor(session: RpcSession, xid: number, checksum: number, state: CachedState) {
    this.session = session
    this.xid = xid
    this.checksum = checksum
    this.state = state
  }
}

export class RpcSession {
  readonly id: number
  /** Identifies the client, and its request for this session. */
  readonly clientId: string
  readonly boot: number
  /** Number of queued or running calls. */
  running = 0
  /** Bytes that its kept replies hold. */
  replyBytes = 0
  /** When the session was last used, in µs. */
  usedAt: number
  /** Whether the session has ever received a call. */
  isUsed = false
  /** The record that the last verdict was about. */
  record: SessionRecord | null = null
  /** Called for each call in progress that its client abandons. */
  onAbandoned: ((record: SessionRecord) => void) | null = null
  private readonly limits: SessionLimits
  private readonly budget: ReplyBudget
  private readonly records = new Map<number, SessionRecord>()
  private oldest = 0

  constructor(
    id: number,
    clientId: string,
    boot: number,
    limits: SessionLimits,
    budget: ReplyBudget,
    now: number,
  ) {
    this.id = id
    this.clientId = clientId
    this.boot = boot
    this.limits = limits
    this.budget = budget
    this.usedAt = now
  }

  /** Number of recorded calls. */
  get size(): number {
    return this.records.size
  }

  /**
   * Decides what to do with an incoming call.
   * @param xid - the call's number, an int32
   * @param oldest - the oldest xid that the client says it still waits for
   * @param checksum - checksum of the request; the same xid with another checksum is not a duplicate
   * @returns the verdict; {@link record} is then the call's record, or null if it has none
   */
  begin(xid: number, oldest: number, checksum: number): CallVerdict {
    this.record = null
    // Do not trust `oldest` from a call that is outside its own window.
    if (seqLt(xid, oldest)) return 'stale'
    if (seqDiff(xid, oldest) >= this.limits.windowCalls) return 'beyond'
    this.advance(oldest)
    if (seqLt(xid, this.oldest)) return 'stale'
    const known = this.records.get(xid)
    if (known !== undefined) {
      this.record = known
      if (known.checksum !== checksum) return 'changed'
      return known.state === 'running' ? 'in-progress' : known.state
    }
    const isFull = !this.canCacheReply
    const record = new SessionRecord(this, xid, checksum, isFull ? 'shed' : 'running')
    this.records.set(xid, record)
    this.record = record
    if (isFull) return 'full'
    this.running++
    return 'run'
  }

  /**
   * Records that a call has run.
   * @param reply - consumed; the reply for duplicates, or null if there is none to keep
   */
  answered(record: SessionRecord, reply: Mblk | null): void {
    this.endCall(record)
    const bytes = reply === null ? 0 : replyBytes(reply)
    const fits = this.canCacheReply && this.budget.fits(this.replyBytes, bytes)
    if (reply === null || !fits || !this.holds(record)) {
      freeReply(reply)
      record.state = 'unkept'
      return
    }
    record.state = 'answered'
    record.reply = reply
    record.replyBytes = bytes
    this.replyBytes += bytes
    this.budget.bytes += bytes
  }

  /** Records that an admitted call was refused: its caller gets the refusal, and it will never run. */
  refused(record: SessionRecord): void {
    this.endCall(record)
    record.state = 'shed'
  }

  /** Forgets an admitted call that did not run and got no reply: it may be sent again. */
  discard(record: SessionRecord): void {
    this.endCall(record)
    if (this.holds(record)) this.records.delete(record.xid)
  }

  /**
   * The client's oldest call, and all calls that it may resend. A call that is still running is saved without a reply.
   */
  save(): { readonly oldest: number | null; readonly calls: SavedCall[] } {
    const calls = [...this.records.values()].map(({ xid, checksum, state, reply }) => ({
      xid,
      checksum,
      ran: state !== 'shed',
      reply: reply === null ? null : savedReply(reply),
    }))
    return { oldest: this.isUsed ? this.oldest : null, calls }
  }

  /**
   * Restores the result of {@link save}.
   * @param replyOf - returns a call's reply, or null if it has none. The returned reply is consumed
   */
  restore(
    oldest: number | null,
    calls: readonly SavedCall[],
    replyOf: (call: SavedCall) => Mblk | null,
  ): void {
    this.isUsed = oldest !== null
    this.oldest = oldest ?? 0
    for (const call of calls) {
      const record = new SessionRecord(this, call.xid, call.checksum, call.ran ? 'running' : 'shed')
      this.records.set(call.xid, record)
      if (!call.ran) continue
      this.running++
      this.answered(record, replyOf(call))
    }
  }

  /** Frees all records and cached replies. */
  close(): void {
    for (const record of this.records.values()) this.drop(record)
    this.records.clear()
  }

  /** Whether there is room for one more reply. */
  private get canCacheReply(): boolean {
    const { replyBytes, budget } = this
    return replyBytes < this.limits.maxReplyBytes && (!budget.isExhausted || replyBytes < budget.shareBytes)
  }

  private endCall(record: SessionRecord): void {
    assert(record.state === 'running', 'a call ends once')
    record.holder = null
    this.running--
  }

  private holds(record: SessionRecord): boolean {
    return this.records.get(record.xid) === record
  }

  /** Drops the records of calls before `oldest`: the client has their replies or gave up. */
  private advance(oldest: number): void {
    if (!this.isUsed) {
      this.isUsed = true
      this.oldest = oldest
      return
    }
    if (!seqGt(oldest, this.oldest)) return
    const { records } = this
    if (seqDiff(oldest, this.oldest) <= 2 * records.size) {
      for (let xid = this.oldest; seqLt(xid, oldest); xid = seqAdd(xid, 1)) this.dropAt(xid)
    } else {
      for (const xid of records.keys()) if (!seqGeq(xid, oldest)) this.dropAt(xid)
    }
    this.oldest = oldest
  }

  private dropAt(xid: number): void {
    const record = this.records.get(xid)
    if (record === undefined) return
    this.records.delete(xid)
    this.drop(record)
  }

  private drop(record: SessionRecord): void {
    if (record.state === 'running') return this.onAbandoned?.(record)
    freeReply(record.reply)
    record.reply = null
    this.replyBytes -= record.replyBytes
    this.budget.bytes -= record.replyBytes
    record.replyBytes = 0
  }
}
