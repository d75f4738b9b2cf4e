/** Sends frames out of a switch port, doing in software the offloads that the port's link lacks. */

import { ETHERNET_HEADER_SIZE } from '../../base/wire.ts'
import { SHORTAGES } from '../../streams/health/drops.ts'
import { LINK_CSUM, LINK_TSO4, LINK_TSO6, LINK_USO } from '../../streams/link-info.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { freeTagBytes } from '../../streams/mblk/datagrams.ts'
import {
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_UDP,
} from '../../streams/mblk/mblk.ts'
import { messageBytes, prepend } from '../../streams/mblk/message.ts'
import { segment } from '../../streams/mblk/segmentation.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { finishChecksum } from '../ip/output/checksum-offload.ts'
import {
  destinationHigh,
  destinationLow,
  emitEthernet,
  etherType,
  sourceHigh,
  sourceLow,
} from '../wire/ethernet.ts'

export class Port {
  readonly name: string
  /** Port number, starting at 1. */
  readonly number: number
  readonly out: AnyQueue
  readonly runtime: Runtime
  up = false
  /** Bytes of the largest packet in a frame. */
  mtu = 1_500
  /** `LINK_*` bits. */
  capabilities = 0
  framesIn = 0
  framesOut = 0

  constructor(name: string, number: number, out: AnyQueue) {
    this.name = name
    this.number = number
    this.out = out
    this.runtime = out.stream.runtime
  }
}

export type PortDrop = 'port-full' | 'port-mtu' | 'no-buffers'

/** The `LINK_*` capabilities needed to send the message unchanged. */
function requiredCapabilities({ offload }: Mblk): number {
  const gso = offload & OFFLOAD_GSO
  const cut =
    gso === 0 ? 0 : gso === OFFLOAD_GSO_UDP ? LINK_USO : gso === OFFLOAD_GSO_TCP4 ? LINK_TSO4 : LINK_TSO6
  return cut | ((offload & OFFLOAD_CSUM_NEEDED) === 0 ? 0 : LINK_CSUM)
}

/**
 * Sends a frame.
 * @param mp - consumed; the Ethernet header contiguous
 * @returns why it was dropped, or null
 */
export function sendFrame(port: Port, mp: Mblk): PortDrop | null {
  if (!canputnext(port.out)) {
    port.runtime.drops.countOverrun(port.out)
    port.runtime.watcher?.refused(port.name)
    freemsg(mp)
    return 'port-full'
  }
  const size = messageBytes(mp)
  // Each part of a super-segment has at least 28 bytes of headers.
  const largest = mp.gsoSize === 0 ? size - ETHERNET_HEADER_SIZE : mp.gsoSize + 28
  if (largest > port.mtu && largest - freeTagBytes(mp) > port.mtu) {
    freemsg(mp)
    return 'port-mtu'
  }
  port.framesOut++
  port.runtime.watcher?.frame(port.name, mp)
  if ((requiredCapabilities(mp) & ~port.capabilities) === 0) {
    putnext(port.out, mp)
    return null
  }
  return sendSegmented(port, mp, size) ? null : 'no-buffers'
}

/** Finishes checksums, and cuts super-segments, for a link that does neither. */
function sendSegmented(port: Port, mp: Mblk, size: number): boolean {
  if ((mp.offload & OFFLOAD_GSO) === 0) {
    const finished = finishChecksum(mp, size)
    if (finished !== null) putnext(port.out, finished)
    return finished !== null
  }
  const { bytes, rptr } = mp
  const [toHigh, toLow] = [destinationHigh(bytes, rptr), destinationLow(bytes, rptr)]
  const [fromHigh, fromLow] = [sourceHigh(bytes, rptr), sourceLow(bytes, rptr)]
  const type = etherType(bytes, rptr)
  mp.rptr += ETHERNET_HEADER_SIZE
  mp.csumStart -= ETHERNET_HEADER_SIZE
  const send = (part: Mblk, bytesOfPart: number): void => {
    const finished = (port.capabilities & LINK_CSUM) === 0 ? finishChecksum(part, bytesOfPart) : part
    const frame = finished === null ? null : prepend(finished, ETHERNET_HEADER_SIZE)
    if (frame === null) return void port.runtime.drops.at(SHORTAGES, 'switch')['no-buffers']++
    emitEthernet(frame.dblk.bytes, frame.rptr, toHigh, toLow, fromHigh, fromLow, type)
    putnext(port.out, frame)
  }
  return segment(mp, 0, size - ETHERNET_HEADER_SIZE, send) > 0
}
