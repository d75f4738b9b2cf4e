/**
 * Half-open connections (SYN-RECEIVED after a passive open), stored as 92-byte records in one Int32Array. With index
 * and deadline, each takes at most 128 bytes and no object (RFC 4987 §3). All operations take constant time. Memory is
 * allocated only when the table grows, in steps up to its limit.
 */
import { assert } from '../../../base/errors.ts'
import { LOCAL, REMOTE } from '../../../transport/unitdata.ts'
import { DeadlineWheel } from '../tables/timer-wheel.ts'
import { REC_LOCAL, REC_OWN, REC_PORTS, REC_REMOTE, TupleTable } from '../tables/tuple-table.ts'

/**
 * Word offsets in a record, as in `words[index + HO_ISS]`. The addresses are four words each, as in a control block.
 */
export const HO_REMOTE = REC_REMOTE
export const HO_LOCAL = REC_LOCAL
/** `localPort << 16 | remotePort`. */
export const HO_PORTS = REC_PORTS
/** Our initial sequence number. This word and all later ones are zero in a new record. */
export const HO_ISS = REC_OWN
/** The peer's initial sequence number. */
export const HO_IRS = REC_OWN + 1
/** The peer's MSS, clamped, as in {@link Tcb.peerMss}. */
export const HO_MSS = REC_OWN + 2
/** The option set (`syn-options.ts`) that both ends agreed on. */
export const HO_OPTIONS = REC_OWN + 3
/** The connection's first `Tcb.flags`, apart from its options. */
export const HO_FLAGS = REC_OWN + 4
/** The timestamp value in the peer's SYN. */
export const HO_TS_RECENT = REC_OWN + 5
export const HO_TS_OFFSET = REC_OWN + 6
/** The window that we announce, not scaled. */
export const HO_WINDOW = REC_OWN + 7
/** The `Listener.id` of the record's listener. */
export const HO_LISTENER = REC_OWN + 8
/** Number of SYN-ACK retransmissions. */
export const HO_RETRIES = REC_OWN + 9
/** When the first SYN-ACK was sent, on the `Tcp.nowUs` clock. Used for the first RTT sample. */
export const HO_SENT_US = REC_OWN + 10
/** When the SYN arrived, on the `Tcp.nowMs` clock. */
export const HO_CREATED_AT = REC_OWN + 11
/** Rate limit state for challenge ACKs, as in `Tcb.challenge`. */
export const HO_CHALLENGE = REC_OWN + 12
/** IP version: 4 or 6. */
export const HO_FAMILY = REC_OWN + 13
export const HO_WORDS = 23

export class HalfOpenTable extends TupleTable {
  /** Maximum number of records. Lowering it drops no existing record. */
  limit: number
  onRemove: ((index: number) => void) | null = null
  /** Record deadlines. A record's wheel entry is its number plus one. */
  private readonly wheel = new DeadlineWheel()

  /** @param seed - random and secret */
  constructor(limit: number, seed: number) {
    super(HO_WORDS, seed)
    this.limit = limit
  }

  /**
   * Adds a record for a control block's tuple, which must not have one yet. All other fields are zero except
   * {@link HO_CREATED_AT}. The record has no deadline until {@link schedule} sets one.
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
    own[rec + HO_CREATED_AT] = nowMs
    this.insert(rec)
    return rec
  }

  /** Sets or moves a record's deadline. */
  schedule(index: number, atMs: number, nowMs: number): void {
    this.wheel.set(index / HO_WORDS + 1, atMs, nowMs)
  }

  remove(index: number): void {
    assert(this.words[index + HO_FAMILY]! >= 0, 'a half-open record is removed twice')
    this.onRemove?.(index)
    this.release(index)
    this.wheel.clear(index / HO_WORDS + 1)
    this.words[index + HO_FAMILY] = -1
  }

  /** Calls `fn` for each expired record. `fn` must reschedule or remove it. */
  expire(nowMs: number, fn: (index: number) => void): void {
    for (let entry = this.wheel.take(nowMs); entry !== 0; entry = this.wheel.take(nowMs))
      fn((entry - 1) * HO_WORDS)
  }

  /** When to call {@link expire} next; null if nothing waits. */
  pollAt(): number | null {
    return this.wheel.pollAt()
  }
}
