/** The result of `putnext bench copies`: one JSON document that the report is drawn from, and that two runs are compared by. */
import type { FIGURES } from './figures.ts'
import type { MachineInfo } from './machine.ts'
import type { BenchRequirement } from './requirements.ts'
import type { Ratio, Summary } from './statistics.ts'

/** Format version of this document; a reader refuses other versions. */
export const COPIES_VERSION = 1

/**
 * One way to move the same bytes. `a` a daemon behind the IPC port, `b` the mapped port; in process: `c` a copy at every layer boundary, `d` each
 * packet made contiguous once, `e` chains, `f` and checksum offload, `p` in packets of 1,500 bytes, `q` as `p` with a copy at every boundary, `g` as `p` with segmentation
 * offload, `h` as `g` with one copy more, `own` as `g` with a module of the user's on the link; beside them C on the kernel's sockets, `node:net`, and C on a raw TUN device. See `copies-steps.ts`.
 */
export type CopiesArmId = InProcessArm | 'a' | 'b' | 'kernel' | 'nodenet' | 'rawtun'

/** The arms whose stack is in the program's process. */
export type InProcessArm = 'c' | 'd' | 'e' | 'f' | 'p' | 'q' | 'g' | 'h' | 'own'

export type CopiesFigure = keyof typeof FIGURES

/** A transfer that was verified once, before anything was timed. */
export interface CopiesCheck {
  readonly bytes: number
  /** Digest of the bytes sent, hexadecimal. */
  readonly sent: string
  /** Digest of the bytes received; equal to `sent`, or the arm would not be listed. */
  readonly arrived: string
}

export interface CopiesArm {
  readonly id: CopiesArmId
  readonly title: string
  /** In a sentence: what is different here. */
  readonly what: string
  /** Null for arms outside the experiment, which are not verified. */
  readonly check: CopiesCheck | null
  /** Figures for messages of {@link CopiesResult.messageBytes}. Those that cannot be measured for an arm are absent. */
  readonly figures: Readonly<Partial<Record<CopiesFigure, Summary>>>
}

/** An arm that could not be measured here. */
export interface MissingArm {
  readonly id: CopiesArmId
  readonly title: string
  readonly reason: string
}

interface CopiesPoint {
  readonly x: number
  readonly y: Summary
}

export interface CopiesLine {
  /** An arm's id, or a way to write: `write`, `sendOwned`. */
  readonly id: string
  readonly title: string
  readonly points: readonly CopiesPoint[]
}

type CopiesSeriesId =
  | 'throughput-by-size'
  | 'cpu-by-size'
  | 'copied-by-size'
  | 'edge-throughput-by-size'
  | 'edge-cpu-by-size'
  | 'modules'

/** An axis: lines over a common x. */
export interface CopiesSeries {
  readonly id: CopiesSeriesId
  readonly title: string
  readonly x: { readonly title: string; readonly unit: string; readonly scale: 'log' | 'linear' }
  readonly figure: CopiesFigure
  readonly lines: readonly CopiesLine[]
}

/** Where going without a copy begins to be faster than making one. */
export interface CopiesCrossover {
  /** The smallest size from which on no round says otherwise; null if there is none among those measured. */
  readonly bytes: number | null
  /** The largest size at which every round says that copying is faster; null if there is none. */
  readonly copyWinsUpTo: number | null
  /** By size: time per byte with a copy over time per byte without, above 1 where not copying wins. */
  readonly ratios: readonly { readonly bytes: number; readonly ratio: Ratio; readonly verdict: ArmOrder }[]
}

/** How one arm compares with another: `unclear` if the rounds contradict each other, or are too few. */
export type ArmOrder = 'faster' | 'slower' | 'unclear'

/** One step of the experiment: what is different between two arms, and what that is worth. */
export interface CopiesComparison {
  readonly arm: CopiesArmId
  readonly against: CopiesArmId
  /** In a few words: what `arm` has that `against` has not, or the other way round. */
  readonly step: string
  readonly figure: 'gbitPerSecond'
  /** `arm` over `against`, by round. */
  readonly ratio: Ratio
  readonly verdict: ArmOrder
  /** Processor time per byte outside the kernel, `arm` over `against`. Helps to explain the verdict. */
  readonly user: Ratio | null
}

export interface CopiesRequirement extends BenchRequirement {
  /** Why the requirement is not met, if the measurement shows it; otherwise null. */
  readonly why: string | null
}

interface CopiesOperation {
  readonly name: string
  readonly nanoseconds: Summary
}

/** Metadata of a run. */
export interface CopiesRun {
  readonly machine: MachineInfo
  /** Commit of the working copy, if this is one and git is installed. */
  readonly commit: string | null
  /** Commands that repeat the measurement; the first is this run's. */
  readonly commands: readonly string[]
  /** Over a TUN device with the kernel as the other end, or two stacks of one process over a wire. */
  readonly mode: 'tun' | 'wire'
  readonly quick: boolean
  /** How each figure was taken, in sentences: what is counted, and what is not. */
  readonly method: readonly string[]
  readonly rounds: number
  /** Duration of each measurement in a round. */
  readonly seconds: number
  /** The whole run. */
  readonly elapsedSeconds: number
  /** Size of the messages in `arms` and `comparisons`. */
  readonly messageBytes: number
  readonly missing: readonly MissingArm[]
  readonly warnings: readonly string[]
}

export interface CopiesResult extends CopiesRun {
  readonly kind: 'copies'
  readonly version: typeof COPIES_VERSION
  readonly arms: readonly CopiesArm[]
  readonly series: readonly CopiesSeries[]
  readonly comparisons: readonly CopiesComparison[]
  /** Crossover for writes by the program: `write` copies, `sendOwned` does not. */
  readonly crossover: CopiesCrossover | null
  /** Crossover for packets: `d` makes them contiguous, `e` leaves them as chains, which have a cost per piece. */
  readonly chainCrossover: CopiesCrossover | null
  /** Nanoseconds for each module in the way: the slope of the series `modules`, by round. */
  readonly moduleSlope: Summary | null
  readonly operations: readonly CopiesOperation[]
  readonly requirements: readonly CopiesRequirement[]
}
