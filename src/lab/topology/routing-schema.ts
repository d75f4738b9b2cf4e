/** The keys of a lab file that decide its routes. */
import * as v from 'valibot'
import { routeSchema } from '../../node/config/schema.ts'
import { ROUTES_MAX } from '../../stack/inet/ip/routing/routes.ts'

const route = v.strictObject({
  ...routeSchema.entries,
  via: v.pipe(
    v.optional(v.string()),
    v.description('Next hop: a neighbour, or its address on a common link'),
  ),
  link: v.pipe(v.optional(v.string()), v.description('Outgoing link or interface')),
})
export type LabRouteInput = v.InferOutput<typeof route>

export const routesSchema = v.pipe(
  v.optional(v.pipe(v.array(route), v.maxLength(ROUTES_MAX))),
  v.description("Static routes, as {to: default, via: r1}. They replace the lab's own to the same prefix"),
)

export const multipathSchema = v.pipe(
  v.optional(v.boolean()),
  v.description('Spread flows over paths of equal cost, which is known as ECMP (false)'),
)

export const routingSchema = v.pipe(
  v.optional(
    v.union(
      [
        v.picklist(['shortest', 'none']),
        v.strictObject({
          mode: v.pipe(v.literal('shortest'), v.description('Reroute around faults')),
          delay: v.pipe(
            v.string(),
            v.description('Time from a fault or repair until the lab reroutes, up to 10min'),
          ),
        }),
      ],
      'must be shortest, none, or {mode: shortest, delay: 200ms}',
    ),
  ),
  v.description(
    'With shortest, the lab reroutes around faults. With none, the lab adds no routes. By default, the ' +
      'lab adds fixed routes',
  ),
)
