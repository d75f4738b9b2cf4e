/** Decides if this processor's TCP or UDP has a use for a datagram. */
import { i32, u16 } from '../../base/bytes.ts'
import { ACK, RST, SYN, TCP_FLAGS, TCP_HEADER_SIZE, TCP_SEQUENCE, UDP_HEADER_SIZE } from '../../base/wire.ts'
import { byteAt } from '../../streams/mblk/byte-at.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import {
  FAMILY,
  INTERFACE,
  LOCAL,
  LOCAL_PORT,
  REMOTE,
  REMOTE_PORT,
  UNITDATA_WORDS,
} from '../../transport/unitdata.ts'
import type { PacketAddresses } from '../ip/packet-addresses.ts'
import { cookieMss } from '../tcp/open/cookie-handshake.ts'
import type { Tcp } from '../tcp/tcp.ts'
import type { Udp } from '../udp/state.ts'

export class SocketLookup {
  private readonly tcp: Tcp
  private readonly udp: Udp
  /** The datagram's addresses and ports, laid out as the tables expect them. */
  private readonly words = new Int32Array(UNITDATA_WORDS)
  private readonly header = new Uint8Array(TCP_HEADER_SIZE)

  constructor(tcp: Tcp, udp: Udp) {
    this.tcp = tcp
    this.udp = udp
  }

  /**
   * @param offset - of the TCP header, whose first 8 bytes are in the first block if the datagram has them
   * @param yields - a SYN for a port without a listener ends TIME-WAIT, since another TCP may listen there now
   */
  matchesTcp(packet: PacketAddresses, mp: BorrowedMblk, offset: number, yields = false): boolean {
    // TCP counts and drops what is too short, wherever that happens.
    if (!this.read(packet, mp, offset)) return true
    const { tcp, words, header } = this
    const ports = (words[LOCAL_PORT]! << 16) | words[REMOTE_PORT]!
    if (tcp.connections.find(words, 0, ports) !== null) return true
    if (tcp.halfOpen.find(words, 0, ports) >= 0) return true
    const waiting = tcp.timeWait.find(words, 0, ports)
    const listens = tcp.listeners.find(words, 0, words[LOCAL_PORT]!) !== null
    if (waiting < 0 && !listens) return false
    if (messageBytes(mp) < offset + TCP_HEADER_SIZE) return true
    if (waiting >= 0) {
      if (listens || !yields || (byteAt(mp, offset + TCP_FLAGS) & (SYN | ACK | RST)) !== SYN) return true
      tcp.timeWait.remove(waiting)
      return false
    }
    for (let i = 0; i <= TCP_FLAGS; i++) header[i] = byteAt(mp, offset + i)
    // A listener does not want segments of the connections that another processor has accepted on its port.
    if ((header[TCP_FLAGS]! & (SYN | ACK)) === SYN) return true
    return cookieMss(tcp, words, 0, ports, i32(header, TCP_SEQUENCE), i32(header, TCP_SEQUENCE + 4)) > 0
  }

  matchesUdp(
    packet: PacketAddresses,
    mp: BorrowedMblk,
    offset: number,
    link: number,
    notUnicast: boolean,
  ): boolean {
    if (!this.read(packet, mp, offset)) return true
    const { udp, words } = this
    words[INTERFACE] = link
    return (notUnicast ? udp.demux.nextNonUnicast(words, 0, null) : udp.demux.find(words, 0)) !== null
  }

  /** @returns false if the datagram is too short for either protocol */
  private read(packet: PacketAddresses, { bytes, rptr, wptr }: BorrowedMblk, offset: number): boolean {
    if (wptr - rptr < offset + UDP_HEADER_SIZE) return false
    const { words } = this
    words[FAMILY] = bytes[rptr]! >> 4
    words[REMOTE_PORT] = u16(bytes, rptr + offset)
    words[LOCAL_PORT] = u16(bytes, rptr + offset + 2)
    words[REMOTE] = packet.source0
    words[REMOTE + 1] = packet.source1
    words[REMOTE + 2] = packet.source2
    words[REMOTE + 3] = packet.source3
    words[LOCAL] = packet.destination0
    words[LOCAL + 1] = packet.destination1
    words[LOCAL + 2] = packet.destination2
    words[LOCAL + 3] = packet.destination3
    return true
  }
}
