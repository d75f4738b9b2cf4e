/** The paths of a protocol without connections: those on which datagrams arrived, and those that it asks for. */
import { formatAddress, type IpAddress, isMulticast, resolveDestination } from '../../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import { StackError } from '../../base/errors.ts'
import { addressArgument, fields, flag, integer } from '../../transport/arguments.ts'
import * as unit from '../../transport/unitdata.ts'
import { FAMILY, HOP_LIMIT, INTERFACE, LOCAL, REMOTE, TRAFFIC_CLASS } from '../../transport/unitdata.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { findInterface, isBroadcast, isOwnAddress, withZone } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import { DEST_INTERFACE, DEST_MTU, DEST_SOURCE } from '../ip/routing/destinations.ts'
import { flowRoute, writeSource } from '../ip/routing/own-route.ts'
import { WordPath } from './carrier.ts'
import type { ProtocolPath, ProtocolPathOptions } from './types.ts'

/** Number of paths that are reused for later datagrams; a power of two. */
const PATHS_MAX = 1_024
const OPTIONS = [
  'port',
  'sourcePort',
  'link',
  'source',
  'hopLimit',
  'trafficClass',
  'dontFragment',
  'loopback',
]

/** Its words are what the protocol sees. */
export class DatagramPath extends WordPath implements ProtocolPath {
  /** The words of a datagram that is sent on this path. */
  readonly out = new WordPath()
  /** Its `UD_*` bits. */
  flags = 0
  link: string | null = null
  isUnicast = true

  get hopLimit(): number {
    return this.words[HOP_LIMIT]!
  }

  get trafficClass(): number {
    return this.words[TRAFFIC_CLASS]!
  }

  override copy(): DatagramPath {
    return this
  }
}

export class DatagramPaths {
  private readonly ip: Ip
  /** The protocol in the IP header. */
  private readonly protocol: number
  /** The local UDP port; 0 directly over IP. */
  private readonly port: number
  /** The paths that handlers have got, by hash. They never change, so a protocol may keep them. */
  private readonly cache = new Array<DatagramPath | undefined>(PATHS_MAX)

  constructor(ip: Ip, protocol: number, port: number) {
    this.ip = ip
    this.protocol = protocol
    this.port = port
  }

  /** @param from - overwritten by the next datagram, so an answer on it would go to another peer */
  incomingPath(from: WordPath, isUnicast: boolean): DatagramPath {
    const at = from.hash() & (PATHS_MAX - 1)
    const link = this.ip.interfaces[from.words[INTERFACE]!]?.name ?? null
    const known = this.cache[at]
    if (known?.equals(from) && known.link === link && known.isUnicast === isUnicast) return known
    const path = new DatagramPath()
    path.words.set(from.words)
    path.link = link
    path.isUnicast = isUnicast
    // An answer is routed, and has the default hop limit and traffic class. A group's address is no source for it.
    path.out.words.set(from.words.subarray(0, isUnicast ? INTERFACE : LOCAL))
    this.cache[at] = path
    return path
  }

  /**
   * @param bind - binds a source port, and returns its number
   * @throws StackError `ERR_NETWORK_UNREACHABLE`, `ERR_NOT_FOUND`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_BAD_ARGUMENT`
   */
  pathTo(address: string, options: ProtocolPathOptions, bind: (port: number) => number): DatagramPath {
    const { ip } = this
    const given = fields('pathTo', options, OPTIONS)
    const port = integer('pathTo', 'port', given['port'] ?? this.port, 0, 65_535)
    let link = options.link === undefined ? null : findInterface(ip, options.link)
    const source = options.source === undefined ? null : this.ownAddress(options.source, link)
    const remote = this.withZone(resolveDestination(addressArgument('pathTo', address), source), link)
    if (source !== null && source.family !== remote.family)
      throw new StackError('ERR_BAD_ADDRESS', `pathTo: ${options.source} and ${address} are of two families`)
    const isGroup = isMulticast(remote)
    const path = new DatagramPath()
    path.isUnicast = !isGroup && !isBroadcast(ip, remote)
    if (source !== null && (isGroup || remote.words[3] === -1)) link ??= ip.addresses.ownerOf(...source.words)
    const { table } = ip.destinations
    const at = ip.destinations.find(...remote.words, link?.index ?? 0)
    const out = ip.interfaces[table[at + DEST_INTERFACE]!]
    const local = source?.words ?? table.subarray(at + DEST_SOURCE, at + DEST_SOURCE + 4)
    if (!out || local.every(word => word === 0) || (link !== null && out !== link && !out.loopback)) {
      const where = link === null ? '' : ` on ${link.name}`
      throw new StackError('ERR_NETWORK_UNREACHABLE', `no route to ${formatAddress(remote)}${where}`)
    }
    const { hopLimit, sourcePort, trafficClass = 0 } = options
    path.words.set([remote.family, 0, port, this.port, ...remote.words, ...local], FAMILY)
    path.words[INTERFACE] = link !== null || isGroup ? out.index : 0
    // RFC 1112 §6.1: a multicast stays on its link by default.
    path.words[HOP_LIMIT] =
      hopLimit === undefined ? +isGroup : integer('pathTo', 'hopLimit', hopLimit, 1, 255)
    path.words[TRAFFIC_CLASS] = integer('pathTo', 'trafficClass', trafficClass, 0, 255)
    if (sourcePort !== undefined)
      path.words[unit.LOCAL_PORT] = bind(integer('pathTo', 'sourcePort', sourcePort, 0, 65_535))
    const flow = path.out.words
    flow.set(path.words)
    flow[unit.PROTOCOL] = this.protocol
    // Binding a port may have displaced the entry.
    const entry = this.route(flow)
    if (source === null && ip.destinations.sharedAt(entry) !== null) writeSource(ip, entry, flow, 0)
    path.words.set(flow.subarray(LOCAL, LOCAL + 4), LOCAL)
    path.link = (flowRoute(ip, entry, flow, 0)?.interface ?? out).name
    if (!path.isUnicast) path.flags = isGroup ? unit.UD_GROUP : unit.UD_BROADCAST
    if (!flag(given, 'loopback', false)) path.flags |= unit.UD_GROUP_NO_LOOP
    if (flag(given, 'dontFragment', false)) path.flags |= unit.UD_DONT_FRAGMENT
    return path
  }

  /**
   * Brings the words for sending up to date. A link that was replaced may have another number.
   * @returns false if the path's link is gone
   */
  refresh(path: DatagramPath): boolean {
    const { interfaces } = this.ip
    const { words } = path.out
    if (!path.isUnicast && (path.flags & (unit.UD_GROUP | unit.UD_BROADCAST)) === 0) {
      // The answer to a multicast gets its source here, and not in IP, because a checksum may cover it.
      words[unit.PROTOCOL] = this.protocol
      writeSource(this.ip, this.route(words), words, 0)
    }
    if (words[INTERFACE] === 0 || interfaces[words[INTERFACE]!]?.name === path.link) return true
    for (let index = 1; index < interfaces.length; index++) {
      if (interfaces[index]?.name !== path.link) continue
      words[INTERFACE] = index
      return true
    }
    return false
  }

  /** The MTU of a path that is bound to a link; 0 for any other. */
  mtuOnLink(path: DatagramPath): number {
    const { words } = path.out
    if (words[INTERFACE] === 0 || !this.refresh(path)) return 0
    return this.ip.destinations.table[this.route(words) + DEST_MTU]!
  }

  private route(w: Int32Array): number {
    return this.ip.destinations.find(
      w[REMOTE]!,
      w[REMOTE + 1]!,
      w[REMOTE + 2]!,
      w[REMOTE + 3]!,
      w[INTERFACE]!,
    )
  }

  private withZone(address: IpAddress, link: IpInterface | null): IpAddress {
    const [w0, w1, w2, w3] = address.words
    if (link === null || w0 !== LINK_LOCAL_WORD || w1 !== 0) return withZone(this.ip, address)
    return { family: 6, words: [w0, link.zone, w2, w3] }
  }

  private ownAddress(text: string, link: IpInterface | null): IpAddress {
    const address = this.withZone(addressArgument('pathTo', text), link)
    if (isOwnAddress(this.ip, address)) return address
    throw new StackError(
      'ERR_ADDR_NOT_AVAILABLE',
      `pathTo: the source ${text} is not an address of this node`,
    )
  }
}
