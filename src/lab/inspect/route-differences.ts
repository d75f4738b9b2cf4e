/** Compares the routes that a lab's nodes have with its plan. A user's own routes are no difference. */
import { ControlClient } from '../../node/control/client.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import { CONTROL_TIMEOUT_MS } from '../netns/health.ts'
import { compareHostRoutes } from '../netns/kernel-routes.ts'
import { plannedStackRoutes } from '../netns/lab-routes.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import type { LabNode, Topology } from '../topology/topology.ts'

/** The routes by which a node differs from the lab's plan, as their prefixes. @sealed */
export interface RouteDifference {
  readonly node: string
  /** Planned routes that the node lacks. */
  readonly missing: readonly string[]
  /** Routes of the lab that the node should no longer have. */
  readonly surplus: readonly string[]
}

type RouteComparison = Record<'missing' | 'surplus', readonly { readonly to: string }[]>

/** Most prefixes that a line of text lists. */
const LISTED_MAX = 3

/** @param lab - null for a lab in one process, whose stacks have the plan themselves */
async function compare(
  directory: LabDirectory,
  lab: RunningLab | null,
  node: LabNode,
): Promise<RouteComparison> {
  if (lab !== null && node.kind === 'linux') return compareHostRoutes(lab, node.name)
  const routes = lab === null ? undefined : plannedStackRoutes(lab, node)
  const client = new ControlClient(directory.socket(node.name), CONTROL_TIMEOUT_MS)
  return await client.json<RouteComparison>('POST', '/routes', { op: 'compare', routes })
}

/** @param statuses - only the healthy nodes among these are asked */
export async function queryRouteDifferences(
  directory: LabDirectory,
  topology: Topology,
  statuses: readonly { readonly name: string; readonly healthy: boolean }[],
  lab: RunningLab | null = null,
): Promise<{ routeDifferences?: RouteDifference[] }> {
  const healthy = new Set(statuses.flatMap(({ name, healthy }) => (healthy ? name : [])))
  const prefixes = (routes: RouteComparison['missing']): string[] => [...new Set(routes.map(({ to }) => to))]
  const queries = topology.nodes.map(async (node): Promise<RouteDifference[]> => {
    if (node.kind === 'switch' || !healthy.has(node.name)) return []
    // The node may have ended since.
    const found = await compare(directory, lab, node).catch(() => null)
    if (found === null || found.missing.length + found.surplus.length === 0) return []
    return [{ node: node.name, missing: prefixes(found.missing), surplus: prefixes(found.surplus) }]
  })
  const routeDifferences = (await Promise.all(queries)).flat()
  return routeDifferences.length === 0 ? {} : { routeDifferences }
}

function formatPrefixes(prefixes: readonly string[]): string {
  const more = prefixes.length - LISTED_MAX
  return prefixes.slice(0, LISTED_MAX).join(', ') + (more > 0 ? ` and ${counted(more, 'other')}` : '')
}

export function routeDifferenceLines({ node, missing, surplus }: RouteDifference): string[] {
  return [
    ...(missing.length > 0 ? [`${node} lacks the lab's route to ${formatPrefixes(missing)}`] : []),
    ...(surplus.length > 0 ? [`${node} has an outdated route to ${formatPrefixes(surplus)}`] : []),
  ]
}
