/**
 * Puts a user's header where UDP's would be. The ports, queues, groups and errors remain UDP's. A
 * protocol sees single datagrams with finished checksums, so GSO packets are cut here, into views of their blocks.
 */
import { isMulticastV4, LIMITED_BROADCAST } from '../../base/address/address.ts'
import { putU16, u16 } from '../../base/bytes.ts'
import { UDP_HEADER_SIZE, UDP_LENGTH } from '../../base/wire.ts'
import { allocb, allocHeader, copyHead, dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO } from '../../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, messageBytes, prepend } from '../../streams/mblk/message.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import { adaptIp } from '../../streams/mblk/segmentation.ts'
import { ERROR_NO_BUFFERS } from '../../transport/path-errors.ts'
import * as unit from '../../transport/unitdata.ts'
import { LOCAL, REMOTE } from '../../transport/unitdata.ts'
import type { Ip } from '../ip/ip.ts'
import { DEST_INTERFACE } from '../ip/routing/destinations.ts'
import { writeSource } from '../ip/routing/own-route.ts'
import type { UdpCounter } from './counters.ts'
import { deliver } from './deliver.ts'
import type { UdpState } from './endpoint.ts'
import { deliverNonUnicast, refuse as refusePort, stripHeader } from './input.ts'
import { refuse, sendDown } from './output.ts'
import type { DatagramFormat, Udp } from './state.ts'
import { isSuperDatagram } from './super-datagram.ts'

export const PORTS_BYTES = 4

/** The user's code, behind its guards. It borrows a control block whose data has the header in its first block. */
export interface HeaderCode {
  /** @returns false if the datagram is dropped, which has been counted */
  read(mp: Mblk): boolean
  /** @returns a path error, or 0 */
  write(mp: Mblk): number
}

export class SocketFormat implements DatagramFormat {
  private readonly ip: Ip
  private readonly udp: Udp
  private readonly protocol: number
  /** Bytes in front of the payload. */
  private readonly bytes: number
  private readonly code: HeaderCode

  constructor(ip: Ip, udp: Udp, protocol: number, headerBytes: number, code: HeaderCode) {
    this.ip = ip
    this.udp = udp
    this.protocol = protocol
    this.bytes = PORTS_BYTES + headerBytes
    this.code = code
  }

  private drop(mp: Mblk, reason: UdpCounter): void {
    this.udp.counters[reason]++
    freemsg(mp)
  }

  // ---- in

  input(mp: Mblk): void {
    const { bytes } = this
    if (mp.cont === null || messageBytes(mp.cont) < bytes) return this.drop(mp, 'header-truncated')
    if (mp.cont.wptr - mp.cont.rptr < bytes) {
      mp.cont = pullupmsg(mp.cont, bytes)
      this.ip.words[unit.unitdataAt(mp) + unit.HEADER_SIZE_FIELD] = 0
      if (mp.cont === null) return this.drop(mp, 'no-buffers')
    }
    if ((mp.cont.offload & OFFLOAD_GSO) === 0) this.inputOne(mp)
    else this.inputEach(mp)
  }

  /** Only protocol 17 has GSO packets, so the header is UDP's. */
  private inputEach(mp: Mblk): void {
    const data = mp.cont!
    const size = u16(data.bytes, data.rptr + UDP_LENGTH) - UDP_HEADER_SIZE
    if (UDP_HEADER_SIZE + size > messageBytes(data) || !isSuperDatagram(data, size))
      return this.drop(mp, 'gso-refused')
    const each = data.gsoSize
    if (size > each) {
      this.udp.counters['super-datagrams-in']++
      this.udp.counters['super-datagrams-split']++
    }
    for (let start = 0, number = 0; start < size; start += each, number++) {
      const part = sliceUnitdata(mp, UDP_HEADER_SIZE + start, Math.min(each, size - start))
      if (part === null) this.udp.counters['no-buffers']++
      else if (this.repeatHeaders(part, mp, number)) this.inputOne(part)
      else this.drop(part, 'no-buffers')
    }
    freemsg(mp)
  }

  /** Gives a part of a GSO packet its UDP header, and before it the IP header that an ICMP error quotes. */
  private repeatHeaders(part: Mblk, original: Mblk, number: number): boolean {
    const data = original.cont!
    const before = this.ip.words[unit.unitdataAt(original) + unit.HEADER_SIZE_FIELD]!
    const ipBytes = data.rptr - before < data.dblk.base ? 0 : before
    const head = allocb(this.ip.arena, ipBytes + UDP_HEADER_SIZE)
    if (head === null) return false
    const { bytes } = head.dblk
    const length = UDP_HEADER_SIZE + messageBytes(part.cont!)
    for (let i = -ipBytes; i < UDP_HEADER_SIZE; i++) bytes[head.wptr++] = data.bytes[data.rptr + i]!
    if (ipBytes > 0) adaptIp(bytes, head.rptr, ipBytes + length, number)
    head.rptr += ipBytes
    putU16(bytes, head.rptr + UDP_LENGTH, length)
    copyHead(head, data)
    head.offload = OFFLOAD_CSUM_NEEDED
    head.gsoSize = 0
    head.cont = part.cont
    part.cont = head
    return true
  }

  private inputOne(mp: Mblk): void {
    const { udp } = this
    const { words } = this.ip
    const at = unit.unitdataAt(mp)
    const data = mp.cont!
    words[at + unit.REMOTE_PORT] = u16(data.bytes, data.rptr)
    words[at + unit.LOCAL_PORT] = u16(data.bytes, data.rptr + 2)
    if (!this.code.read(mp)) return freemsg(mp)
    const payload = messageBytes(data) - this.bytes
    const isUnicast = (words[at + unit.FLAGS]! & unit.UD_NOT_UNICAST) === 0
    const e = isUnicast ? udp.demux.find(words, at) : null
    if (isUnicast && e === null) return refusePort(udp, mp)
    // UDP strips the last eight bytes of the header.
    data.rptr += this.bytes - UDP_HEADER_SIZE
    if (e === null) return deliverNonUnicast(udp, mp, UDP_HEADER_SIZE + payload)
    if (!e.isForTunnels) udp.counters['bytes-in'] += payload
    stripHeader(mp, payload)
    deliver(udp, e, mp, 1)
  }

  // ---- out

  output(e: UdpState, mp: Mblk): void {
    const { words } = this.ip
    const at = unit.unitdataAt(mp)
    const each = words[at + unit.SEGMENT_SIZE_FIELD]!
    if (each === 0) return this.outputOne(e, mp)
    // As for a GSO packet: parts that exceed the path MTU are refused, and one error stands for all.
    words[at + unit.FLAGS]! |= unit.UD_DONT_FRAGMENT
    const size = messageBytes(mp.cont!)
    const refused = e.counters['send-refused']
    for (let start = 0; start < size && e.counters['send-refused'] === refused; start += each) {
      const part = sliceUnitdata(mp, start, Math.min(each, size - start))
      if (part === null) return refuse(this.udp, e, mp, 'no-buffers', ERROR_NO_BUFFERS)
      this.outputOne(e, part)
    }
    freemsg(mp)
  }

  /** The checksum covers the source, so it is chosen here, as IP would. If there is none, IP refuses the request. */
  private chooseSource(at: number): void {
    const { words, destinations } = this.ip
    if ((words[at + LOCAL]! | words[at + LOCAL + 1]! | words[at + LOCAL + 2]! | words[at + LOCAL + 3]!) !== 0)
      return
    const last = words[at + REMOTE + 3]!
    const link = words[at + unit.INTERFACE]!
    const entry = destinations.find(
      words[at + REMOTE]!,
      words[at + REMOTE + 1]!,
      words[at + REMOTE + 2]!,
      last,
      link,
    )
    const { table } = destinations
    writeSource(this.ip, entry, words, at)
    // For these, IP takes the link from a given source, which may be another link's.
    const isOnEveryLink = words[at + unit.FAMILY] === 4 && (last === LIMITED_BROADCAST || isMulticastV4(last))
    if (isOnEveryLink && words[at + LOCAL + 3] !== 0)
      words[at + unit.INTERFACE] = table[entry + DEST_INTERFACE]!
  }

  private outputOne(e: UdpState, mp: Mblk): void {
    const { udp } = this
    const error = this.addHeader(mp)
    if (error !== 0)
      return refuse(udp, e, mp, error === ERROR_NO_BUFFERS ? 'no-buffers' : 'request-malformed', error)
    // The program may answer in the block that it has received.
    mp.cont!.markBits = 0
    udp.counters['datagrams-out']++
    udp.counters['bytes-out'] += messageBytes(mp.cont!) - this.bytes
    e.counters['out-datagrams']++
    sendDown(udp, e, mp)
  }

  /** @param mp - borrowed: a request with its ports, and its payload if it has one @returns a path error, or 0 */
  addHeader(mp: Mblk): number {
    const { arena, words } = this.ip
    const at = unit.unitdataAt(mp)
    const payload = mp.cont ?? allocHeader(arena)
    const data = payload === null ? null : prepend(payload, this.bytes)
    mp.cont = data
    if (data === null) return ERROR_NO_BUFFERS
    const { bytes } = data.dblk
    words[at + unit.PROTOCOL] = this.protocol
    this.chooseSource(at)
    data.offload = data.gsoSize = data.csumStart = data.csumOffset = 0
    putU16(bytes, data.rptr, words[at + unit.LOCAL_PORT]!)
    putU16(bytes, data.rptr + 2, words[at + unit.REMOTE_PORT]!)
    for (let i = PORTS_BYTES; i < this.bytes; i++) bytes[data.rptr + i] = 0
    return this.code.write(mp)
  }
}

/** A copy of a control block, with a view of a part of its data. @returns null if no block is left */
function sliceUnitdata(mp: Mblk, start: number, size: number): Mblk | null {
  const part = unit.copyUnitdata(mp)
  const data = part === null ? null : dupmsg(mp.cont!)
  if (part === null || data === null) {
    if (part !== null) freemsg(part)
    return null
  }
  adjmsg(data, start)
  adjmsg(data, size - messageBytes(data))
  part.cont = dropEmptyHead(data)
  part.dblk.arena.words[unit.unitdataAt(part) + unit.SEGMENT_SIZE_FIELD] = 0
  return part
}
