/**
 * Connections of which only the SYN is known (SYN-RECEIVED of a passive opening), as records of 92 bytes in one Int32Array:
 * with index and deadline at most 128 bytes each, and no object (RFC 4987 §3). Everything takes constant time; nothing
 * is allocated save when the table grows, in steps, up to its limit.
 */
import { assert } from '../../../base/assert.ts'
import { LOCAL, REMOTE } from '../../../transport/unitdata.ts'
import { DeadlineWheel } from '../tables/timer-wheel.ts'
import { REC_LOCAL, REC_OWN, REC_PORTS, REC_REMOTE, TupleTable } from '../tables/tuple-table.ts'

/** Word offsets in a record: `words[index + HO_ISS]`. Four words each, as in a control block: */
export const HO_REMOTE = REC_REMOTE
export const HO_LOCAL = REC_LOCAL
/** `localPort << 16 | remotePort`. */
export const HO_PORTS = REC_PORTS
/** All that follow are zero in a new record. Our initial sequence number. */
export const HO_ISS = REC_OWN
/** The peer's. */
export const HO_IRS = REC_OWN + 1
/** The MSS it announced, clamped; as {@link Tcb.peerMss}. */
export const HO_MSS = REC_OWN + 2
/** As `Tcb.scales`: the peer's shift in the low byte, ours in the next. */
export const HO_SCALES = REC_OWN + 3
/** `F_*` of `tcb.ts`: what was agreed on; the upper bits are free for `handshake.ts`. */
export const HO_FLAGS = REC_OWN + 4
/** The timestamp value of its SYN. */
export const HO_TS_RECENT = REC_OWN + 5
export const HO_TS_OFFSET = REC_OWN + 6
/** The window that we announce, not scaled. */
export const HO_WINDOW = REC_OWN + 7
/** `Listener.id`. */
export const HO_LISTENER = REC_OWN + 8
/** SYN-ACKs that were sent again. */
export const HO_RETRIES = REC_OWN + 9
/** When the first SYN-ACK was sent, in `Tcp.nowUs`: the first sample of the round trip. */
export const HO_SENT_US = REC_OWN + 10
/** When it came, in `Tcp.nowMs`. */
export const HO_BEGAN_AT = REC_OWN + 11
/** As `Tcb.challenge`. */
export const HO_CHALLENGE = REC_OWN + 12
/** 4 or 6. */
export const HO_FAMILY = REC_OWN + 13
export const HO_WORDS = 23

export class HalfOpenTable extends TupleTable {
  /** Records that may be in use; lowering it drops none. */
  limit: number
  /** The entry of a record is its number plus one. */
  private readonly wheel = new DeadlineWheel()

  /** @param seed - random and secret */
  constructor(limit: number, seed: number) {
    super(HO_WORDS, seed)
    this.limit = limit
  }

  /**
   * A record for a control block's tuple, which has none yet; all else is zero but {@link HO_BEGAN_AT}. It has no
   * deadline until {@link schedule} gives it one.
   * @returns -1 if the table is full
   */
  add(words: Int32Array, at: number, ports: number, nowMs: number): number {
    if (this.size >= this.limit) return -1
    const rec = this.allocate()
    const own = this.words
    for (let i = 0; i < 4; i++) {
      own[rec + HO_REMOTE + i] = words[at + REMOTE + i]!
      own[rec + HO_LOCAL + i] = words[at + LOCAL + i]!
    }
    own[rec + HO_PORTS] = ports
    for (let i = REC_OWN; i < HO_WORDS; i++) own[rec + i] = 0
    own[rec + HO_BEGAN_AT] = nowMs
    this.enter(rec)
    return rec
  }

  /** Sets or moves a record's deadline. */
  schedule(index: number, atMs: number, nowMs: number): void {
    this.wheel.set(index / HO_WORDS + 1, atMs, nowMs)
  }

  remove(index: number): void {
    assert(this.words[index + HO_FAMILY]! >= 0, 'a half-open record is removed twice')
    this.release(index)
    this.wheel.clear(index / HO_WORDS + 1)
    this.words[index + HO_FAMILY] = -1
  }

  /** Calls `fn` with every record whose deadline has come: it schedules the record anew or removes it. */
  expire(nowMs: number, fn: (index: number) => void): void {
    for (let entry = this.wheel.take(nowMs); entry !== 0; entry = this.wheel.take(nowMs))
      fn((entry - 1) * HO_WORDS)
  }

  /** When to call {@link expire} next; null if nothing waits. */
  pollAt(): number | null {
    return this.wheel.pollAt()
  }
}
