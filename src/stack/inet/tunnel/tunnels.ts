/** The tunnels of one stack: their shared ports and protocols, and the routes that would lead one into itself. */

import { formatAddress, type IpAddress, parseAddress } from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import { hostedDrivers } from '../../checks/hosted-driver.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { Stream } from '../../streams/stream.ts'
import { protocolHosts } from '../../transport/custom.ts'
import { type OuterSettings, type OuterUser, type TunnelPaths, tunnelPaths } from '../../transport/tunnels.ts'
import * as unit from '../../transport/unitdata.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { withZone } from '../ip/control.ts'
import type { Ip, OutputGuard } from '../ip/ip.ts'
import { claimText, SharedClaim } from './claims.ts'
import { LoopGuard, type OuterHop, routedLoop, routeTo } from './loops.ts'
import { type PathOwner, TunnelPath } from './path.ts'

/** The key `tunnelSource` of a link, if it has one. @throws StackError `ERR_BAD_CONFIG` */
function sourceOfLink(stream: Stream, remote: IpAddress): IpAddress | null {
  const text = hostedDrivers.get(stream)?.tunnelSource
  const source = text === undefined ? null : parseAddress(text)
  if (source === null || source.family === remote.family) return source
  const problem = `the tunnel cannot send from ${text} to ${formatAddress(remote)}`
  throw new StackError('ERR_BAD_CONFIG', problem, { hint: 'give both ends addresses of one family' })
}

class Tunnels implements TunnelPaths, PathOwner, OutputGuard {
  readonly ip: Ip
  readonly guard: LoopGuard
  private readonly claims = new Map<string, SharedClaim>()
  private readonly paths = new Map<number, TunnelPath>()
  private lastNumber = 0

  constructor(ip: Ip) {
    this.ip = ip
    this.guard = new LoopGuard(ip)
    ip.guard = this
    const checkSoon = (): void => {
      for (const path of this.paths.values()) path.checkSoon()
    }
    ip.destinations.watchers.push(checkSoon, () => this.guard.clear())
    ip.destinations.onLowerMtu = checkSoon
  }

  get narrowed(): Set<Stream> {
    return this.guard.narrowed
  }

  open(given: OuterSettings, user: OuterUser): TunnelPath {
    const { ip, claims } = this
    if (ip.runtime.siblings !== null)
      throw new StackError('ERR_NOT_SUPPORTED', 'a tunnel needs "processors: 1"')
    const local = given.local ?? sourceOfLink(user.stream, given.remote)
    const settings = { ...given, remote: withZone(ip, given.remote), local: local && withZone(ip, local) }
    const claim = claims.getOrInsertComputed(claimText(settings), () => new SharedClaim(ip, settings))
    claim.check(settings)
    const path = new TunnelPath(this, ++this.lastNumber, settings, user)
    claim.add(settings, path)
    this.paths.set(path.number, path)
    return path
  }

  send(out: IpInterface, mp: Mblk): void {
    this.guard.send(out, mp)
  }

  diverts(mp: Mblk): boolean {
    const { words } = this.ip
    if (!unit.isUnitdata(mp)) return false
    const at = unit.unitdataAt(mp)
    if ((words[at + unit.FLAGS]! & unit.UD_TUNNEL) === 0) return false
    words[at + unit.FLAGS]! &= ~unit.UD_TUNNEL
    const path = this.paths.get(words[at + unit.TAG]!)
    if (path === undefined) freemsg(mp)
    else path.toIp(mp)
    return true
  }

  settle(): void {
    // A tunnel that comes up may be the way of another.
    for (let round = 0; round <= this.paths.size; round++)
      if ([...this.paths.values()].filter(path => path.checkNow()).length === 0) return
  }

  remove(path: TunnelPath): void {
    const { settings } = path
    const claim = this.claims.get(claimText(settings))!
    this.paths.delete(path.number)
    this.narrowed.delete(path.user.stream)
    claim.remove(settings)
    if (!claim.isUnused) return
    claim.close()
    this.claims.delete(claimText(settings))
  }

  describeLoop(start: TunnelPath): string | null {
    const hopsOf = ({ user, settings }: TunnelPath): OuterHop[] => {
      const route = routeTo(this.ip, settings.remote)
      return route === undefined ? [] : [{ from: user.stream, to: settings.remote, out: route.interface }]
    }
    const [first] = hopsOf(start)
    // Most tunnels leave by a link of a built-in driver, and a node may have hundreds of them.
    if (first === undefined || !hostedDrivers.has(first.out.out.stream)) return null
    return routedLoop(this.ip, first, [...this.paths.values()].flatMap(hopsOf))
  }
}

/** Lets the drivers of a stack open tunnels. It does nothing on a stack without IP. */
export function hostTunnels(runtime: Runtime): void {
  const ip = protocolHosts.get(runtime)?.ip as Ip | undefined
  if (ip !== undefined && !tunnelPaths.has(runtime)) tunnelPaths.set(runtime, new Tunnels(ip))
}
