/**
 * Keeps an accepting verdict in its connection, with the counters that it adds to, and finds it for the next packet.
 * {@link VerdictCache.acceptsPlain} is the whole way of most packets through the filter. It reaches the connection
 * by a hint, whose hash is cheap because a collision does no harm: the packet then takes the general way.
 */
import {
  ACK,
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV4_DESTINATION,
  IPV4_FRAGMENT,
  IPV4_HEADER_SIZE,
  IPV4_MF,
  IPV4_OFFSET_MASK,
  IPV4_SOURCE,
  IPV6_DESTINATION,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
  IPV6_SOURCE,
  TCP_DATA_OFFSET,
  TCP_HEADER_SIZE,
  UDP_HEADER_SIZE,
  UDP_LENGTH,
} from '../../base/wire.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import type { FilterProgram } from './compile.ts'
import { ENTRY } from './connection-table.ts'
import type { FilterCounters } from './counters.ts'
import { CT_ESTABLISHED, CT_NEW } from './fields.ts'
import type { FilteredPacket } from './packet.ts'
import type { RuleCounter } from './rules/rule-set.ts'
import { TRACKING, type Tracker } from './tracker.ts'

// Local constants, as in `packet.ts`.
const { ACKED, ADDRESS, EXPIRES, IN_USE, KIND, PORTS, STATE, UPPER_WORDS, VERDICT } = ENTRY
const { BOTH_FINS, CONTROL_FLAGS, FROM_HIGHER, OPEN, OPEN_SECONDS, PHASE, REPLIED } = TRACKING
const { SHORT_SECONDS, TCP_ACKNOWLEDGMENT, UDP_STREAM_SECONDS } = TRACKING
const ESTABLISHED = CT_ESTABLISHED
const NEW = CT_NEW

/** Words of a verdict, each once for both directions. The last two hold the numbers of four counters. */
const GENERATION = VERDICT
const CONTEXT = VERDICT + 2
const COUNTED = VERDICT + 4
const MORE_COUNTED = VERDICT + 6
/** Places of the TCP flags and of `ct state` in the circumstances, above the packet's way. */
const FLAGS_SHIFT = 20
const STATE_SHIFT = 28

/** In the word at `IPV4_FRAGMENT`: the bits that are 0 in a whole datagram, and the protocol. */
const FRAGMENT_PROTOCOL_MASK = ((IPV4_MF | IPV4_OFFSET_MASK) << 16) | 0xff

/** Covers every position in the table. After this mask, V8 knows that sums cannot overflow. */
const POSITION = 0x3fff_ffff

const hashOf = (source: number, destination: number, ports: number): number =>
  Math.imul(Math.imul(source, 0x2c1b3c6d) ^ Math.imul(destination, 0x297a2d39) ^ ports, 0x61c88647)

export class VerdictCache {
  // With `declare`, these fields never hold undefined, so V8 knows their types and checks none on the data path.
  declare private readonly tracker: Tracker
  declare private readonly counters: FilterCounters
  declare private readonly words: Int32Array
  /** By the hash of a packet: the entry of the last accepted one with that hash, plus the side of its sender. */
  declare private readonly hints: Int32Array
  declare private readonly shift: number
  declare private readonly view: DataView
  declare private readonly memory: Uint8Array
  /** Cached verdicts hold while this number stays the same. */
  private generation = 1
  private flagMask = 0
  private ruleCounters: readonly (RuleCounter | null)[] = [null]

  /** @param memory - holds most packets */
  constructor(tracker: Tracker, memory: Uint8Array, counters: FilterCounters) {
    this.tracker = tracker
    this.counters = counters
    this.words = tracker.table.words
    this.shift = Math.clz32(2 * tracker.table.capacity - 1)
    this.hints = new Int32Array(2 ** (32 - this.shift))
    this.view = new DataView(memory.buffer, memory.byteOffset, memory.length)
    this.memory = memory
  }

  /** Forgets all verdicts. The next ones are those of `program`. */
  reset(program: FilterProgram): void {
    this.generation++
    this.flagMask = program.flagMask
    this.ruleCounters = program.counters
  }

  /** Caches the acceptance of the packet that was tracked last. @param counted - numbers of its counters */
  store(packet: FilteredPacket, pathKey: number, state: number, counted: Int32Array): void {
    const { words, tracker } = this
    // Rules with `th` read ports in any protocol, even if one entry covers all of them.
    if (!packet.isIcmp && !tracker.hasPorts(packet.protocol)) return
    const own = tracker.entry + tracker.direction
    words[own + GENERATION] = this.generation
    words[own + CONTEXT] = this.contextKey(pathKey, tracker.flags, state)
    words[own + COUNTED] = counted[0]! | (counted[1]! << 16)
    words[own + MORE_COUNTED] = counted[2]! | (counted[3]! << 16)
    this.hint(packet)
  }

  /** Returns true, and counts the packet, if the last tracked packet has a verdict. */
  accepts(packet: FilteredPacket, pathKey: number, state: number): boolean {
    const { entry, direction, flags } = this.tracker
    // Entry 0 never gets a verdict, so a packet without a connection finds none.
    if (!this.has(entry + direction, this.contextKey(pathKey, flags, state))) return false
    this.count(entry + direction, packet.size)
    this.hint(packet)
    return true
  }

  /**
   * Reads, tracks and counts a plain packet that has a verdict: a whole datagram of UDP, or a segment of an open
   * connection without SYN, FIN, RST or URG, directly behind the fixed header of IP.
   * It is one function because V8 would not inline its parts, and their calls would add a sixth to its time.
   * @returns false for any other packet, and then has changed nothing
   */
  // biome-ignore lint/complexity/noExcessiveLinesPerFunction: the path of every packet
  acceptsPlain(mp: BorrowedMblk, offset: number, size: number, pathKey: number): boolean {
    const { view, words } = this
    // Each `| 0` spares a check for overflow.
    const at = (mp.rptr + offset) | 0
    const readable = Math.min((mp.wptr - at) | 0, size)
    if (mp.bytes !== this.memory || readable < IPV4_HEADER_SIZE + UDP_HEADER_SIZE) return false
    const first = view.getUint8(at)
    let kind: number
    // Positions of the last words of both addresses. The transport header follows.
    let sourceAt = (at + IPV4_SOURCE) | 0
    let destinationAt = (at + IPV4_DESTINATION) | 0
    if (first === 0x45) {
      const protocol = view.getInt32((at + IPV4_FRAGMENT) | 0) & FRAGMENT_PROTOCOL_MASK
      if (protocol > 0xff) return false
      kind = protocol | (4 << 24)
    } else {
      if (first >> 4 !== 6 || readable < IPV6_HEADER_SIZE + UDP_HEADER_SIZE) return false
      kind = view.getUint8((at + IPV6_NEXT_HEADER) | 0) | (6 << 24)
      sourceAt = (at + (IPV6_SOURCE + 12)) | 0
      destinationAt = (at + (IPV6_DESTINATION + 12)) | 0
    }
    const transport = (destinationAt + 4) | 0
    const source = view.getInt32(sourceAt)
    const destination = view.getInt32(destinationAt)
    const ports = view.getInt32(transport)
    const from = this.hints[hashOf(source, destination, ports) >>> this.shift]! & POSITION
    const to = (from ^ 1) & POSITION
    const entry = from & (POSITION - 1)
    const turn = (from & 1) << 4
    if (
      words[from + ADDRESS] !== source ||
      words[to + ADDRESS] !== destination ||
      words[entry + PORTS] !== ((ports << turn) | (ports >>> (32 - turn))) ||
      words[entry + KIND] !== kind
    )
      return false
    if (
      kind >> 24 === 6 &&
      (words[from + UPPER_WORDS] !== view.getInt32((at + IPV6_SOURCE) | 0) ||
        words[from + UPPER_WORDS + 2] !== view.getInt32((at + (IPV6_SOURCE + 4)) | 0) ||
        words[from + UPPER_WORDS + 4] !== view.getInt32((at + (IPV6_SOURCE + 8)) | 0) ||
        words[to + UPPER_WORDS] !== view.getInt32((at + IPV6_DESTINATION) | 0) ||
        words[to + UPPER_WORDS + 2] !== view.getInt32((at + (IPV6_DESTINATION + 4)) | 0) ||
        words[to + UPPER_WORDS + 4] !== view.getInt32((at + (IPV6_DESTINATION + 8)) | 0))
    )
      return false
    const { nowSeconds } = this.tracker
    if (words[entry + EXPIRES]! <= nowSeconds) return false

    // The rest does what `Tracker.track` does for such a packet.
    const state = words[entry + STATE]!
    const own = entry + ((from & 1) ^ ((state & FROM_HIGHER) >> 3))
    const headerBytes = (transport - at) | 0
    const payloadBytes = (size - headerBytes) | 0
    const isTcp = (kind & 0xff) === IPPROTO_TCP
    let seconds = OPEN_SECONDS
    let tracked = ESTABLISHED
    let control = 0
    if (isTcp) {
      if (((readable - headerBytes) | 0) < TCP_HEADER_SIZE || (state & (PHASE | BOTH_FINS)) !== OPEN)
        return false
      control = view.getInt32((transport + TCP_DATA_OFFSET) | 0) >>> 16
      const length = (control >> 12) << 2
      if ((control & CONTROL_FLAGS) !== ACK || length < TCP_HEADER_SIZE || length > payloadBytes) return false
    } else {
      const length = view.getInt32((transport + UDP_LENGTH) | 0) >>> 16
      if ((kind & 0xff) !== IPPROTO_UDP || length < UDP_HEADER_SIZE || length > payloadBytes) return false
      // The first reply has no verdict yet, so it takes the general way.
      seconds = (state & REPLIED) !== 0 ? UDP_STREAM_SECONDS : SHORT_SECONDS
      if ((state & REPLIED) === 0) tracked = NEW
    }
    if (!this.has(own, this.contextKey(pathKey, control, tracked))) return false
    words[entry + EXPIRES] = (nowSeconds + seconds) | 0
    if (isTcp) words[own + ACKED] = view.getInt32((transport + TCP_ACKNOWLEDGMENT) | 0)
    else if (tracked === ESTABLISHED) words[entry + STATE] = state | IN_USE
    this.count(own, size)
    return true
  }

  /** All that a verdict depends on, besides its connection. */
  private contextKey(pathKey: number, flags: number, state: number): number {
    return pathKey | ((flags & this.flagMask) << FLAGS_SHIFT) | (state << STATE_SHIFT)
  }

  /** @param own - an entry plus a direction */
  private has(own: number, contextKey: number): boolean {
    const { words } = this
    return words[own + GENERATION] === this.generation && words[own + CONTEXT] === contextKey
  }

  private count(own: number, bytes: number): void {
    this.counters.accepted++
    // Each word holds two numbers, and a 0 ends the list.
    let left = this.words[own + COUNTED]!
    for (let done = 1; left !== 0; done++) {
      const counter = this.ruleCounters[left & 0xffff]!
      counter.packets++
      counter.bytes += bytes
      left = done === 2 ? this.words[own + MORE_COUNTED]! : left >>> 16
    }
  }

  private hint({ source, destination, ports }: FilteredPacket): void {
    const { entry, table } = this.tracker
    this.hints[hashOf(source, destination, ports) >>> this.shift] = entry + table.side
  }
}
