/** The record of an upgrade, and the facts about nodes from which its next step follows. */
import type { Health, Release } from '../protocol/messages.ts'

/** Shortest time for which a check may fail while a service warms up, in ms. */
export const WARM_UP_MS = 10_000

export interface CallCounts {
  readonly calls: number
  readonly errors: number
}

/** A node's health just before it got the package. */
export interface NodeBaseline extends CallCounts {
  readonly name: string
  readonly life: number
  /** Number of checks that failed. */
  readonly problems: number
  /** True if it was a working member of a replicated store, and the centre reached that member. */
  readonly isMember?: boolean | undefined
  readonly memoryBytes?: number | undefined
  /** Time without a call that shows that its calls have stopped, in ms. Missing if it was not busy. */
  readonly silenceMs?: number | undefined
  /** The same for each of its services that was busy, with the calls of that service. */
  readonly busy?: readonly { readonly name: string; readonly calls: number; readonly silenceMs: number }[]
}

/** The calls of an upgrade's probe for one node, and the last reason why one failed. */
export type UpgradeProbeCounts = { calls: number; errors: number; failure: string }

/** Nodes that get the package at the same time. */
export interface UpgradeBatch {
  /** 1: one node. 2: a few. 3: all others, in several batches. */
  readonly stage: 1 | 2 | 3
  readonly nodes: readonly NodeBaseline[]
}

export interface UpgradeOptions {
  /** Time for which each node of a batch must be healthy, in ms. */
  readonly watchMs: number
  /** Longest wait for a node to run the package, or to report again, in ms. */
  readonly timeoutMs: number
  readonly isAllAtOnce: boolean
  /** True if a busy node may get no calls with the package. */
  readonly isIdleAllowed?: boolean | undefined
  /** A URL that must answer for each node with the package. It may have `{node}` and `{address}`. */
  readonly probe?: string | undefined
}

export interface Upgrade extends UpgradeOptions {
  readonly id: number
  readonly name: string
  /** Null stands for the Putnext that is installed on each node. */
  readonly from: Release | null
  readonly to: Release | null
  readonly by: string
  /** The second user, for an upgrade of all nodes at once. */
  readonly approvedBy: string | null
  /** Time of the start, in ms since 1970. */
  readonly startedMs: number
  readonly state: 'running' | 'going-back' | 'done' | 'taken-back'
  /** The reason for going back. */
  readonly reason: string | null
  /** Number of nodes that used the package and were present at the start. */
  readonly expected: number
  /** Sum over those nodes: the baseline of a node that had few calls itself. */
  readonly fleet: CallCounts
  readonly batches: readonly UpgradeBatch[]
  /** Number of batches, from the first, whose nodes are assigned `to`. */
  readonly given: number
  /** Number of batches that have passed their checks. */
  readonly passed: number
  /** Whether any node has handled a call with the package. Missing until a batch has passed. */
  readonly hadCalls?: boolean
  /** Nodes whose power is being switched off and on. */
  readonly powering: readonly string[]
  /** Nodes for which that was tried. */
  readonly cycled: readonly string[]
  /** Nodes that got the package and never reported again. */
  readonly lost: readonly string[]
}

/** A node that uses the package. */
export interface PackageUser {
  readonly name: string
  /** Its services and labels. A batch takes only a part of the nodes that share a role. */
  readonly roles: readonly string[]
  readonly isPresent: boolean
  /** Time of its last report to this centre, on the clock of the core; -Infinity if there was none. */
  readonly reportedAtMs: number
  /** True if it has applied or refused its latest assignment. */
  readonly isCurrent: boolean
  readonly life: number
  /** Digest of the version that runs. */
  readonly digest: string | null
  readonly serving: boolean
  readonly refused: string | null
  readonly health: Health
}

export type PackageUsers = ReadonlyMap<string, PackageUser>

export const isFinished = ({ state }: Upgrade): boolean => state === 'done' || state === 'taken-back'

export const runs = (node: PackageUser, release: Release | null): boolean =>
  node.digest === (release?.digest ?? null)

export const namesIn = (batches: readonly UpgradeBatch[]): string[] =>
  batches.flatMap(({ nodes }) => nodes.map(({ name }) => name))

export const versionText = (release: Release | null): string => release?.version ?? 'as installed'

export function sumOf(all: Iterable<CallCounts>): CallCounts {
  const sum = { calls: 0, errors: 0 }
  for (const { calls, errors } of all) {
    sum.calls += calls
    sum.errors += errors
  }
  return sum
}

/** Lists the first few names. */
export const namesText = (names: readonly string[], max = 3): string =>
  names.slice(0, max).join(', ') + (names.length > max ? ` and ${names.length - max} more` : '')
