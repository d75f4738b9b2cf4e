import type { RecentCrashes } from '../service/protocol/messages.ts'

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
