/** Echo requests with one identifier to one address. Its messages begin with their ICMP header. */

import { fold } from '../../../stack/base/checksum.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { ICMP_HEADER_SIZE } from '../../../stack/base/wire.ts'
import { ERRNO } from '../../../stack/host/host-error.ts'
import { SOCK_DGRAM } from '../../../stack/host/socket-calls.ts'
import * as icmp from '../../../stack/inet/wire/icmp.ts'
import { ipv4HeaderBytes } from '../../../stack/inet/wire/ipv4.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { sumMessage } from '../../../stack/streams/mblk/sum.ts'
import { ERROR_PROHIBITED } from '../../../stack/transport/path-errors.ts'
import { FAMILY } from '../../../stack/transport/unitdata.ts'
import { OutboundFlow } from './udp-outbound.ts'
import { familyAt, icmpProtocol, withIcmp } from './udp-packets.ts'

const SOCK_RAW = 3
const PING_DENIED =
  'the host allows this user no ping socket: add the group to the sysctl net.ipv4.ping_group_range'
const requestType = (family: number): number =>
  family === 4 ? icmp.ICMP4_ECHO_REQUEST : icmp.ICMP6_ECHO_REQUEST
const replyType = (family: number): number => (family === 4 ? icmp.ICMP4_ECHO_REPLY : icmp.ICMP6_ECHO_REPLY)
const messageChecksum = (mp: Mblk): number => fold(sumMessage(mp, 0, messageBytes(mp)))

/** Replaces the header, and keeps its sequence number. @param echo - consumed */
function retyped(echo: Mblk, type: number, identifier: number): Mblk | null {
  const sequence = icmp.icmpSequence(echo.bytes, echo.rptr)
  echo.rptr += ICMP_HEADER_SIZE
  return withIcmp(echo, type, 0, (identifier << 16) | sequence)
}

export class PingFlow extends OutboundFlow {
  protected override readonly refusal: number = ERROR_PROHIBITED
  /** Identifier on a raw socket, which receives all ICMP of the peer. A ping socket sets and checks its own. */
  private readonly identifier = this.shared.gateway.node.runtime.identity.below(0x1_0000)
  private isRaw = false

  protected override open(family: 4 | 6): number {
    const { sockets, counters, gateway } = this.shared
    let fd = sockets.calls.socketOpen(family, SOCK_DGRAM, icmpProtocol(family))
    this.isRaw = fd < 0
    if (this.isRaw) fd = sockets.calls.socketOpen(family, SOCK_RAW, icmpProtocol(family))
    if (fd === -ERRNO.EPERM && counters['ping-barred']++ === 0)
      gateway.report(new StackError('ERR_PERMISSION', PING_DENIED), this.flow)
    return fd
  }

  protected override toHost(data: Mblk): void {
    const mp = retyped(data, requestType(familyAt(this.ends, 0)), this.identifier)
    if (mp === null) return void this.shared.counters['no-buffers']++
    // Only a raw socket of IPv4 leaves the checksum to its user. The others replace it.
    icmp.setIcmpChecksum(mp.dblk.bytes, mp.rptr, ~messageChecksum(mp))
    super.toHost(mp)
  }

  override fromHost(data: Mblk): void {
    const family = familyAt(this.ends, 0)
    const isUnchecked = this.isRaw && family === 4
    if (isUnchecked) data.rptr += ipv4HeaderBytes(data.bytes, data.rptr)
    if (this.owns(data, replyType(family)) && (!isUnchecked || messageChecksum(data) === 0xffff))
      super.fromHost(data)
    else freemsg(data)
  }

  protected override errorFromHost(quoted: Mblk): void {
    if (this.owns(quoted, requestType(familyAt(this.ends, 0)))) super.errorFromHost(quoted)
    else freemsg(quoted)
  }

  private owns({ bytes, rptr, wptr }: Mblk, type: number): boolean {
    if (wptr - rptr < ICMP_HEADER_SIZE || icmp.icmpType(bytes, rptr) !== type) return false
    return !this.isRaw || icmp.icmpIdentifier(bytes, rptr) === this.identifier
  }

  protected override asReply(data: Mblk): Mblk | null {
    return retyped(data, replyType(this.tuple[FAMILY]!), this.flow.sourcePort)
  }

  protected override asSent(data: Mblk): Mblk | null {
    return retyped(data, requestType(this.tuple[FAMILY]!), this.flow.sourcePort)
  }
}
