/** A running node as features see it. The class `Node` implements it, and only its owner may change or end it. */

import type { Disk } from '../stack/machine/disk.ts'
import type { SocketHost } from '../stack/socket/host.ts'
import type { EventLog } from './base/event-log.ts'
import type { NodeConfig } from './config/schema.ts'
import type { Features } from './features.ts'
import type { NodeLink } from './links/link.ts'
import type { Network } from './network/network.ts'
import type { RunningServices } from './running/running-services.ts'
import type { NodeStatus } from './status/node-status.ts'
import type { PortAccess } from './status/port-access.ts'

export interface NodeHost extends SocketHost {
  readonly name: string
  readonly config: NodeConfig
  readonly disk: Disk
  readonly events: EventLog
  readonly network: Network
  readonly links: ReadonlyMap<string, NodeLink>
  /** @internal */
  readonly features: Features
  /** @internal */
  readonly services: Pick<RunningServices, 'find' | 'hostedBy' | 'still'>
  /** All processors as one node. Null with one processor, and on all but the first. @internal */
  readonly whole: { ports(): Promise<PortAccess[]> } | null
  status(): NodeStatus
  /** Resolves once the services have started. */
  serving(): Promise<void>
}
