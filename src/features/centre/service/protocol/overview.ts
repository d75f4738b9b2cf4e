/** The answers to the commands `centre.status` and `centre.nodes`. */
import type { Labels } from './messages.ts'

/** The ways in which a node can differ from what it should be, the worst first. */
export const NODE_PROBLEMS = [
  ...(['twin', 'absent', 'refused', 'failing', 'crashed', 'starting'] as const),
  ...(['pending', 'behind', 'drift', 'unheard'] as const),
]
export type NodeProblem = (typeof NODE_PROBLEMS)[number]

/** The nodes that have the same problem for the same reason. */
export interface ProblemGroup {
  readonly trouble: NodeProblem
  /** Empty if there is nothing to add. */
  readonly reason: string
  readonly count: number
  /** The first few names. */
  readonly nodes: readonly string[]
}

export interface CentreOverview {
  readonly centre: string
  readonly activeForMs: number
  /** Number of other centres that could take over. */
  readonly standbys: number
  readonly nodes: number
  readonly present: number
  /** Number of nodes without any problem. */
  readonly healthy: number
  readonly troubles: readonly ProblemGroup[]
  /** Sentences about the centre itself, its configuration and its upgrades. */
  readonly problems: readonly string[]
}

export interface NodeOverview {
  readonly name: string
  readonly address: string | null
  readonly version: string
  readonly labels: Labels
  /** Digests of the packages that run, by name. */
  readonly packages: Readonly<Record<string, string>>
  /** Time of the last report, in ms since 1970. */
  readonly reportedMs: number
  readonly isPresent: boolean
  readonly troubles: readonly { readonly trouble: NodeProblem; readonly reason: string }[]
}

export interface NodesPage {
  readonly nodes: readonly NodeOverview[]
  /** The value of `after` for the next page; null on the last one. */
  readonly next: string | null
}
