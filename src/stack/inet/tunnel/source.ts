/**
 * The source address of a tunnel. The other end takes packets from one address only, so the source must not follow the
 * route from link to link.
 */
import { fromWords, type IpAddress, isLinkLocalV6 } from '../../base/address/address.ts'
import type { OuterSettings } from '../../transport/tunnels.ts'
import { KIND_LOCAL, KIND_LOOPBACK } from '../ip/addresses/addresses.ts'
import { sourceFor } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import { type IpRoute, rank } from '../ip/routing/routes.ts'
import { selectForPath } from '../ip/routing/source-selection.ts'

export class TunnelSource {
  /** Null until a route has given one. */
  address: IpAddress | null
  private readonly ip: Ip
  private readonly settings: OuterSettings
  /** The route that gave the address; null if the address was set, or the other end has sent to it. */
  private guessedFrom: IpRoute | null = null

  constructor(ip: Ip, settings: OuterSettings) {
    this.ip = ip
    this.settings = settings
    this.address = settings.local
  }

  /** Takes the route's address if there is no better one. @returns whether the tunnel can send */
  update(): boolean {
    const { ip, address, guessedFrom } = this
    const { local, remote } = this.settings
    const isLocal = address !== null && this.isLocal(...address.words)
    if (local !== null) return isLocal
    const route = ip.routes.find(remote.family, remote.words, null)
    // A node that starts may have its backup route first, or a route before the address of its link.
    const isOutdated =
      guessedFrom !== null &&
      route !== null &&
      (route.interface === guessedFrom.interface || rank(route, guessedFrom) < 0)
    if (isLocal && !isOutdated) return true
    this.address = (route && this.sourceOn(route)) ?? sourceFor(ip, remote)
    this.guessedFrom = route
    return this.address !== null
  }

  /**
   * Notes the destination of a packet from the other end, which expects the answers from there.
   * @returns whether the address has changed
   */
  recordArrival(w0: number, w1: number, w2: number, w3: number): boolean {
    const known = this.address?.words
    const isSame =
      known !== undefined && known[3] === w3 && known[2] === w2 && known[1] === w1 && known[0] === w0
    if (!isSame && (this.settings.local !== null || !this.isLocal(w0, w1, w2, w3))) return false
    if (!isSame) this.address = fromWords(this.settings.remote.family, w0, w1, w2, w3)
    this.guessedFrom = null
    return !isSame
  }

  /** Of several equal routes, always the first gives the source. @returns null if the address needs a zone */
  private sourceOn({ interface: out, gateway }: IpRoute): IpAddress | null {
    const { family, words } = this.settings.remote
    const own = selectForPath(this.ip.addresses, family, words, out, gateway?.words ?? null)?.prefix.address
    return own === undefined || isLinkLocalV6(own.words[0]) ? null : own
  }

  private isLocal(w0: number, w1: number, w2: number, w3: number): boolean {
    const kind = this.ip.addresses.kindOf(w0, w1, w2, w3)
    return kind === KIND_LOCAL || kind === KIND_LOOPBACK
  }
}
