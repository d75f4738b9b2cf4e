/** The routes of a whole lab in namespaces, on its stacks and its kernel hosts. */

import { existsSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import type { RouteConfig } from '../../node/config/schema.ts'
import { ControlClient } from '../../node/control/client.ts'
import { hasPlainRoutes, stackRoutes } from '../file/routes/routes.ts'
import { incarnationState } from '../state/node-incarnation.ts'
import { nodesHere } from '../topology/placement.ts'
import { withStackedCuts } from '../topology/stacked-links.ts'
import { type LabNode, type LabOutage, linksOf } from '../topology/topology.ts'
import { CONTROL_TIMEOUT_MS } from './health.ts'
import { installRoutes } from './kernel-routes.ts'
import { linkFaults, oneWaySender } from './link-faults.ts'
import { setOutage, withCurrentOutage } from './router-state.ts'
import type { RunningLab } from './running-lab.ts'

/** Most requests to a stack whose plan changes during each. */
const REQUESTS_MAX = 10

/** The faults that `routing: shortest` has to lead around. */
export function currentOutage(lab: RunningLab): LabOutage {
  const { topology, directory } = lab
  const summary = lab.summary()
  const { down, partition } = linkFaults(summary)
  const cut = topology.links.filter(link => down.has(link.name) || oneWaySender(summary, link) !== undefined)
  const isDead = ({ name, kind }: LabNode): boolean => {
    if (kind === 'linux') return summary.stopped.has(name)
    return (
      summary.stopped.has(name) ||
      incarnationState(summary, name) === 'ended' ||
      !existsSync(directory.socket(name))
    )
  }
  return {
    down: cut.map(({ name }) => name),
    partition,
    dead: topology.nodes.filter(isDead).map(({ name }) => name),
  }
}

/** The links without carrier. */
const cutLinks = (lab: RunningLab): Set<string> =>
  withStackedCuts(lab.topology, linkFaults(lab.summary()).down)

/** The routes that a stack should have now. @returns undefined in a lab whose plan never changes */
export function plannedStackRoutes(lab: RunningLab, node: LabNode): RouteConfig[] | undefined {
  const { topology, directory } = lab
  if (hasPlainRoutes(topology)) return undefined
  if (topology.routing?.mode === 'shortest') return stackRoutes(withCurrentOutage(topology, directory), node)
  const down = [...linkFaults(lab.summary()).down]
  return stackRoutes({ ...topology, outage: { down, partition: null, dead: [] } }, node)
}

function stackPlan(lab: RunningLab, node: LabNode): { routes: RouteConfig[] | undefined; cut: string[] } {
  const down = cutLinks(lab)
  const ends = linksOf(lab.topology, node.name).flatMap(link => (down.has(link.name) ? link.ends : []))
  const cut = ends.flatMap(end => (end.node === node.name ? end.interface : []))
  return { routes: plannedStackRoutes(lab, node), cut }
}

/** Gives a running stack the routes of the present plan. @param restore - also those that were removed by hand */
export async function installStackRoutes(lab: RunningLab, node: LabNode, restore: boolean): Promise<void> {
  const client = new ControlClient(lab.directory.socket(node.name), CONTROL_TIMEOUT_MS)
  let sent: unknown = null
  // A request may have overtaken another process's with a newer plan.
  for (let left = REQUESTS_MAX; left > 0; left--) {
    const plan = stackPlan(lab, node)
    if (isDeepStrictEqual(plan, sent)) return
    await client.json('POST', '/routes', { op: 'replace', ...plan, restore })
    sent = plan
  }
}

/** A stack that hangs must not fail the fault of all others. The lab's status names it. */
export async function updateStacks(
  lab: RunningLab,
  nodes: readonly LabNode[],
  restore = false,
): Promise<void> {
  const summary = lab.summary()
  const stacks = nodes.filter(
    ({ name, kind }) => kind === 'stack' && incarnationState(summary, name) === 'running',
  )
  await Promise.allSettled(stacks.map(node => installStackRoutes(lab, node, restore)))
}

/** Runs a fault, then notifies the stacks whose links have lost or regained their carrier. They do not watch it. */
export async function withCarrierUpdates(lab: RunningLab, fault: () => unknown): Promise<void> {
  const before = cutLinks(lab)
  await fault()
  const after = cutLinks(lab)
  const changed = lab.topology.links.filter(({ name }) => before.has(name) !== after.has(name))
  const names = new Set(changed.flatMap(({ ends }) => ends.map(({ node }) => node)))
  await updateStacks(
    lab,
    nodesHere(lab.topology).filter(({ name }) => names.has(name)),
  )
}

/** The last step of `reset`: all nodes have their routes at once, without the delay of `routing: shortest`. */
export async function resetRoutes(lab: RunningLab): Promise<void> {
  if (lab.topology.routing?.mode === 'shortest') setOutage(lab.directory, currentOutage(lab))
  const nodes = nodesHere(lab.topology)
  for (const { name, kind } of nodes) if (kind === 'linux') installRoutes(lab, name)
  await updateStacks(lab, nodes, true)
}
