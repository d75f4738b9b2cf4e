/**
 * Applies the links, routes and names of a changed configuration to a running node. Everything else is kept, including
 * connections over unchanged links.
 */
import { isDeepStrictEqual } from 'node:util'
import type { NodeConfig } from './config.ts'
import { unless } from './links.ts'
import type { Node } from './node.ts'

/**
 * Atomic for packets: nothing else runs meanwhile, so they see either the old routes or the new ones. May be called
 * again after it threw.
 * @param reopen - links that stay in the configuration but have new devices
 * @throws StackError if a link fails to open or a route leads nowhere
 */
export function takeOver(node: Node, config: NodeConfig, reopen: readonly string[]): void {
  const { links, routes, hosts } = config
  for (const route of node.config.routes)
    if (!routes.some(one => isDeepStrictEqual(one, route)))
      // The route may already have been removed with its link.
      unless('ERR_NOT_FOUND', () => node.network.removeRoute(route))
  const stay = new Set(links.map(({ name }) => name).filter(name => !reopen.includes(name)))
  for (const name of [...node.links.keys()]) if (!stay.has(name)) node.removeLink(name)
  for (const link of links) if (!node.links.has(link.name)) node.addLink(link)
  for (const route of routes) unless('ERR_ALREADY', () => node.addRoute(route))
  node.config = { ...node.config, links, routes, hosts }
  node.events.add('info', 'node.changed', `links ${links.map(({ name }) => name).join(', ') || 'none'}`)
}
