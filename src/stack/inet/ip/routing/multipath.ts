/**
 * Equal-cost multipath (RFC 2991): static routes with the same prefix and metric share the flows. Each route draws a
 * number from a flow's hash, and the highest wins (rendezvous hashing). So when a route goes, only its own flows move.
 */
import { seedOf } from '../../../base/prng.ts'
import { IPPROTO_TCP, IPPROTO_UDP, IPV4_MF, IPV4_OFFSET_MASK, IPV6_HEADER_SIZE } from '../../../base/wire.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { ipv4Destination, ipv4FragmentField, ipv4Protocol, ipv4Source } from '../../wire/ipv4.ts'
import { ipv6DestinationWord, ipv6NextHeader, ipv6SourceWord } from '../../wire/ipv6.ts'
import type { OutputRequest } from '../output/output-request.ts'
import type { PlacedRoute } from './routes.ts'

/** Routes that share flows, each with the number that it draws from. */
export type EqualRoutes = readonly { readonly route: PlacedRoute; readonly key: number }[]

export class Multipath {
  private readonly salt: number
  private readonly ownWithPorts: ReadonlySet<number>

  /**
   * @param salt - must differ between routers, or each would choose as the one before it did
   * @param ownWithPorts - the numbers of the user's protocols whose headers begin with two ports
   */
  constructor(salt: number, ownWithPorts: ReadonlySet<number> = new Set()) {
    this.salt = salt
    this.ownWithPorts = ownWithPorts
  }

  /** A route's number depends only on its next hop, so that it outlasts a change of the table. */
  share(routes: readonly PlacedRoute[]): EqualRoutes {
    return routes.map(route => ({
      route,
      key: seedOf(this.salt, `${route.interface.name} ${route.gateway?.words}`) | 0,
    }))
  }

  choose(routes: EqualRoutes, flow: number): PlacedRoute {
    let best = 0
    let highest = -1
    for (let i = 0; i < routes.length; i++) {
      const drawn = stir(stir(flow, routes[i]!.key), 0) >>> 2
      if (drawn <= highest) continue
      highest = drawn
      best = i
    }
    return routes[best]!.route
  }

  /** The route of a packet that this stack sends. It is chosen before any fragments are cut. @param data - borrowed */
  forRequest(routes: EqualRoutes, request: OutputRequest, data: Mblk): PlacedRoute {
    const addresses = stir(stir(stir(request.local3, request.remote1), request.remote2), request.remote3)
    return this.choose(routes, this.withPorts(addresses, request.protocol, data, 0))
  }

  /** The route of a forwarded packet. Only a first fragment has ports, so no fragment's count. @param mp - borrowed */
  forPacket(routes: EqualRoutes, mp: Mblk, family: number, headerBytes: number): PlacedRoute {
    const { bytes, rptr } = mp
    if (family === 4) {
      const flow = stir(stir(0, ipv4Source(bytes, rptr)), ipv4Destination(bytes, rptr))
      const isFragment = (ipv4FragmentField(bytes, rptr) & (IPV4_MF | IPV4_OFFSET_MASK)) !== 0
      return this.choose(
        routes,
        isFragment ? flow : this.withPorts(flow, ipv4Protocol(bytes, rptr), mp, headerBytes),
      )
    }
    let flow = 0
    for (let i = 0; i < 4; i++)
      flow = stir(stir(flow, ipv6SourceWord(bytes, rptr, i)), ipv6DestinationWord(bytes, rptr, i))
    return this.choose(routes, this.withPorts(flow, ipv6NextHeader(bytes, rptr), mp, IPV6_HEADER_SIZE))
  }

  /** @param offset - of the transport's header, which may span blocks */
  private withPorts(flow: number, protocol: number, mp: Mblk, offset: number): number {
    const hasPorts = protocol === IPPROTO_TCP || protocol === IPPROTO_UDP || this.ownWithPorts.has(protocol)
    let ports = 0
    let missing = hasPorts ? 4 : 0
    let skip = offset
    for (let bp: Mblk | null = mp; bp !== null && missing > 0; bp = bp.cont) {
      for (let at = bp.rptr + skip; at < bp.wptr && missing > 0; at++, missing--)
        ports = (ports << 8) | bp.bytes[at]!
      skip = Math.max(0, skip - (bp.wptr - bp.rptr))
    }
    return stir(stir(flow, protocol), ports)
  }
}

/** Mixes a word into a hash, with the finalizer of MurmurHash3. */
function stir(hash: number, word: number): number {
  let h = hash ^ word
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return h ^ (h >>> 16)
}
