/** The tunnels of one stack: their shared ports and protocols, and the routes that would lead one into itself. */
import { formatAddress, formatPrefix, type IpAddress, prefixContains } from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { Stream } from '../../streams/stream.ts'
import { protocolHosts } from '../../transport/custom.ts'
import { type OuterSettings, type OuterUser, type TunnelPaths, tunnelPaths } from '../../transport/tunnels.ts'
import { isOwnAddress, withZone } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import type { IpRoute } from '../ip/routing/routes.ts'
import { claimText, SharedClaim } from './claims.ts'
import { type PathOwner, TunnelPath } from './path.ts'

/** A link's stream, and those of its lower links at any depth. */
const withLower = (stream: Stream): Stream[] => [stream, ...[...stream.linked.values()].flatMap(withLower)]

const routeText = ({ prefix, gateway, interface: out }: IpRoute): string =>
  `the route to ${formatPrefix(prefix)}${gateway === null ? '' : ` via ${formatAddress(gateway)}`}` +
  ` leads into ${out.name}`

class Tunnels implements TunnelPaths, PathOwner {
  readonly ip: Ip
  private readonly claims = new Map<string, SharedClaim>()
  private readonly paths = new Set<TunnelPath>()

  constructor(ip: Ip) {
    this.ip = ip
    const lookSoon = (): void => {
      for (const path of this.paths) path.lookSoon()
    }
    ip.destinations.watchers.push(lookSoon)
    ip.destinations.onLowerMtu = lookSoon
  }

  open(given: OuterSettings, user: OuterUser): TunnelPath {
    const { ip, claims } = this
    if (ip.runtime.siblings !== null)
      throw new StackError('ERR_NOT_SUPPORTED', 'a tunnel needs "processors: 1"')
    const settings = { ...given, remote: withZone(ip, given.remote) }
    const claim = claims.get(claimText(settings)) ?? new SharedClaim(ip, settings)
    claims.set(claimText(settings), claim)
    claim.add(settings, user)
    const path = new TunnelPath(this, settings, user)
    this.paths.add(path)
    return path
  }

  remove(path: TunnelPath): void {
    const { settings } = path
    const claim = this.claims.get(claimText(settings))!
    this.paths.delete(path)
    claim.remove(settings)
    if (!claim.isUnused) return
    claim.close()
    this.claims.delete(claimText(settings))
  }

  /** The route in use, or else the one that would be if its link were up. A tunnel that waits for itself never is. */
  private routeTo(remote: IpAddress): IpRoute | undefined {
    const { routes } = this.ip
    if (isOwnAddress(this.ip, remote)) return undefined
    return (
      routes.find(remote.family, remote.words, null) ??
      routes.all.find(({ prefix }) => prefixContains(prefix, remote))
    )
  }

  loopOf(start: TunnelPath): string | null {
    const seen = new Set<TunnelPath>()
    const follow = (path: TunnelPath): string[] | null => {
      const route = seen.has(path) ? undefined : this.routeTo(path.settings.remote)
      seen.add(path)
      if (route === undefined) return null
      const step = `for ${formatAddress(path.settings.remote)}, ${routeText(route)}`
      const entered = withLower(route.interface.out.stream)
      if (entered.includes(start.user.stream)) return [step]
      for (const next of this.paths) {
        const rest = entered.includes(next.user.stream) ? follow(next) : null
        if (rest !== null) return [step, ...rest]
      }
      return null
    }
    const steps = follow(start)
    if (steps === null) return null
    const remedy = `Add a route to ${formatAddress(start.settings.remote)} over another link`
    return `its packets would enter it again, and are dropped: ${steps.join('; ')}. ${remedy}`
  }
}

/** Lets the drivers of a stack open tunnels. It does nothing on a stack without IP. */
export function hostTunnels(runtime: Runtime): void {
  const ip = protocolHosts.get(runtime)?.ip as Ip | undefined
  if (ip !== undefined && !tunnelPaths.has(runtime)) tunnelPaths.set(runtime, new Tunnels(ip))
}
