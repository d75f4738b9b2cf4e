/** Changes some of the routes that a node was started with, and leaves all others alone. */
import type { RouteConfig } from '../config/config.ts'
import { unless } from '../links/links.ts'
import type { ChangingNode } from '../take-over.ts'

export interface RouteChanges {
  readonly remove: readonly RouteConfig[]
  readonly add: readonly RouteConfig[]
}

const keyOf = ({ to, via, link, metric = 0 }: RouteConfig): string => `${to} ${via} ${link} ${metric}`

function without(routes: readonly RouteConfig[], others: readonly RouteConfig[]): RouteConfig[] {
  const keys = new Set(others.map(keyOf))
  return routes.filter(route => !keys.has(keyOf(route)))
}

export function routeChanges(before: readonly RouteConfig[], after: readonly RouteConfig[]): RouteChanges {
  return { remove: without(before, after), add: without(after, before) }
}

/** Atomic for packets, and safe to repeat. @throws StackError */
export function swapRoutes(node: ChangingNode, { remove, add }: RouteChanges): void {
  node.config = { ...node.config, routes: [...without(node.config.routes, [...remove, ...add]), ...add] }
  for (const route of remove) unless('ERR_NOT_FOUND', () => node.network.removeRoute({ metric: 0, ...route }))
  for (const route of add) unless('ERR_ALREADY', () => node.addRoute(route))
}
