/** What the handlers of a protocol with sockets see of a datagram: a copy of its header, and a view of the rest. */
import { hasZone, LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import { addSum } from '../../base/checksum.ts'
import { StackError } from '../../base/errors.ts'
import { mustBeInteger } from '../../checks/calls/arguments.ts'
import { misuse } from '../../checks/calls/misuse.ts'
import { lend } from '../../checks/lend.ts'
import { dupmsg } from '../../streams/mblk/alloc.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_CSUM_NEEDED } from '../../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, messageBytes } from '../../streams/mblk/message.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { type SocketName, socketNameOf } from '../../transport/names.ts'
import { FAMILY, LOCAL, LOCAL_PORT, REMOTE, REMOTE_PORT } from '../../transport/unitdata.ts'
import { PORTS_BYTES } from '../udp/custom-format.ts'
import { pseudoHeaderSum } from '../wire/udp.ts'
import { freeLent } from './checks.ts'
import { LentHeader } from './lent-header.ts'
import type { SocketDatagram } from './socket-types.ts'

export class LentDatagram implements SocketDatagram {
  readonly header: LentHeader
  /** True if a handler has asked for the payload, and no block was left for it. */
  isStarved = false
  private readonly protocol: number
  /** Bytes in front of the payload. */
  private readonly bytes: number
  private control: Mblk | null = null
  private isIncoming = false
  private total = 0
  private lent: Mblk | null = null
  /** The sum of the payload up to the offset `summedTo`, so that no byte is read twice. */
  private payloadSum = 0
  private summedTo = 0

  constructor(protocol: number, bytes: number) {
    this.protocol = protocol
    this.bytes = bytes
    this.header = new LentHeader(new ArrayBuffer(bytes), PORTS_BYTES)
    this.header.size = bytes - PORTS_BYTES
  }

  /** @param control - borrowed until {@link end}: a control block, and a datagram whose header is in its first block */
  begin(control: Mblk, isIncoming: boolean): void {
    const data = control.cont!
    const { packet } = this.header
    this.control = control
    this.isIncoming = isIncoming
    this.total = messageBytes(data)
    this.isStarved = false
    this.summedTo = this.bytes
    this.payloadSum = 0
    this.header.isLent = true
    for (let i = 0; i < this.bytes; i++) packet.setUint8(i, data.bytes[data.rptr + i]!)
    // A packet from this host has only the pseudo-header's sum. The protocol sees what a cable would have carried.
    if (
      (data.offload & OFFLOAD_CSUM_NEEDED) === 0 ||
      data.csumStart !== 0 ||
      data.csumOffset + 2 > this.bytes
    )
      return
    packet.setUint16(data.csumOffset, 0)
    packet.setUint16(data.csumOffset, this.checksum() || 0xffff)
  }

  /** Copies the header that a handler has written into the datagram. */
  store(): void {
    const { dblk, rptr } = this.current().cont!
    for (let i = PORTS_BYTES; i < this.bytes; i++) dblk.bytes[rptr + i] = this.header.packet.getUint8(i)
  }

  end(): void {
    this.control = null
    this.header.isLent = false
    if (this.lent !== null) freeLent(this.lent)
    this.lent = null
  }

  private current(): Mblk {
    if (this.control !== null) return this.control
    const text = 'a datagram is valid only until the handler returns; keep the values that you need'
    throw new StackError('ERR_MODULE_FAULT', text)
  }

  private word(index: number): number {
    const control = this.current()
    return control.dblk.arena.words[(control.rptr >> 2) + index]!
  }

  get family(): 4 | 6 {
    return this.word(FAMILY) as 4 | 6
  }

  get size(): number {
    this.current()
    return this.total
  }

  get local(): SocketName {
    return this.name(LOCAL, LOCAL_PORT)
  }

  get remote(): SocketName {
    return this.name(REMOTE, REMOTE_PORT)
  }

  private name(at: number, port: number): SocketName {
    const { family } = this
    return socketNameOf(
      family,
      this.word(at),
      this.word(at + 1),
      this.word(at + 2),
      this.word(at + 3),
      this.word(port),
    )
  }

  get payload(): BorrowedMblk {
    if (this.lent !== null) return this.lent
    const view = dupmsg(this.current().cont!)
    this.isStarved = view === null
    if (view === null) throw new StackError('ERR_NO_BUFFERS', 'no block is left for the payload')
    adjmsg(view, this.bytes)
    view.offload = 0
    this.lent = lend(dropEmptyHead(view))
    return this.lent
  }

  checksum(coveredBytes = this.total): number {
    const control = this.current()
    const { bytes } = this
    const { packet } = this.header
    mustBeInteger(this.checksum, 'the number of covered bytes', coveredBytes, bytes, this.total)
    if (coveredBytes !== this.summedTo)
      this.payloadSum = sumMessage(control.cont!, bytes, coveredBytes - bytes)
    this.summedTo = coveredBytes
    let sum = pseudoHeaderSum(control.dblk.arena.words, control.rptr >> 2, this.total, this.protocol)
    // A request may also name a link in its group's address. That zone is not on the wire either.
    const first = this.word(REMOTE)
    if (!this.isIncoming && first !== LINK_LOCAL_WORD && hasZone(first)) {
      const zone = this.word(REMOTE + 1)
      sum = addSum(addSum(sum, ~zone >>> 16), ~zone & 0xffff)
    }
    for (let i = 0; i < bytes; i += 2) sum = addSum(sum, packet.getUint16(i))
    return addSum(sum, this.payloadSum) ^ 0xffff
  }

  trim(size: number): void {
    const data = this.current().cont!
    if (!this.isIncoming) throw misuse(this.trim, null, 'only a received datagram can be trimmed')
    mustBeInteger(this.trim, 'the size', size, this.bytes, this.total)
    if (size === this.total) return
    adjmsg(data, size - this.total)
    this.total = size
    if (this.lent !== null) freeLent(this.lent)
    this.lent = null
  }
}
