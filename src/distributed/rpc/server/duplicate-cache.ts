/**
 * At-most-once without a session: the classic duplicate request cache of a UDP server (Juszczak 1989), for callers
 * identified only by their source address. A call's key is its peer, xid, program, version, procedure and checksum.
 *
 * Replies are kept for a limited time. A full cache never evicts a call that could then run again. If a peer's xids
 * increase, all its calls up to some xid can be evicted, because calls that old are dropped from then on. For any other
 * peer, new calls are dropped instead, and the peer retries.
 *
 * Pure: takes the time as input and returns what to do.
 */
import { assert } from '../../../stack/base/errors.ts'
import { HEADER_BLOCK_BYTES } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { type CachedState, type CallRecord, freeReply, type ReplyBudget, replyBytes } from './cached-reply.ts'
import { seqDiff } from './seq32.ts'
import type { CallVerdict } from './session.ts'

interface DuplicateCacheLimits {
  /** Maximum number of cached calls. */
  readonly maxCalls: number
  /** How long after its reply a call may still be retransmitted, in µs. */
  readonly retentionUs: number
}

export class CachedCall implements CallRecord {
  readonly peer: CachedPeer
  readonly xid: number
  readonly key: string
  state: CachedState = 'running'
  reply: Mblk | null = null
  replyBytes = 0
  /** When the finished call may be evicted, in µs. */
  dueAt = 0
  /** The server's handle for the call while it is `running`; opaque to the cache. */
  holder: unknown = null
  /** Connection on which the call arrived; null for a datagram. Managed by the server. */
  origin: unknown = null

  constructor(peer: CachedPeer, xid: number, key: string) {
    this.peer = peer
    this.xid = xid
    this.key = key
  }
}

/** A caller, identified by address and port, and how it numbers its calls. */
class CachedPeer {
  readonly name: string
  calls = 0
  /** This peer's ended calls, in the order in which they ended. */
  readonly ended = new Set<CachedCall>()
  readonly order = new XidOrder()
  /** Lower edge of the window: calls at or below it are dropped until {@link floorUntil}. */
  floor = 0
  hasFloor = false
  floorUntil = 0

  constructor(name: string) {
    this.name = name
  }
}

/** How far xids may be reordered and still count as increasing. */
const REORDER_CALLS = 64
/** How far the next xid may jump ahead. */
const STEP_CALLS = 4_096
/** Number of in-order calls after which a peer's xids count as increasing. */
const IN_ORDER_CALLS = 8

/**
 * Detects whether a peer's xids increase, possibly byte-swapped (libtirpc increments the word as it is stored in
 * memory).
 */
export class XidOrder {
  private kind: 'unknown' | 'known' | 'none' = 'unknown'
  private isSwapped = false
  private first = 0
  private highest = 0
  private increases = 0

  get isIncreasing(): boolean {
    return this.kind === 'known' && this.increases >= IN_ORDER_CALLS
  }

  /** Returns an xid's position in the peer's sequence, undoing any byte swap. */
  positionOf(xid: number): number {
    return this.isSwapped ? swap32(xid) : xid
  }

  /** Records the xid of a new call. */
  observe(xid: number): void {
    if (this.kind === 'none') return
    if (this.kind === 'unknown') return this.detectOrder(xid)
    const step = seqDiff(this.positionOf(xid), this.highest)
    if (step < -REORDER_CALLS || step > STEP_CALLS) {
      this.kind = 'none'
      return
    }
    if (step <= 0) return
    this.highest = this.positionOf(xid)
    if (this.increases < IN_ORDER_CALLS) this.increases++
  }

  private detectOrder(xid: number): void {
    if (this.increases++ === 0) {
      this.first = xid
      return
    }
    this.isSwapped = !isNear(xid, this.first) && isNear(swap32(xid), swap32(this.first))
    this.kind = this.isSwapped || isNear(xid, this.first) ? 'known' : 'none'
    const [a, b] = [this.positionOf(this.first), this.positionOf(xid)]
    this.highest = seqDiff(a, b) > 0 ? a : b
  }
}

function isNear(xid: number, before: number): boolean {
  const step = seqDiff(xid, before)
  return step >= -REORDER_CALLS && step <= STEP_CALLS
}

function swap32(word: number): number {
  return (word << 24) | ((word & 0xff00) << 8) | ((word >>> 8) & 0xff00) | (word >>> 24)
}

/** Number of oldest calls scanned for one to evict. */
const SCAN_CALLS = 32

export class DuplicateCache {
  /** The call that the last verdict was about. */
  record: CachedCall | null = null
  /** Calls evicted early because their peer's xids form a sliding window. */
  windowEvictions = 0
  private readonly limits: DuplicateCacheLimits
  private readonly budget: ReplyBudget
  private isClosed = false
  private readonly calls = new Map<string, CachedCall>()
  /** Calls that have ended, in the order in which they ended. */
  private readonly ended = new Set<CachedCall>()
  private readonly peers = new Map<string, CachedPeer>()

  /** @param budget - memory budget for replies, shared with the sessions */
  constructor(limits: DuplicateCacheLimits, budget: ReplyBudget) {
    this.limits = limits
    this.budget = budget
  }

  get size(): number {
    return this.calls.size
  }

  /** Bytes held by all kept replies, including those of sessions. */
  get heldBytes(): number {
    return this.budget.bytes
  }

  /** Number of tracked peers. */
  get peerCount(): number {
    return this.peers.size
  }

  /**
   * Decides what to do with an incoming call.
   * @param peer - address and port, as text
   * @param checksum - checksum of the whole request; part of the cache key, along with the procedure
   * @param now - microseconds
   * @returns `run`, `in-progress`, `answered`, `unkept`, `shed` (this call was refused before: refuse it again),
   * `stale`, or `beyond` (no room to cache it: drop it)
   */
  begin(peer: string, xid: number, call: string, checksum: number, now: number): CallVerdict {
    const key = `${peer} ${xid} ${call} ${checksum}`
    const known = this.calls.get(key)
    if (known !== undefined && !this.isDue(known, now)) {
      this.record = known
      return known.state === 'running' ? 'in-progress' : known.state
    }
    this.record = null
    this.expireCalls(now)
    const from = this.peers.get(peer)
    if (from !== undefined && this.isBelowFloor(from, xid, now)) return 'stale'
    if (!this.hasRoom() && !this.makeRoom(from)) return 'beyond'
    if (from === undefined && this.peers.size >= 2 * this.limits.maxCalls) return 'beyond'
    // Check again: making room may have raised this peer's floor (the lower edge of its window) above this xid.
    const caller = this.peers.get(peer) ?? this.addPeer(peer)
    if (this.isBelowFloor(caller, xid, now)) return this.release(caller, now)
    caller.order.observe(xid)
    caller.calls++
    const record = new CachedCall(caller, xid, key)
    this.calls.set(key, record)
    this.record = record
    return 'run'
  }

  /**
   * Records that a call has run.
   * @param reply - consumed; the reply for duplicates, or null if there is none to keep
   */
  answered(record: CachedCall, reply: Mblk | null, now: number): void {
    this.end(record, now)
    const bytes = reply === null ? 0 : replyBytes(reply)
    // Always keep small replies: `maxCalls` bounds them, and one peer's large replies must not displace another's small
    // ones.
    const fits = bytes <= HEADER_BLOCK_BYTES || !this.budget.isExhausted
    if (reply === null || !fits || this.isClosed) {
      freeReply(reply)
      record.state = 'unkept'
      return
    }
    record.state = 'answered'
    record.reply = reply
    record.replyBytes = bytes
    this.budget.bytes += record.replyBytes
  }

  /** Records that an admitted call was refused: its caller gets the refusal, and it will never run. */
  refused(record: CachedCall, now: number): void {
    this.end(record, now)
    record.state = 'shed'
  }

  /** Forgets an admitted call that did not run and got no reply: it may be sent again. */
  discard(record: CachedCall): void {
    assert(record.state === 'running', 'a call ends once')
    this.remove(record)
  }

  /** Evicts expired entries. @returns when to call again, in µs; null for never */
  expire(now: number): number | null {
    this.expireCalls(now)
    return this.expirePeers(now) ?? (this.calls.size === 0 ? null : now + this.limits.retentionUs)
  }

  /** Frees all cached replies. Calls that finish later are not cached. */
  close(): void {
    this.isClosed = true
    for (const record of this.ended) this.remove(record)
    this.calls.clear()
    this.peers.clear()
  }

  private expireCalls(now: number): void {
    for (const record of this.ended) {
      if (record.dueAt > now) return
      this.remove(record)
      this.release(record.peer, now)
    }
  }

  private isDue(record: CachedCall, now: number): boolean {
    return record.state !== 'running' && record.dueAt <= now
  }

  private end(record: CachedCall, now: number): void {
    assert(record.state === 'running', 'a call ends once')
    record.holder = null
    record.dueAt = now + this.limits.retentionUs
    this.ended.add(record)
    record.peer.ended.add(record)
  }

  private remove(record: CachedCall): void {
    this.ended.delete(record)
    record.peer.ended.delete(record)
    this.calls.delete(record.key)
    record.peer.calls--
    freeReply(record.reply)
    record.reply = null
    this.budget.bytes -= record.replyBytes
    record.replyBytes = 0
  }

  // ---- peers

  private addPeer(name: string): CachedPeer {
    const peer = new CachedPeer(name)
    this.peers.set(name, peer)
    return peer
  }

  /**
   * Forgets a peer if it has no state left to keep.
   * @returns always `stale`, the verdict for dropping the peer's call
   */
  private release(peer: CachedPeer, now: number): 'stale' {
    if (peer.calls === 0 && !(peer.hasFloor && peer.floorUntil > now)) this.peers.delete(peer.name)
    return 'stale'
  }

  /** Expires peers that have no calls and are kept only for their `floor`. There are at most `maxCalls` such peers. */
  private expirePeers(now: number): number | null {
    let next: number | null = null
    for (const peer of this.peers.values()) {
      if (peer.calls > 0) continue
      this.release(peer, now)
      if (peer.floorUntil > now) next = Math.min(next ?? peer.floorUntil, peer.floorUntil)
    }
    return next
  }

  private isBelowFloor(peer: CachedPeer, xid: number, now: number): boolean {
    if (!peer.hasFloor) return false
    if (peer.floorUntil <= now) {
      peer.hasFloor = false
      return false
    }
    return seqDiff(peer.order.positionOf(xid), peer.floor) <= 0
  }

  // ---- room

  private hasRoom(): boolean {
    return this.calls.size < this.limits.maxCalls
  }

  /**
   * Evicts one of this peer's own calls first, so that other peers cannot lock it out. Otherwise evicts the oldest
   * calls of any peer whose xids increase.
   */
  private makeRoom(from: CachedPeer | undefined): boolean {
    if (from?.order.isIncreasing && this.makeRoomIn(from.ended)) return true
    return this.makeRoomIn(this.ended)
  }

  /** @param ended - oldest first */
  private makeRoomIn(ended: ReadonlySet<CachedCall>): boolean {
    let scanned = 0
    for (const record of ended) {
      if (++scanned > SCAN_CALLS) return false
      const { peer } = record
      if (!peer.order.isIncreasing) continue
      this.raiseFloor(peer, record)
      this.remove(record)
      this.windowEvictions++
      if (this.hasRoom()) return true
    }
    return false
  }

  private raiseFloor(peer: CachedPeer, record: CachedCall): void {
    const position = peer.order.positionOf(record.xid)
    if (!peer.hasFloor || seqDiff(position, peer.floor) > 0) peer.floor = position
    peer.hasFloor = true
    peer.floorUntil = Math.max(peer.floorUntil, record.dueAt)
  }
}
