/**
 * The interfaces between the parts of a centre: `config` and `upgrade` decide the assignments, and `server` exchanges
 * them for reports. Several centres may share one store. Only the one that holds the lease has parts; the next one opens
 * them again from the store.
 */

import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import type { SigningKey } from '../../../../distributed/trust/signatures/minisign.ts'
import type { FilelessProblem } from '../../../../node/config/yaml-reader.ts'
import type { Features } from '../../../../node/features.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import type { AuditAsker } from '../../../../stack/transport/audit.ts'
import type { Assignment, Labels, NodeFile, Release, Report } from '../protocol/messages.ts'
import type { UpgradeSummary } from '../upgrade/answers.ts'

/** A node that has reported to a centre at least once. */
export interface KnownNode {
  readonly name: string
  /** The groups in its certificate. */
  readonly groups: readonly string[]
  readonly own: NodeFile
  /** The last report. For a node that has not called this centre, it comes from the store. */
  readonly report: Report
  /** Time of that report, in ms since 1970. */
  readonly reportedMs: number
  /** True if the node has reported to this centre, and its next report is not overdue. */
  readonly isPresent: boolean
}

/** The services of the server for the other parts. */
export interface CentreContext {
  readonly features: Features
  readonly host: SocketHost
  /** The sockets for calls of the centre: the kernel's, if it listens there. */
  outside(): Promise<SocketHost>
  /** Writes fail once the centre has lost its lease. */
  readonly store: StoreClient
  /** The keys that this centre trusts for packages. */
  readonly keys: readonly SigningKey[]
  /** Aborts when this centre is no longer the active one. */
  readonly signal: AbortSignal
  readonly nodes: ReadonlyMap<string, KnownNode>
  /** Calls back after each report, and when a node becomes absent. */
  onNode(listener: (node: KnownNode) => void): void
  /** Makes the server compute assignments again, for all nodes by default. */
  reassign(names?: Iterable<string>): void
  /** Asks nodes to report every second, until the returned function is called. */
  watchClosely(names: Iterable<string>): () => void
  /** The assignment that a node gets now. Call it only after the parts have opened. */
  assignmentOf(node: KnownNode): Assignment
  /** Returns the mistakes that `node run --dry-run` finds without the node's disk. */
  findMistakes(file: NodeFile): readonly FilelessProblem[]
  /** Returns the differing keys that a running node cannot apply, as `arena.size`; none if a file has mistakes. */
  restartKeysOf(before: NodeFile, after: NodeFile): readonly string[]
  /** Returns the running services that a node restarts when it applies the change. */
  readonly restartedServicesOf?: ((before: NodeFile, after: NodeFile) => readonly string[]) | undefined
  /**
   * Runs a command of `power` from the centre's values for that node. `off` needs `on` too, and waits until it is off.
   * @returns its output; null if there is none
   */
  power(name: string, action: 'on' | 'off' | 'state'): Promise<string | null>
}

/**
 * Handles one command of a user. Request and answer are JSON; the handler validates the request. The server checks
 * the caller's rights, and writes the audit entry of a command that `changes`.
 */
export interface CentreCommand {
  readonly changes: boolean
  run(request: unknown, requester: AuditAsker): unknown
}

export interface CentrePart {
  /** By name, as `config.set`. */
  readonly commands: Readonly<Record<string, CentreCommand>>
  /** One sentence for each thing that is not as it should be, with the next step. */
  problems(): readonly string[]
}

export interface ConfigPart extends CentrePart {
  /** Nodes with the same groups get the same object, so the server can hash and encode it once. */
  valuesOf(node: KnownNode): Pick<Assignment, 'values' | 'local' | 'restart' | 'isBlank'>
  labelsOf(node: KnownNode): Labels
  /** Whether the configuration has never been changed. */
  readonly isBlank: boolean
}

export interface UpgradePart extends CentrePart {
  readonly runner: { readonly summary: UpgradeSummary | null }
  /** Nodes with the same packages get the same object. */
  packagesOf(node: KnownNode): Pick<Assignment, 'packages' | 'onTrial'>
  /** The version that nodes outside an upgrade run; null if the centre has no such package. */
  releaseOf(name: string): Release | null
  readChunk(digest: string, offset: number): Promise<Uint8Array>
}
