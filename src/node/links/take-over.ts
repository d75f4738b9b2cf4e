/**
 * Applies the links, routes and names of a changed configuration to a running node. Everything else is kept, including
 * connections over unchanged links.
 */
import { isDeepStrictEqual } from 'node:util'
import { unless } from '../base/attempt.ts'
import type { EventLog } from '../base/event-log.ts'
import type { LinkConfig, NodeConfig, RouteConfig } from '../config/config.ts'
import { upperOf } from '../config/own-link.ts'
import type { Network } from '../network/network.ts'
import type { NodeLink } from './link.ts'

/** The members of `Node` that a change needs. */
export interface ChangingNode {
  config: NodeConfig
  readonly network: Network
  readonly events: EventLog
  readonly links: ReadonlyMap<string, NodeLink>
  addLink(config: LinkConfig): void
  removeLink(name: string): void
  addRoute(route: RouteConfig): void
}

/** Whether two configurations of a link differ only in what can change while it is open. */
export const staysOpen = (one: object, other: object): boolean =>
  isDeepStrictEqual({ ...one, modules: [], neighbours: {} }, { ...other, modules: [], neighbours: {} })

const isLower = (link: LinkConfig): boolean => upperOf(link) !== undefined

/**
 * Atomic for packets: nothing else runs meanwhile, so they see either the old routes or the new ones. May be called
 * again after it threw.
 * @param reopen - links that stay in the configuration but have new devices
 * @throws StackError if a link fails to open or a route leads nowhere
 */
export function takeOver(node: ChangingNode, config: NodeConfig, reopen: readonly string[]): void {
  const { links, routes, hosts, from } = config
  for (const route of node.config.routes)
    if (!routes.some(one => isDeepStrictEqual(one, route)))
      // The route may already have been removed with its link.
      unless('ERR_NOT_FOUND', () => node.network.removeRoute(route))
  const unchanged = new Set(links.map(({ name }) => name).filter(name => !reopen.includes(name)))
  // A link opens in another way, once it has become a lower link or has ceased to be one.
  for (const link of links)
    if (isLower(link) !== isLower(node.links.get(link.name)?.config ?? link)) unchanged.delete(link.name)
  for (const name of [...node.links.keys()]) if (!unchanged.has(name)) node.removeLink(name)
  for (const link of links) if (!node.links.has(link.name)) node.addLink(link)
  for (const route of routes) unless('ERR_ALREADY', () => node.addRoute(route))
  node.config = { ...node.config, links, routes, hosts, ...(from && { from }) }
  node.events.add('info', 'node.changed', `links ${links.map(({ name }) => name).join(', ') || 'none'}`)
}
