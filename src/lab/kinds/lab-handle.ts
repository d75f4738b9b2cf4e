/**
 * All that a command or an owner may do with a running lab. `openLab` picks the implementation, so callers need not ask
 * which kind of lab they have. A kind refuses what it cannot do.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { tryShim } from '../../stack/host/shim.ts'
import type { PacketRecorder, RecordingOptions } from '../capture/recording.ts'
import type { FaultState } from '../file/events/differences.ts'
import type { Reached } from '../inspect/all-pairs.ts'
import type { LabStatus } from '../inspect/status.ts'
import type { ByteSink } from '../machines/client.ts'
import type { ExecOptions } from '../netns/exec.ts'
import { classifyLab, type LabIntegrity } from '../netns/prune.ts'
import { type Removal, removeLab } from '../netns/remove.ts'
import { notUp, type RunningLab, withoutNamespaces } from '../netns/running-lab.ts'
import type { PlayedLab, PlayedReports } from '../play/play.ts'
import { type JournalSummary, readSummary } from '../state/journal.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { isAlive, signalProcess } from '../state/marks.ts'
import { incarnationState } from '../state/node-incarnation.ts'
import { withEvents } from '../topology/ignored.ts'
import type { LabEvent, LabNode, Topology } from '../topology/topology.ts'

/** Time in ms allowed for an unfinished `lab up` to roll back. */
const ROLL_BACK_MS = 10_000

/** The command that uses a lab. */
export interface LabCaller {
  readonly signal: AbortSignal
  readonly out: {
    readonly json: boolean
    note(text: string): void
    warn(text: string): void
    /** Another process prints the command's result. */
    handOver(): void
  }
  readonly host: {
    readonly env: Readonly<Record<string, string | undefined>>
    readonly stdin: unknown
    readonly stdout: ByteSink
    readonly stderr: ByteSink
  }
}

/** A caller that is no command. It discards all notes. */
export function silentCaller(signal: AbortSignal): LabCaller {
  const ignore = (): void => {}
  return {
    signal,
    out: { json: false, note: ignore, warn: ignore, handOver: ignore },
    host: { env: process.env, stdin: null, stdout: process.stdout, stderr: process.stderr },
  }
}

export interface LabVisit {
  /** The node that the command concerns; absent if it concerns the whole lab. */
  readonly node?: string
  /** Use of stdin. A command without it leaves stdin to the next one in a script. */
  readonly input?: 'bytes' | 'shell'
}

export interface LabFault {
  readonly event: LabEvent
  /** The text from which the event was read, as in a lab file. */
  readonly text: string
}

/** Stands in for the status of a lab that cannot be asked. */
export interface LabProblem {
  readonly problem: string
}

export type RecorderOf = (options: RecordingOptions) => PacketRecorder

export type NodeRemedy = 'start' | 'continue'

export interface EndedLab {
  readonly removal: Removal & { readonly machines?: readonly string[] }
  /** The same in words, such as "3 machines". */
  readonly text: string
}

export abstract class LabHandle {
  readonly features: Features
  readonly directory: LabDirectory
  /** The id that the lab had when it was opened; null if there was no lab. */
  readonly id: string | null
  /** True if this process has started the lab, and has not played in it yet. */
  isFresh = false
  private readonly saved: Topology | null
  private readonly ownFaults = new Map<string, LabEvent>()
  private isPlaying = false

  constructor(features: Features, directory: LabDirectory, topology: Topology | null) {
    this.features = features
    this.directory = directory
    this.saved = topology
    this.id = this.summary().id
  }

  get name(): string {
    return this.directory.lab
  }

  /** @throws StackError if there is no such lab, or only its beginning */
  get topology(): Topology {
    if (this.saved === null) throw notUp(this.directory)
    return this.saved
  }

  summary(): JournalSummary {
    return readSummary(this.directory.journal)
  }

  condition(): LabIntegrity {
    return classifyLab(this.directory, this.summary())
  }

  /** For a caller that keeps the handle. @returns the error for a call of this name, or null if the lab accepts it */
  refusal(_call: string): StackError | null {
    // After a `lab down`, the name may belong to another lab.
    if (this.summary().id === this.id) return null
    return new StackError('ERR_HANGUP', `the lab ${this.name} was removed by another command`)
  }

  abstract status(caller: LabCaller): Promise<LabStatus | LabProblem>

  /** The verdict since the lab came up. */
  abstract verdict(): Promise<Verdict>

  /**
   * Runs the caller's command again where it must run: in the lab's user namespace, or on the node's machine. Call it
   * before {@link ping}, {@link apply}, {@link run} and {@link namespaces}.
   * @returns the command's exit code, or null if it goes on in this process
   */
  abstract enter(caller: LabCaller, visit?: LabVisit): Promise<number | null>

  /** @param sample - number of other nodes that each node pings; null for all */
  abstract ping(sample: number | null, caller: LabCaller): Promise<Reached[]>

  /** Returns false for a fault that needs virtual time. */
  async accepts({ action, forMs }: LabEvent): Promise<boolean> {
    const { canApply } = await import('../file/events/real-time-actions.ts')
    return canApply(this.features, action, this.topology.mode) && forMs === undefined
  }

  /** Applies a fault that the lab {@link accepts}. @returns the lab's state before and after */
  abstract apply(fault: LabFault, caller: LabCaller): Promise<[FaultState, FaultState]>

  /** Notes a fault of the caller, which later plays count as a part of the experiment. */
  noteFault(event: LabEvent): void {
    if (event.action === 'reset') this.ownFaults.clear()
    else this.ownFaults.set([event.action, ...event.targets].join(' '), event)
  }

  /** Plays events as those of a lab file. @throws StackError `ERR_BUSY` during another play */
  async play(events: readonly LabEvent[], signal: AbortSignal): Promise<PlayedReports> {
    const { playableEvents, playEvents } = await import('../play/play.ts')
    const topology = withEvents(this.topology, events)
    playableEvents(this.features, topology)
    if (this.isPlaying)
      throw new StackError('ERR_BUSY', `the lab ${this.name} is playing events already`, {
        hint: 'give all events to one play(), or await the first',
      })
    const lab = { ...this.played(), wasUp: !this.isFresh, ownFaults: [...this.ownFaults.values()] }
    this.isFresh = false
    this.isPlaying = true
    try {
      return await playEvents(this.features, topology, lab, () => {}, signal)
    } finally {
      this.isPlaying = false
    }
  }

  protected played(): PlayedLab {
    return { running: this.requireNamespaces() }
  }

  /** Runs a program in a node. @returns its exit code */
  async run(
    node: string,
    command: readonly string[],
    caller: LabCaller,
    options: ExecOptions,
  ): Promise<number> {
    const { execInNode } = await import('../netns/exec.ts')
    return await execInNode(this.requireNamespaces(), node, command, caller.signal, options)
  }

  /** @returns the namespaces, for tools that work on a node's kernel; null if the nodes have no kernel */
  abstract namespaces(): RunningLab | null

  /** As {@link namespaces}, for a command that cannot work without them. @throws StackError `ERR_NOT_SUPPORTED` */
  requireNamespaces(): RunningLab {
    const namespaces = this.namespaces()
    if (namespaces === null) throw withoutNamespaces(this.name)
    return namespaces
  }

  /** @returns the fault that would let a stopped or paused node run; null if it runs */
  async remedyFor({ name, kind }: LabNode): Promise<NodeRemedy | null> {
    const summary = this.summary()
    if (kind === 'linux' ? summary.stopped.has(name) : incarnationState(summary, name) === 'ended')
      return 'start'
    return summary.paused.has(name) ? 'continue' : null
  }

  /** @returns the path of a node's log, or the exit code if the command had to run again on the node's machine */
  abstract log(node: string, caller: LabCaller): Promise<string | number>

  /** @returns the way to capture in a kernel host, or the exit code if the command had to run again for that */
  async kernelTap(node: string, caller: LabCaller): Promise<RecorderOf | number> {
    const { namespaceRecorder } = await import('../capture/namespace-recorder.ts')
    const exitCode = await this.enter(caller, { node })
    return exitCode ?? (options => namespaceRecorder(this.requireNamespaces(), node, options))
  }

  /** Removes the lab, complete or not. @param report - called with a description of each wait */
  async end(caller: LabCaller, report: (text: string) => void): Promise<EndedLab> {
    await this.interruptOwner(caller)
    const removal = await removeLab(this.features, this.directory, tryShim(), report)
    const text = `${counted(removal.processes, 'process')}, ${counted(removal.namespaces, 'namespace')}`
    return { removal, text }
  }

  /** Interrupts the process, if any, that is starting or changing the lab. */
  private async interruptOwner({ out }: LabCaller): Promise<void> {
    const summary = this.summary()
    const owner = summary.up ? summary.changer : summary.owner
    if (owner === null || !isAlive(owner)) return
    out.note(
      `process ${owner.pid} is ${summary.up ? 'changing the lab' : 'bringing the lab up'}; interrupting it`,
    )
    signalProcess(owner, 'SIGINT')
    const deadline = performance.now() + ROLL_BACK_MS
    while (isAlive(owner) && performance.now() < deadline) await delay(20)
    if (isAlive(owner))
      throw new StackError('ERR_BUSY', `process ${owner.pid} is still working on ${this.name}`)
  }
}
