/** The centre in a node: the follower of a managed one, and the metrics of a centre. */

import { type NodeFeature, SUPERVISOR_VARIABLE } from '../../node/node-feature.ts'
import { gauge, type MetricFamily } from '../../node/status/metrics.ts'
import type { StartContext } from '../../node/steps.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { CallTally, callTallies } from '../../stack/transport/call-tally.ts'
import type { ProductConfig, ProductNode } from '../shared/product-types.ts'
import type { ManagedOptions } from './managed/image.ts'
import type { ManagedNode, NodeFollower } from './managed/node-parts.ts'
import { centre as centreService } from './service/declaration.ts'
import { NODE_PROBLEMS } from './service/protocol/overview.ts'

const followers = new WeakMap<Runtime, NodeFollower>()

/** Returns null unless the node is managed. */
export const followerOf = ({ runtime }: ProductNode): NodeFollower | null => followers.get(runtime) ?? null

async function openFollower(node: ManagedNode, start: StartContext): Promise<void> {
  const { CentreFollower } = await import('./managed/follower.ts')
  followers.set(
    node.runtime,
    await CentreFollower.open(node, start, (start.options as ManagedOptions).keeper),
  )
}

function gauges({ services }: ProductNode): MetricFamily[] {
  const centre = services.find(centreService)?.running
  const { nodes, upgrade } = centre?.term?.fleet() ?? {}
  const problemSamples = NODE_PROBLEMS.map(trouble => ({
    labels: { trouble },
    value: nodes?.filter(({ troubles }) => troubles.some(each => each.trouble === trouble)).length ?? 0,
  }))
  return [
    gauge('putnext_centre_active', 'Whether this centre is the active one.', centre && centre.term !== null),
    gauge('putnext_centre_nodes', 'Nodes that the centre knows.', nodes?.length),
    gauge(
      'putnext_centre_troubled_nodes',
      'Nodes by their state in "centre status".',
      nodes && problemSamples,
    ),
    gauge(
      'putnext_upgrade_state',
      'The upgrade that runs, or else the last one; always 1.',
      upgrade ? [{ labels: { package: upgrade.name, state: upgrade.state }, value: 1 }] : [],
    ),
  ]
}

export const centreInNode: Partial<NodeFeature> = {
  agent: {
    joinSupervisor: async env =>
      env[SUPERVISOR_VARIABLE] === undefined
        ? null
        : (await import('./supervisor/supervised-child.ts')).joinSupervisor(),
    manages: (config: ProductConfig) => config.centre !== undefined,
    loadSupervisor: async () => (await import('./supervisor/supervise-node.ts')).superviseNode,
    insteadOfServices: openFollower,
    started: node => followerOf(node)?.start(),
    serving: node => followerOf(node)?.serving,
    applyFile: (node, file, reopen) => followerOf(node)?.changeOwn(file, reopen),
    ending: node => followerOf(node)?.stop(),
  },
  status(node) {
    const follower = followerOf(node)
    return follower === null ? {} : { centre: follower.status() }
  },
  gauges,
  joinProcessor({ config, runtime }: Pick<ProductNode, 'config' | 'runtime'>) {
    if (config.centre !== undefined) callTallies.set(runtime, new CallTally())
  },
}
