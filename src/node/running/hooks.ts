/** The members of a node that its services, and the hooks around them, need. */

import type { Disk } from '../../stack/machine/disk.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import type { NodeConfig } from '../config/config.ts'
import type { Network } from '../network/network.ts'
import type { PlumbedNode } from '../plumbing/joints.ts'
import type { ObservedNode } from '../services/declaration.ts'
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
