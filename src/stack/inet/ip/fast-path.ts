/**
 * The straight path between IP and one transport: plain calls for common IPv4 unicast packets, instead of messages with
 * control blocks. It is open only while the two are neighbours on their stream and nothing waits between them. It never
 * drops or refuses: whatever is unusual takes the general path, untouched.
 */
import { fold } from '../../base/checksum.ts'
import { ceilDiv } from '../../base/quotient.ts'
import { IPV4_DF, IPV4_HEADER_SIZE } from '../../base/wire.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { addressSum4, emitIpv4 } from '../wire/ipv4.ts'
import { KIND_UNICAST } from './addresses/addresses.ts'
import type { IpInterface } from './addresses/interfaces.ts'
import type { Ip } from './ip.ts'
import { transmitWithRoom } from './output/transmit.ts'
import {
  DEST_HOP,
  DEST_ID,
  DEST_INTERFACE,
  DEST_KIND,
  DEST_MTU,
  DEST_SOURCE,
  MTU_EXPIRES,
  nextHopOf,
  SENT,
} from './routing/destinations.ts'
import { PATH_MTU_MIN4 } from './routing/path-mtu.ts'

export class IpFastPath {
  readonly ip: Ip
  private readonly protocol: number
  /** IP's write queue for the protocol. */
  private readonly down: AnyQueue
  /** Its own put procedure. A watcher that counts messages sets another. */
  private readonly put: AnyQueue['put']
  /** The last destination, and its route. They hold until the route cache is edited. */
  private remote = 0
  private edits = -1
  private entry = 0
  private local = 0
  private mtu = 0
  private out: IpInterface | null = null

  constructor(ip: Ip, protocol: number) {
    this.ip = ip
    this.protocol = protocol
    this.down = ip.bound[protocol]!.other
    this.put = this.down.put
  }

  /**
   * Returns true if {@link send} may be called next.
   * @param lower - the transport's write queue towards IP
   * @param local - the source address; 0 lets the route choose
   * @param largestBytes - transport header and data of the largest packet on the wire
   */
  takes(lower: AnyQueue, local: number, remote: number, largestBytes: number): boolean {
    const { down } = this
    if (lower.next !== down || down.put !== this.put) return false
    if (down.first !== null || down.deferredFirst !== null) return false
    if (remote !== this.remote || this.edits !== this.ip.destinations.edits) this.route(remote)
    const { out } = this
    if (out === null || !out.up || out.out.next?.forward.full !== false) return false
    return (local === this.local || local === 0) && IPV4_HEADER_SIZE + largestBytes <= this.mtu
  }

  private route(remote: number): void {
    const { destinations, numbered } = this.ip
    const { table } = destinations
    const at = destinations.find4(remote)
    this.remote = remote
    this.edits = destinations.edits
    this.entry = at
    this.local = table[at + DEST_SOURCE + 3]!
    this.mtu = table[at + DEST_MTU]!
    const isCacheable = table[at + DEST_KIND] === KIND_UNICAST && table[at + MTU_EXPIRES] === 0
    const isCommon =
      isCacheable && this.local !== 0 && this.mtu > PATH_MTU_MIN4 && destinations.sharedAt(at) === null
    this.out = isCommon ? (numbered[table[at + DEST_INTERFACE]!] ?? null) : null
  }

  /**
   * @param mp - consumed; the transport header, in an unshared block of the arena with room for IP's, and its offload fields
   * @param hopLimit - 0 for the default
   */
  send(mp: Mblk, headerBytes: number, dataBytes: number, hopLimit: number, trafficClass: number): void {
    const { ip, entry, local, remote, protocol, mtu } = this
    const out = this.out!
    const { table } = ip.destinations
    const id = table[entry + DEST_ID]! & 0xffff
    table[entry + DEST_ID] = id + (mp.gsoSize === 0 ? 1 : ceilDiv(dataBytes, mp.gsoSize))
    table[entry + DEST_HOP]! |= SENT
    mp.nextHop = nextHopOf(table, entry)
    const length = headerBytes + dataBytes
    const { arena } = mp.dblk
    arena.view.setInt16(mp.rptr + mp.csumOffset, fold(addressSum4(local, remote) + protocol + length))
    mp.rptr -= IPV4_HEADER_SIZE
    mp.csumStart = IPV4_HEADER_SIZE
    const size = IPV4_HEADER_SIZE + length
    const ttl = hopLimit & 0xff || ip.hopLimit
    emitIpv4(arena.bytes, mp.rptr, trafficClass & 0xff, size, id, IPV4_DF, ttl, protocol, local, remote)
    if (ip.filter === null || ip.filter.output(mp, size, out)) transmitWithRoom(ip, out, mp, 4, size, mtu)
  }
}
