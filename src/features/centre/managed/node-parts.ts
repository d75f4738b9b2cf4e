/** A node as its follower sees it, and the follower as the node sees it. */

import type { NodeConfig } from '../../../node/config/config.ts'
import type { Features } from '../../../node/features.ts'
import type { ChangingNode } from '../../../node/links/take-over.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { NodeFile, RecentCrashes } from '../service/protocol/messages.ts'

/** The members of `Node` that a follower uses. */
export interface ManagedNode extends ChangingNode, SocketHost {
  readonly features: Features
  readonly name: string
  readonly life: number
  /** Null with one processor. */
  readonly whole: {
    applySettings(config: NodeConfig, keys: readonly string[]): Promise<void>
    confirmLinks(): Promise<void>
  } | null
}

/** The part `centre` of a managed node's status. */
export interface FollowerStatus {
  readonly address: readonly string[]
  /** The reason why no centre answers; null if one does. */
  readonly unreachable: string | null
  /** Id of the assignment in force; null if the node has only its own file. */
  readonly applied: string | null
  readonly isOnTrial: boolean
  /** Versions of the packages that run, by name. */
  readonly packages: Readonly<Record<string, string>>
  /** Keys whose new values apply only after a restart. */
  readonly pending: readonly string[]
  /** The reason why the node refused the last assignment, or took it back. */
  readonly refused: string | null
  readonly serving: boolean
  readonly problems: readonly string[]
  readonly crashes?: RecentCrashes | undefined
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
