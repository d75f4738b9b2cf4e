/** A node as its follower sees it, and the follower as the node sees it. */

import type { NodeConfig } from '../../../node/config/config.ts'
import type { Features } from '../../../node/features.ts'
import type { ChangingNode } from '../../../node/links/take-over.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { ProductConfig } from '../../shared/product-types.ts'
import type { NodeFile } from '../service/protocol/messages.ts'
import type { FollowerStatus } from './follower-status.ts'

/** The members of a node that its follower uses. */
export interface ManagedNode extends ChangingNode, SocketHost {
  config: ProductConfig
  readonly features: Features
  readonly name: string
  readonly life: number
  /** Null with one processor. */
  readonly whole: {
    applySettings(config: NodeConfig, keys: readonly string[]): Promise<void>
    confirmLinks(): Promise<void>
  } | null
}

/** A node's view of its follower. */
export interface NodeFollower {
  /** Resolves when the node has caught up and has tried to start its services, or when it ends. */
  readonly serving: Promise<void>
  start(): void
  /** Gives the own file the links, routes and hosts of this one, below the centre's values. @throws StackError */
  changeOwn(file: NodeFile, reopen: readonly string[]): Promise<void>
  status(): FollowerStatus
  stop(): void
}
