/** The hooks of features around a node's services, and the members of a node that both need. */

import type { Disk } from '../../stack/machine/disk.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import type { NodeConfig } from '../config/config.ts'
import type { ServicesConfig } from '../config/services.ts'
import type { HookWork } from '../features.ts'
import type { Network } from '../network/network.ts'
import type { PlumbedNode } from '../plumbing/change-stream.ts'
import type { ObservedNode, ServiceInfo } from '../services/declaration.ts'
import type { Processors } from '../tasks/tasks.ts'
import type { WatchedNode } from '../watch/node-watch.ts'

/** A node, as far as its services need it. */
export type ServicesHost = SocketHost &
  ObservedNode &
  WatchedNode &
  PlumbedNode & {
    readonly name: string
    readonly config: NodeConfig
    readonly disk: Disk
    readonly network: Network
    readonly processors?: Processors | null
    readonly whole?: { during(topics: ['metrics'], read: () => string): Promise<string> } | null
    metrics(): string
    openPrograms(path: string): Promise<{ readonly path: string }>
  }

export interface RunningHooks {
  /** Returns its hooks around the services. It is called once for each processor, before anything has started. */
  aroundServices?(node: ServicesHost): ServiceHooks
}

/** The hooks of one feature around the services of one processor. */
export interface ServiceHooks {
  /** Runs before the services start, and before each change of them. Virtual time does not notice an import in `load`. */
  prepare?(services: ServicesConfig, load: <Code>(load: () => Promise<Code>) => Promise<Code>): HookWork
  /** Returns its members of each service's context. */
  context?(owner: object): object
  /** Runs after a change of the services. @param owners - those of the contexts whose services still run */
  changed?(owners: ReadonlySet<object>): HookWork
  /** Returns its counters, by the name of their group. */
  counters?(): Readonly<Record<string, Readonly<Record<string, number>>>>
  /** Runs while the node closes: before each service, and with null after the last. */
  closing?(next: ServiceInfo | null): HookWork
}
