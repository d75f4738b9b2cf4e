/** One end of an Ethernet link: its MAC address and its output path for frames. */
import type { MacAddress } from '../../base/address/mac.ts'
import { ETHERNET_HEADER_SIZE } from '../../base/wire.ts'
import { allocb, freemsg } from '../../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import type { Mblk, UniqueMblk } from '../../streams/mblk/mblk.ts'
import { prepend } from '../../streams/mblk/message.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { emitEthernet } from '../wire/ethernet.ts'
import { ETHER_COUNTERS, type EtherCounter, type EtherCounters } from './counters.ts'

export abstract class FrameLink {
  /** Write queue of the module. */
  readonly out: AnyQueue
  readonly mac: MacAddress
  readonly counters: EtherCounters

  constructor(out: AnyQueue, mac: MacAddress) {
    this.out = out
    this.mac = mac
    this.counters = out.stream.runtime.drops.counters(ETHER_COUNTERS, out)
  }

  /** Allocates a block for an outgoing message. @returns null, and counts the failure, if no block is free */
  allocBlock(size: number): UniqueMblk | null {
    const mp = allocb(this.out.stream.runtime.arena, size, HEADROOM_BYTES)
    if (mp === null) this.counters['no-buffers']++
    return mp
  }

  /**
   * Prepends the Ethernet header and sends.
   * @param mp - consumed
   * @param high - with `low`, the destination MAC address
   */
  send(mp: Mblk, high: number, low: number, type: number): void {
    const frame = prepend(mp, ETHERNET_HEADER_SIZE)
    if (frame === null) {
      this.counters['no-buffers']++
      return
    }
    emitEthernet(frame.dblk.bytes, frame.rptr, high, low, this.mac.high, this.mac.low, type)
    this.counters['frames-out']++
    putnext(this.out, frame)
  }

  /** As {@link send}, for a message of the link itself, which has not passed IP. */
  sendControl(mp: Mblk, high: number, low: number, type: number): void {
    this.tapControl(mp, true)
    this.send(mp, high, low, type)
  }

  /** Shows a watcher a message that IP does not see. @param mp - borrowed, without the Ethernet header */
  abstract tapControl(mp: Mblk, isSent: boolean): void

  /** Counts the drop reason and frees the message. @param mp - consumed */
  drop(mp: Mblk, reason: EtherCounter): void {
    this.counters[reason]++
    freemsg(mp)
  }
}
