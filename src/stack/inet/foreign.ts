/**
 * Makes a stack the inner half of a gateway. A unicast address without a route is then *foreign*: packets to it are
 * delivered here, and it may be a source. Ordinary listeners and endpoints still get only the stack's own addresses.
 */
import { addressBits, type IpAddress, parseAddress, prefixContains } from '../base/address/address.ts'
import { viewOf } from '../base/bytes.ts'
import {
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
} from '../base/wire.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageFrom } from '../streams/mblk/pullup.ts'
import type { Stream } from '../streams/stream.ts'
import type { SocketName } from '../transport/names.ts'
import {
  ERROR_HOST_UNREACHABLE,
  ERROR_NET_UNREACHABLE,
  ERROR_PORT_UNREACHABLE,
  ERROR_PROHIBITED,
} from '../transport/path-errors.ts'
import { LOCAL, LOCAL_PORT } from '../transport/unitdata.ts'
import { sendIcmpError } from './icmp/send-error.ts'
import { KIND_FOREIGN } from './ip/addresses/addresses.ts'
import type { IpInterface } from './ip/addresses/interfaces.ts'
import { drop, indicate } from './ip/input/deliver.ts'
import { DEST_KIND } from './ip/routing/destinations.ts'
import type { InetStack } from './stack.ts'
import { type HeldSyn, type HeldSynOptions, HeldSyns, type UnreachableKind } from './tcp/stream/held-syns.ts'
import { resetMatching } from './tcp/stream/reset-matching.ts'
import { emitIpv4 } from './wire/ipv4.ts'
import { emitIpv6, putIpv6Destination, putIpv6Source } from './wire/ipv6.ts'

export { errorOfIcmp4, errorOfIcmp6, icmpOfError } from './icmp/errors.ts'
export { windowRoom } from './tcp/stream/window-room.ts'
export type { HeldSyn, HeldSyns, UnreachableKind }

type FlowEnd = Pick<SocketName, 'address' | 'port'>

const ERRORS = {
  net: ERROR_NET_UNREACHABLE,
  host: ERROR_HOST_UNREACHABLE,
  port: ERROR_PORT_UNREACHABLE,
  prohibited: ERROR_PROHIBITED,
}
/** ICMP errors per second. A host's limit would make the eleventh failing connect(2) wait. */
const ERROR_RATE = 10_000
/** Time after which Linux forgets a closed socket whose peer stays open, in ms. */
const KEEP_IDLE_MS = 60_000
/** Bytes of the transport header that an error quotes (RFC 792). */
const QUOTED_BYTES = 8

const byStack = new WeakMap<InetStack, ForeignAddresses>()

/** The first call turns foreign addresses on, for the rest of the stack's lifetime. */
export function enableForeignAddresses(stack: InetStack): ForeignAddresses {
  return byStack.getOrInsertComputed(stack, () => new ForeignAddresses(stack))
}

export class ForeignAddresses {
  private readonly cores: InetStack['cores']

  constructor(stack: InetStack) {
    this.cores = stack.cores
    const { ip, transport, udp } = this.cores
    const { listeners } = transport.tcp
    ip.destinations.unrouted = KIND_FOREIGN
    ip.destinations.invalidate()
    ip.reportsMayFragment = true
    ip.takeEcho = this.takeEcho.bind(this)
    stack.setErrorLimit({
      perSecond: ERROR_RATE,
      burst: ERROR_RATE,
      perDestinationPerSecond: ERROR_RATE,
      perDestinationBurst: ERROR_RATE,
    })
    // All connections have one peer, whose paused downloads are no attack.
    transport.tcp.settings.zeroWindowPerSource = Math.min(transport.tcp.settings.connectionsMax, 1 << 20)
    transport.tcp.settings.keepIdleMs = KEEP_IDLE_MS
    transport.paths = { ...transport.paths, isForeign: address => this.has(address) }
    listeners.divert = (found, words, at, port) =>
      port === 0 || (found !== null && !this.isAt(words, at + LOCAL)) ? found : listeners.catchAll
    udp.demux.divert = (found, words, at) => {
      if (words[at + LOCAL_PORT] === 0 || (found !== null && !this.isAt(words, at + LOCAL))) return found
      const { catchAll: everyPort } = udp.demux
      return everyPort?.q.stream.isClosed ? null : everyPort
    }
  }

  /** Makes the subnets of the links foreign too, except for these neighbours. */
  narrowLinks(neighbours: readonly string[]): void {
    const { ip } = this.cores
    const addresses = neighbours.map(text => parseAddress(text)!)
    for (const route of [...ip.routes.all]) {
      const retained = addresses.filter(address => prefixContains(route.prefix, address))
      if (retained.length > 0) ip.routes.remove(each => each === route)
      for (const address of retained)
        ip.routes.add({ ...route, prefix: { address, length: addressBits(address.family) } })
    }
    ip.destinations.invalidate()
  }

  has(address: IpAddress): boolean {
    return this.isAt(address.words, 0)
  }

  /** As {@link has}, for four words. */
  isAt(words: ArrayLike<number>, at: number): boolean {
    const { destinations } = this.cores.ip
    const entry = destinations.find(words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!, 0)
    return destinations.table[entry + DEST_KIND] === KIND_FOREIGN
  }

  /** Holds each SYN to a foreign address, or to a port of the stack that has no listener. */
  listen(onSyn: (syn: HeldSyn) => void, options: HeldSynOptions = {}): HeldSyns {
    const sendError = (syn: HeldSyn, kind: UnreachableKind, sequence: number): void =>
      this.sendError(buildQuote(IPPROTO_TCP, syn.remote, syn.local, sequence), kind)
    return new HeldSyns(this.cores.transport, { onSyn, sendError }, options)
  }

  /**
   * Gives an endpoint the datagrams for foreign addresses, and for ports that have no endpoint. It also gets echo
   * requests to foreign addresses, with their ICMP header.
   * @param stream - an endpoint of both families, bound to any address
   */
  bindAllPorts(stream: Stream): void {
    const { demux, endpoints } = this.cores.udp
    demux.catchAll = [...endpoints].find(each => each.q.stream === stream)!
  }

  /** Resets the TCP connections with a chosen local end, at both ends. @returns their number */
  resetConnections(matches: (local: FlowEnd) => boolean): number {
    return resetMatching(this.cores.transport, matches)
  }

  private sendError(packet: Uint8Array, kind: UnreachableKind): void {
    const { ip } = this.cores
    const mp = messageFrom(ip.arena, packet, 0, packet.length, 'edge')
    if (mp === null) ip.counters['no-buffers']++
    else sendIcmpError(ip, mp, ERRORS[kind], 0)
  }

  private takeEcho(from: IpInterface, mp: Mblk, headerBytes: number): boolean {
    const { ip, udp } = this.cores
    const { destination0, destination1, destination2, destination3 } = ip.packet
    const entry = ip.destinations.find(destination0, destination1, destination2, destination3, 0)
    if (ip.destinations.table[entry + DEST_KIND] !== KIND_FOREIGN) return false
    const family = mp.bytes[mp.rptr]! >> 4
    const q = udp.demux.catchAll?.q
    if (q === undefined || q.stream.isClosed) drop(ip, mp, 'icmp-echo-unclaimed')
    else indicate(ip, q, from, mp, family, family === 4 ? IPPROTO_ICMP : IPPROTO_ICMPV6, headerBytes, false)
    return true
  }
}

/** Rebuilds the beginning of a flow's packet. @param rest - the four bytes behind the ports */
function buildQuote(protocol: number, source: FlowEnd, destination: FlowEnd, rest: number): Uint8Array {
  const from = parseAddress(source.address)!
  const to = parseAddress(destination.address)!
  const at = from.family === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
  const packet = new Uint8Array(at + QUOTED_BYTES)
  if (from.family === 4) emitIpv4(packet, 0, 0, packet.length, 0, 0, 1, protocol, from.words[3], to.words[3])
  else {
    emitIpv6(packet, 0, 0, QUOTED_BYTES, protocol, 1)
    putIpv6Source(packet, 0, ...from.words)
    putIpv6Destination(packet, 0, ...to.words)
  }
  viewOf(packet).setInt32(at, (source.port << 16) | destination.port)
  viewOf(packet).setInt32(at + 4, rest)
  return packet
}
