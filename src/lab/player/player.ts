/** Players play events in virtual time, and report their results. A stage is their view of the lab. */

import type { Features } from '../../node/features.ts'
import type { NodeHost } from '../../node/node-host.ts'
import type { Random } from '../../stack/base/prng.ts'
import { cidrAddress } from '../topology/addressing.ts'
import { type LabEvent, nodeOf, type Topology } from '../topology/topology.ts'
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
  readonly log: (text: string) => void
  /** Kills a node. @returns the contents of its disk */
  filesOfKilled(name: string): Promise<StoredFiles>
}

export interface ResultLine {
  readonly text: string
  readonly isProblem: boolean
  /** True for a workload that was still running when the simulation ended. */
  readonly isCutShort?: boolean
}

export type Plays = Readonly<Record<string, (event: LabEvent) => unknown>>

/** The members are in the order in which a simulation uses them. */
export abstract class Player<Stage extends SimStage = SimStage> {
  /** The place of its results among those of others, lowest first. */
  readonly order: number = 100
  /** Its turn to {@link end}, lowest first. */
  readonly endOrder: number = 0
  protected readonly stage: Stage
  protected readonly world: Stage['world']
  /** Number of the programs that {@link waitFor} follows, and that still run. */
  private programs = 0

  constructor(stage: Stage) {
    this.stage = stage
    this.world = stage.world
  }

  /** Loads what takes real time, before the nodes start. */
  prepare?(): Promise<unknown>
  /** Called each time a node starts. */
  started?(node: NodeHost): void
  /** Its actions. Virtual time stands still until one is done. */
  abstract readonly plays: Plays
  /** The results so far. The timeline shows the first one of each key. */
  findings?(): readonly (readonly [key: unknown, line: ResultLine])[]
  /** True while a workload that ends by itself is running. A run without a given length waits for it. */
  isBusy(): boolean {
    return this.programs > 0
  }
  /** The run goes on until this resolves. */
  finish?(): Promise<unknown>
  /** Asks the nodes for what its summary and its report need. */
  collect?(): Promise<void>
  /** Ends its programs. */
  end?(): Promise<unknown> | undefined
  /** Sums up the run on the timeline. */
  summary?(): readonly ResultLine[]
  /** Its fields of the simulation's report. */
  report?(): object
  /** The lines that `lab up` prints at the end. */
  lines?(): readonly ResultLine[]

  protected get lab(): Stage['lab'] {
    return this.stage.lab
  }

  /** Keeps the player busy until a program has ended, or its node. */
  protected waitFor(node: NodeHost, program: Promise<unknown>): void {
    const ended = (): void => void this.programs--
    this.programs++
    Promise.race([program, runtimeEnd(node)]).then(ended, ended)
  }

  /** Prints a line with the time. */
  protected readonly log = (text: string): void => this.stage.log(timed(this.world, text))

  protected addressOf(name: string): string {
    return cidrAddress(nodeOf(this.stage.topology, name).addresses[0]!)
  }
}

export const timed = ({ nowMs }: StageWorld, text: string): string =>
  `${(nowMs / 1_000).toFixed(3)} s: ${text}`

/** Interval between checks that the node is running, in ms. */
const POLL_MS = 200

export interface SimProgramContext {
  readonly world: StageWorld
  readonly lab: RunningNodes
  /** Name of the node that runs the program. */
  readonly from: string
}

/** Shows a step of a program on the timeline, unless its node is down. */
export function markProgram(lab: RunningNodes, node: string, text: string, key?: string): void {
  if (lab.names.includes(node))
    lab.node(node).runtime.watcher?.mark({ kind: 'service', text, ...(key && { key }) })
}

export interface SimProgram {
  readonly isFinished: boolean
  live(node: NodeHost): Promise<void>
}

/** Runs a program until `isOver` is set, and starts it again whenever its node restarts. */
export async function runSimProgram(
  { world, lab, from }: SimProgramContext,
  program: SimProgram,
): Promise<void> {
  while (!program.isFinished) {
    if (lab.names.includes(from)) {
      const node = lab.node(from)
      await Promise.race([program.live(node), runtimeEnd(node)])
    }
    if (!program.isFinished) await world.delay(POLL_MS)
  }
}

export const runtimeEnd = ({ runtime }: Pick<NodeHost, 'runtime'>): Promise<void> =>
  new Promise(resolve => void runtime.ends.add(resolve))
