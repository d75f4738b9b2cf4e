/** All that a feature may add to the `putnext` command. */

import type { NodeConfig } from '../../node/config/config.ts'
import { type Feature, type Features, hooksOf } from '../../node/features.ts'
import type { NodeStatus } from '../../node/status/node-status.ts'
import type { Disk } from '../../stack/machine/disk.ts'
import type { CommandSpec, Invocation } from './command.ts'
import type { CaseResult } from './module/check-report.ts'

export interface ToolHooks extends Feature {
  /** The first words of its commands, by the heading of the help under which they are listed. */
  readonly topics?: Readonly<Record<string, readonly string[]>>
  /**
   * Further commands and benchmarks. Called unless the command line names a command of the core. Each feature that
   * src/entry/features.ts lists loads its table in its `feature.ts`.
   */
  commands?(): Promise<readonly CommandSpec[]>
  /** For `node run --dry-run`. */
  dryRun?(config: NodeConfig): Promise<DryRun>
  /** For `node status`. */
  statusText?(status: NodeStatus): Promise<StatusText>
  /** For `module check`: the checks of those exports of a file whose kind belongs to the feature. */
  moduleChecks?(exported: Readonly<Record<string, unknown>>): Promise<readonly SeededCheck[]>
  /** For `doctor`: further fields of its JSON, and lines at the end of its text. */
  doctor?(invocation: Invocation): Promise<{ readonly fields: object; readonly lines: readonly string[] }>
}

/** Tests one export with the seeds of the command line, and prints its results. */
export type SeededCheck = (invocation: Invocation, file: string) => Promise<CaseResult[]>

export interface DryRun {
  /** The configuration without what the feature would need other machines for. */
  readonly config: NodeConfig
  /** Folders that the node will make, by the key whose `directory` they are. */
  readonly folders?: Readonly<Record<string, string | undefined>>
  /** Opens the files that the feature reads before the node starts. @throws StackError */
  readonly open?: (directory: string, disk: Disk) => Promise<unknown>
}

export interface StatusText {
  /** The list of all nodes shows their messages too. */
  readonly warnings?: readonly { readonly message: string; readonly hint?: string }[] | undefined
  /** They follow the line of the services. */
  readonly lines?: readonly string[] | undefined
  /** The node's health problems that `lines` shows. They get no further warning. */
  readonly problems?: readonly string[] | undefined
}

export const toolHooks = (features: Features): readonly ToolHooks[] => hooksOf(features)
