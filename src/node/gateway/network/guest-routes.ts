/** Fits a guest to the network outside: its subnets are free there, and its routes have the same MTUs. */

import { chooseSubnets } from '../../../stack/host/guest/subnets.ts'
import { type HostRoute, hostRoutes } from '../../../stack/host/netlink/host-routes.ts'

const DEFAULT_MTU = 1_500
/** Most routes that a guest copies. Beyond it, the program learns each MTU from an ICMP error. */
const COPIED_MAX = 1_024

export interface GuestRouting {
  readonly subnets: readonly string[]
  readonly routes: readonly HostRoute[]
}

async function routesOfNode(path: string): Promise<string[]> {
  const { ControlClient } = await import('../../control/client.ts')
  const { routes } = await new ControlClient(path).json<{ routes: { prefix: string }[] }>('GET', '/routes')
  return routes.map(({ prefix }) => prefix)
}

/** @throws StackError `ERR_BAD_ARGUMENT` for a bad subnet */
export async function planRouting(plan: {
  readonly subnets?: readonly string[] | undefined
  readonly through?: string | undefined
  readonly mtu?: number | undefined
}): Promise<GuestRouting> {
  const host = hostRoutes()
  const ofNode = plan.through === undefined ? [] : await routesOfNode(plan.through)
  const subnets = chooseSubnets(plan.subnets ?? [], [...host.map(({ to }) => to), ...ofNode])
  // Linux sets "don't fragment" on every datagram that fits its route. So only the guest's kernel can know whether a
  // program wants fragments or an error.
  const isCopied =
    (plan.through ?? plan.mtu) === undefined &&
    host.length <= COPIED_MAX &&
    host.some(({ mtu }) => mtu < DEFAULT_MTU)
  return {
    subnets,
    routes: isCopied ? host.map(({ to, mtu }) => ({ to, mtu: Math.min(mtu, DEFAULT_MTU) })) : [],
  }
}
