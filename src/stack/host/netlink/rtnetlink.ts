/**
 * Encodes and parses the rtnetlink messages that a lab needs: links, addresses and routes. No I/O here; `links.ts`
 * sends them.
 * @see rtnetlink(7), linux/if_link.h, linux/if_addr.h, linux/rtnetlink.h
 */

import { addressText, type IpPrefix } from '../../base/address/address.ts'
import { IFF_MULTI_QUEUE, IFF_NO_PI, IFF_VNET_HDR } from '../tun.ts'
import {
  attributeBytes,
  attributeString,
  attributeU32,
  LITTLE_ENDIAN,
  type NetlinkAttributes,
  type NetlinkMessage,
  NetlinkWriter,
  NLM_F_ACK,
  NLM_F_CREATE,
  NLM_F_DUMP,
  NLM_F_EXCL,
  NLM_F_REPLACE,
  NLMSG_HEADER_SIZE,
  parseAttributes,
} from './netlink.ts'

export const RTM_NEWLINK = 16
export const RTM_DELLINK = 17
export const RTM_GETLINK = 18
export const RTM_NEWADDR = 20
const RTM_DELADDR = 21
export const RTM_GETADDR = 22
export const RTM_NEWROUTE = 24
export const RTM_DELROUTE = 25
export const RTM_GETROUTE = 26

export const IFINFO_SIZE = 16
const IFADDR_SIZE = 8
export const RTMSG_SIZE = 12

export const AF_INET = 2
export const AF_INET6 = 10
export const IFF_UP = 0x1
export const IFF_RUNNING = 0x40
const IFF_LOWER_UP = 0x1_0000

const IFLA_ADDRESS = 1
const IFLA_IFNAME = 3
const IFLA_MTU = 4
export const IFLA_LINK = 5
const IFLA_MASTER = 10
const IFLA_TXQLEN = 13
export const IFLA_LINKINFO = 18
const [IFA_F_DADFAILED, IFA_F_TENTATIVE] = [0x08, 0x40]
const IFLA_QDISC = 6
const IFLA_IFALIAS = 20
const IFLA_NET_NS_FD = 28
const IFLA_INFO_KIND = 1
const IFLA_INFO_DATA = 2
const [IFLA_TUN_TYPE, IFLA_TUN_PI, IFLA_TUN_VNET_HDR, IFLA_TUN_MULTI_QUEUE] = [3, 4, 5, 7]
const IFLA_TUN_NUM_QUEUES = 8
const VETH_INFO_PEER = 1

const IFA_ADDRESS = 1
const IFA_LOCAL = 2
const IFA_BROADCAST = 4
const IFA_FLAGS = 8
const IFA_F_NODAD = 0x02

export const RTA_DST = 1
const RTA_OIF = 4
const RTA_GATEWAY = 5
export const RTA_PRIORITY = 6
const RTA_PREFSRC = 7
export const RTA_METRICS = 8
const RTA_MULTIPATH = 9
export const RTA_TABLE = 15
const [RTA_VIA, RTA_ENCAP_TYPE, RTA_ENCAP, RTA_NH_ID] = [18, 21, 22, 30]
/** Attributes that the kernel lists for a route with a next-hop object, but refuses beside the object's id. */
const NEXT_HOP_ATTRIBUTES = [RTA_OIF, RTA_GATEWAY, RTA_MULTIPATH, RTA_VIA, RTA_ENCAP_TYPE, RTA_ENCAP]
const RTM_F_FIB_MATCH = 0x2000
const RTNH_SIZE = 8
const RTNH_F_ONLINK = 4
const RTNH_F_LINKDOWN = 16
const RTPROT_BOOT = 3
const RTAX_MTU = 2
export const RTAX_CC_ALGO = 16
const RT_TABLE_MAIN = 254
const RTPROT_STATIC = 4
/** Marks the routes of a lab. Neither Linux nor iproute2 has assigned this number. */
const RTPROT_LAB = 80
const RT_SCOPE_UNIVERSE = 0
const RT_SCOPE_LINK = 253
export const RT_SCOPE_NOWHERE = 255
const [RTN_UNICAST, RTN_BLACKHOLE] = [1, 6]

export const familyOf = (address: Uint8Array): number => (address.length === 4 ? AF_INET : AF_INET6)

/** Settings to change on a link; those left out stay as they are. */
export interface LinkChange {
  readonly up?: boolean
  readonly mtu?: number
  /** New name of the link, if the request identifies it by index. */
  readonly name?: string
  readonly transmitQueueLength?: number
  readonly alias?: string
  /** Index of the bridge to join, or 0 to leave the current one. */
  readonly master?: number
  /** Descriptor of the namespace to move the link to. */
  readonly namespaceFd?: number
  /** 6 bytes */
  readonly hardwareAddress?: Uint8Array
}

export function linkHeader(writer: NetlinkWriter, index: number, up?: boolean): NetlinkWriter {
  return writer.fixed(IFINFO_SIZE, (view, at) => {
    view.setInt32(at + 4, index, LITTLE_ENDIAN)
    view.setUint32(at + 8, up === true ? IFF_UP : 0, LITTLE_ENDIAN)
    view.setUint32(at + 12, up === undefined ? 0 : IFF_UP, LITTLE_ENDIAN)
  })
}

function linkAttributes(writer: NetlinkWriter, change: LinkChange): NetlinkWriter {
  if (change.name !== undefined) writer.string(IFLA_IFNAME, change.name)
  if (change.mtu !== undefined) writer.u32(IFLA_MTU, change.mtu)
  if (change.transmitQueueLength !== undefined) writer.u32(IFLA_TXQLEN, change.transmitQueueLength)
  // Omit the terminating zero byte, so that an empty alias has length 0 and clears the old alias.
  if (change.alias !== undefined) writer.bytes(IFLA_IFALIAS, new TextEncoder().encode(change.alias))
  if (change.master !== undefined) writer.u32(IFLA_MASTER, change.master)
  if (change.namespaceFd !== undefined) writer.u32(IFLA_NET_NS_FD, change.namespaceFd)
  if (change.hardwareAddress !== undefined) writer.bytes(IFLA_ADDRESS, change.hardwareAddress)
  return writer
}

export function encodeLinkChange(sequence: number, index: number, change: LinkChange): Uint8Array {
  const writer = linkHeader(new NetlinkWriter(RTM_NEWLINK, NLM_F_ACK, sequence), index, change.up)
  return linkAttributes(writer, change).finish()
}

/** A link to create. A veth's peer has its own settings and may be created in another namespace. */
export interface LinkCreation extends LinkChange {
  readonly name: string
  /** Link type as in ip-link(8): `bridge`, `dummy`, `veth`. */
  readonly kind: string
  /** The other end. Required for `veth`, and used only there. */
  readonly peer?: LinkChange & { readonly name: string }
}

export function encodeLinkCreate(sequence: number, link: LinkCreation): Uint8Array {
  const { peer } = link
  const flags = NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL
  const writer = linkHeader(new NetlinkWriter(RTM_NEWLINK, flags, sequence), 0, link.up)
  linkAttributes(writer, link)
  writer.nested(IFLA_LINKINFO, info => {
    info.string(IFLA_INFO_KIND, link.kind)
    if (peer === undefined) return
    info.nested(IFLA_INFO_DATA, data => {
      data.nested(VETH_INFO_PEER, end => linkAttributes(linkHeader(end, 0, peer.up), peer))
    })
  })
  return writer.finish()
}

export function encodeLinkDelete(sequence: number, index: number): Uint8Array {
  return linkHeader(new NetlinkWriter(RTM_DELLINK, NLM_F_ACK, sequence), index).finish()
}

/** Asks for all links, or for the one of that name. */
export function encodeLinkQuery(sequence: number, name?: string): Uint8Array {
  const writer = linkHeader(
    new NetlinkWriter(RTM_GETLINK, name === undefined ? NLM_F_DUMP : NLM_F_ACK, sequence),
    0,
  )
  if (name !== undefined) writer.string(IFLA_IFNAME, name)
  return writer.finish()
}

/** The link `type` of Ethernet. See linux/if_arp.h for others. */
export const ARPHRD_ETHER = 1

export interface KernelLink {
  readonly index: number
  readonly name: string
  /** Hardware type, such as {@link ARPHRD_ETHER}. */
  readonly type: number
  readonly up: boolean
  /** Whether the link is up and has a carrier. */
  readonly running: boolean
  readonly mtu: number
  readonly transmitQueueLength: number
  readonly alias: string
  /** Empty for a link that has none. */
  readonly hardwareAddress: Uint8Array
  /** `veth`, `bridge`, `tun`; '' for hardware and loopback */
  readonly kind: string
  /** Index of the bridge it belongs to, 0 for none. */
  readonly master: number
  /** Index of a veth's other end, in whatever namespace that is; 0 for none. */
  readonly peer: number
  /** Only for a TUN or TAP device with `multi_queue`: the queues that are open. */
  readonly queues?: number
  /** Only for a TUN or TAP device: the flags of TUNSETIFF that open it without changing it. */
  readonly tunFlags?: number
  /** Set if the link is up without a carrier. `running` follows the carrier up to a second later. */
  readonly noCarrier?: true
  /** Set if the link has a queueing discipline. */
  readonly qdisc?: string
}

function parseTunFlags(attributes: NetlinkAttributes): number {
  const byte = (type: number): number => attributes.get(type)?.getUint8(0) ?? 0
  return (
    byte(IFLA_TUN_TYPE) |
    (byte(IFLA_TUN_PI) ? 0 : IFF_NO_PI) |
    (byte(IFLA_TUN_VNET_HDR) ? IFF_VNET_HDR : 0) |
    (byte(IFLA_TUN_MULTI_QUEUE) ? IFF_MULTI_QUEUE : 0)
  )
}

/** @returns `null` if the message does not describe a link */
export function parseLink(message: NetlinkMessage): KernelLink | null {
  const { body } = message
  if (message.type !== RTM_NEWLINK || body.byteLength < IFINFO_SIZE) return null
  const attributes = parseAttributes(body, IFINFO_SIZE)
  const info = attributes.get(IFLA_LINKINFO)
  const flags = body.getUint32(8, LITTLE_ENDIAN)
  const mac = attributes.get(IFLA_ADDRESS)
  const details = info === undefined ? undefined : parseAttributes(info, 0)
  const kind = attributeString(details?.get(IFLA_INFO_KIND))
  const tun = kind === 'tun' ? details?.get(IFLA_INFO_DATA) : undefined
  const ofTun = tun && parseAttributes(tun, 0)
  const qdisc = attributeString(attributes.get(IFLA_QDISC))
  const queues = ofTun?.get(IFLA_TUN_NUM_QUEUES)
  return {
    index: body.getInt32(4, LITTLE_ENDIAN),
    name: attributeString(attributes.get(IFLA_IFNAME)),
    type: body.getUint16(2, LITTLE_ENDIAN),
    up: (flags & IFF_UP) !== 0,
    running: (flags & IFF_RUNNING) !== 0,
    mtu: attributeU32(attributes.get(IFLA_MTU), 0),
    transmitQueueLength: attributeU32(attributes.get(IFLA_TXQLEN), 0),
    alias: attributeString(attributes.get(IFLA_IFALIAS)),
    hardwareAddress: Uint8Array.from({ length: mac?.byteLength ?? 0 }, (_, i) => mac!.getUint8(i)),
    kind,
    master: attributeU32(attributes.get(IFLA_MASTER), 0),
    peer: attributeU32(attributes.get(IFLA_LINK), 0),
    ...(!['', 'noop', 'noqueue'].includes(qdisc) && { qdisc }),
    ...(queues && { queues: attributeU32(queues, 0) }),
    ...(ofTun && { tunFlags: parseTunFlags(ofTun) }),
    ...((flags & (IFF_UP | IFF_LOWER_UP)) === IFF_UP && { noCarrier: true }),
  }
}

export interface AddressChange extends IpPrefix {
  /** Index of the link. */
  readonly link: number
  /** IPv6: usable at once, without duplicate address detection. */
  readonly noDad?: boolean
  /** IPv4: an address that the kernel takes for a broadcast on this link. */
  readonly broadcast?: Uint8Array
}

function encodeAddress(type: number, flags: number, sequence: number, change: AddressChange): Uint8Array {
  const writer = new NetlinkWriter(type, NLM_F_ACK | flags, sequence)
  const noDad = change.noDad === true && change.address.length === 16
  writer.fixed(IFADDR_SIZE, (view, at) => {
    view.setUint8(at, familyOf(change.address))
    view.setUint8(at + 1, change.length)
    view.setUint32(at + 4, change.link, LITTLE_ENDIAN)
  })
  writer.bytes(IFA_LOCAL, change.address).bytes(IFA_ADDRESS, change.address)
  if (change.broadcast !== undefined) writer.bytes(IFA_BROADCAST, change.broadcast)
  if (noDad) writer.u32(IFA_FLAGS, IFA_F_NODAD)
  return writer.finish()
}

export function encodeAddressAdd(sequence: number, change: AddressChange): Uint8Array {
  return encodeAddress(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, sequence, change)
}

export function encodeAddressDelete(sequence: number, change: AddressChange): Uint8Array {
  return encodeAddress(RTM_DELADDR, 0, sequence, change)
}

export function encodeAddressQuery(sequence: number): Uint8Array {
  return new NetlinkWriter(RTM_GETADDR, NLM_F_DUMP, sequence).fixed(IFADDR_SIZE, () => {}).finish()
}

export interface KernelAddress {
  readonly link: number
  /** Address and prefix length, such as `10.0.0.1/24`. */
  readonly prefix: string
  /** Set until duplicate address detection has found the address free, or taken. */
  readonly isTentative?: true
}

/** @returns `null` if the message does not describe an address */
export function parseAddressMessage(message: NetlinkMessage): KernelAddress | null {
  const { body } = message
  if (message.type !== RTM_NEWADDR || body.byteLength < IFADDR_SIZE) return null
  const attributes = parseAttributes(body, IFADDR_SIZE)
  const address = attributes.get(IFA_LOCAL) ?? attributes.get(IFA_ADDRESS)
  if (address === undefined || (address.byteLength !== 4 && address.byteLength !== 16)) return null
  const prefix = `${addressText(attributeBytes(address))}/${body.getUint8(1)}`
  const isTentative = (body.getUint8(2) & (IFA_F_TENTATIVE | IFA_F_DADFAILED)) === IFA_F_TENTATIVE
  return { link: body.getUint32(4, LITTLE_ENDIAN), prefix, ...(isTentative && { isTentative }) }
}

export interface RouteChange {
  /** Destination prefix. Length 0 is the default route. */
  readonly to: IpPrefix
  readonly via?: Uint8Array
  /** Index of the link; needed without `via`. */
  readonly link?: number
  /** Next hops that share the flows, in place of `via` and `link`. */
  readonly hops?: readonly { readonly via: Uint8Array; readonly link: number }[]
  readonly source?: Uint8Array
  readonly metric?: number
  readonly mtu?: number
  /** Of the types of {@link RouteInfo}, only `blackhole` can be set. */
  readonly type?: string
  /** Marks the route as `ip route add` does, with the protocol `boot` in place of `static`. */
  readonly isByHand?: boolean
  /** Marks the route as a lab's own. A removal then matches only such a route. */
  readonly isOfLab?: boolean
}

/** The attribute of a gateway. One of another family than its route is a `struct rtvia`, which names the family. */
function gatewayAttribute(via: Uint8Array, to: IpPrefix): [type: number, value: Uint8Array] {
  if (via.length === to.address.length) return [RTA_GATEWAY, via]
  return [RTA_VIA, Buffer.concat([new Uint8Array(Uint16Array.of(familyOf(via)).buffer), via])]
}

/** A `struct rtnexthop`, followed by its gateway as an attribute. */
function encodeHop({ via, link }: NonNullable<RouteChange['hops']>[number], to: IpPrefix): Uint8Array {
  const [type, value] = gatewayAttribute(via, to)
  const bytes = new Uint8Array(RTNH_SIZE + 4 + 4 * Math.ceil(value.length / 4))
  const view = viewOf(bytes)
  view.setUint16(0, bytes.length, LITTLE_ENDIAN)
  view.setInt32(4, link, LITTLE_ENDIAN)
  view.setUint16(RTNH_SIZE, 4 + value.length, LITTLE_ENDIAN)
  view.setUint16(RTNH_SIZE + 2, type, LITTLE_ENDIAN)
  bytes.set(value, RTNH_SIZE + 4)
  return bytes
}

export function encodeRoute(
  type: number,
  flags: number,
  scope: number,
  sequence: number,
  route: RouteChange,
  table?: number,
) {
  const writer = new NetlinkWriter(type, NLM_F_ACK | flags, sequence)
  const { to, metric, mtu } = route
  writer.fixed(RTMSG_SIZE, (view, at) => {
    view.setUint8(at, familyOf(to.address))
    view.setUint8(at + 1, to.length)
    view.setUint8(at + 4, RT_TABLE_MAIN)
    const protocol = type !== RTM_NEWROUTE ? 0 : route.isByHand ? RTPROT_BOOT : RTPROT_STATIC
    view.setUint8(at + 5, route.isOfLab ? RTPROT_LAB : protocol)
    view.setUint8(at + 6, scope)
    view.setUint8(
      at + 7,
      route.type === 'blackhole' ? RTN_BLACKHOLE : type === RTM_NEWROUTE ? RTN_UNICAST : 0,
    )
  })
  if (to.length > 0) writer.bytes(RTA_DST, to.address)
  if (table !== undefined) writer.u32(RTA_TABLE, table)
  if (route.via !== undefined) writer.bytes(...gatewayAttribute(route.via, to))
  if (route.link !== undefined) writer.u32(RTA_OIF, route.link)
  if (route.hops !== undefined)
    writer.bytes(RTA_MULTIPATH, Buffer.concat(route.hops.map(hop => encodeHop(hop, to))))
  if (route.source !== undefined) writer.bytes(RTA_PREFSRC, route.source)
  if (metric !== undefined) writer.u32(RTA_PRIORITY, metric)
  if (mtu !== undefined) writer.nested(RTA_METRICS, metrics => metrics.u32(RTAX_MTU, mtu))
  return writer.finish()
}

/** @param replace - replace a route with the same destination and metric */
export function encodeRouteAdd(sequence: number, route: RouteChange, replace = false): Uint8Array {
  const isOnLink = route.via === undefined && route.hops === undefined && route.type === undefined
  const scope = isOnLink && route.to.address.length === 4 ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE
  const flags = NLM_F_CREATE | (replace ? NLM_F_REPLACE : NLM_F_EXCL)
  return encodeRoute(RTM_NEWROUTE, flags, scope, sequence, route)
}

/** Fields omitted from `route` match any value. */
export function encodeRouteDelete(sequence: number, route: RouteChange): Uint8Array {
  return encodeRoute(RTM_DELROUTE, 0, RT_SCOPE_NOWHERE, sequence, route)
}

/** Asks for all routes, or for the one that an address takes. */
export function encodeRouteQuery(sequence: number, to?: Uint8Array): Uint8Array {
  const writer = new NetlinkWriter(RTM_GETROUTE, to === undefined ? NLM_F_DUMP : NLM_F_ACK, sequence)
  if (to === undefined) return writer.fixed(RTMSG_SIZE, () => {}).finish()
  writer.fixed(RTMSG_SIZE, (view, at) => {
    view.setUint8(at, familyOf(to))
    view.setUint8(at + 1, to.length * 8)
    view.setUint32(at + 8, RTM_F_FIB_MATCH, LITTLE_ENDIAN)
  })
  return writer.bytes(RTA_DST, to).finish()
}

export const viewOf = (bytes: Uint8Array, at = 0): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset + at, bytes.length - at)

/** The next hops of a route with several, each a `struct rtnexthop` with its attributes; else none. */
function parseNextHops(route: DataView): DataView[] {
  const all = parseAttributes(route, RTMSG_SIZE).get(RTA_MULTIPATH)
  const hops: DataView[] = []
  for (let at = 0; all !== undefined && at + RTNH_SIZE <= all.byteLength; at += hops.at(-1)!.byteLength)
    hops.push(new DataView(all.buffer, all.byteOffset + at, all.getUint16(at, LITTLE_ENDIAN)))
  return hops
}

/**
 * Adds a route as the kernel listed it, with all its attributes.
 * @param links - indexes of links: only the hops through these are added, and they replace the present route
 */
export function encodeRouteRestore(
  sequence: number,
  message: string,
  links?: ReadonlySet<number>,
): Uint8Array {
  const route = viewOf(Buffer.from(message, 'base64'))
  const flags = NLM_F_ACK | NLM_F_CREATE | (links === undefined ? NLM_F_EXCL : NLM_F_REPLACE)
  const writer = new NetlinkWriter(RTM_NEWROUTE, flags, sequence)
  // The other flags report a state, and the kernel refuses them.
  route.setUint32(8, route.getUint32(8, LITTLE_ENDIAN) & RTNH_F_ONLINK, LITTLE_ENDIAN)
  const hops = parseNextHops(route).filter(hop => links?.has(hop.getInt32(4, LITTLE_ENDIAN)) ?? true)
  for (const hop of hops) hop.setUint8(2, hop.getUint8(2) & RTNH_F_ONLINK)
  writer.fixed(RTMSG_SIZE, (view, at) =>
    new Uint8Array(view.buffer, view.byteOffset).set(attributeBytes(route).subarray(0, RTMSG_SIZE), at),
  )
  const attributes = new Map(parseAttributes(route, RTMSG_SIZE))
  if (attributes.has(RTA_NH_ID)) for (const type of NEXT_HOP_ATTRIBUTES) attributes.delete(type)
  for (const [type, value] of attributes)
    writer.bytes(
      type,
      type === RTA_MULTIPATH ? Buffer.concat(hops.map(attributeBytes)) : attributeBytes(value),
    )
  return writer.finish()
}

/** Marks the gateways in a request for a route as directly reachable. */
export function withOnLink(request: Uint8Array): Uint8Array {
  const route = viewOf(request, NLMSG_HEADER_SIZE)
  route.setUint32(8, RTNH_F_ONLINK, LITTLE_ENDIAN)
  for (const hop of parseNextHops(route)) hop.setUint8(2, RTNH_F_ONLINK)
  return request
}

export interface RouteInfo {
  /** Destination prefix, such as `10.0.0.0/24`. */
  readonly to: string
  readonly via?: string
  readonly device?: string
  readonly metric: number
  /** Its protocol, by name if that is well known. */
  readonly origin: string
  /** Present for a static route that a lab has set. */
  readonly isOfLab?: boolean
  /** Present for a route with the flag `onlink`. */
  readonly isOnLink?: boolean
  /** Absent for a unicast route. */
  readonly type?: string
  /** Absent if the link's applies. */
  readonly mtu?: number
  /** The id of the object of `ip nexthop` that it uses, if any. */
  readonly nextHop?: number
  readonly usable: boolean
  readonly isMain: boolean
  /** The kernel's description in base64, for {@link encodeRouteRestore}. */
  readonly message: string
}

const ROUTE_TYPES = [
  '',
  '',
  'local',
  'broadcast',
  'anycast',
  'multicast',
  'blackhole',
  'unreachable',
  'prohibit',
]
const ORIGINS: Readonly<Record<number, string>> = {
  2: 'connected',
  3: 'boot',
  4: 'static',
  9: 'advertised',
  12: 'bird',
  [RTPROT_LAB]: 'static',
  186: 'bgp',
  187: 'isis',
  188: 'ospf',
  189: 'rip',
}

/** @param devices - names by index @returns an entry for each next hop; none unless the message is a route of IP */
export function parseRoute(
  { type: kind, body }: NetlinkMessage,
  devices: ReadonlyMap<number, string>,
): RouteInfo[] {
  if (
    kind !== RTM_NEWROUTE ||
    body.byteLength < RTMSG_SIZE ||
    ![AF_INET, AF_INET6].includes(body.getUint8(0))
  )
    return []
  const attributes = parseAttributes(body, RTMSG_SIZE)
  const text = (address?: DataView): string | undefined => address && addressText(attributeBytes(address))
  const type = ROUTE_TYPES[body.getUint8(7)]
  const metrics = attributes.get(RTA_METRICS)
  const mtu = metrics && attributeU32(parseAttributes(metrics, 0).get(RTAX_MTU), 0)
  const route = {
    to: `${text(attributes.get(RTA_DST)) ?? (body.getUint8(0) === AF_INET ? '0.0.0.0' : '::')}/${body.getUint8(1)}`,
    metric: attributeU32(attributes.get(RTA_PRIORITY), 0),
    origin: ORIGINS[body.getUint8(5)] ?? `protocol ${body.getUint8(5)}`,
    ...(body.getUint8(5) === RTPROT_LAB && { isOfLab: true }),
    ...((body.getUint32(8, LITTLE_ENDIAN) & RTNH_F_ONLINK) !== 0 && { isOnLink: true }),
    ...(type && { type }),
    ...(mtu ? { mtu } : {}),
    ...(attributes.has(RTA_NH_ID) && { nextHop: attributeU32(attributes.get(RTA_NH_ID), 0) }),
    isMain: body.getUint8(4) === RT_TABLE_MAIN,
    message: Buffer.from(attributeBytes(body)).toString('base64'),
  }
  const routeVia = (index: number, flags: number, own: typeof attributes): RouteInfo => {
    const foreign = own.get(RTA_VIA)
    const via = foreign ? addressText(attributeBytes(foreign).subarray(2)) : text(own.get(RTA_GATEWAY))
    const device = devices.get(index)
    return {
      ...route,
      ...(via && { via }),
      ...(device && { device }),
      usable: (flags & RTNH_F_LINKDOWN) === 0,
    }
  }
  const hops = parseNextHops(body)
  if (hops.length === 0)
    return [routeVia(attributeU32(attributes.get(RTA_OIF), 0), body.getUint32(8, LITTLE_ENDIAN), attributes)]
  return hops.map(hop =>
    routeVia(hop.getInt32(4, LITTLE_ENDIAN), hop.getUint8(2), parseAttributes(hop, RTNH_SIZE)),
  )
}
