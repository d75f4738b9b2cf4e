/** Keeps the table of connections that a guard reads. It is written when a connection opens or ends, never per packet. */
import type { ConnectionMirror } from '../../stack/inet/tcp/tables/demux.ts'
import { TupleHash } from '../../stack/inet/tcp/tables/tuple-hash.ts'
import type { Tcb } from '../../stack/inet/tcp/tcb.ts'
import {
  CONNECTIONS_MAX,
  SLOT_NEXT,
  SLOT_PORTS,
  SLOT_WORDS,
  SLOTS_USED,
  TABLE_WORD,
  wordsOf,
} from './plan.ts'

const BUCKETS = 65_536

/**
 * A slot's id is the index of its first word, so 0 means none. Slots are found by hash, since a `Tcb` has no room for
 * the id.
 */
export class SharedConnections implements ConnectionMirror {
  size = 0
  private readonly words: Int32Array
  private readonly hash: TupleHash
  private readonly buckets = new Int32Array(BUCKETS)
  private firstFree = 0

  /** @param seed - random and secret, so that no peer can target one bucket */
  constructor(memory: Uint8Array, seed: number) {
    this.words = wordsOf(memory)
    this.hash = new TupleHash(seed)
  }

  add(tcb: Tcb): void {
    const { words, buckets } = this
    let at = this.firstFree
    if (at !== 0) this.firstFree = words[at + SLOT_NEXT]!
    else {
      // Each processor of the node has an instance, and keeps the slots that it has taken.
      if (words[SLOTS_USED]! >= CONNECTIONS_MAX) return
      const slot = Atomics.add(words, SLOTS_USED, 1)
      if (slot >= CONNECTIONS_MAX) return
      at = TABLE_WORD + SLOT_WORDS * slot
    }
    words[at] = tcb.local0
    words[at + 1] = tcb.local1
    words[at + 2] = tcb.local2
    words[at + 3] = tcb.local3
    words[at + 4] = tcb.remote0
    words[at + 5] = tcb.remote1
    words[at + 6] = tcb.remote2
    words[at + 7] = tcb.remote3
    words[at + SLOT_PORTS] = tcb.ports
    const bucket = this.bucketOf(tcb)
    words[at + SLOT_NEXT] = buckets[bucket]!
    buckets[bucket] = at
    this.size++
  }

  remove(tcb: Tcb): void {
    const { words, buckets } = this
    const bucket = this.bucketOf(tcb)
    let before = 0
    let at = buckets[bucket]!
    for (; at !== 0 && !this.holds(at, tcb); at = words[at + SLOT_NEXT]!) before = at
    if (at === 0) return
    words[at + SLOT_PORTS] = 0
    if (before === 0) buckets[bucket] = words[at + SLOT_NEXT]!
    else words[before + SLOT_NEXT] = words[at + SLOT_NEXT]!
    words[at + SLOT_NEXT] = this.firstFree
    this.firstFree = at
    this.size--
  }

  private holds(at: number, tcb: Tcb): boolean {
    const { words } = this
    return (
      words[at + SLOT_PORTS] === tcb.ports &&
      words[at + 7] === tcb.remote3 &&
      words[at + 6] === tcb.remote2 &&
      words[at + 5] === tcb.remote1 &&
      words[at + 4] === tcb.remote0 &&
      words[at + 3] === tcb.local3 &&
      words[at + 2] === tcb.local2 &&
      words[at + 1] === tcb.local1 &&
      words[at] === tcb.local0
    )
  }

  private bucketOf(tcb: Tcb): number {
    const { remote0, remote1, remote2, remote3, local0, local1, local2, local3, ports } = tcb
    return (
      this.hash.hash(remote0, remote1, remote2, remote3, local0, local1, local2, local3, ports) &
      (BUCKETS - 1)
    )
  }
}
