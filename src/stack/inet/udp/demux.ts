/**
 * Finds the endpoint for a datagram: an exact connected match, else one bound to the address, else a wildcard. As in
 * Linux, ties go to IPv4-only before dual-stack, then to the most recently bound. Endpoints with `reusePort` share
 * their senders. Lookups do not allocate.
 */
import {
  ACCEPT_EXACT,
  ACCEPT_NONE,
  bindsConflict,
  flowHash,
  selectReusePort,
} from '../../transport/reuse-port.ts'
import { FAMILY, LOCAL_PORT, REMOTE, REMOTE_PORT } from '../../transport/unitdata.ts'
import type { UdpState } from './endpoint.ts'
import { acceptsGroupDatagram } from './group-match.ts'

/** Maximum endpoints per stack. */
export const ENDPOINTS_MAX = 65_536
const PAGE_PORTS = 256
const BUCKETS_MIN = 64

/** The endpoints of one port. */
class PortEntry {
  /** Unconnected endpoints, the most recently bound first. */
  unconnected: UdpState | null = null
  /** Connected endpoints. */
  connected: UdpState | null = null
}

type Page = (PortEntry | null)[]
const NO_PAGE: Page = new Array<PortEntry | null>(PAGE_PORTS).fill(null)

export class Demux {
  /** Two-level table indexed by the port's high and low byte, so that a stack with few ports stays small. */
  private readonly pages: Page[] = new Array<Page>(PAGE_PORTS).fill(NO_PAGE)
  private buckets: (UdpState | null)[] = new Array<UdpState | null>(BUCKETS_MIN).fill(null)
  private connectedCount = 0
  private readonly seed: number
  /** Every endpoint that has a port. */
  readonly bound = new Set<UdpState>()
  /** On a gateway: the endpoint for every port, and the choice between it and the one that was found. */
  catchAll: UdpState | null = null
  divert: ((found: UdpState | null, words: Int32Array, at: number) => UdpState | null) | null = null

  /** @param seed - random, so that an attacker cannot aim at one bucket */
  constructor(seed: number) {
    this.seed = seed
  }

  /**
   * Finds the endpoint for a control block's `REMOTE`, `REMOTE_PORT`, `LOCAL` and `LOCAL_PORT`.
   * @param at - index of the control block's first word
   */
  find(words: Int32Array, at: number): UdpState | null {
    if (this.connectedCount !== 0) {
      const peer = this.findConnected(words, at)
      if (peer !== null) return peer
    }
    const v4 = words[at + FAMILY] === 4
    let best: UdpState | null = null
    let bestScore = 0
    for (let e = this.firstUnconnected(words[at + LOCAL_PORT]!); e !== null; e = e.nextOnPort) {
      const score = computeScore(e, words, at, v4)
      if (score <= bestScore) continue
      best = e
      bestScore = score
    }
    if (best?.reusePort === true)
      best = selectReusePort(
        best,
        computeScore,
        words,
        at,
        v4,
        flowHash(this.seed, words, at, words[at + REMOTE_PORT]!),
      )
    return this.divert === null ? best : this.divert(best, words, at)
  }

  /** The connected endpoint whose tuple matches exactly. */
  findConnected(words: Int32Array, at: number): UdpState | null {
    const v4 = words[at + FAMILY] === 4
    const bucket = this.hash(
      words[at + REMOTE]!,
      words[at + REMOTE + 1]!,
      words[at + REMOTE + 3]!,
      words[at + REMOTE_PORT]!,
      words[at + LOCAL_PORT]!,
    )
    let e = this.buckets[bucket]!
    while (e !== null && !e.isFromPeer(words, at, v4)) e = e.nextConnected!
    return e
  }

  /**
   * Finds the next endpoint that accepts a broadcast or multicast datagram. A connected one accepts only its peer's.
   * @param after - the previous result, or null to start
   * @param isAsLinux - see {@link acceptsGroupDatagram}
   */
  nextNonUnicast(words: Int32Array, at: number, after: UdpState | null, isAsLinux = false): UdpState | null {
    const v4 = words[at + FAMILY] === 4
    const port = words[at + LOCAL_PORT]!
    const entry = this.pages[port >>> 8]![port & 0xff]!
    if (entry === null) return null
    let e = after === null ? entry.unconnected : after.nextOnPort
    if (after?.connected !== true) {
      while (
        e !== null &&
        !(e.acceptsAddress(words, at, v4) && acceptsGroupDatagram(e, words, at, v4, isAsLinux))
      )
        e = e.nextOnPort
      if (e !== null) return e
      e = entry.connected
    }
    while (e !== null && !(e.isFromPeer(words, at, v4) && acceptsGroupDatagram(e, words, at, v4, isAsLinux)))
      e = e.nextOnPort
    return e
  }

  private firstUnconnected(port: number): UdpState | null {
    const entry = this.pages[port >>> 8]![port & 0xff]!
    return entry === null ? null : entry.unconnected
  }

  private hash(r0: number, r1: number, r3: number, remotePort: number, localPort: number): number {
    let h = this.seed ^ ((remotePort << 16) | localPort)
    h = Math.imul(h ^ (h >>> 15), 0x2c1b3c6d) ^ r3
    h = Math.imul(h ^ (h >>> 12), 0x297a2d39) ^ r1
    h = Math.imul(h ^ (h >>> 15), 0x2c1b3c6d) ^ r0
    h = Math.imul(h ^ (h >>> 13), 0x297a2d39)
    return (h ^ (h >>> 16)) & (this.buckets.length - 1)
  }

  private hashOf(e: UdpState): number {
    return this.hash(e.remote0, e.remote1, e.remote3, e.remotePort, e.port)
  }

  /** Whether any endpoint is bound to `port`. */
  has(port: number): boolean {
    return this.pages[port >>> 8]![port & 0xff] !== null
  }

  /** Whether `e`, bound to `port`, would conflict with another endpoint. */
  conflicts(e: UdpState, port: number): boolean {
    return this.findConflict(e, port) !== null
  }

  findConflict(e: UdpState, port: number): UdpState | null {
    const entry = this.pages[port >>> 8]![port & 0xff]!
    if (entry === null) return null
    for (let other = entry.unconnected; other !== null; other = other.nextOnPort) {
      if (bindsConflict(e, other)) return other
    }
    for (let other = entry.connected; other !== null; other = other.nextOnPort) {
      if (bindsConflict(e, other)) return other
    }
    return null
  }

  /** Adds an endpoint whose port, local address and remote address are set. */
  add(e: UdpState): void {
    const high = e.port >>> 8
    if (this.pages[high] === NO_PAGE) this.pages[high] = new Array<PortEntry | null>(PAGE_PORTS).fill(null)
    const page = this.pages[high]!
    const entry = (page[e.port & 0xff] ??= new PortEntry())
    if (e.connected) {
      e.nextOnPort = entry.connected
      entry.connected = e
      if (++this.connectedCount > this.buckets.length) this.grow()
      this.hashConnected(e)
    } else {
      e.nextOnPort = entry.unconnected
      entry.unconnected = e
    }
    this.bound.add(e)
  }

  /** Removes an endpoint. Call it before changing its addresses or port. */
  remove(e: UdpState): void {
    if (!this.bound.delete(e)) return
    const page = this.pages[e.port >>> 8]!
    const entry = page[e.port & 0xff]!
    if (e.connected) {
      entry.connected = without(entry.connected, e)
      this.unhashConnected(e)
      this.connectedCount--
    } else {
      entry.unconnected = without(entry.unconnected, e)
    }
    e.nextOnPort = null
    if (entry.unconnected === null && entry.connected === null) page[e.port & 0xff] = null
  }

  private hashConnected(e: UdpState): void {
    const bucket = this.hashOf(e)
    e.nextConnected = this.buckets[bucket]!
    this.buckets[bucket] = e
  }

  private unhashConnected(e: UdpState): void {
    const bucket = this.hashOf(e)
    let before: UdpState | null = null
    for (let each = this.buckets[bucket]!; each !== e; each = each!.nextConnected!) before = each
    if (before === null) this.buckets[bucket] = e.nextConnected
    else before.nextConnected = e.nextConnected
    e.nextConnected = null
  }

  private grow(): void {
    const old = this.buckets
    this.buckets = new Array<UdpState | null>(2 * old.length).fill(null)
    for (let e of old) {
      while (e !== null) {
        const next: UdpState | null = e.nextConnected
        this.hashConnected(e)
        e = next
      }
    }
  }
}

/** Scores how well an endpoint matches a datagram's local address. 0 means no match. */
function computeScore(e: UdpState, words: Int32Array, at: number, v4: boolean): number {
  const accept = v4 ? e.accept4 : e.accept6
  if (accept === ACCEPT_NONE) return 0
  if (accept === ACCEPT_EXACT && !e.isLocal(words, at)) return 0
  return (accept === ACCEPT_EXACT ? 4 : 0) + (v4 && e.family === 4 ? 2 : 1)
}

/** Removes `e` from a list and returns the new head. */
function without(first: UdpState | null, e: UdpState): UdpState | null {
  if (first === e) return e.nextOnPort
  for (let each = first; each !== null; each = each.nextOnPort) {
    if (each.nextOnPort !== e) continue
    each.nextOnPort = e.nextOnPort
    return first
  }
  return first
}
