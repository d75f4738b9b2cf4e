/** Joins a tunnel's outer datagrams into one UDP GSO packet, which IP and the link handle once. No payload is copied. */
import { putU16 } from '../../base/bytes.ts'
import { UDP_HEADER_SIZE, UDP_LENGTH, UDP_SEGMENTS_OUT_MAX } from '../../base/wire.ts'
import { LINK_USO } from '../../streams/link-info.ts'
import { append, JOINED_BLOCKS_MAX } from '../../streams/mblk/append.ts'
import { type Mblk, OFFLOAD_GSO_UDP } from '../../streams/mblk/mblk.ts'
import { blockCount, messageBytes } from '../../streams/mblk/message.ts'
import * as unit from '../../transport/unitdata.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'

/** A datagram with fewer bytes of payload starts no batch: it is a message of its own, and no part of a bulk. */
export const PAYLOAD_BYTES_MIN = 256
/** IP's header and the link's may each need a block. */
const BLOCKS_MAX = JOINED_BLOCKS_MAX - 2

/** Whether a UDP GSO packet gets through a link's modules and its driver in one piece. */
export function supportsUdpGso(out: IpInterface): boolean {
  if ((out.capabilities & LINK_USO) === 0) return false
  for (let q = out.out.next; q !== null; q = q.next) if (q.splits) return false
  return true
}

export class DatagramBatch {
  /** The request to IP, and its last block; null while no datagram waits. */
  private request: Mblk | null = null
  private tail: Mblk | null = null
  /** Bytes of payload in each datagram. */
  private segmentBytes = 0
  private count = 0
  private blocks = 0

  /**
   * Starts the next batch.
   * @param request - consumed: a datagram whose UDP header is writable; null to start none
   * @returns the request of the batch before, if there was one
   */
  replace(request: Mblk | null): Mblk | null {
    const before = this.request
    if (this.count > 1) this.finish(before!.cont!)
    this.request = this.tail = request
    this.count = this.blocks = 0
    if (request === null) return before
    this.count = 1
    this.segmentBytes = messageBytes(request.cont!) - UDP_HEADER_SIZE
    this.findTail()
    return before
  }

  /**
   * Adds a datagram if its headers and its size are those of the others. A router with a lower MTU drops a whole
   * batch, and would so lose a shorter datagram that fits.
   * @param payload - consumed if the result is true
   */
  add(payload: Mblk, sourcePort: number, ecn: number): boolean {
    const { request, segmentBytes: each, count } = this
    if (request === null || count === UDP_SEGMENTS_OUT_MAX) return false
    if (messageBytes(payload) !== each || (count + 1) * each > unit.UDP_PAYLOAD_MAX_V4) return false
    if (this.blocks + blockCount(payload) > BLOCKS_MAX) return false
    const { words } = request.dblk.arena
    const at = unit.unitdataAt(request)
    if (words[at + unit.LOCAL_PORT] !== sourcePort || words[at + unit.TRAFFIC_CLASS] !== ecn) return false
    if (payload.markBits !== request.cont!.markBits || payload.band !== request.cont!.band) return false
    append(this.tail!, payload)
    this.findTail()
    this.count++
    return true
  }

  private findTail(): void {
    let tail = this.tail!
    for (; tail.cont !== null; tail = tail.cont) this.blocks++
    this.tail = tail
  }

  private finish(data: Mblk): void {
    putU16(data.dblk.bytes, data.rptr + UDP_LENGTH, UDP_HEADER_SIZE + this.count * this.segmentBytes)
    data.offload |= OFFLOAD_GSO_UDP
    data.gsoSize = this.segmentBytes
  }
}
