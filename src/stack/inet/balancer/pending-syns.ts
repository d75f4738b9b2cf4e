/**
 * Holds the first segment of each connection that no backend has answered yet. If the backend is unresponsive or
 * refuses, the balancer resends the segment to another backend. The client itself would retry only after a second, or
 * give up. Segments are copied out of the stack's memory, so they hold no blocks.
 */

import { u16 } from '../../base/bytes.ts'
import { after, milliseconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import { IPPROTO_TCP } from '../../base/wire.ts'
import { SHORTAGES } from '../../streams/health/drops.ts'
import { allocb } from '../../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { copyBytes } from '../../streams/mblk/copy.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { input4 } from '../ip/input/input4.ts'
import { input6 } from '../ip/input/input6.ts'
import type { Ip } from '../ip/ip.ts'
import type { Backends } from './backends.ts'
import { BACKEND, type Flows, OPENING, OPENING_SINCE, PARTNER, PORTS, STATE } from './flows.ts'

/** Maximum segments held; newer ones replace the oldest. A power of two. */
const HELD_MAX = 1_024
/** Slot size in bytes, enough for headers with all options. Longer segments carry data and are not held. */
const SLOT_BYTES = 128
/** Time in ms to hold a segment. After that the client retransmits it. */
const HOLD_MS = 1_000
const POLL_MS = 25
/**
 * Time in ms after which an unanswered segment gets its backend checked, unless the backend has answered another
 * connection meanwhile.
 */
const SILENT_MS = 50
/** After this many backends have refused a connection, the client gets the refusal. */
const REFUSALS_MAX = 3

/** Offsets of the TTL in the IPv4 header and of the hop limit in the IPv6 header. */
export const TTL = 8
export const HOP_LIMIT = 7

const SLOT_WORDS = 8
const SIZE = 0
const FLOW = 1
const FROM = 2
const OFFLOAD = 3
const CSUM_START = 4
const CSUM_OFFSET = 5
const SENT_AT = 6
const STATUS = 7

/** Marks a held segment whose unresponsive backend has already been reported. */
const REPORTED = 1
const REFUSED = 2

export class PendingSyns {
  private readonly ip: Ip
  private readonly flows: Flows
  private readonly backends: Backends
  private readonly onUnanswered: (backend: number) => void
  private readonly words = new Int32Array(HELD_MAX * SLOT_WORDS)
  private readonly bytes = new Uint8Array(HELD_MAX * SLOT_BYTES)
  /** For each held segment, the number of backends that refused it. */
  private readonly refusals = new Uint8Array(HELD_MAX)
  private readonly marks = new Int32Array(HELD_MAX)
  /** The slot that is being resent; -1 if none. */
  private resendingSlot = -1
  /** Index of the oldest segment, and one past the newest. Both only increase. */
  private first = 0
  private end = 0
  private readonly timer = new Timer(() => this.poll())

  /** @param onUnanswered - called for backends that do not answer */
  constructor(ip: Ip, flows: Flows, backends: Backends, onUnanswered: (backend: number) => void) {
    this.ip = ip
    this.flows = flows
    this.backends = backends
    this.onUnanswered = onUnanswered
  }

  private get now(): number {
    return (this.ip.runtime.recent[0]! / 1_000) | 0
  }

  /** @param mp - borrowed: the first segment of a connection @param flow - offset of its flow in the table */
  hold(from: IpInterface, mp: Mblk, size: number, flow: number): void {
    if (size > SLOT_BYTES || mp.wptr - mp.rptr < size) return
    if (this.end - this.first === HELD_MAX) this.first++
    const slot = this.end++ & (HELD_MAX - 1)
    const { words } = this
    const at = slot * SLOT_WORDS
    words[at + SIZE] = size
    words[at + FLOW] = flow
    words[at + FROM] = from.index
    words[at + OFFLOAD] = mp.offload
    words[at + CSUM_START] = mp.csumStart
    words[at + CSUM_OFFSET] = mp.csumOffset
    this.marks[slot] = mp.mark
    words[at + SENT_AT] = this.now
    words[at + STATUS] = 0
    this.refusals[slot] = this.resendingSlot < 0 ? 0 : this.refusals[this.resendingSlot]!
    copyBytes(mp.dblk.arena, 'stack', this.bytes, slot * SLOT_BYTES, mp.bytes, mp.rptr, size)
    if (!this.timer.armed) this.arm(POLL_MS)
  }

  private arm(ms: number): void {
    const { clock, timers } = this.ip.runtime
    timers.arm(this.timer, after(clock.now(), milliseconds(ms)))
  }

  /** Rechecks the held segments now, because a backend was found to be unresponsive. */
  checkNow(): void {
    if (this.first < this.end) this.arm(0)
  }

  private poll(): void {
    const { now } = this
    // Read `end` first: a resent segment is appended again, and must not be checked twice in this pass.
    const { end } = this
    for (let i = this.first; i < end; i++) this.inspect(i & (HELD_MAX - 1), now)
    while (this.first < this.end && this.words[(this.first & (HELD_MAX - 1)) * SLOT_WORDS + SIZE] === 0)
      this.first++
    if (this.first < this.end) this.arm(POLL_MS)
  }

  private inspect(slot: number, now: number): void {
    const { backends, flows, words } = this
    const at = slot * SLOT_WORDS
    if (words[at + SIZE] === 0) return
    const flow = words[at + FLOW]!
    const backend = flows.words[flow + BACKEND]!
    const since = words[at + SENT_AT]!
    const isOpening = flows.words[flow + STATE] === OPENING && backend >= 0 && this.isSame(slot, flow)
    if (!isOpening || ((now - since) | 0) > HOLD_MS) words[at + SIZE] = 0
    else if (backends.dead[backend] === 1 || backends.suspect[backend] === 1) this.resend(slot)
    else if (words[at + STATUS] === REFUSED) {
      flows.openedAt[backend] = now
      this.onUnanswered(backend)
      this.resend(slot)
    } else if (words[at + STATUS] === 0 && ((now - since) | 0) >= SILENT_MS) {
      words[at + STATUS] = REPORTED
      // The backend's last answer may be weeks old, so its sign says nothing.
      if ((now - flows.openedAt[backend]!) >>> 0 > (now - since) >>> 0) this.onUnanswered(backend)
    }
  }

  /** Whether the current segment is a resent one. */
  get isResending(): boolean {
    return this.resendingSlot >= 0
  }

  /**
   * Handles a reset. With direct return, resets from backends bypass the balancer.
   * @returns true if a backend refused a connection that now goes to another backend, so the client must not see the
   * reset
   */
  isRefusal(ports: number): boolean {
    const { words } = this.flows
    const flow = this.flows.find(this.ip.packet, ports, IPPROTO_TCP)
    if (flow < 0 || words[flow + BACKEND]! >= 0 || words[flow + STATE] !== OPENING) return false
    const slot = this.slotOf(words[flow + PARTNER]!)
    if (slot < 0 || this.refusals[slot]! >= REFUSALS_MAX) return false
    this.refusals[slot]!++
    this.words[slot * SLOT_WORDS + STATUS] = REFUSED
    this.arm(0)
    return true
  }

  /** The TTL with which a flow's first segment arrived, or 0 if the segment is not held. */
  arrivalTtl(flow: number): number {
    const { bytes } = this
    const slot = this.slotOf(flow)
    if (slot < 0) return 0
    return bytes[slot * SLOT_BYTES + (bytes[slot * SLOT_BYTES]! >> 4 === 4 ? TTL : HOP_LIMIT)]!
  }

  /** Where the first segment of a flow is kept; -1 if it is not. */
  private slotOf(flow: number): number {
    const { words } = this
    for (let i = this.end - 1; i >= this.first; i--) {
      const slot = i & (HELD_MAX - 1)
      if (words[slot * SLOT_WORDS + FLOW] === flow && words[slot * SLOT_WORDS + SIZE] !== 0) return slot
    }
    return -1
  }

  /** Whether the flow still belongs to the held segment. Its table entry may have been reused. */
  private isSame(slot: number, flow: number): boolean {
    const { bytes, flows, words } = this
    const from = slot * SLOT_BYTES
    const header = bytes[from]! >> 4 === 4 ? (bytes[from]! & 15) * 4 : 40
    const port = u16(bytes, from + header)
    const isLater = ((flows.words[flow + OPENING_SINCE]! - words[slot * SLOT_WORDS + SENT_AT]!) | 0) > 0
    return !isLater && flows.words[flow + PORTS]! >>> 16 === port
  }

  /** Resends a held segment as if the client had retransmitted it. */
  private resend(slot: number): void {
    const { ip, words } = this
    const at = slot * SLOT_WORDS
    const size = words[at + SIZE]!
    words[at + SIZE] = 0
    const from = ip.interfaces[words[at + FROM]!] ?? null
    if (from === null) return
    const mp = allocb(ip.runtime.arena, size, HEADROOM_BYTES)
    if (mp === null) return void ip.runtime.drops.at(SHORTAGES, 'balancer')['no-buffers']++
    copyBytes(mp.dblk.arena, 'stack', mp.dblk.bytes, mp.wptr, this.bytes, slot * SLOT_BYTES, size)
    mp.wptr += size
    mp.offload = words[at + OFFLOAD]!
    mp.csumStart = words[at + CSUM_START]!
    mp.csumOffset = words[at + CSUM_OFFSET]!
    mp.markBits = this.marks[slot]!
    this.resendingSlot = slot
    if (mp.bytes[mp.rptr]! >> 4 === 4) input4(ip, from, mp)
    else input6(ip, from, mp)
    this.resendingSlot = -1
  }

  close(): void {
    this.first = this.end
    this.ip.runtime.timers.cancel(this.timer)
  }
}
