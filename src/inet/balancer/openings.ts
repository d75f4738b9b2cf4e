/**
 * The first segments of connections that no backend has answered yet. If a backend turns out to be silent, or refuses a connection, the balancer itself
 * sends them to another one: a client would repeat them after a second, or give up. They are kept as bytes, beside the stack's memory, so that they hold no block.
 */

import { u16 } from '../../base/bytes.ts'
import { after, milliseconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import { IPPROTO_TCP } from '../../base/wire.ts'
import { allocb } from '../../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { copyBytes } from '../../streams/mblk/copy.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { input4 } from '../ip/input4.ts'
import { input6 } from '../ip/input6.ts'
import type { IpInterface } from '../ip/interfaces.ts'
import type { Ip } from '../ip/ip.ts'
import type { Backends } from './backends.ts'
import { BACKEND, type Flows, OPENING, PARTNER, PORTS, SINCE, STATE } from './flows.ts'

/** Segments that are kept; of more, the latest. A power of two. */
const HELD_MAX = 1_024
/** Headers with all options; what is longer has data, and is not kept. */
const SLOT_BYTES = 128
/** Then the client repeats it. */
const HOLD_MS = 1_000
const LOOK_MS = 25
/** A backend that has not answered for this long, nor answered any other connection since, should be checked. */
const SILENT_MS = 50
/** After this many backends have refused a connection, the client gets the refusal. */
const REFUSALS_MAX = 3

/** Where headers of IPv4 and IPv6 have the hops that are left. */
export const TTL = 8
export const HOP_LIMIT = 7

const SLOT_WORDS = 8
const SIZE = 0
const FLOW = 1
const FROM = 2
const OFFLOAD = 3
const CSUM_START = 4
const CSUM_OFFSET = 5
const AT = 6
const NEWS = 7

/** The silence of its backend has been reported. */
const REPORTED = 1
const REFUSED = 2

export class Openings {
  private readonly ip: Ip
  private readonly flows: Flows
  private readonly backends: Backends
  private readonly onUnanswered: (backend: number) => void
  private readonly words = new Int32Array(HELD_MAX * SLOT_WORDS)
  private readonly bytes = new Uint8Array(HELD_MAX * SLOT_BYTES)
  /** How many backends have refused each. */
  private readonly refusals = new Uint8Array(HELD_MAX)
  /** The slot that is being resent; -1 if none. */
  private sending = -1
  /** The oldest, and one past the latest; both only rise. */
  private first = 0
  private end = 0
  private readonly timer = new Timer(() => this.look())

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

  /** @param mp - borrowed: a segment that begins a connection; @param flow - where its flow begins */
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
    words[at + AT] = this.now
    words[at + NEWS] = 0
    this.refusals[slot] = this.sending < 0 ? 0 : this.refusals[this.sending]!
    copyBytes(mp.dblk.arena, 'stack', this.bytes, slot * SLOT_BYTES, mp.bytes, mp.rptr, size)
    if (!this.timer.armed) this.arm(LOOK_MS)
  }

  private arm(ms: number): void {
    const { clock, timers } = this.ip.runtime
    timers.arm(this.timer, after(clock.now(), milliseconds(ms)))
  }

  /** It is known of a backend that it is silent. */
  lookNow(): void {
    if (this.first < this.end) this.arm(0)
  }

  private look(): void {
    const { now } = this
    // A resent segment is held again, after the current end.
    const { end } = this
    for (let i = this.first; i < end; i++) this.lookAt(i & (HELD_MAX - 1), now)
    while (this.first < this.end && this.words[(this.first & (HELD_MAX - 1)) * SLOT_WORDS + SIZE] === 0)
      this.first++
    if (this.first < this.end) this.arm(LOOK_MS)
  }

  private lookAt(slot: number, now: number): void {
    const { backends, flows, words } = this
    const at = slot * SLOT_WORDS
    if (words[at + SIZE] === 0) return
    const flow = words[at + FLOW]!
    const backend = flows.words[flow + BACKEND]!
    const since = words[at + AT]!
    const isOpening = flows.words[flow + STATE] === OPENING && backend >= 0 && this.isSame(slot, flow)
    if (!isOpening || ((now - since) | 0) > HOLD_MS) words[at + SIZE] = 0
    else if (backends.dead[backend] === 1 || backends.doubted[backend] === 1) this.sendAgain(slot)
    else if (words[at + NEWS] === REFUSED) {
      flows.openedAt[backend] = now
      this.onUnanswered(backend)
      this.sendAgain(slot)
    } else if (words[at + NEWS] === 0 && ((now - since) | 0) >= SILENT_MS) {
      words[at + NEWS] = REPORTED
      if (((flows.openedAt[backend]! - since) | 0) < 0) this.onUnanswered(backend)
    }
  }

  /** Whether the current segment is a resent one. */
  get isSending(): boolean {
    return this.sending >= 0
  }

  /**
   * A reset came. With direct return, those of backends do not pass here.
   * @returns whether a backend refuses a connection by it that another one gets now: its client is not to see it
   */
  isRefusal(ports: number): boolean {
    const { words } = this.flows
    const flow = this.flows.find(this.ip.packet, ports, IPPROTO_TCP)
    if (flow < 0 || words[flow + BACKEND]! >= 0 || words[flow + STATE] !== OPENING) return false
    const slot = this.slotOf(words[flow + PARTNER]!)
    if (slot < 0 || this.refusals[slot]! >= REFUSALS_MAX) return false
    this.refusals[slot]!++
    this.words[slot * SLOT_WORDS + NEWS] = REFUSED
    this.arm(0)
    return true
  }

  /** How many hops the first segment of a flow still had when it came; 0 if it is not kept. */
  hopsOf(flow: number): number {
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

  /** The place in the table may have another connection by now. */
  private isSame(slot: number, flow: number): boolean {
    const { bytes, flows, words } = this
    const from = slot * SLOT_BYTES
    const header = bytes[from]! >> 4 === 4 ? (bytes[from]! & 15) * 4 : 40
    const port = u16(bytes, from + header)
    const isLater = ((flows.words[flow + SINCE]! - words[slot * SLOT_WORDS + AT]!) | 0) > 0
    return !isLater && flows.words[flow + PORTS]! >>> 16 === port
  }

  /** As if the client had repeated it. */
  private sendAgain(slot: number): void {
    const { ip, words } = this
    const at = slot * SLOT_WORDS
    const size = words[at + SIZE]!
    words[at + SIZE] = 0
    const from = ip.interfaces[words[at + FROM]!] ?? null
    const mp = from === null ? null : allocb(ip.runtime.arena, size, HEADROOM_BYTES)
    if (from === null || mp === null) return
    copyBytes(mp.dblk.arena, 'stack', mp.dblk.bytes, mp.wptr, this.bytes, slot * SLOT_BYTES, size)
    mp.wptr += size
    mp.offload = words[at + OFFLOAD]!
    mp.csumStart = words[at + CSUM_START]!
    mp.csumOffset = words[at + CSUM_OFFSET]!
    this.sending = slot
    if (mp.bytes[mp.rptr]! >> 4 === 4) input4(ip, from, mp)
    else input6(ip, from, mp)
    this.sending = -1
  }

  close(): void {
    this.first = this.end
    this.ip.runtime.timers.cancel(this.timer)
  }
}
