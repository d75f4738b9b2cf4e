/** The routing tables of stacks and of kernels, behind one interface. */
import { multipathRoutes } from '../../../lab/netns/multipath-routes.ts'
import type { RunningLab } from '../../../lab/netns/running-lab.ts'
import type { RouteConfig } from '../../../node/config/schema.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import { StackError } from '../../../stack/base/errors.ts'

/** A route, with the fields that `node status --json` gives it. */
export interface RouteView {
  readonly prefix: string
  readonly interface: string | undefined
  readonly gateway?: string | undefined
  readonly metric: number
  readonly origin: string
  /** The name of the protocol or service that has added it. */
  readonly owner?: string
  readonly usable: boolean
  readonly gatewayDead?: boolean
  /** Only for a route that does not forward: `local`, `blackhole`, `unreachable` and so on. */
  readonly type?: string | undefined
}

export interface RouteSource {
  readonly name: 'stack' | 'kernel'
  /** @param to - an address, to get only the route that it takes */
  read(to?: string): Promise<RouteView[]>
  change(op: 'add' | 'remove', route: RouteConfig): Promise<unknown>
}

export const stackTable = (client: ControlClient): RouteSource => ({
  name: 'stack',
  read: async to =>
    (
      await client.json<{ routes: RouteView[] }>(
        'GET',
        to ? `/routes?to=${encodeURIComponent(to)}` : '/routes',
      )
    ).routes,
  change: (op, route) => client.alter('/routes', { op, route }),
})

export const kernelTable = (lab: RunningLab, node: string): RouteSource => ({
  name: 'kernel',
  read: async address =>
    lab
      .links(node, control => control.routes(address))
      .filter(({ isMain }) => isMain || address !== undefined)
      .map(
        ({ to, via, device, message: _, isMain: __, mtu: ___, isOfLab: _lab, isOnLink: _link, ...rest }) => ({
          prefix: to,
          interface: device,
          gateway: via,
          ...rest,
        }),
      ),
  async change(op, { to, via, link, metric, type }) {
    const route = {
      to,
      ...(via && { via }),
      ...(link && { device: link }),
      ...(metric && { metric }),
      ...(type && { type }),
      isByHand: true,
    }
    lab.links(node, control => {
      if (op === 'add') return control.addRoute(route)
      const hops = control.routes().filter(one => one.isMain && one.to === to && one.metric === (metric ?? 0))
      // Linux removes an IPv4 route with several next hops only as a whole.
      const otherHops = multipathRoutes(hops)
        .flat()
        .filter(one => one.via !== via || one.device !== link)
      if (otherHops.length === 0) return control.removeRoute(route)
      const remainingLinks = control
        .list()
        .filter(({ name, up }) => up && otherHops.some(({ device }) => device === name))
      if (otherHops.some(({ device }) => device === link) || remainingLinks.length === 0)
        throw new StackError('ERR_NOT_SUPPORTED', `cannot remove this one of the next hops to ${to}`, {
          hint: 'use "ip route replace" in "putnext lab exec"',
        })
      control.restoreRoute(otherHops[0]!.message, new Set(remainingLinks.map(({ index }) => index)))
    })
  },
})
