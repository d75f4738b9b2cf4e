/**
 * Maps clients to backends in one flat hash table, with {@link FLOW_WORDS} int32 words for each flow. A translated
 * connection has two flows, one for each direction, that refer to each other. Times are milliseconds in 32 bits, which
 * wrap.
 */

import { ACK, FIN, RST, SYN } from '../../base/wire.ts'
import type { PacketAddresses } from '../ip/packet-addresses.ts'
import { mix } from './maglev.ts'

const FLOW_SHIFT = 4
/** Words of one flow: a cache line. */
export const FLOW_WORDS = 1 << FLOW_SHIFT
/** Four words: the sender's address. */
export const REMOTE = 0
/** Four words: the virtual address. */
export const LOCAL = 4
/** Remote port in the high 16 bits, local port in the low 16. */
export const PORTS = 8
export const PROTOCOL = 9
export const STATE = 10
/** Backend number, or its bitwise complement for the flow from the backend. */
export const BACKEND = 11
/** Time of the last packet. */
export const LAST_SEEN = 12
/** Offset of the flow of the other direction; -1 if there is none. */
export const PARTNER = 13
/** While opening: the time at which the first packet was sent to this backend. */
export const OPENING_SINCE = 14
/** Once open, reuses the word of `OPENING_SINCE`: the sender's last acknowledgement number, or 0 if unknown. */
export const ACKED = OPENING_SINCE
/** Ports after translation: source in the high 16 bits, destination in the low 16. */
export const NEW_PORTS = 15

/** The first packet has arrived, but there is no sign yet that the backend answered. */
export const OPENING = 1
export const OPEN = 2
/** At least one end has finished sending. */
export const CLOSING = 3
export const DATAGRAMS = 4

const SENT_FIN = 1
const ABORTED = 2

const SECOND = 1_000
/** Idle timeout in ms for each flow state. RFC 5382 §5 requires 2 hours and 4 minutes for an open connection. */
const IDLE_MS = [0, 60 * SECOND, 7_440 * SECOND, 60 * SECOND, 120 * SECOND] as const
/** Flows examined when the table is full; the most overdue is evicted. */
const CANDIDATES = 32
/** Flows per page. Pages are the unit of sharing between balancers. */
export const PAGE_FLOWS = 256

export class Flows {
  readonly words: Int32Array
  readonly capacity: number
  /** Called for each flow that is evicted before its timeout. */
  onEvicted: (() => void) | null = null
  count = 0
  /** Connections of each backend, without those that are closing. */
  readonly perBackend: Int32Array
  /** Per backend, the last time that one of its connections was seen to be answered. */
  readonly openedAt: Int32Array
  /** Per backend, the minimum idle timeout of open and half-closed connections, in ms. */
  readonly idleMs: Int32Array
  /** Marks pages in which a flow was added, opened, closed or removed since the mark was last cleared. */
  readonly changedPages: Uint8Array
  private readonly buckets: Int32Array
  /** Offset of the next flow in the same bucket or free list. Kept separately because most packets do not need it. */
  private readonly next: Int32Array
  /**
   * Per flow: 0 while its sender may still send, then `SENT_FIN` or `ABORTED`.
   * With direct return, the balancer never sees the backend's FIN.
   */
  private readonly finished: Uint8Array
  private readonly seed: number
  private free = 0
  /** Table positions at which the eviction scan and the expiry scan resume. */
  private hand = 0
  private sweep = 0

  /**
   * @param capacity - flows, a power of two
   * @param seed - secret, so that an attacker cannot choose ports that fall into one bucket
   */
  constructor(capacity: number, backends: number, seed: number) {
    this.capacity = capacity
    this.words = new Int32Array(capacity << FLOW_SHIFT)
    this.buckets = new Int32Array(capacity).fill(-1)
    this.next = Int32Array.from({ length: capacity }, (_, i) =>
      i + 1 < capacity ? (i + 1) << FLOW_SHIFT : -1,
    )
    this.perBackend = new Int32Array(backends)
    this.openedAt = new Int32Array(backends)
    this.idleMs = new Int32Array(backends)
    this.finished = new Uint8Array(capacity)
    this.changedPages = new Uint8Array(Math.ceil(capacity / PAGE_FLOWS))
    this.seed = seed
  }

  /** @returns where the flow of a packet begins in {@link words}, or -1 */
  find(packet: PacketAddresses, ports: number, protocol: number): number {
    const { words } = this
    let at = this.buckets[this.bucket(packet.source0, packet.source1, packet.source2, packet.source3, ports)]!
    while (at >= 0) {
      if (
        words[at + PORTS] === ports &&
        words[at + REMOTE + 3] === packet.source3 &&
        words[at + LOCAL + 3] === packet.destination3 &&
        words[at + PROTOCOL] === protocol &&
        words[at + REMOTE + 2] === packet.source2 &&
        words[at + REMOTE + 1] === packet.source1 &&
        words[at + REMOTE] === packet.source0 &&
        words[at + LOCAL + 2] === packet.destination2 &&
        words[at + LOCAL + 1] === packet.destination1 &&
        words[at + LOCAL] === packet.destination0
      )
        return at
      at = this.next[at >> FLOW_SHIFT]!
    }
    return -1
  }

  private bucket(r0: number, r1: number, r2: number, r3: number, ports: number): number {
    const h = Math.imul(r3 ^ this.seed, 0x9e3779b1) ^ Math.imul(r2 ^ (r1 << 7) ^ r0, 0x85ebca77)
    return mix(h ^ ports) & (this.capacity - 1)
  }

  /** Adds the flow of a packet. Evicts another flow if the table is full. */
  add(
    packet: PacketAddresses,
    ports: number,
    protocol: number,
    state: number,
    backend: number,
    now: number,
  ): number {
    if (this.free < 0) this.evict(now)
    const { next, words } = this
    const at = this.free
    this.free = next[at >> FLOW_SHIFT]!
    words[at + REMOTE] = packet.source0
    words[at + REMOTE + 1] = packet.source1
    words[at + REMOTE + 2] = packet.source2
    words[at + REMOTE + 3] = packet.source3
    words[at + LOCAL] = packet.destination0
    words[at + LOCAL + 1] = packet.destination1
    words[at + LOCAL + 2] = packet.destination2
    words[at + LOCAL + 3] = packet.destination3
    words[at + PORTS] = ports
    words[at + PROTOCOL] = protocol
    words[at + STATE] = state
    words[at + BACKEND] = backend
    words[at + LAST_SEEN] = now
    words[at + OPENING_SINCE] = state === OPENING ? now : 0
    words[at + PARTNER] = -1
    this.finished[at >> FLOW_SHIFT] = 0
    const bucket = this.bucket(packet.source0, packet.source1, packet.source2, packet.source3, ports)
    next[at >> FLOW_SHIFT] = this.buckets[bucket]!
    this.buckets[bucket] = at
    this.count++
    if (backend >= 0) this.perBackend[backend]!++
    this.markChanged(at)
    return at
  }

  /**
   * Pairs two flows as the two directions of a connection. Each flow's new ports are the other flow's ports, swapped.
   */
  pair(at: number, reverse: number): void {
    const { words } = this
    const [ports, backPorts] = [words[at + PORTS]!, words[reverse + PORTS]!]
    words[at + PARTNER] = reverse
    words[reverse + PARTNER] = at
    words[at + NEW_PORTS] = (backPorts << 16) | (backPorts >>> 16)
    words[reverse + NEW_PORTS] = (ports << 16) | (ports >>> 16)
  }

  /** Removes a flow, and that of the other direction. */
  remove(at: number): void {
    const partner = this.words[at + PARTNER]!
    this.unlink(at)
    if (partner >= 0) this.unlink(partner)
  }

  private unlink(at: number): void {
    const { buckets, next, words } = this
    const w = REMOTE + at
    const bucket = this.bucket(words[w]!, words[w + 1]!, words[w + 2]!, words[w + 3]!, words[at + PORTS]!)
    let before = buckets[bucket]!
    if (before === at) buckets[bucket] = next[at >> FLOW_SHIFT]!
    else {
      while (next[before >> FLOW_SHIFT] !== at) before = next[before >> FLOW_SHIFT]!
      next[before >> FLOW_SHIFT] = next[at >> FLOW_SHIFT]!
    }
    const backend = words[at + BACKEND]!
    if (backend >= 0 && words[at + STATE] !== CLOSING) this.perBackend[backend]!--
    words[at + STATE] = 0
    next[at >> FLOW_SHIFT] = this.free
    this.free = at
    this.count--
    this.markChanged(at)
  }

  private markChanged(at: number): void {
    this.changedPages[Math.floor((at >> FLOW_SHIFT) / PAGE_FLOWS)] = 1
  }

  /** Whether the flow's backend has answered and neither end has closed. Always true for datagram flows. */
  isOpen(at: number): boolean {
    const state = this.words[at + STATE]!
    return state === OPEN || state === DATAGRAMS
  }

  /**
   * Updates a flow for a received packet.
   * @param control - TCP flags; 0 for a datagram
   * @param acked - the packet's acknowledgement number
   */
  onPacket(at: number, control: number, acked: number, now: number): void {
    const { words } = this
    words[at + LAST_SEEN] = now
    const state = words[at + STATE]!
    if (state === DATAGRAMS) return
    if ((control & RST) !== 0) this.close(at)
    else if ((control & FIN) !== 0) {
      this.finished[at >> FLOW_SHIFT] ||= SENT_FIN
      this.halfClose(at)
    } else if (state === OPENING && (control & (SYN | ACK)) !== SYN) this.setState(at, OPEN)
    if ((control & ACK) !== 0 && words[at + STATE] !== OPENING) words[at + ACKED] = acked
  }

  /** Marks both directions as aborted, because one end is gone. */
  close(at: number): void {
    const partner = this.words[at + PARTNER]!
    this.finished[at >> FLOW_SHIFT] = ABORTED
    if (partner >= 0) this.finished[partner >> FLOW_SHIFT] = ABORTED
    this.setState(at, CLOSING)
  }

  /** Records that one end has finished sending. The other may take a long time to reply. */
  halfClose(at: number): void {
    this.setState(at, CLOSING)
  }

  /** Whether data may still come in one direction at least. */
  private isAlive(at: number): boolean {
    const state = this.words[at + STATE]!
    if (state !== CLOSING) return state === OPEN
    const partner = this.words[at + PARTNER]!
    const own = this.finished[at >> FLOW_SHIFT]!
    return partner < 0 ? own !== ABORTED : own === 0 || this.finished[partner >> FLOW_SHIFT] === 0
  }

  private setState(at: number, state: number): void {
    const partner = this.words[at + PARTNER]!
    this.setOwnState(at, state)
    if (partner >= 0) this.setOwnState(partner, state)
  }

  private setOwnState(at: number, state: number): void {
    const { words } = this
    const backend = words[at + BACKEND]!
    if (state === CLOSING && words[at + STATE] !== CLOSING && backend >= 0) this.perBackend[backend]!--
    if (state === OPEN && backend >= 0) this.openedAt[backend] = words[at + LAST_SEEN]!
    if (words[at + STATE] === OPENING) words[at + ACKED] = 0
    if (words[at + STATE] !== state) this.markChanged(at)
    words[at + STATE] = state
  }

  /** Milliseconds since the last packet in either direction. */
  private idleTimeMs(at: number, now: number): number {
    const { words } = this
    const partner = words[at + PARTNER]!
    // Unsigned, because one direction may be idle for weeks while the other keeps the flow.
    const own = (now - words[at + LAST_SEEN]!) >>> 0
    return partner < 0 ? own : Math.min(own, (now - words[partner + LAST_SEEN]!) >>> 0)
  }

  /**
   * Time in ms by which a flow has exceeded its idle timeout. At 0 or more, the flow stays only while the table has
   * room.
   */
  overdueMs(at: number, now: number): number {
    return this.idleTimeMs(at, now) - IDLE_MS[this.words[at + STATE]!]!
  }

  private isExpired(at: number, now: number): boolean {
    if (this.overdueMs(at, now) < 0) return false
    const backend = this.words[at + BACKEND]!
    return !this.isAlive(at) || this.idleTimeMs(at, now) >= this.idleMs[backend < 0 ? ~backend : backend]!
  }

  private evict(now: number): void {
    const { capacity } = this
    let most = Number.NEGATIVE_INFINITY
    let victim = 0
    for (let i = 0; i < CANDIDATES; i++) {
      const at = this.hand << FLOW_SHIFT
      this.hand = (this.hand + 1) & (capacity - 1)
      const overdue = this.overdueMs(at, now)
      if (overdue <= most) continue
      most = overdue
      victim = at
    }
    if (most < 0) this.onEvicted?.()
    this.remove(victim)
  }

  clear(): void {
    for (let at = 0; at < this.words.length && this.count > 0; at += FLOW_WORDS)
      if (this.words[at + STATE] !== 0) this.remove(at)
  }

  /** Moves a removed backend's connections to the placeholder backend `to`, and drops its datagram flows. */
  move(backend: number, to: number): void {
    const { perBackend, words } = this
    for (let at = 0; at < words.length; at += FLOW_WORDS) {
      const state = words[at + STATE]!
      if (state === 0 || words[at + BACKEND] !== backend) continue
      if (state === DATAGRAMS) this.remove(at)
      else words[at + BACKEND] = to
    }
    perBackend[to]! += perBackend[backend]!
    perBackend[backend] = 0
  }

  /**
   * Removes expired flows from the next part of the table.
   * @param flows - number of flows to scan
   * @param onExpired - called before the removal of a translated connection that has not ended
   */
  expire(now: number, flows: number, onExpired?: (at: number) => void): void {
    for (let i = 0; i < flows; i++) {
      const at = this.sweep << FLOW_SHIFT
      this.sweep = (this.sweep + 1) & (this.capacity - 1)
      if (this.words[at + STATE] === 0 || !this.isExpired(at, now)) continue
      if (this.words[at + PARTNER]! >= 0 && this.isAlive(at)) onExpired?.(at)
      this.remove(at)
    }
  }
}
