/** The kernel's side of a guest's loopback: it diverts chosen packets to the TUN device, and finds their sockets. */

import { prefixBytes } from '../../base/address/address.ts'
import { IPPROTO_TCP, IPPROTO_UDP } from '../../base/wire.ts'
import { LinkControl } from '../netlink/links.ts'
import {
  LITTLE_ENDIAN,
  NetlinkWriter,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLMSG_ERROR,
  parseAttributes,
} from '../netlink/netlink.ts'
import { AF_INET, AF_INET6, encodeLinkQuery, linkHeader, RTM_NEWLINK } from '../netlink/rtnetlink.ts'
import { encodeClsact, encodeFilter, encodeFiltersDelete, type FilterKey } from '../redirect.ts'
import { guestShim } from './helper.ts'

/** First and last port. */
export type DivertedPorts = readonly [number, number]
/** The range that stands for all packets, also those without ports. */
export const ALL_PORTS: DivertedPorts = [0, 65_535]

const LO_INDEX = 1
/** Most port masks in the filters, which the kernel tries one by one. Beyond it, all packets are diverted. */
const MASKS_MAX = 64
const [SOCK_DIAG_BY_FAMILY, DIAG_REQUEST_SIZE, IFINFO_SIZE, IFLA_STATS] = [20, 56, 16, 7]
/** Offsets in a message with `struct inet_diag_req_v2`, and in its reply. @see sock_diag(7) */
const [FAMILY, PROTOCOL, PORTS, SOURCE, DESTINATION, STATE] = [16, 17, 24, 28, 44, 17]

function diagRequest(flags: number): Uint8Array {
  const writer = new NetlinkWriter(SOCK_DIAG_BY_FAMILY, flags, 0).fixed(DIAG_REQUEST_SIZE, (view, at) => {
    view.setUint32(at + 44, LO_INDEX, LITTLE_ENDIAN)
    // INET_DIAG_NOCOOKIE
    view.setBigInt64(at + 48, -1n)
  })
  return writer.finish()
}

/** Sets route_localnet and accept_local of the loopback. Netlink can, even where /proc/sys is read-only. */
function encodeAcceptLocal(sequence: number): Uint8Array {
  const [IFLA_AF_SPEC, IFLA_INET_CONF, ACCEPT_LOCAL, ROUTE_LOCALNET] = [26, 1, 23, 26]
  const writer = linkHeader(new NetlinkWriter(RTM_NEWLINK, NLM_F_ACK, sequence), LO_INDEX)
  const settings = (): unknown => writer.u32(ACCEPT_LOCAL, 1).u32(ROUTE_LOCALNET, 1)
  return writer
    .nested(IFLA_AF_SPEC, () => writer.nested(AF_INET, () => writer.nested(IFLA_INET_CONF, settings)))
    .finish()
}

/** Splits a range into aligned blocks. @returns the first port and the mask of each */
function portMasks([first, last]: DivertedPorts): [number, number][] {
  if (first > last) return []
  let size = first & -first || 65_536
  while (first + size - 1 > last) size >>= 1
  return [[first, 65_536 - size], ...portMasks([first + size, last])]
}

/** Keys that match the IP version, and the source or destination address. */
function addressKeys(prefix: string, isSource: boolean): FilterKey[] {
  const { address, length } = prefixBytes(prefix)
  const [version, first] = address.length === 4 ? [4, isSource ? 12 : 16] : [6, isSource ? 8 : 24]
  const keys = [{ at: 0, value: version << 28, mask: 0xf << 28 }]
  const mask = -1 << Math.max(0, 32 - length)
  for (let at = 0; at < address.length; at += 4)
    keys.push({ at: first + at, value: Buffer.from(address).readInt32BE(at), mask })
  return keys
}

export class GuestLoopback {
  readonly links: LinkControl
  private readonly shim = guestShim()
  private readonly device: string
  private diag: number
  private readonly request = diagRequest(0)
  private readonly view = new DataView(this.request.buffer)
  private readonly reply = new Uint8Array(1024)
  private cachedPrefixes: readonly string[] | null = null
  /** The port masks of the present filters as text, and the priority of these filters; 0 before the first. */
  private diverted = ''
  private priority = 0

  /** Takes over two netlink sockets of the guest. They keep its network namespace alive until {@link close}. */
  constructor(route: number, diag: number, device: string) {
    this.links = new LinkControl({ ...this.shim, netlinkOpen: () => route })
    this.diag = diag
    this.device = device
  }

  /** The prefixes that the guest reaches over its loopback: 127.0.0.0/8, and each of its other addresses. */
  get prefixes(): readonly string[] {
    this.cachedPrefixes ??= this.links
      .allAddresses()
      .filter(({ prefix }) => !prefix.startsWith('fe80:'))
      .map(({ prefix }) => prefix.replace(/\/.*/, prefix.includes(':') ? '/128' : '/32'))
      .map(prefix => (prefix.startsWith('127.') ? '127.0.0.0/8' : prefix))
    return this.cachedPrefixes
  }

  /** Whether a packet has passed without being diverted. */
  get hasLocalTraffic(): boolean {
    const [link] = this.links.request('find lo', sequence => encodeLinkQuery(sequence, 'lo'))
    return parseAttributes(link!.body, IFINFO_SIZE).get(IFLA_STATS)!.getUint32(0) !== 0
  }

  /**
   * Sends the packets from or to these ports out through the device, and no others. Packets that are written to the
   * device with one of the guest's own addresses as their source arrive on the loopback.
   * @throws StackError if the kernel lacks clsact, u32 or mirred
   */
  divert(ranges: readonly DivertedPorts[]): void {
    const wanted = [...new Map(ranges.flatMap(portMasks).map(one => [one.join(), one])).values()].sort()
    const masks = wanted.length > MASKS_MAX ? portMasks(ALL_PORTS) : wanted
    if (masks.join() === this.diverted) return
    const to = this.links.get(this.device).index
    if (this.priority === 0) this.prepare(to)
    // The old filters go last: the kernel would answer a packet for a host port with a reset.
    const priority = this.priority === 1 ? 2 : 1
    for (const prefix of this.prefixes)
      for (const [port, mask] of masks)
        for (const shift of mask === 0 ? [0] : [0, 16]) {
          const ports = { at: prefix.includes(':') ? 40 : 20, value: port << shift, mask: mask << shift }
          const keys = [...addressKeys(prefix, false), ports]
          this.change(sequence => encodeFilter(sequence, LO_INDEX, 'egress', { to, keys }, priority))
        }
    if (this.diverted !== '')
      this.change(sequence => encodeFiltersDelete(sequence, LO_INDEX, 'egress', this.priority))
    this.diverted = masks.join()
    this.priority = priority
  }

  private change(encode: (sequence: number) => Uint8Array): void {
    this.links.request("divert the program's loopback", encode)
  }

  private prepare(device: number): void {
    this.change(encodeAcceptLocal)
    for (const link of [LO_INDEX, device]) this.change(sequence => encodeClsact(sequence, link))
    // IPv6 accepts ::1 only from the loopback.
    for (const prefix of this.prefixes) {
      const rule = { to: LO_INDEX, keys: addressKeys(prefix, true), isReceived: true }
      this.change(sequence => encodeFilter(sequence, device, 'ingress', rule))
    }
  }

  /** Whether {@link socketState} works. Only a dump distinguishes a missing kernel module from a missing socket. */
  get canFindSockets(): boolean {
    return [IPPROTO_TCP, IPPROTO_UDP].every(protocol => {
      const request = diagRequest(NLM_F_DUMP)
      request.set([AF_INET, protocol], FAMILY)
      const length = this.shim.netlinkTalk(this.diag, request, this.reply)
      return length > 0 && this.reply.subarray(16, 20).every(byte => byte === 0)
    })
  }

  /**
   * Finds the socket that would receive a packet from and to 127.0.0.1 or ::1. It allocates nothing.
   * @param from - the source port; 0 finds only a listener
   * @returns the socket's state as in linux/tcp_states.h, or 0 if there is none
   */
  socketState(family: number, protocol: number, from: number, to: number): number {
    const { view, reply } = this
    view.setUint8(FAMILY, family === 4 ? AF_INET : AF_INET6)
    view.setUint8(PROTOCOL, protocol)
    // For UDP, Linux takes the ports in the opposite order.
    view.setInt32(PORTS, protocol === IPPROTO_UDP ? (from << 16) | to : (to << 16) | from)
    for (let at = SOURCE; at <= DESTINATION; at += DESTINATION - SOURCE) {
      view.setInt32(at, family === 4 ? 0x7f00_0001 : 0)
      view.setInt32(at + 12, family === 4 ? 0 : 1)
    }
    const length = this.shim.netlinkTalk(this.diag, this.request, reply)
    return length <= 0 || reply[LITTLE_ENDIAN ? 4 : 5] === NLMSG_ERROR ? 0 : reply[STATE]!
  }

  close(): void {
    this.links.close()
    if (this.diag >= 0) this.shim.fdClose(this.diag)
    this.diag = -1
  }
}
