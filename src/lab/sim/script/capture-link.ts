/**
 * The link for scripts: a driver that captures every sent packet with its time, and delivers the packets that the
 * script injects.
 */
import type { Clock } from '../../../stack/base/time.ts'
import { driverControl } from '../../../stack/driver/index.ts'
import {
  LINK_CSUM,
  LINK_TSO4,
  LINK_TSO6,
  type LinkInfo,
  makeLinkInfo,
} from '../../../stack/streams/link-info.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { completeChecksum } from '../../../stack/streams/mblk/complete-checksum.ts'
import { type Mblk, OFFLOAD_GSO_TCP4, OFFLOAD_GSO_TCP6 } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { messageFrom, readMessage } from '../../../stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { builtIn, type DriverInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { getq, putq, type Queue, qenable } from '../../../stack/streams/queue.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Stream } from '../../../stack/streams/stream.ts'

/** The capabilities of a link with offload. */
const OFFLOAD_CAPABILITIES = LINK_CSUM | LINK_TSO4 | LINK_TSO6

/** Maximum captured packets. Beyond it, the oldest are dropped. */
export const CAPTURED_MAX = 65_536

export interface CapturedPacket {
  /** When it was sent, in microseconds on the stack's clock. */
  readonly at: number
  /** The whole IP packet, checksums complete. */
  readonly bytes: Uint8Array
  /** Payload bytes per segment of a super-segment; 0 for an ordinary packet. */
  readonly gsoSize: number
}

export class CaptureLink {
  readonly stream: Stream
  readonly sent: CapturedPacket[] = []
  /** Number of packets dropped because the script did not fetch them. */
  overrun = 0
  private info: LinkInfo
  private isBlocked = false
  private readonly clock: Clock

  constructor(runtime: Runtime, mtu: number, offload: boolean) {
    this.clock = runtime.clock
    this.info = { mtu, capabilities: offload ? OFFLOAD_CAPABILITIES : 0, up: true }
    this.stream = Stream.open(runtime, this.driver(), { name: 'capture' })
  }

  get mtu(): number {
    return this.info.mtu
  }

  get offload(): boolean {
    return this.info.capabilities !== 0
  }

  /** Reports a new MTU and offload setting to the stack. */
  change(mtu: number, offload: boolean): void {
    this.info = { mtu, capabilities: offload ? OFFLOAD_CAPABILITIES : 0, up: true }
    const mp = makeLinkInfo(this.stream.runtime.arena, this.info)
    if (mp !== null) putnext(this.stream.bottom, mp)
  }

  get blocked(): boolean {
    return this.isBlocked
  }

  /** While blocked, outgoing packets stay on the link's queue, as with a full device. */
  set blocked(value: boolean) {
    this.isBlocked = value
    if (!value) qenable(this.stream.bottom.other)
  }

  /**
   * Delivers a packet to the stack.
   * @param gsoSize - segment size of a super-segment; 0 for an ordinary packet
   * @returns false when no block is left
   */
  inject(packet: Uint8Array, gsoSize: number): boolean {
    const { arena } = this.stream.runtime
    // An empty packet becomes a message of one empty block, like an empty read from a device.
    const mp = packet.length === 0 ? allocb(arena, 0) : messageFrom(arena, packet, 0, packet.length, 'kernel')
    if (mp === null) return false
    if (gsoSize > 0) {
      mp.offload |= packet[0]! >> 4 === 6 ? OFFLOAD_GSO_TCP6 : OFFLOAD_GSO_TCP4
      mp.gsoSize = gsoSize
    }
    putnext(this.stream.bottom, mp)
    return true
  }

  private driver(): DriverInfo<CaptureLink> {
    return builtIn({
      name: 'capture-link',
      driver: true,
      hiwat: 256 * 1024,
      lowat: 64 * 1024,
      open: () => this,
      close: () => {},
      read: { put: putnext },
      write: { put: (q, mp) => this.writePut(q, mp), service: q => this.writeService(q) },
      describe: () => ({ ...this.info, blocked: this.isBlocked, sent: this.sent.length }),
    })
  }

  private writePut(q: Queue<CaptureLink>, mp: Mblk): void {
    if (mp.type !== M_DATA) driverControl(q, mp, this.info)
    else if (this.isBlocked || q.first !== null) putq(q, mp)
    else this.capture(mp)
  }

  private writeService(q: Queue<CaptureLink>): void {
    while (!this.isBlocked) {
      const mp = getq(q)
      if (mp === null) return
      this.capture(mp)
    }
  }

  /** @param mp - consumed */
  private capture(mp: Mblk): void {
    const { gsoSize } = mp
    const complete = completeChecksum(mp)
    if (complete === null) {
      this.overrun++
      return
    }
    const bytes = new Uint8Array(messageBytes(complete))
    readMessage(complete, 0, bytes, 0, bytes.length, 'kernel')
    freemsg(complete)
    this.sent.push({ at: this.clock.now(), bytes, gsoSize })
    if (this.sent.length <= CAPTURED_MAX) return
    this.sent.shift()
    this.overrun++
  }
}
