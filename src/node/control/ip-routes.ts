/** `POST /routes` of the control port: changes the routing table of IP. */

import * as v from 'valibot'
import { routeSchema } from '../config/schema.ts'
import { compareStackRoutes, replaceRoutes, restoreRoutes } from '../links/route-changes.ts'
import type { ControlContext } from './context.ts'
import type { RouteHandler } from './control-hooks.ts'

const request = v.variant('op', [
  v.strictObject({ op: v.picklist(['add', 'remove']), route: routeSchema }),
  v.strictObject({
    op: v.literal('replace'),
    routes: v.optional(v.array(routeSchema)),
    /** Also brings back those that were removed by hand. */
    restore: v.optional(v.boolean()),
    /** The links that a lab has cut. */
    cut: v.optional(v.array(v.string())),
  }),
  v.strictObject({ op: v.literal('compare'), routes: v.optional(v.array(routeSchema)) }),
])

export const postRoutes: RouteHandler<ControlContext> = {
  schema: request,
  async run({ node, body }) {
    const change = body as v.InferOutput<typeof request>
    if (change.op === 'compare') return compareStackRoutes(node, change.routes)
    if (change.op === 'replace') {
      for (const link of node.links.keys()) node.network.setCut?.(link, change.cut?.includes(link) === true)
      if (change.routes !== undefined) replaceRoutes(node, change.routes)
      if (change.restore) restoreRoutes(node)
    } else if (change.op === 'add') node.addRoute(change.route)
    else node.network.removeRoute(change.route)
    await node.whole?.confirmLinks()
    return undefined
  },
}
