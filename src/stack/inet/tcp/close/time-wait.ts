/**
 * The records of connections in TIME-WAIT (RFC 9293 §3.6.1). Each takes 68 bytes in one Int32Array and 8 in the index,
 * and needs no object. All records wait equally long, so they are in deadline order. When the table is full, the oldest
 * is evicted. All operations take constant time. Memory is allocated only when the table grows, in steps up to its
 * limit.
 */
import { assert } from '../../../base/errors.ts'
import { ipMarks } from '../../../transport/settings.ts'
import { REC_LOCAL, REC_OWN, REC_PORTS, REC_REMOTE, TupleTable } from '../tables/tuple-table.ts'
import type { Tcb } from '../tcb.ts'

/**
 * Word offsets in a record, as in `words[index + TW_RCV_NXT]`. The addresses are four words each, as in a control
 * block.
 */
export const TW_REMOTE = REC_REMOTE
export const TW_LOCAL = REC_LOCAL
/** `localPort << 16 | remotePort`. */
export const TW_PORTS = REC_PORTS
/** `RCV.NXT`, past the peer's FIN. */
export const TW_RCV_NXT = REC_OWN
/** `SND.NXT`, past our FIN. */
export const TW_SND_NXT = REC_OWN + 1
/**
 * Valid only with {@link TW_TIMESTAMPS}. Our timestamp offset is recomputed from the addresses by
 * `SequenceKeys.tsOffset`.
 */
export const TW_TS_RECENT = REC_OWN + 2
/** Expiry time on the `Tcp.nowMs` clock. */
export const TW_DEADLINE = REC_OWN + 3
/**
 * Low 16 bits: {@link TW_TIMESTAMPS} and other flags. High 16 bits: the last advertised window, as sent on the wire.
 */
export const TW_FLAGS = REC_OWN + 4
/** The connection's `ipMarks`, used for replies. */
export const TW_MARKS = REC_OWN + 5
/** Links to the previous and next record in deadline order, as index plus one. 0 at the ends of the list. */
const OLDER = REC_OWN + 6
const NEWER = REC_OWN + 7
export const TW_WORDS = 17

/** Bit of {@link TW_FLAGS}: both sides send timestamps. */
export const TW_TIMESTAMPS = 1

export class TimeWaitTable extends TupleTable {
  /** Maximum number of records. */
  limit: number
  private oldest = 0
  private newest = 0

  /** @param seed - random and secret */
  constructor(limit: number, seed: number) {
    super(TW_WORDS, seed)
    this.limit = limit
  }

  /** Whether the next {@link add} evicts the oldest record. */
  get full(): boolean {
    return this.size >= this.limit
  }

  /**
   * Adds a record for a connection, with its tuple, `rcvNxt`, `sndNxt` and `tsRecent`. No record with that tuple may
   * exist.
   * @param flags - for {@link TW_FLAGS}
   * @param deadlineMs - must not be earlier than any other record's deadline
   */
  add(tcb: Tcb, flags: number, deadlineMs: number): number {
    while (this.full && this.oldest !== 0) this.remove(this.oldest - 1)
    const at = this.allocate()
    const own = this.words
    own[at + TW_REMOTE] = tcb.remote0
    own[at + TW_REMOTE + 1] = tcb.remote1
    own[at + TW_REMOTE + 2] = tcb.remote2
    own[at + TW_REMOTE + 3] = tcb.remote3
    own[at + TW_LOCAL] = tcb.local0
    own[at + TW_LOCAL + 1] = tcb.local1
    own[at + TW_LOCAL + 2] = tcb.local2
    own[at + TW_LOCAL + 3] = tcb.local3
    own[at + TW_PORTS] = tcb.ports
    own[at + TW_RCV_NXT] = tcb.rcvNxt
    own[at + TW_SND_NXT] = tcb.sndNxt
    own[at + TW_TS_RECENT] = tcb.tsRecent
    own[at + TW_FLAGS] = flags
    own[at + TW_MARKS] = ipMarks(tcb.settings)
    this.insert(at)
    this.append(at, deadlineMs)
    return at
  }

  /** Restarts a record's wait. @param deadlineMs - must not be earlier than any other record's deadline */
  restart(index: number, deadlineMs: number): void {
    this.unlink(index)
    this.append(index, deadlineMs)
  }

  remove(index: number): void {
    assert(this.isUsed(index), 'a TIME-WAIT record is removed twice')
    this.release(index)
    this.unlink(index)
    this.words[index + NEWER] = -1
  }

  /** Removes every record whose deadline has come. @returns how many */
  expire(nowMs: number): number {
    let count = 0
    while (this.oldest !== 0 && ((nowMs - this.words[this.oldest - 1 + TW_DEADLINE]!) | 0) >= 0) {
      this.remove(this.oldest - 1)
      count++
    }
    return count
  }

  /** When to call {@link expire} next; null if nothing waits. */
  pollAt(): number | null {
    return this.oldest === 0 ? null : this.words[this.oldest - 1 + TW_DEADLINE]!
  }

  private isUsed(index: number): boolean {
    return this.words[index + NEWER] !== -1
  }

  private append(at: number, deadlineMs: number): void {
    const own = this.words
    own[at + TW_DEADLINE] = deadlineMs
    own[at + OLDER] = this.newest
    own[at + NEWER] = 0
    if (this.newest === 0) this.oldest = at + 1
    else own[this.newest - 1 + NEWER] = at + 1
    this.newest = at + 1
  }

  private unlink(at: number): void {
    const own = this.words
    const older = own[at + OLDER]!
    const newer = own[at + NEWER]!
    if (older === 0) this.oldest = newer
    else own[older - 1 + NEWER] = newer
    if (newer === 0) this.newest = older
    else own[newer - 1 + OLDER] = older
  }
}
