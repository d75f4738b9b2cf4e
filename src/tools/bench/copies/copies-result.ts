/** The result of `putnext bench copies`: one JSON document, used to draw the report and to compare runs. */
import type { FIGURES } from '../harness/figures.ts'
import type { MachineInfo } from '../harness/machine.ts'
import type { BenchRequirement, Ratio, Summary } from '../harness/statistics.ts'

/** Format version of this document; a reader refuses other versions. */
export const COPIES_VERSION = 1

/** A built-in way to move the same bytes. `copies-steps.ts` has their names, and says how they differ. */
export type CopiesArmId =
  InProcessArm | LinuxArm | 'a' | 'b' | 'own' | 'read-write' | 'kernel' | 'nodenet' | 'rawtun'

export type LinuxArm = 'sendfile' | 'splice' | 'zerocopy' | 'uring'

/** The arms whose stack is in the program's process. */
export type InProcessArm = 'c' | 'd' | 'e' | 'f' | 'p' | 'q' | 'g' | 'h' | 'i'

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
  readonly id: string
  /** Absent in results of earlier releases. */
  readonly name?: string
  /** Only a user's arm has it: the id of the arm that it is compared with. */
  readonly against?: string
  readonly title: string
  /** One sentence on how this arm differs from the others. */
  readonly what: string
  /** Null for arms outside the experiment, which are not verified. */
  readonly check: CopiesCheck | null
  /** Figures for messages of {@link CopiesResult.messageBytes}. Those that cannot be measured for an arm are absent. */
  readonly figures: Readonly<Partial<Record<CopiesFigure, Summary>>>
}

export interface CopiesWork {
  readonly work: 'file' | 'relay' | 'parse'
  readonly connections: number
}

export interface CopiesWorkload extends CopiesWork {
  readonly name: string
  readonly title: string
  readonly arms: readonly Pick<CopiesArm, 'id' | 'name' | 'figures'>[]
  readonly comparisons: readonly CopiesComparison[]
}

/** The copies in user space that the profiler counted in one workload of one arm. */
export interface CountedCopies {
  readonly arm: string
  readonly workload: string
  /** Bytes copied for each byte delivered. */
  readonly perByte: number
  /** What the arm uses whose copies the profiler cannot see. Absent up to 0.7.0, which missed all below 256 bytes. */
  readonly gaps?: readonly string[]
  /** Largest first, without those that round to 0. */
  readonly places: readonly {
    readonly name: string
    readonly file: string | null
    readonly line: number | null
    readonly perByte: number
  }[]
}

/** An arm that could not be measured here. */
export interface MissingArm {
  readonly id: string
  readonly title: string
  readonly reason: string
  /** Present if the arm was started, and failed. */
  readonly hasFailed?: true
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

/** A set of lines that share an x axis. */
export interface CopiesSeries {
  readonly id: CopiesSeriesId
  readonly title: string
  readonly x: { readonly title: string; readonly unit: string; readonly scale: 'log' | 'linear' }
  readonly figure: CopiesFigure
  readonly lines: readonly CopiesLine[]
}

/** The crossover: the message size at which avoiding a copy becomes faster than copying. */
export interface CopiesCrossover {
  /** Smallest size from which avoiding the copy is clearly faster. Null if no measured size qualifies. */
  readonly bytes: number | null
  /** Largest size at which copying is clearly faster. Null if there is none. */
  readonly copyWinsUpTo: number | null
  /** For each size, time per byte with a copy divided by time without. Above 1, avoiding the copy wins. */
  readonly ratios: readonly {
    readonly bytes: number
    readonly ratio: Ratio
    readonly verdict: ArmOrder
    /** The stack copied most bytes of this size after all, so the ratio does not show the gain of zero copy. */
    readonly isCopied?: true
  }[]
}

/** How one arm compares with another: `unclear` if the confidence interval includes 1, or rounds are too few. */
export type ArmOrder = 'faster' | 'slower' | 'unclear'

/** One step of the experiment: the difference between two arms, and its effect. */
export interface CopiesComparison {
  readonly arm: string
  readonly against: string
  /** Short description of how `arm` differs from `against`. */
  readonly step: string
  readonly figure: 'gbitPerSecond'
  /** `arm` divided by `against`, per round. */
  readonly ratio: Ratio
  /** `copied`, only in a workload: the kernel reported that it copied after all, so no gain is claimed. */
  readonly verdict: ArmOrder | 'copied'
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
  /** Current git commit. Null unless the benchmark runs from a working copy and git is installed. */
  readonly commit: string | null
  /** Commands that repeat the measurement; the first is this run's. */
  readonly commands: readonly string[]
  /** `tun`: over a TUN device to the kernel. `wire`: between two stacks in one process. */
  readonly mode: 'tun' | 'wire'
  /** Says what was compared, for a user's tunnel, transport or protocol. */
  readonly comparison?: string
  readonly quick: boolean
  /** How each figure was taken, in sentences: what is counted, and what is not. */
  readonly method: readonly string[]
  readonly rounds: number
  /** Duration of each measurement in a round. */
  readonly seconds: number
  /** Duration of the whole run. */
  readonly elapsedSeconds: number
  /** Size of the messages in `arms` and `comparisons`. */
  readonly messageBytes: number
  /** For the user's arms and their baselines. Empty if the profiler cannot work; absent in results of earlier releases. */
  readonly counted?: readonly CountedCopies[]
  readonly missing: readonly MissingArm[]
  readonly warnings: readonly string[]
}

export interface CopiesResult extends CopiesRun {
  readonly kind: 'copies'
  readonly version: typeof COPIES_VERSION
  readonly arms: readonly CopiesArm[]
  /** Absent in results of earlier releases. */
  readonly workloads?: readonly CopiesWorkload[]
  readonly series: readonly CopiesSeries[]
  readonly comparisons: readonly CopiesComparison[]
  /** Crossover for writes by the program: `write` copies, `sendOwned` does not. */
  readonly crossover: CopiesCrossover | null
  /** Crossover for packets: `d` makes them contiguous, `e` leaves them as chains, which have a cost per block. */
  readonly chainCrossover: CopiesCrossover | null
  /** Cost per module on the path, in nanoseconds: the slope of the `modules` series, per round. */
  readonly moduleSlope: Summary | null
  readonly operations: readonly CopiesOperation[]
  readonly requirements: readonly CopiesRequirement[]
}
