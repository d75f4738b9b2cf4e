/** The destinations to which this host has routes, in all of its tables. */

import { loadShim } from '../shim.ts'
import { LinkControl } from './links.ts'

export interface HostRoute {
  /** Destination prefix. Each own address is one too. */
  readonly to: string
  /** Smallest MTU among the routes to it, in bytes. */
  readonly mtu: number
}

/** Loopback, link-local and multicast destinations, which no gateway relays. */
const UNRELAYED = /^(127\.|::1\/|fe80:|ff..:|2(2[4-9]|3\d)\.)/

export function hostRoutes(): HostRoute[] {
  using links = new LinkControl(loadShim())
  const linkMtus = new Map(links.list().map(({ name, mtu }) => [name, mtu]))
  const mtus = new Map<string, number>()
  for (const { to, type, device, mtu } of links.routes()) {
    if ((type ?? 'local') !== 'local' || UNRELAYED.test(to)) continue
    const own = mtu ?? linkMtus.get(type === 'local' ? 'lo' : device!) ?? Number.POSITIVE_INFINITY
    mtus.set(to, Math.min(own, mtus.get(to) ?? own))
  }
  return Array.from(mtus, ([to, mtu]) => ({ to, mtu }))
}
