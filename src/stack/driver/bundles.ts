/**
 * Bundles: small frames that were waiting together lie one after the other in a ring in shared memory, and one note
 * announces them. A record in the ring is a 16-bit size, a virtio header and a frame.
 *
 * Nothing in the ring is overwritten before the receiver has read it, or a later note. So a receiver that stalls loses
 * nothing, and the room of a lost note comes back. Positions count bytes, and wrap around at 32 bits.
 */

import { i32le, putU16, u16 } from '../base/bytes.ts'
import { ETHERNET_HEADER_SIZE, ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../base/wire.ts'
import { allocb, freemsg } from '../streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { copyBytes } from '../streams/mblk/copy.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { M_DATA } from '../streams/mblk/types.ts'
import { getq, type Queue } from '../streams/queue.ts'
import { READ_PACKETS } from '../streams/read-bound.ts'
import {
  addEntry,
  allocDoorbell,
  type Bundler,
  type Bypass,
  deliverOrDefer,
  ENTRY_BYTES,
  isDoorbell,
  requeue,
  toDevice,
} from './bypass.ts'
import { hasNestedOffload } from './nested-offload.ts'
import { IDLE_US, QdiscWatch, type ReadQdisc } from './qdisc-watch.ts'
import { BUNDLE_WORDS, READER, SLOTS, slotAt } from './slots.ts'
import { Tun } from './tun.ts'
import { readVirtioHeader, VIRTIO_HEADER_SIZE, writeVirtioHeader } from './virtio.ts'

/** Index of the word that repeats the reader's id if it knows this format of bundles. Another format needs another. */
const FORMAT_1_READER = BUNDLE_WORDS
// Indices of the words with the sender's and the receiver's position. A later run of either goes on from there.
const WRITTEN = BUNDLE_WORDS + 1
const READ = BUNDLE_WORDS + 2
// A bundle's note has one entry: the complement of its number of frames, which is no valid place, and two positions.
const COUNT = 0
const FROM = 4
const TO = 8
/** Size of that note, as the driver counts it. */
const DOORBELL_BYTES = VIRTIO_HEADER_SIZE + ETHERNET_HEADER_SIZE + ENTRY_BYTES
/** Time in microseconds between tries to get memory for the ring. */
const RING_PAUSE_US = 1_000_000
/** Largest frame in a bundle, in bytes. The driver carries longer ones, for which the two copies cost more. */
const SMALL_BYTES = ETHERNET_HEADER_SIZE + 576
/** Fewest waiting frames that are worth a bundle. */
const FRAMES_MIN = 3
/** Size of the ring, which fills one slot. A record that begins near its end runs on into the rest of the slot. */
const RING_BYTES = 64 * 1024
const SIZE_BYTES = 2
const RECORD_BYTES_MAX = SIZE_BYTES + VIRTIO_HEADER_SIZE + SMALL_BYTES
const ADDRESS_BYTES = 12
/** Bytes of a socket's buffer that the kernel takes for a frame, besides at most twice its size. */
const KERNEL_BYTES = 768
/** Bytes that surely fit into the receiver's socket: Linux grants any user 416 KiB. */
const BACKLOG_BYTES = 320 * 1024
/** Time in microseconds after which a receiver that has not read the last note is sent another. */
const PROBE_US = 100_000
/** Time in microseconds for which bursts use the device after a pause, so that a lone one pays for no check. */
const WARM_UP_US = 1_000

/** Whether a frame is small, plain unicast IP, which a link and its drivers pass on unchanged. */
function isSmall(mp: Mblk): boolean {
  const { bytes, rptr } = mp
  if (mp.type !== M_DATA || mp.gsoSize !== 0 || mp.wptr - rptr < ETHERNET_HEADER_SIZE) return false
  const type = u16(bytes, rptr + ADDRESS_BYTES)
  if ((type !== ETHERTYPE_IPV4 && type !== ETHERTYPE_IPV6) || (bytes[rptr]! & 1) !== 0) return false
  return messageBytes(mp) <= SMALL_BYTES && !hasNestedOffload(mp, ETHERNET_HEADER_SIZE)
}

/** Whether a frame may travel under the MAC addresses of `first`. */
function canBundleWith(first: Mblk, mp: Mblk | null): mp is Mblk {
  if (mp === null || !isSmall(mp)) return false
  for (let i = 0; i < ADDRESS_BYTES; i++)
    if (mp.bytes[mp.rptr + i] !== first.bytes[first.rptr + i]) return false
  return true
}

/** Whether a frame and those from `next` on are worth a bundle. */
function beginsBundle(first: Mblk, next: Mblk | null): boolean {
  for (let count = 1, mp = next; count < FRAMES_MIN; count++, mp = mp.next)
    if (!canBundleWith(first, mp)) return false
  return isSmall(first)
}

/** Whether one more record fits between the two positions. */
const hasRoom = (written: number, read: number): boolean =>
  ((written - read) | 0) <= RING_BYTES - RECORD_BYTES_MAX

/**
 * The sender's upper bound for what waits in the receiver's socket: all that was sent after a note that has been read.
 * The kernel would count a dropped bundle as one drop, so none is sent to a socket that may be full. An empty bundle,
 * the probe, then finds out when the receiver has caught up.
 */
class Backlog {
  /** Bytes sent after the last note that is known to be read, and after the awaited one. */
  private bytes = 0
  private laterBytes = 0
  private isAwaiting = false
  private awaitedPosition = 0
  private notifiedAt = 0

  /** Counts a frame or note that goes through the device. */
  add(size: number): void {
    const cost = 2 * size + KERNEL_BYTES
    this.bytes = Math.min(this.bytes + cost, BACKLOG_BYTES)
    this.laterBytes = Math.min(this.laterBytes + cost, BACKLOG_BYTES)
  }

  /** Call it for each bundle, with the position of its end. */
  recordBundle(position: number, now: number): void {
    this.notifiedAt = now
    if (this.isAwaiting) return
    this.isAwaiting = true
    this.awaitedPosition = position
    this.laterBytes = 0
  }

  /** @param read - the receiver's position */
  isShort(read: number): boolean {
    if (this.isAwaiting && ((read - this.awaitedPosition) | 0) >= 0) {
      this.isAwaiting = false
      this.bytes = this.laterBytes
    }
    return this.bytes < BACKLOG_BYTES
  }

  /** Assumes a full socket until a new probe has been read. */
  assumeFull(): void {
    this.isAwaiting = false
    this.bytes = BACKLOG_BYTES
  }

  wantsProbe(now: number): boolean {
    return !this.isAwaiting || now - this.notifiedAt >= PROBE_US
  }
}

/** `copyBytes` makes a view for lengths between these two, and none for others. */
const LOOP_BYTES = 96
const NATIVE_BYTES = 256

function copy(
  arena: Arena,
  to: Uint8Array,
  at: number,
  from: Mblk['bytes'],
  start: number,
  size: number,
): void {
  const step = size < NATIVE_BYTES ? LOOP_BYTES : size
  for (let done = 0; done < size; done += step)
    copyBytes(arena, 'link', to, at + done, from, start + done, Math.min(step, size - done))
}

type DeviceCounters = Record<`${'rx' | 'tx'}-${'packets' | 'bytes'}`, number>

export class Bundles implements Bundler {
  readonly isSmall = isSmall
  readonly qdisc: QdiscWatch
  private readonly up: Queue<Bypass>
  private readonly backlog = new Backlog()
  /** The driver's counters. They count a bundle's frames instead of its note, since the verdict judges load by them. */
  private readonly device: DeviceCounters
  private ringAt = 0
  /** Times of the last burst, of the check for captures that a pause calls for, and of the last note taken. */
  private burstAt = Number.NEGATIVE_INFINITY
  private checkAt = Number.POSITIVE_INFINITY
  private receivedAt = Number.NEGATIVE_INFINITY

  constructor(up: Queue<Bypass>, readQdisc?: ReadQdisc) {
    this.up = up
    this.qdisc = new QdiscWatch(up.stream, readQdisc)
    const { info, state } = up.stream.bottom
    const counters = info.counters?.(state) ?? {}
    const uncounted = { 'rx-packets': 0, 'rx-bytes': 0, 'tx-packets': 0, 'tx-bytes': 0 }
    this.device = 'tx-bytes' in counters ? (counters as DeviceCounters) : uncounted
    if (state instanceof Tun) state.onRefused = mp => this.countRefused(state, mp)
    this.announce()
  }

  /** Whether no module below would miss a bundle's frames, and the kernel would not refuse one for its size. */
  private get isPlain(): boolean {
    const { bottom } = this.up.stream
    if (bottom.next !== this.up) return false
    return !(bottom.state instanceof Tun) || ETHERNET_HEADER_SIZE + bottom.state.options.mtu >= SMALL_BYTES
  }

  announce(): void {
    const { words } = this.up.state.incoming
    Atomics.store(words, FORMAT_1_READER, this.isPlain ? words[READER]! : 0)
  }

  /** Counts the frames of a note that the kernel has refused, as on a cut link, as errors and not as sent. */
  private countRefused({ counters }: Tun, note: Mblk): void {
    const count = bundleFrameCount(note)
    if (count < 0) return
    counters['tx-errors'] += count - 1
    counters['tx-packets'] -= count - 1
    counters['tx-bytes'] -= ((field(note, TO) - field(note, FROM)) | 0) - count * SIZE_BYTES - DOORBELL_BYTES
  }

  countDeviceSend(mp: Mblk): void {
    this.backlog.add(messageBytes(mp))
  }

  send(first: Mblk): boolean {
    const { backlog, device } = this
    const q = this.up.other
    const { counters, outgoing } = q.state
    const { words } = outgoing
    if (!beginsBundle(first, q.first) || !this.isWarm()) return false
    // Read the position first: the receiver reports a capture before it confirms a probe.
    const read = Atomics.load(words, READ)
    if (!this.isUsable()) return false
    const now = q.stream.runtime.recent[0]!
    const written = words[WRITTEN]!
    const fits = backlog.isShort(read) && hasRoom(written, read)
    const note = fits || backlog.wantsProbe(now) ? allocDoorbell(q, first) : null
    if (note === null) return false
    // A probe skips a byte, so that the receiver's position shows when it has been read.
    const from = fits ? written : (written + 1) | 0
    let to = from
    let count = 0
    for (let mp = fits ? first : null; mp !== null;) {
      const size = this.write(to, mp)
      to = (to + SIZE_BYTES + size) | 0
      device['tx-bytes'] += size
      mp = ++count < READ_PACKETS && hasRoom(to, read) && canBundleWith(note, q.first) ? getq(q) : null
    }
    Atomics.store(words, WRITTEN, to)
    counters['bundled-out'] += count
    device['tx-packets'] += count - 1
    device['tx-bytes'] -= DOORBELL_BYTES
    addEntry(note, ~count, from, to)
    toDevice(q, note)
    backlog.recordBundle(to, now)
    return fits
  }

  /**
   * Notes a burst. After a pause, both ends check for a capture before the next bundle: this one here, the other when
   * it reads the probe. So tcpdump misses none of the traffic that begins after its start.
   */
  private isWarm(): boolean {
    const now = this.up.stream.runtime.recent[0]!
    if (now - this.burstAt > IDLE_US) this.checkAt = now + WARM_UP_US
    this.burstAt = now
    if (this.checkAt === Number.POSITIVE_INFINITY) return true
    if (now < this.checkAt) return false
    this.checkAt = Number.POSITIVE_INFINITY
    this.up.state.checkCapture(this.up)
    this.backlog.assumeFull()
    return true
  }

  /** Whether the receiver takes bundles, this end may send them, and the ring has memory. */
  private isUsable(): boolean {
    const { incoming, outgoing } = this.up.state
    const reader = outgoing.words[READER]
    if (reader === 0 || reader !== outgoing.words[FORMAT_1_READER]) return false
    if (!this.isPlain || incoming.isCaptured || outgoing.isCaptured || this.qdisc.isShaped()) return false
    const now = this.up.stream.runtime.recent[0]!
    if (outgoing.ring < 0 && now >= this.ringAt) this.makeRing(now)
    return outgoing.ring >= 0
  }

  /** A refusal is not reported, since small frames lose little without a ring. */
  private makeRing(now: number): void {
    const { mappedFiles: memories, out, outgoing } = this.up.state
    const slot = outgoing.findFree(one => memories.reserve(out, one))
    if (slot >= 0) outgoing.ring = slot
    this.ringAt = now + RING_PAUSE_US
  }

  /** Writes a record. @param mp - consumed @returns the size of the frame with its virtio header */
  private write(position: number, mp: Mblk): number {
    const { bytes, ring } = this.up.state.outgoing
    const { arena } = this.up.stream.runtime
    const start = recordAt(ring, position) + SIZE_BYTES
    let at = start + VIRTIO_HEADER_SIZE
    for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
      copy(arena, bytes, at, bp.bytes, bp.rptr, bp.wptr - bp.rptr)
      at += bp.wptr - bp.rptr
    }
    mp.csumStart += VIRTIO_HEADER_SIZE
    writeVirtioHeader(bytes, start, mp)
    putU16(bytes, start - SIZE_BYTES, at - start)
    freemsg(mp)
    return at - start
  }

  take(note: Mblk): boolean {
    const count = bundleFrameCount(note)
    if (count < 0) return false
    const now = this.up.stream.runtime.recent[0]!
    if (count === 0 && now - this.receivedAt > IDLE_US / 2) this.up.state.checkCapture(this.up)
    this.receivedAt = now
    if (!this.isPlain) this.announce()
    const { counters, incoming } = this.up.state
    const { ring, words } = incoming
    const from = field(note, FROM)
    const to = field(note, TO)
    freemsg(note)
    const size = (to - from) | 0
    const isUnread = ((from - words[READ]!) | 0) >= 0 && ((Atomics.load(words, WRITTEN) - to) | 0) >= 0
    if (isUnread && size >= 0 && size <= RING_BYTES && ring >= 0 && ring < SLOTS) {
      this.device['rx-packets']--
      this.device['rx-bytes'] -= DOORBELL_BYTES
      if (!this.passUp(ring, to, size)) counters['bundle-malformed']++
      Atomics.store(words, READ, to)
    } else counters['bundle-malformed']++
    return true
  }

  /** Passes up the frames of the `bytes` before position `to`. @returns false if it stopped at a malformed record */
  private passUp(ring: number, to: number, bytes: number): boolean {
    let lastWaiting: Mblk | null = null
    let left = bytes
    while (left > 0) {
      const at = recordAt(ring, to - left)
      const size = u16(this.up.state.incoming.bytes, at)
      const frameBytes = size - VIRTIO_HEADER_SIZE
      if (SIZE_BYTES + size > left || frameBytes < ETHERNET_HEADER_SIZE || frameBytes > SMALL_BYTES) break
      left -= SIZE_BYTES + size
      const mp = this.read(at + SIZE_BYTES, size)
      if (mp !== null) lastWaiting = deliverOrDefer(this.up, mp, lastWaiting)
    }
    requeue(this.up, lastWaiting)
    return left === 0
  }

  /** Copies a frame into a block of the size that the driver uses, so that sockets count its memory alike. */
  private read(at: number, size: number): Mblk | null {
    const { counters, incoming } = this.up.state
    const { arena } = this.up.stream.runtime
    this.device['rx-packets']++
    this.device['rx-bytes'] += size
    const mp = allocb(arena, FRAME_BLOCK_BYTES - HEADROOM_BYTES, HEADROOM_BYTES)
    if (mp === null) {
      counters['no-buffers']++
      return null
    }
    copy(arena, mp.dblk.bytes, mp.rptr, incoming.bytes, at, size)
    mp.wptr += size
    const fault = readVirtioHeader(mp, size, ETHERNET_HEADER_SIZE)
    if (fault === null) {
      counters['bundled-in']++
      return mp
    }
    counters[fault]++
    freemsg(mp)
    return null
  }
}

const recordAt = (ring: number, position: number): number => slotAt(ring) + (position & (RING_BYTES - 1))

const field = ({ bytes, rptr }: Mblk, at: number): number => i32le(bytes, rptr + ETHERNET_HEADER_SIZE + at)

/** The number of frames that a bundle's note announces; negative for any other message. */
const bundleFrameCount = (mp: Mblk): number =>
  isDoorbell(mp) && mp.wptr - mp.rptr >= ETHERNET_HEADER_SIZE + ENTRY_BYTES ? ~field(mp, COUNT) : -1
