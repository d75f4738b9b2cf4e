/** The tunnels of one stack: their shared ports and protocols, and the routes that would lead one into itself. */

import { StackError } from '../../base/errors.ts'
import { hostedDrivers } from '../../checks/hosted-driver.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { protocolHosts } from '../../transport/custom.ts'
import { type OuterSettings, type OuterUser, type TunnelPaths, tunnelPaths } from '../../transport/tunnels.ts'
import { withZone } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import { claimText, SharedClaim } from './claims.ts'
import { LoopGuard, type OuterHop, routedLoop, routeTo } from './loops.ts'
import { type PathOwner, TunnelPath } from './path.ts'

class Tunnels implements TunnelPaths, PathOwner {
  readonly ip: Ip
  readonly guard: LoopGuard
  private readonly claims = new Map<string, SharedClaim>()
  private readonly paths = new Set<TunnelPath>()

  constructor(ip: Ip) {
    this.ip = ip
    this.guard = new LoopGuard(ip)
    ip.guard = this.guard
    const lookSoon = (): void => {
      for (const path of this.paths) path.lookSoon()
    }
    ip.destinations.watchers.push(lookSoon, () => this.guard.forget())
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

  settle(): void {
    // A tunnel that comes up may be the way of another.
    for (let round = 0; round <= this.paths.size; round++)
      if ([...this.paths].filter(path => path.lookNow()).length === 0) return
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

  loopOf(start: TunnelPath): string | null {
    const hopsOf = ({ user, settings }: TunnelPath): OuterHop[] => {
      const route = routeTo(this.ip, settings.remote)
      return route === undefined ? [] : [{ from: user.stream, to: settings.remote, out: route.interface }]
    }
    const [first] = hopsOf(start)
    // Most tunnels leave by a link of a built-in driver, and a node may have hundreds of them.
    if (first === undefined || !hostedDrivers.has(first.out.out.stream)) return null
    return routedLoop(this.ip, first, [...this.paths].flatMap(hopsOf))
  }
}

/** Lets the drivers of a stack open tunnels. It does nothing on a stack without IP. */
export function hostTunnels(runtime: Runtime): void {
  const ip = protocolHosts.get(runtime)?.ip as Ip | undefined
  if (ip !== undefined && !tunnelPaths.has(runtime)) tunnelPaths.set(runtime, new Tunnels(ip))
}
