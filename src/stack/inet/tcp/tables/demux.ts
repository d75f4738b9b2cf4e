/**
 * Finds the connection or listener for a segment, without allocating. Connections are hashed by their whole tuple.
 * Listeners are found by port, in Linux's order: a specific address before a wildcard, then IPv4-only before
 * dual-stack, then the newest. Listeners with `reusePort` share their clients.
 */
import { MAPPED_WORD } from '../../../base/address/address.ts'
import {
  ACCEPT_EXACT,
  ACCEPT_NONE,
  bindsConflict,
  flowHash,
  selectReusePort,
} from '../../../transport/reuse-port.ts'
import { FAMILY, LOCAL, REMOTE } from '../../../transport/unitdata.ts'
import type { Listener } from '../open/listener.ts'
import type { Tcb } from '../tcb.ts'
import { TUPLE_HASH_BITS, TupleHash } from './tuple-hash.ts'

const BUCKETS_MIN = 64
/** A chain this long does not arise by chance; the table then switches to another hash. */
const CHAIN_MAX = 12

/** A copy of the table's tuples that is kept elsewhere. */
export interface ConnectionMirror {
  add(tcb: Tcb): void
  remove(tcb: Tcb): void
}

/** All connections that have a {@link Tcb}. */
export class ConnectionTable {
  size = 0
  mirror: ConnectionMirror | null = null
  private readonly hash: TupleHash
  private buckets: (Tcb | null)[] = emptyBuckets(BUCKETS_MIN)
  /** Insertions left until rekeying is allowed again, so that a peer cannot force it constantly. */
  private untilRekey = 0
  private lastFound4: Tcb | null = null

  /** @param seed - random and secret, so that an attacker cannot aim at one bucket */
  constructor(seed: number) {
    this.hash = new TupleHash(seed)
  }

  /**
   * Finds the connection for the remote and local addresses in a control block.
   * @param at - index of the control block's first word
   * @param ports - `localPort << 16 | remotePort`
   */
  find(words: Int32Array, at: number, ports: number): Tcb | null {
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

  /** Finds an IPv4 connection. Segments come in trains, so it tries the last one first. */
  find4(remote: number, local: number, ports: number): Tcb | null {
    const last = this.lastFound4
    if (last !== null && last.ports === ports && last.remote3 === remote && last.local3 === local) return last
    this.lastFound4 = this.findTuple(0, 0, MAPPED_WORD, remote, 0, 0, MAPPED_WORD, local, ports)
    return this.lastFound4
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
  ): Tcb | null {
    const bucket = this.hash.hash(r0, r1, r2, r3, l0, l1, l2, l3, ports) & (this.buckets.length - 1)
    let tcb: Tcb | null = this.buckets[bucket]!
    while (
      tcb !== null &&
      (tcb.ports !== ports ||
        tcb.remote3 !== r3 ||
        tcb.local3 !== l3 ||
        tcb.remote2 !== r2 ||
        tcb.remote1 !== r1 ||
        tcb.remote0 !== r0 ||
        tcb.local2 !== l2 ||
        tcb.local1 !== l1 ||
        tcb.local0 !== l0)
    )
      tcb = tcb.hashNext
    return tcb
  }

  /** Adds a connection whose addresses and ports are set. @returns false, changing nothing, if the tuple is in use */
  add(tcb: Tcb): boolean {
    if (this.size >= this.buckets.length && this.buckets.length < 1 << TUPLE_HASH_BITS)
      this.rebuild(2 * this.buckets.length)
    const bucket = this.bucketOf(tcb)
    let length = 0
    for (let other: Tcb | null = this.buckets[bucket]!; other !== null; other = other.hashNext) {
      if (sameTuple(tcb, other)) return false
      length++
    }
    tcb.hashNext = this.buckets[bucket]!
    this.buckets[bucket] = tcb
    this.size++
    this.mirror?.add(tcb)
    this.untilRekey--
    if (length >= CHAIN_MAX + 4 * (this.size / this.buckets.length) && this.untilRekey <= 0) {
      this.untilRekey = this.size
      this.hash.rekey()
      this.rebuild(this.buckets.length)
    }
    return true
  }

  /** Removes a connection, if present. Call it before its tuple changes. */
  remove(tcb: Tcb): void {
    this.lastFound4 = null
    const bucket = this.bucketOf(tcb)
    let before: Tcb | null = null
    for (let each: Tcb | null = this.buckets[bucket]!; each !== tcb; each = each.hashNext) {
      if (each === null) return
      before = each
    }
    if (before === null) this.buckets[bucket] = tcb.hashNext
    else before.hashNext = tcb.hashNext
    tcb.hashNext = null
    this.size--
    this.mirror?.remove(tcb)
  }

  /**
   * The first connection in a bucket. Follow `hashNext` for the rest. @param bucket - any number, masked to the table
   * size
   */
  chainAt(bucket: number): Tcb | null {
    return this.buckets[bucket & (this.buckets.length - 1)]!
  }

  /** Calls `fn` for each connection, in no particular order. `fn` may remove that connection, but must not add any. */
  each(fn: (tcb: Tcb) => void): void {
    for (let bucket = 0; bucket < this.buckets.length; bucket++) {
      for (let tcb: Tcb | null = this.buckets[bucket]!; tcb !== null;) {
        const next: Tcb | null = tcb.hashNext
        fn(tcb)
        tcb = next
      }
    }
  }

  private bucketOf(tcb: Tcb): number {
    return (
      this.hash.hash(
        tcb.remote0,
        tcb.remote1,
        tcb.remote2,
        tcb.remote3,
        tcb.local0,
        tcb.local1,
        tcb.local2,
        tcb.local3,
        tcb.ports,
      ) &
      (this.buckets.length - 1)
    )
  }

  private rebuild(count: number): void {
    const old = this.buckets
    this.buckets = emptyBuckets(count)
    for (let tcb of old) {
      while (tcb !== null) {
        const next: Tcb | null = tcb.hashNext
        const bucket = this.bucketOf(tcb)
        tcb.hashNext = this.buckets[bucket]!
        this.buckets[bucket] = tcb
        tcb = next
      }
    }
  }
}

function emptyBuckets(count: number): (Tcb | null)[] {
  return new Array<Tcb | null>(count).fill(null)
}

function sameTuple(a: Tcb, b: Tcb): boolean {
  return (
    a.ports === b.ports &&
    a.remote3 === b.remote3 &&
    a.local3 === b.local3 &&
    a.remote2 === b.remote2 &&
    a.remote1 === b.remote1 &&
    a.remote0 === b.remote0 &&
    a.local2 === b.local2 &&
    a.local1 === b.local1 &&
    a.local0 === b.local0
  )
}

/** All listeners, in one list per port with the newest first. */
export class ListenerTable {
  private readonly byPort = new Map<number, Listener>()
  size = 0
  /** On a gateway: the listener for every port, and the choice between it and the one that was found. */
  catchAll: Listener | null = null
  divert: ((found: Listener | null, words: Int32Array, at: number, port: number) => Listener | null) | null =
    null

  private readonly seed: number

  /** @param seed - random, so that a client cannot aim at one of the listeners that share a port */
  constructor(seed = 0) {
    this.seed = seed
  }

  /**
   * The listener for the control block's local address.
   * @param at - index of its first word
   * @param remotePort - matters only for the choice among listeners with `reusePort`
   */
  find(words: Int32Array, at: number, port: number, remotePort = 0): Listener | null {
    const v4 = words[at + FAMILY] === 4
    let best: Listener | null = null
    let bestScore = 0
    for (let l: Listener | null = this.byPort.get(port) ?? null; l !== null; l = l.nextOnPort) {
      const score = computeScore(l, words, at, v4)
      if (score <= bestScore) continue
      best = l
      bestScore = score
    }
    if (best?.reusePort === true)
      best = selectReusePort(best, computeScore, words, at, v4, flowHash(this.seed, words, at, remotePort))
    return this.divert === null ? best : this.divert(best, words, at, port)
  }

  /** Finds a listener on a port by the id stored in half-open connections. */
  withId(port: number, id: number): Listener | null {
    if (this.catchAll?.id === id) return this.catchAll
    let l = this.byPort.get(port) ?? null
    while (l !== null && l.id !== id) l = l.nextOnPort
    return l
  }

  /** Whether any listener is bound to `port`. */
  has(port: number): boolean {
    return this.byPort.has(port)
  }

  /** Adds a listener whose port and address are set. */
  add(l: Listener): void {
    l.nextOnPort = this.byPort.get(l.port) ?? null
    this.byPort.set(l.port, l)
    this.size++
  }

  /** Removes a listener, if present. */
  remove(l: Listener): void {
    const first = this.byPort.get(l.port) ?? null
    if (first === l) {
      if (l.nextOnPort === null) this.byPort.delete(l.port)
      else this.byPort.set(l.port, l.nextOnPort)
    } else {
      let before = first
      while (before !== null && before.nextOnPort !== l) before = before.nextOnPort
      if (before === null) return
      before.nextOnPort = l.nextOnPort
    }
    l.nextOnPort = null
    this.size--
  }

  /**
   * Whether `l` would share an address and port with another listener, unless both allow sharing. Set its port and
   * address first.
   * @param isAnyPort - true if `l` did not ask for this port
   */
  conflicts(l: Listener, isAnyPort = false): boolean {
    for (
      let other: Listener | null = this.byPort.get(l.port) ?? null;
      other !== null;
      other = other.nextOnPort
    )
      if (other.onlyBinds ? isAnyPort : bindsConflict(l, other)) return true
    return false
  }

  each(fn: (l: Listener) => void): void {
    for (const first of [...this.byPort.values()]) {
      for (let l: Listener | null = first; l !== null;) {
        const next: Listener | null = l.nextOnPort
        fn(l)
        l = next
      }
    }
  }
}

/** Scores how well a listener matches a segment's local address. 0 means no match. */
function computeScore(l: Listener, words: Int32Array, at: number, v4: boolean): number {
  const accept = v4 ? l.accept4 : l.accept6
  if (accept === ACCEPT_NONE || l.onlyBinds) return 0
  if (accept === ACCEPT_EXACT && !isLocal(l, words, at)) return 0
  return (accept === ACCEPT_EXACT ? 4 : 0) + (v4 && l.family === 4 ? 2 : 1)
}

function isLocal(l: Listener, words: Int32Array, at: number): boolean {
  return (
    words[at + LOCAL + 3] === l.local3 &&
    words[at + LOCAL + 2] === l.local2 &&
    words[at + LOCAL + 1] === l.local1 &&
    words[at + LOCAL] === l.local0
  )
}
