/**
 * Distinguishes a node's forwarded packets from its own, so that a capture records each packet once: where it
 * arrives, or else where it leaves.
 *
 * Forwarding may cut a packet into segments or fragments, and a link may hold it for seconds. So this compares only
 * fields that all of them share, and forgets by count instead of by time. A packet whose addresses or ports the node
 * rewrites is a new one.
 */
import { RecentMap } from '../../stack/base/bounded-map.ts'
import { IPPROTO_TCP, RST } from '../../stack/base/wire.ts'
import { PacketCursor } from '../../stack/packet/reader.ts'

/** Fewest keys that are remembered. A packet that waits for longer than these take to arrive is recorded twice. */
export const ARRIVALS_CACHED = 65_536
/** Bytes of a frame's two addresses. */
const MAC_BYTES = 12

export class SeenArrivals {
  private readonly cursor = new PacketCursor()
  /** The highest hop limit with which a packet of each key has arrived. */
  private readonly hopLimits = new RecentMap<string, number>(ARRIVALS_CACHED)
  /** The link on which a frame with each pair of addresses has last arrived. */
  private readonly links = new RecentMap<string, number>(ARRIVALS_CACHED)
  private readonly ownMacs = new Set<string>()

  /** Frames from this address are the node's own, even if a switch brings them back on another link. */
  addOwnMac(mac: Uint8Array): void {
    this.ownMacs.add(Buffer.from(mac).toString('latin1'))
  }

  /**
   * Call it for every packet, in the order of time.
   * @param link - any number that stands for the link
   * @param isOfKernel - the link leads to the node's own kernel, whose packets keep their hop limit
   * @returns false if the packet leaves the node and has arrived before
   */
  isNew(packet: Uint8Array, isFrame: boolean, link: number, isSent: boolean, isOfKernel = false): boolean {
    const bytes = Buffer.from(packet.buffer, packet.byteOffset, packet.length)
    const isBridged = isFrame && this.isBridged(bytes, link, isSent)
    return !(this.isRouted(bytes, isFrame, isSent, isOfKernel) || isBridged)
  }

  /** A bridge keeps a frame's addresses. */
  private isBridged(frame: Buffer, link: number, isSent: boolean): boolean {
    const key = frame.toString('latin1', 0, MAC_BYTES)
    if (this.ownMacs.has(key.slice(MAC_BYTES / 2))) return false
    if (isSent) return (this.links.get(key) ?? link) !== link
    this.links.set(key, link)
    return false
  }

  /** A router lowers the hop limit. The node's own packet has a higher one than a copy that a loop brought back. */
  private isRouted(bytes: Buffer, isFrame: boolean, isSent: boolean, isOfKernel: boolean): boolean {
    const { cursor, hopLimits } = this
    cursor.readBytes(bytes, 0, bytes.length, isFrame)
    const { family, sourceAt, protocol, transportAt, hopLimit } = cursor
    if (family === 0) return false
    const hosts = `${protocol} ${bytes.toString('latin1', sourceAt, sourceAt + (family === 4 ? 8 : 32))}`
    // The ports, or the type and checksum of ICMP. A reset that a filter sends in a peer's name differs in its flag.
    const head = `${cursor.i32(transportAt)}`
    const state = protocol === IPPROTO_TCP ? ` ${cursor.acknowledgment} ${cursor.tcpFlags & RST}` : ''
    const key = transportAt < 0 ? hosts : `${hosts} ${head}${state}`
    if (isSent) return hopLimit < (hopLimits.get(key) ?? 0) || (isOfKernel && hopLimit === hopLimits.get(key))
    // Later fragments have nothing but the hosts.
    for (const one of [key, hosts]) hopLimits.set(one, Math.max(hopLimit, hopLimits.get(one) ?? 0))
    return false
  }
}
