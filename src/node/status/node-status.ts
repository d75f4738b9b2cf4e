/** The status of a node: what `GET /status` answers, and the report of its end. */

import type { Verdict } from '../../stack/base/verdict.ts'
import type { NameServers } from '../../stack/inet/ether/link-configurer.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import type { ArenaState } from '../../stack/streams/mblk/arena.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { type FailedModule, withFailures } from '../base/failed-module.ts'
import type { ListeningPort } from '../base/listening-port.ts'
import type { NodeConfig } from '../config/config.ts'
import type { Features } from '../features.ts'
import type { NodeLink } from '../links/link.ts'
import { type LinkStatus, linkStatus } from '../links/link-status.ts'
import { nameServersOf } from '../links/name-servers.ts'
import type { InterfacesView } from '../network/live-addresses.ts'
import type { Network, PartCounters } from '../network/network.ts'
import { failedModulesOf } from '../plumbing/failed-modules.ts'
import { withoutSecrets } from '../services/option-effects.ts'
import { listeningPorts, namedPorts, tunnelPorts } from './port-access.ts'

/** The work of one processor since the node started. */
export interface ProcessorStatus {
  readonly index: number
  /** Packets that IP took from its links, and gave to them. */
  readonly packetsIn: number
  readonly packetsOut: number
  /** TCP connections that it has now, without those in TIME-WAIT. */
  readonly connections: number
  /** Time in which its thread did not sleep. */
  readonly busySeconds: number
  /** False if it did not answer in time. The status then has the last values that it reported. */
  readonly answers: boolean
}

/** The state of a node, as `node.status()` returns it and `putnext node status` shows it. */
export interface NodeStatus {
  /** The user's transport that carries the node's RPC; left out for TCP. */
  readonly transport?: string
  /** The users' protocols in place of the built-in TCP or UDP; left out if there is none. */
  readonly replace?: NodeConfig['replace']
  readonly name: string
  readonly version: string
  readonly pid: number
  /** Present if the node shares its process: the number of nodes there. Figures of CPU and memory cover them all. */
  readonly nodesInProcess?: number
  readonly uptimeSeconds: number
  readonly links: readonly LinkStatus[]
  /** Host names that the node knows. */
  readonly hosts: NodeConfig['hosts']
  /** Name servers for all other names. */
  readonly dns: NameServers
  readonly services: NodeConfig['services']
  /** Present while services are unhealthy: the problem of each, by its name. */
  readonly unhealthyServices?: Readonly<Record<string, string>>
  readonly arena: { readonly bytes: number; readonly blocksInUse: number }
  readonly network: unknown
  /** Present if modules have failed, until they are replaced or dismissed. */
  readonly failedModules?: readonly FailedModule[]
  /** The node's deviations from its settings since it started. */
  readonly verdict?: Verdict
  /** Counters of the gateway, if the node has one. */
  readonly gateway?: PartCounters
  /** All ports that are open now. A node of release 0.7.0 does not report them. */
  readonly listening?: readonly ListeningPort[]
  /** Only a node with several processors has it. */
  readonly processors?: readonly ProcessorStatus[]
}

/** The result of `Node.close`. With several processors, that of the first one whose memory was not all returned. */
export interface CloseReport {
  readonly arenaWhole: boolean
  readonly arena: ArenaState
}

type StackStatus = Pick<
  NodeStatus,
  'arena' | 'network' | 'processors' | 'failedModules' | 'verdict' | 'listening'
>

interface DescribedStack {
  readonly runtime: Runtime
  readonly network: Network
}

interface DescribedNode extends DescribedStack {
  readonly features: Features
  readonly config: NodeConfig
  readonly loop: { readonly machine: Machine }
  readonly uptimeSeconds: number
  readonly links: ReadonlyMap<string, NodeLink>
  readonly services: { unhealthy(): Readonly<Record<string, string>> }
  readonly whole: { status(): StackStatus } | null
}

/** The part of the status that each processor has of its own. */
export const stackStatus = ({ runtime, network }: DescribedStack): StackStatus => ({
  arena: { bytes: runtime.arena.bytes.length, blocksInUse: runtime.arena.state().blocksInUse },
  network: network.describe(),
  ...withFailures(failedModulesOf(runtime)),
  verdict: runtime.deviations.read(),
  listening: listeningPorts(runtime).map(({ state, callers, ...endpoint }) => endpoint),
})

export function nodeStatus(node: DescribedNode, version: string): NodeStatus {
  const { links, config } = node
  const { nodesInProcess } = node.loop.machine
  const stacks = node.whole?.status() ?? stackStatus(node)
  const unhealthyServices = node.services.unhealthy()
  return {
    name: config.name,
    version,
    pid: process.pid,
    ...(nodesInProcess && { nodesInProcess: nodesInProcess() }),
    uptimeSeconds: node.uptimeSeconds,
    links: [...links.values()].map(link => linkStatus(link, stacks.network as InterfacesView, links)),
    ...(Object.keys(config.replace ?? {}).length > 0 && { replace: config.replace }),
    hosts: config.hosts,
    dns: nameServersOf(config, links.values()),
    services: withoutSecrets(node.features, config.services, ['services']),
    ...(Object.keys(unhealthyServices).length > 0 && { unhealthyServices }),
    ...stacks,
    listening: [
      ...namedPorts(node.features, stacks.listening ?? [], config.services),
      ...[...links.values()].flatMap(tunnelPorts),
    ],
  }
}
