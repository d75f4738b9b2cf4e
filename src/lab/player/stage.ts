/** The view that players and events have of a lab in one process. */

import type { Features } from '../../node/features.ts'
import type { NodeHost } from '../../node/node-host.ts'
import type { Random } from '../../stack/base/prng.ts'
import type { Topology } from '../topology/topology.ts'
import type { FlowNames } from './flow-names.ts'
import type { LabRequests } from './requests.ts'

export interface RunningNodes {
  readonly topology: Topology
  /** Names of the running nodes. */
  readonly names: readonly string[]
  /** @throws StackError `ERR_NOT_FOUND` */
  node(name: string): NodeHost
}

/** The seed, the clock and the totals of a simulation. Times are in ms since its start. */
export interface StageWorld {
  readonly seed: number
  readonly nowMs: number
  /** Totals of the packets on all links. */
  readonly trace: { readonly packets: number; readonly bytes: number }
  delay(ms: number): Promise<void>
  at(ms: number, callback: () => void): void
}

/** A file on a virtual disk. */
export interface StoredFile {
  readonly size: number
  read(into: Uint8Array, position: number): number
  /** Flips one random bit in a range. */
  rot(random: Random, start: number, end: number): void
}

export interface StoredFiles {
  readonly files: readonly { readonly path: string; readonly inode: StoredFile }[]
}

export interface SimStage {
  readonly features: Features
  readonly topology: Topology
  readonly world: StageWorld
  /** Available once the nodes have started. */
  readonly lab: RunningNodes
  readonly traffic: LabRequests
  readonly flowNames: FlowNames
  /** Source of chance for faults. */
  readonly random: Random
  readonly say: (text: string) => void
  /** Kills a node. @returns the contents of its disk */
  filesOfKilled(name: string): Promise<StoredFiles>
}
