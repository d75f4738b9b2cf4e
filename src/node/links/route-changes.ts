/** Changes the routes of a node's configuration. All others are a user's, and stay. */
import {
  formatAddress,
  formatPrefix,
  network,
  parseAddress,
  parsePrefix,
} from '../../stack/base/address/address.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { unless } from '../base/attempt.ts'
import type { RouteConfig } from '../config/config.ts'
import type { ChangingNode } from './take-over.ts'

type RoutedNode = ChangingNode & { readonly runtime: Runtime }

const keyOf = ({ to, via, link, metric = 0 }: RouteConfig): string => `${to} ${via} ${link} ${metric}`

function without(routes: readonly RouteConfig[], others: readonly RouteConfig[]): RouteConfig[] {
  const keys = new Set(others.map(keyOf))
  return routes.filter(route => !keys.has(keyOf(route)))
}

/** Spells a route as the table lists it. @returns null if it leaves its family or its link to the stack */
function asListed({ to, via, link, metric = 0, type }: RouteConfig): { slot: string; hop: string } | null {
  const [prefix, gateway] = [parsePrefix(to), via === undefined ? null : parseAddress(via)]
  if (prefix === null || (link ?? type) === undefined) return null
  return {
    slot: `${formatPrefix(network(prefix))} ${metric}`,
    hop: `${gateway === null ? undefined : formatAddress(gateway)} ${link}`,
  }
}

/** Those of `routes` that the table lacks, unless a user has put a route with the same prefix and metric there. */
function missingRoutes(node: RoutedNode, routes: readonly RouteConfig[]): RouteConfig[] {
  if (routes.length === 0) return []
  const own = node.config.routes.flatMap(route => asListed(route) ?? [])
  const configured = new Set(own.map(({ slot, hop }) => `${slot} ${hop}`))
  const [present, ofUser] = [new Set<string>(), new Set<string>()]
  for (const { prefix, metric, gateway, interface: link, origin } of node.network.describeRoutes?.() ?? []) {
    if (origin !== 'static') continue
    const key = `${prefix} ${metric} ${gateway} ${link}`
    present.add(key)
    if (!configured.has(key)) ofUser.add(`${prefix} ${metric}`)
  }
  return routes.filter(route => {
    const listed = asListed(route)
    return listed === null || !(present.has(`${listed.slot} ${listed.hop}`) || ofUser.has(listed.slot))
  })
}

/** Atomic for packets, and safe to repeat. A route that was removed by hand stays removed. @throws StackError */
export function replaceRoutes(node: RoutedNode, routes: RouteConfig[]): void {
  const [remove, add] = [without(node.config.routes, routes), without(routes, node.config.routes)]
  node.config = { ...node.config, routes }
  for (const route of remove) unless('ERR_NOT_FOUND', () => node.network.removeRoute({ metric: 0, ...route }))
  for (const route of missingRoutes(node, add)) unless('ERR_ALREADY', () => node.addRoute(route))
}

/** Reading the table would open all deferred links. So does any change of it, and until then it is as configured. */
const isUntouched = ({ runtime }: RoutedNode): boolean => runtime.deferred !== null

/** Adds the configured routes that the table lacks. @throws StackError */
export function restoreRoutes(node: RoutedNode): void {
  if (isUntouched(node)) return
  for (const route of missingRoutes(node, node.config.routes))
    unless('ERR_ALREADY', () => node.addRoute(route))
}

/** Compares the table with the routes that it should have. */
export function compareStackRoutes(
  node: RoutedNode,
  wanted: readonly RouteConfig[] = node.config.routes,
): Record<'missing' | 'surplus', RouteConfig[]> {
  const missing = isUntouched(node)
    ? []
    : missingRoutes(node, wanted).filter(route => asListed(route) !== null)
  return { missing, surplus: without(node.config.routes, wanted) }
}
