/**
 * Tracks the gateways of one link that stopped answering. Routing avoids them while an alternative exists (RFC 1122
 * §3.3.1.4, RFC 4861 §6.3.6), and they are probed until they answer again (RFC 4191 §3.5).
 *
 * A dead router is probed once a minute, and whenever it sends a packet. If all are dead, they are tried in rotation.
 */
import {
  type AddressWords,
  formatAddress,
  fromWords,
  isMapped,
  sameWords,
} from '../../base/address/address.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import type { Ip } from '../ip/ip.ts'
import type { Neighbours } from './neighbours.ts'

/** Time between probes of a silent gateway, in µs (RFC 4191 §3.5). */
const PROBE_INTERVAL_US = 60_000_000

interface GatewayLink {
  readonly ip: Ip
  readonly link: IpInterface | null
  readonly neighbours: Neighbours
  schedule(at: number): void
}

interface DeadGateway {
  readonly address: AddressWords
  probeAt: number
}

export class DeadGateways {
  private readonly ether: GatewayLink
  /** Dead gateways. The list is bounded by the number of routes, because each entry had a route at its last probe. */
  private dead: DeadGateway[] = []
  /** Gateways that do not answer but stay in use, because their routes have no fallback. Bounded in the same way. */
  private irreplaceable: AddressWords[] = []

  constructor(ether: GatewayLink) {
    this.ether = ether
  }

  /** Handles a neighbour that did not answer. @returns whether it is a gateway that routes now avoid */
  onUnreachable(address: AddressWords, now: number): boolean {
    const { ip, link } = this.ether
    if (link === null) return false
    const { gateways } = ip.routes
    const wasDead = ip.routes.isDead(link, gateways.find(address))
    if (!ip.routes.markDead(link, gateways.find(address))) {
      if (!wasDead) this.markIrreplaceable(link, address)
      return false
    }
    ip.destinations.invalidate()
    const probeAt = now + PROBE_INTERVAL_US
    this.dead = [...this.without(address), { address, probeAt }]
    this.ether.schedule(probeAt)
    if (!wasDead)
      this.report('warn', 'ether.router-dead', address, 'does not answer; other routes come first')
    return true
  }

  private markIrreplaceable(link: IpInterface, address: AddressWords): void {
    const { routes } = this.ether.ip
    const isUsed = (each: AddressWords): boolean => routes.usesGateway(link, routes.gateways.find(each))
    this.irreplaceable = this.irreplaceable.filter(isUsed)
    if (!isUsed(address) || this.irreplaceable.some(each => sameWords(each, address))) return
    this.irreplaceable.push(address)
    this.report('warn', 'ether.router-dead', address, 'does not answer, and no other route can replace it')
  }

  /**
   * Probes a dead gateway that has sent something. Only an answer to a probe proves that it receives our packets too.
   */
  onUnsolicited(address: AddressWords, now: number): void {
    const gateway = this.dead.find(each => sameWords(each.address, address))
    if (gateway === undefined) return
    gateway.probeAt = now
    this.ether.schedule(now)
  }

  /** The fault may have been the cable, so all dead gateways are probed. */
  linkUp(now: number): void {
    for (const { address } of this.dead) this.onUnsolicited(address, now)
  }

  onConfirmed(address: AddressWords): void {
    const { ip, link } = this.ether
    const remaining = this.without(address)
    const wasDead = remaining.length < this.dead.length
    if (link === null || !(wasDead || this.irreplaceable.some(each => sameWords(each, address)))) return
    this.irreplaceable = this.irreplaceable.filter(each => !sameWords(each, address))
    if (wasDead) {
      this.dead = remaining
      ip.routes.markAlive(link, ip.routes.gateways.find(address))
      ip.destinations.invalidate()
    }
    this.report('info', 'ether.router-back', address, 'answers again')
  }

  /** Probes the gateways that are due. @returns when to call again, or -1 */
  expire(now: number): number {
    const { ip, link, neighbours } = this.ether
    this.dead = this.dead.filter(
      ({ address }) => link !== null && ip.routes.isDead(link, ip.routes.gateways.find(address)),
    )
    for (const gateway of this.dead) {
      if (gateway.probeAt > now) continue
      gateway.probeAt = now + PROBE_INTERVAL_US
      neighbours.probe(gateway.address, now)
    }
    return this.dead.length === 0 ? -1 : Math.min(...this.dead.map(({ probeAt }) => probeAt))
  }

  private without(address: AddressWords): DeadGateway[] {
    return this.dead.filter(each => !sameWords(each.address, address))
  }

  private report(level: 'info' | 'warn', name: string, address: AddressWords, what: string): void {
    const { ip, link } = this.ether
    const text = formatAddress(fromWords(isMapped(address[0], address[1], address[2]) ? 4 : 6, ...address))
    ip.runtime.event(level, name, `${link?.name}: the router ${text} ${what}`)
  }
}
