/** The status of a node: what `GET /status` answers. */
import type { Runtime } from '../streams/runtime.ts'
import type { NodeConfig } from './config.ts'
import { withoutSecrets } from './config-services.ts'
import { linkStatus } from './link-status.ts'
import type { NodeLink } from './links.ts'
import type { InterfacesView } from './live-addresses.ts'
import type { NodeFollower } from './managed/node-parts.ts'
import { nameServersOf } from './name-servers.ts'
import type { Network } from './network.ts'
import type { CertificateProblem, NodeStatus } from './node-types.ts'

type StackStatus = Pick<NodeStatus, 'arena' | 'network' | 'processors'>

interface DescribedStack {
  readonly runtime: Runtime
  readonly network: Network
}

interface DescribedNode extends DescribedStack {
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
  return {
    name: config.name,
    version,
    pid: process.pid,
    uptimeSeconds: node.uptimeSeconds,
    links: [...links.values()].map(link => linkStatus(link, stacks.network as InterfacesView)),
    hosts: config.hosts,
    dns: nameServersOf(config, links.values()),
    services: withoutSecrets(config.services),
    ...stacks,
    ...(certificateProblem === null ? {} : { certificateProblem }),
    ...(follower === null ? {} : { centre: follower.status() }),
  }
}
