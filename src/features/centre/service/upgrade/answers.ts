/** The answers of the commands `upgrade.*`. They travel as JSON. */
import type { PackageKind } from '../protocol/messages.ts'

/** Size of the chunks in which an archive is sent and stored, in bytes. */
export const ARCHIVE_CHUNK_BYTES = 256 * 1024

export interface UpgradeSummary {
  readonly id: number
  readonly name: string
  /** Versions; null stands for none, or for the Putnext that is installed on each node. */
  readonly from: string | null
  readonly to: string | null
  readonly by: string
  readonly approvedBy: string | null
  /** Times in ms since 1970. */
  readonly startedMs: number
  readonly endedMs: number | null
  /** `stored`: no node used the package, so there were no stages. */
  readonly state: 'running' | 'going-back' | 'done' | 'taken-back' | 'stored'
  /** The reason for going back. */
  readonly reason: string | null
  /** The last stage that began; 0 before the first. */
  readonly stage: number
  /** Number of nodes that got the package, and of those that were present at the start. */
  readonly reached: number
  readonly expected: number
  /** The first nodes that got it. */
  readonly first: readonly string[]
  /** The first nodes that got it and never reported again. */
  readonly lost: readonly string[]
  /** False if no node handled a call with the package, so that no error rate was compared. */
  readonly hadCalls?: boolean | undefined
  /** The current wait, while it runs. */
  readonly waiting: string | null
}

export type UpgradeStarted =
  | { readonly upgrade: UpgradeSummary }
  | { readonly proposal: string }
  | { readonly unchanged: { readonly name: string; readonly version: string } }

/** Nodes that reported the same version and are assigned the same one. */
export interface VersionGroup {
  readonly runs: string | null
  readonly assigned: string | null
  /** Nodes that confirmed it just now. */
  readonly nodes: string[]
  /** Nodes that did not, each with the time of its last report, in ms since 1970. */
  readonly unknownSinceMs: Record<string, number>
}

export interface PackageStatus {
  readonly name: string
  readonly kind: PackageKind
  readonly version: string | null
  /** The version to which `upgrade undo` leads. */
  readonly previous: string | null
  readonly groups: readonly VersionGroup[]
}

export interface UpgradeStatus {
  /** The upgrade that runs, or else the last one. */
  readonly upgrade: UpgradeSummary | null
  readonly packages: readonly PackageStatus[]
  readonly proposals: readonly {
    readonly id: string
    readonly by: string
    readonly lines: readonly string[]
  }[]
  readonly problems: readonly string[]
}
