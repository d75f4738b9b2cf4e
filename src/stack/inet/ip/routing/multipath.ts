/**
 * Equal-cost multipath (RFC 2991): routes with the same prefix and metric share the flows. Each route draws a number
 * from a flow's hash, and the highest wins (rendezvous hashing). So when a route goes, only its own flows move.
 *
 * As in Linux, a flow of this node first draws a route for its source address, unless it has one. Its packets then take
 * the routes that fit this address, because a neighbour may drop packets from another link's address (RFC 3704).
 */
import { type AddressWords, isLinkLocalV6, isMapped } from '../../../base/address/address.ts'
import { seedOf } from '../../../base/prng.ts'
import { IPPROTO_TCP, IPPROTO_UDP } from '../../../base/wire.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import type { AddressTable } from '../addresses/addresses.ts'
import type { OutputRequest } from '../output/output-request.ts'
import { Flow } from './flow.ts'
import type { InstalledRoute } from './routes.ts'
import { selectForPath, sourceAffinity } from './source-selection.ts'

/** Routes that share flows, each with the number that it draws from. */
export type EqualRoutes = readonly { readonly route: InstalledRoute; readonly key: number }[]

export class Multipath {
  /** The flow that {@link chooseSource} and {@link forOwn} are about. */
  readonly flow = new Flow()
  private readonly salt: number
  private readonly addresses: AddressTable
  private readonly ownWithPorts: ReadonlySet<number>

  /**
   * @param salt - must differ between routers, or each would choose as the one before it did
   * @param ownWithPorts - the numbers of the user's protocols whose headers begin with two ports
   */
  constructor(salt: number, addresses: AddressTable, ownWithPorts: ReadonlySet<number> = new Set()) {
    this.salt = salt
    this.addresses = addresses
    this.ownWithPorts = ownWithPorts
  }

  /** A route's number depends only on its next hop, so that it outlasts a change of the table. */
  share(routes: readonly InstalledRoute[]): EqualRoutes {
    return routes.map(route => ({
      route,
      key: seedOf(this.salt, `${route.interface.name} ${route.gateway?.words}`) | 0,
    }))
  }

  /** @param source - only the routes that fit this address best take part */
  choose(routes: EqualRoutes, hash: number, source: AddressWords | null = null): InstalledRoute {
    let best = 0
    let highest = -1
    let bestFit = 0
    for (let i = 0; i < routes.length; i++) {
      const { route, key } = routes[i]!
      const fit = source === null ? 0 : sourceAffinity(this.addresses, source, route.interface, route.gateway)
      const score = mixHash(mixHash(hash, key), 0) >>> 2
      if (fit < bestFit || (fit === bestFit && score <= highest)) continue
      bestFit = fit
      highest = score
      best = i
    }
    return routes[best]!.route
  }

  /** The source that a route gives to {@link flow}; null if it has none. */
  sourceOn({ interface: out, gateway }: InstalledRoute): AddressWords | null {
    const { destination } = this.flow
    const family = isMapped(destination[0], destination[1], destination[2]) ? 4 : 6
    const own = selectForPath(this.addresses, family, destination, out, gateway?.words ?? null)
    return own === null ? null : own.prefix.address.words
  }

  /**
   * Gives {@link flow} the source of one of the routes.
   * @returns false if that route has only a link-local address, or none. The route cache's source then applies
   */
  chooseSource(routes: EqualRoutes): boolean {
    const flow = this.flow.setSource(0, 0, 0, 0)
    const source = this.sourceOn(this.choose(routes, this.hash()))
    if (source === null || isLinkLocalV6(source[0])) return false
    flow.setSource(source[0], source[1], source[2], source[3])
    return true
  }

  /** The route of {@link flow}, which this node sends. */
  forOwn(routes: EqualRoutes): InstalledRoute {
    return this.choose(routes, this.hash(), this.flow.source)
  }

  /**
   * The route of a transport's packet. It is chosen before any fragments are cut.
   * @param request - gets its source here if it has none
   * @param data - borrowed
   */
  forRequest(routes: EqualRoutes, request: OutputRequest, data: Mblk): InstalledRoute {
    const { local0, local1, local2, local3 } = request
    const { source } = this.flow
      .setSource(local0, local1, local2, local3)
      .setDestination(request.remote0, request.remote1, request.remote2, request.remote3)
      .readTransport(request.protocol, data)
    if ((local0 | local1 | local2 | local3) === 0 && this.chooseSource(routes)) {
      request.local0 = source[0]
      request.local1 = source[1]
      request.local2 = source[2]
      request.local3 = source[3]
    }
    return this.forOwn(routes)
  }

  /** The route of a forwarded packet. @param mp - borrowed */
  forPacket(routes: EqualRoutes, mp: Mblk): InstalledRoute {
    this.flow.readPacket(mp)
    return this.choose(routes, this.hash())
  }

  /** The route of a packet from the kernel above, which has chosen the source. @param mp - borrowed */
  forKernel(routes: EqualRoutes, mp: Mblk): InstalledRoute {
    this.flow.readPacket(mp)
    return this.forOwn(routes)
  }

  /** The route of this node's answer to a packet, or of an ICMP error about it. @param mp - borrowed */
  forReply(routes: EqualRoutes, mp: Mblk): InstalledRoute {
    this.flow.readReverse(mp)
    return this.forOwn(routes)
  }

  private hash(): number {
    const { source, destination, protocol, ports, isFragment } = this.flow
    const isV4 = isMapped(destination[0], destination[1], destination[2])
    let hash = 0
    for (let i = isV4 ? 3 : 0; i < 4; i++) hash = mixHash(mixHash(hash, source[i]!), destination[i]!)
    if (isFragment) return hash
    const hasPorts = protocol === IPPROTO_TCP || protocol === IPPROTO_UDP || this.ownWithPorts.has(protocol)
    return mixHash(mixHash(hash, protocol), hasPorts ? ports : 0)
  }
}

/** Mixes a word into a hash, with the finalizer of MurmurHash3. */
function mixHash(hash: number, word: number): number {
  let h = hash ^ word
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return h ^ (h >>> 16)
}
