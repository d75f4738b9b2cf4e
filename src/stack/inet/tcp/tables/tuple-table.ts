/**
 * A chained hash table of fixed-size int32 records, keyed by addresses and ports. A record starts with the remote and
 * local address (four words each, as in a control block) and the ports. The subclass defines the rest.
 */
import { assert } from '../../../base/errors.ts'
import { LOCAL, REMOTE } from '../../../transport/unitdata.ts'
import { TUPLE_HASH_BITS, TupleHash } from './tuple-hash.ts'

/** Word offsets in a record. */
export const REC_REMOTE = 0
export const REC_LOCAL = 4
export const REC_PORTS = 8
/** Offset of the first word that the subclass defines. */
export const REC_OWN = 9

const RECORDS_MIN = 64
/** A chain this long does not arise by chance; the index then switches to another hash. */
const CHAIN_MAX = 12

/** Records are numbered from 0; number n begins at word `n * stride`. */
export class TupleTable {
  size = 0
  /** All records. Growing replaces this array, so do not keep a reference to it while adding a record. */
  words: Int32Array
  /** Records that were never used begin here. */
  private fresh = 0
  /** Head of the free list: a record's word index plus one. Each free record's first word links to the next. */
  private free = 0
  private readonly stride: number
  private readonly hash: TupleHash
  /** First record of each bucket, plus one; 0 if there is none. */
  private heads: Int32Array = new Int32Array(RECORDS_MIN)
  /** For each record, the next record in its bucket, plus one. */
  private links: Int32Array = new Int32Array(RECORDS_MIN)
  /** Insertions left until rekeying is allowed again, so that a peer cannot force it constantly. */
  private untilRekey = 0

  /** @param stride - words per record @param seed - random and secret */
  constructor(stride: number, seed: number) {
    this.stride = stride
    this.words = new Int32Array(RECORDS_MIN * stride)
    this.hash = new TupleHash(seed)
  }

  /** @param at - index of a control block's first word @returns the index of the record's first word, or -1 */
  find(words: Int32Array, at: number, ports: number): number {
    if (this.size === 0) return -1
    return this.findTuple(
      words[at + REMOTE]!,
      words[at + REMOTE + 1]!,
      words[at + REMOTE + 2]!,
      words[at + REMOTE + 3]!,
      words[at + LOCAL]!,
      words[at + LOCAL + 1]!,
      words[at + LOCAL + 2]!,
      words[at + LOCAL + 3]!,
      ports,
    )
  }

  findTuple(
    r0: number,
    r1: number,
    r2: number,
    r3: number,
    l0: number,
    l1: number,
    l2: number,
    l3: number,
    ports: number,
  ): number {
    if (this.size === 0) return -1
    const records = this.words
    const bucket = this.hash.hash(r0, r1, r2, r3, l0, l1, l2, l3, ports) & (this.heads.length - 1)
    for (let link = this.heads[bucket]!; link !== 0; link = this.links[link - 1]!) {
      const at = (link - 1) * this.stride
      if (
        records[at + REC_PORTS] === ports &&
        records[at + REC_REMOTE + 3] === r3 &&
        records[at + REC_LOCAL + 3] === l3 &&
        records[at + REC_REMOTE + 2] === r2 &&
        records[at + REC_REMOTE + 1] === r1 &&
        records[at + REC_REMOTE] === r0 &&
        records[at + REC_LOCAL + 2] === l2 &&
        records[at + REC_LOCAL + 1] === l1 &&
        records[at + REC_LOCAL] === l0
      )
        return at
    }
    return -1
  }

  /** Allocates a record. Set its tuple, then call {@link insert}. @returns the index of its first word */
  protected allocate(): number {
    if (this.free !== 0) {
      const at = this.free - 1
      this.free = this.words[at]!
      return at
    }
    if (this.fresh === this.words.length) {
      this.words = doubled(this.words)
      this.links = doubled(this.links)
    }
    this.fresh += this.stride
    return this.fresh - this.stride
  }

  /** Adds a record. Its tuple must be set and unique. */
  protected insert(at: number): void {
    const number = at / this.stride
    if (this.size >= this.heads.length && this.heads.length < 1 << TUPLE_HASH_BITS)
      this.rebuild(2 * this.heads.length)
    const bucket = this.bucketOf(number)
    let length = 0
    for (let link = this.heads[bucket]!; link !== 0; link = this.links[link - 1]!) length++
    this.links[number] = this.heads[bucket]!
    this.heads[bucket] = number + 1
    this.size++
    this.untilRekey--
    if (length < CHAIN_MAX + 4 * (this.size / this.heads.length) || this.untilRekey > 0) return
    this.untilRekey = this.size
    this.hash.rekey()
    this.rebuild(this.heads.length)
  }

  /** Frees a record that was entered. */
  protected release(at: number): void {
    const number = at / this.stride
    const bucket = this.bucketOf(number)
    const first = this.heads[bucket]!
    if (first === number + 1) this.heads[bucket] = this.links[number]!
    else {
      let before = first - 1
      while (before >= 0 && this.links[before] !== number + 1) before = this.links[before]! - 1
      assert(before >= 0, 'a record that is in no chain')
      this.links[before] = this.links[number]!
    }
    this.size--
    this.words[at] = this.free
    this.free = at + 1
  }

  /**
   * Calls `fn` with each record's word index, in no particular order. `fn` may remove that record, but must not add
   * any.
   */
  each(fn: (at: number) => void): void {
    for (let bucket = 0; bucket < this.heads.length; bucket++) {
      for (let link = this.heads[bucket]!; link !== 0;) {
        const at = (link - 1) * this.stride
        link = this.links[link - 1]!
        fn(at)
      }
    }
  }

  private bucketOf(number: number): number {
    const records = this.words
    const at = number * this.stride
    const hash = this.hash.hash(
      records[at]!,
      records[at + 1]!,
      records[at + 2]!,
      records[at + 3]!,
      records[at + REC_LOCAL]!,
      records[at + REC_LOCAL + 1]!,
      records[at + REC_LOCAL + 2]!,
      records[at + REC_LOCAL + 3]!,
      records[at + REC_PORTS]!,
    )
    return hash & (this.heads.length - 1)
  }

  private rebuild(count: number): void {
    const old = this.heads
    this.heads = new Int32Array(count)
    for (let i = 0; i < old.length; i++) {
      for (let link = old[i]!; link !== 0;) {
        const number = link - 1
        link = this.links[number]!
        const bucket = this.bucketOf(number)
        this.links[number] = this.heads[bucket]!
        this.heads[bucket] = number + 1
      }
    }
  }
}

function doubled(words: Int32Array): Int32Array {
  const larger = new Int32Array(2 * words.length)
  larger.set(words)
  return larger
}
