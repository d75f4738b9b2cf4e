/**
 * The interface between a managed node and its supervisor. The follower talks to the centre; the supervisor starts the
 * node, and rolls back to the last good image if a new one fails. They may be different Putnext versions in different
 * processes, so they share only the node's folder and a heartbeat.
 */

import type { NodeOptions } from '../../../node/steps.ts'
import type { Assignment, NodeFile, Release } from '../service/protocol/messages.ts'

/** `cut-off`: the node did not reach the centre during the trial, which may also be the centre's fault. */
export type FailureCode = 'cut-off' | 'other'

/** An assignment that failed on this node. The node does not try it again until it has had another one. */
export interface Failure {
  readonly id: string
  readonly reason: string
  /** May be absent in a file of 0.3.0, or if the disk refused the reason. */
  readonly code?: FailureCode | undefined
}

/** The images of a node: assignments on its disk, with their packages. Each change is whole or absent after a power loss. */
export interface Images {
  /** The assignment from which this incarnation started, or the one it has applied since; null if there is none. */
  readonly current: Assignment | null
  readonly failure: Failure | null
  /** True until {@link confirm}. If the node crashes or hangs meanwhile, the supervisor rolls back. */
  readonly isOnTrial: boolean
  has(release: Release): boolean
  /**
   * Verifies an archive with the node's keys, and stores it.
   * @throws StackError `ERR_ACCESS`, `ERR_DISK_FULL`; nothing of it stays then
   */
  add(release: Release, archive: Uint8Array): Promise<void>
  /** Returns the file that `package:NAME` stands for in a node file. */
  entryOf(release: Release): string
  /** Makes an assignment the current one, on trial. The last confirmed one stays. @throws StackError `ERR_DISK_FULL` */
  begin(assignment: Assignment): Promise<void>
  /**
   * Ends the trial, and deletes the packages that neither this image nor the one before it uses.
   * @param isPending - the image has values that apply only after a restart, so its next start is a trial again
   */
  confirm(isPending?: boolean): Promise<void>
  /** Returns true if an assignment undoes the current upgrade: it has the packages of an earlier image. */
  takesBack(assignment: Assignment): boolean
  /** Makes the last confirmed image the current one again. It succeeds on a full disk too. */
  goBack(reason: string, code?: FailureCode): Promise<void>
}

/** An incarnation that ended by a crash or a hang, or did not start. */
export interface Crash {
  /** Time in ms since 1970. */
  readonly atMs: number
  readonly reason: string
}

/** The option `keeper` of `Node.start`. A node whose file has `centre` needs it. */
export interface Keeping {
  /** The node's own file, as it is written. The node's configuration is `managedConfig` of it and the current image. */
  readonly own: NodeFile
  readonly images: Images
  /** The last crashes that this supervisor has seen, the oldest first. */
  readonly crashes?: readonly Crash[] | undefined
  /** Measures the resident memory, if the node has a process of its own. */
  readonly memoryBytes?: (() => number) | undefined
  /** Replaces the own file for the incarnations that follow: a lab has changed the node's links. */
  changeOwn?(file: NodeFile): void
  /** Ends the node in order, and starts it again from the current image. */
  restart(reason: string): void
}

export interface ManagedOptions extends NodeOptions {
  /** The images and the restarts of a node whose file has `centre`. */
  readonly keeper?: Keeping
}
