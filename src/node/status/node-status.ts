/** The status of a node: what `GET /status` answers. */

import type { NodeFollower } from '../../distributed/parts/centre/managed/node-parts.ts'
import { fullDisks, type NodeWithDisks } from '../../distributed/parts/store/node-state.ts'
import { store as storeService } from '../../distributed/service/store/declaration.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { NodeConfig } from '../config/config.ts'
import { nameServersOf } from '../dns/name-servers.ts'
import { linkStatus } from '../links/link-status.ts'
import type { NodeLink } from '../links/links.ts'
import type { InterfacesView } from '../network/live-addresses.ts'
import type { Network } from '../network/network.ts'
import type { CertificateProblem, NodeStatus } from '../node-types.ts'
import { withoutSecrets } from '../services/option-effects.ts'

type StackStatus = Pick<NodeStatus, 'arena' | 'network' | 'processors'>

interface DescribedStack {
  readonly runtime: Runtime
  readonly network: Network
}

interface DescribedNode extends DescribedStack, NodeWithDisks {
  readonly config: NodeConfig
  readonly uptimeSeconds: number
  readonly links: ReadonlyMap<string, NodeLink>
  readonly follower: NodeFollower | null
  readonly whole: { status(): StackStatus } | null
  certificateProblem(): CertificateProblem | null
}

/** The part of the status that each processor has of its own. */
export const stackStatus = ({ runtime: { arena }, network }: DescribedStack): StackStatus => ({
  arena: { bytes: arena.bytes.length, blocksInUse: arena.state().blocksInUse },
  network: network.describe(),
})

export function nodeStatus(node: DescribedNode, version: string): NodeStatus {
  const { config, links, follower } = node
  const stacks = node.whole?.status() ?? stackStatus(node)
  const certificateProblem = node.certificateProblem()
  const full = fullDisks(node)
  const store = node.services.find(storeService)?.running.server
  return {
    name: config.name,
    version,
    pid: process.pid,
    uptimeSeconds: node.uptimeSeconds,
    links: [...links.values()].map(link => linkStatus(link, stacks.network as InterfacesView)),
    hosts: config.hosts,
    dns: nameServersOf(config, links.values()),
    services: withoutSecrets(config.services, ['services']),
    ...stacks,
    ...(certificateProblem === null ? {} : { certificateProblem }),
    ...(full.length === 0 ? {} : { fullDisks: full }),
    ...(store !== undefined && 'hasNoLeader' in store && store.hasNoLeader ? { storeHasNoLeader: true } : {}),
    ...(follower === null ? {} : { centre: follower.status() }),
  }
}
