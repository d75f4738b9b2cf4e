/** The object that `startLab` returns. Its calls reach the lab's `LabHandle` through the owner. */

import type { ControlClient } from '../../node/control/client.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Deviation, Verdict } from '../../stack/base/verdict.ts'
import { judgeVerdict, VerdictError, verdictError } from '../../stack/base/verdict-rules.ts'
import { uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import type { IpcClient } from '../../stack/ipc/index.ts'
import type { LabStatus } from '../inspect/status.ts'
import type { LabForwardOptions } from '../kinds/lab-forward.ts'
import type { LabHandle } from '../kinds/lab-handle.ts'
import type { LabPopOptions, LabPushOptions } from '../kinds/lab-modules.ts'
import { addressOfNode, namedNode, socketsOf, stackOf } from '../kinds/lab-nodes.ts'
import { LabSession } from '../kinds/lab-use.ts'
import type { LabExecResult, LabProgram } from '../kinds/programs/lab-program.ts'
import type { LabExecOptions, LabSpawnOptions } from '../kinds/programs/program-options.ts'
import type { PlayedReports } from '../play/play.ts'
import { hostPortOf } from '../state/published-ports.ts'
import type { Topology } from '../topology/topology.ts'
import type { OwnerClient } from './client.ts'
import type { LabCapture, LabCaptureOptions } from './lab-capture.ts'
import type { LabNodeName } from './node-names.ts'
import { parseWrittenEvents, withTraces } from './written-events.ts'

/** The options of a call that waits for a lab. */
export interface LabCallOptions {
  /** Aborts the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/** The features, and the class of control clients, which the entry point supplies. */
export interface LabLibrary {
  readonly features: Features
  readonly clientClass: new (path: string) => ControlClient
}

/** A lab that a program has started or opened. `src/entry/lab.ts` documents it. @sealed */
export class StartedLab<Names extends string = string> implements AsyncDisposable {
  private readonly features: Features
  private readonly clientClass: LabLibrary['clientClass']
  /** The lab's nodes and links, with their addresses. */
  readonly topology: Topology
  private readonly owner: OwnerClient
  private readonly use: LabSession
  /** The places of the deviations that the caller has received. */
  private readonly reported = new Set<string>()
  private isClosing = false
  private readonly stopWatching: () => void

  /** @internal */
  constructor(
    { features, clientClass }: LabLibrary,
    topology: Topology,
    keeper: OwnerClient,
    until?: AbortSignal,
  ) {
    this.features = features
    this.clientClass = clientClass
    this.topology = topology
    this.owner = keeper
    this.use = new LabSession(features, keeper.directory, () => keeper.checkOpen())
    const close = (): void =>
      void this.close().catch(error => process.emitWarning(error.message, 'PutnextWarning'))
    this.stopWatching = () => until?.removeEventListener('abort', close)
    until?.addEventListener('abort', close)
    if (until?.aborted) close()
  }

  /** Runs a call. If it fails because the lab ends, and the caller has left it running, that is no unhandled rejection. */
  private call<T>(run: () => Promise<T>): Promise<T> {
    const outcome: Promise<T> = (async () => await run())().finally(() => {
      if (this.isClosing || this.owner.isClosed) outcome.catch(() => {})
    })
    return outcome
  }

  /** The lab's name in commands, such as `putnext lab status NAME`. */
  get name(): string {
    return this.topology.name
  }

  /**
   * The warnings that `putnext lab up` would print, such as for a number without a unit. The start emits
   * them as warnings of the process too.
   */
  get warnings(): readonly string[] {
    return this.owner.warnings
  }

  /**
   * Returns a node's address, without its prefix length.
   * @param family - by default 4, or 6 for a node without IPv4
   * @throws StackError `ERR_NOT_FOUND`
   */
  address<Node extends string>(node: LabNodeName<Names, Node>, family?: 4 | 6): string {
    return addressOfNode(this.topology, node, family)
  }

  /** Only names the edit for a program that calls it. @internal */
  kernelAddress(node: string): never {
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      "there is no kernelAddress: a node's programs have its own address",
      {
        hint: `write address('${node}')`,
      },
    )
  }

  /**
   * Applies a fault, and resolves when it is in effect.
   * @param event - an event as in a lab file, such as `impair a--b loss=5%` or `kill b`
   * @throws StackError `ERR_BAD_ARGUMENT` for a wrong event, `ERR_NOT_SUPPORTED` if the lab's mode lacks it,
   * `ERR_PERMISSION` for an impairment where `whyNoLab` gives a reason
   */
  fault(event: string, { signal }: LabCallOptions = {}): Promise<void> {
    return this.call(async () => {
      if (typeof event !== 'string')
        throw new StackError('ERR_BAD_ARGUMENT', "a fault must be text, such as 'cut a--b'")
      if (this.isClosing) throw new StackError('ERR_STREAM_CLOSED', `the lab ${this.name} is closed`)
      await this.owner.call('fault', withTraces([{ now: event }])[0]!['now']!, { signal })
    })
  }

  /**
   * Plays events, and resolves when they and their workloads have ended. Their times count from this call. Faults
   * that you have applied with {@link fault} before this call are a part of the experiment.
   *
   * In the mode `sim`, this runs the simulation to its end. After that, only {@link verdict} and {@link close} work.
   * @param events - as in a lab file, such as `[{ 'at 1s': 'cut a--b' }]`. Default: those of the lab's file.
   * @returns the measurements, as in `putnext lab up --play --json`
   * @throws StackError `ERR_MODULE_FAULT` if a module has failed, `ERR_NOT_SUPPORTED` for an event that the mode lacks,
   * `ERR_DEVIATION` if something was skipped or a limit of Putnext set a result
   */
  play(
    events?: readonly Readonly<Record<string, string>>[],
    { signal }: LabCallOptions = {},
  ): Promise<PlayedReports> {
    return this.call(async () => {
      const due =
        events === undefined ? this.topology.events : parseWrittenEvents(this.features, events, this.topology)
      if (due === undefined)
        throw new StackError('ERR_BAD_ARGUMENT', `the lab ${this.name} has no events to play`, {
          hint: "give some, as in play([{ 'at 0s': 'ping a b' }])",
        })
      return await this.owner.call('play', due, { signal }).catch(error => {
        if (error instanceof VerdictError) this.report(error.verdict)
        throw error
      })
    })
  }

  /**
   * Runs a program on a node to its end. No shell reads the command.
   * @throws StackError `ERR_NOT_FOUND` if there is no such program. `ERR_HOST` if the program fails, unless `reject` is
   * false; the error then has `exitCode`, `signal`, `stdout` and `stderr`
   */
  exec<Node extends string>(
    node: LabNodeName<Names, Node>,
    command: readonly string[],
    options?: LabExecOptions,
  ): Promise<LabExecResult> {
    return this.call(async () => await (await this.use.runner()).exec(node, command, options))
  }

  /**
   * Starts a program on a node, and leaves it running. A server must stay in the foreground.
   * @throws StackError `ERR_NOT_FOUND` if there is no such program
   */
  spawn<Node extends string>(
    node: LabNodeName<Names, Node>,
    command: readonly string[],
    options?: LabSpawnOptions,
  ): Promise<LabProgram> {
    return this.call(async () => {
      const program = await (await this.use.runner()).spawn(node, command, options)
      // These waits also fail when the lab ends.
      for (const name of ['wait', 'waitForPort', 'waitForOutput'] as const) {
        const wait = program[name].bind(program) as (...args: unknown[]) => Promise<never>
        program[name] = (...args: unknown[]) => this.call(() => wait(...args))
      }
      return program
    })
  }

  /**
   * Pushes a module on the links of a node's stack, as `putnext plumb NODE push` does on one. All packets on these links
   * pass through it, those of the node's programs too.
   * @param module - the name of a module or package, or a file of JavaScript or TypeScript. A path is relative to the
   * working directory
   */
  push<Node extends string>(
    node: LabNodeName<Names, Node>,
    module: string | URL,
    options?: LabPushOptions,
  ): Promise<void> {
    return this.call(async () => {
      const { pushModule } = await import('../kinds/lab-modules.ts')
      await pushModule(await this.runningLab(), node, module, options)
    })
  }

  /** Removes the topmost module from the links of a node's stack. A link's impairment, `ether` and `bypass` stay. */
  pop<Node extends string>(node: LabNodeName<Names, Node>, options?: LabPopOptions): Promise<void> {
    return this.call(async () => {
      const { popModule } = await import('../kinds/lab-modules.ts')
      await popModule(await this.runningLab(), node, options)
    })
  }

  /** Only the owner knows whether a simulation has run to its end. It then refuses the call, with that reason. */
  private async runningLab(): Promise<LabHandle> {
    if (this.topology.mode === 'sim') await this.status()
    return await this.use.lab()
  }

  /**
   * Opens a free port on 127.0.0.1 for an unchanged client, such as a database driver in the test. Its traffic goes from
   * the node `from` across the lab's links to a server, so it meets their faults. Only you and root can use the port. It
   * lasts as long as the lab, also while a node restarts, and the same arguments give the same port.
   *
   * The client's own connect always succeeds. If the server refuses, a reset follows; if it is cut off, silence. Over
   * UDP, no ICMP error is passed on.
   * @param to - a node, or an IP address
   * @returns the local port
   * @throws StackError `ERR_NOT_SUPPORTED` in a simulation, and for UDP to a node with a guarded service
   */
  forward<From extends string, To extends string>(
    from: LabNodeName<Names, From>,
    to: LabNodeName<Names | `${string}${'.' | ':'}${string}`, To>,
    port: number,
    options?: LabForwardOptions,
  ): Promise<number> {
    return this.call(() => this.use.forward(from, to, port, options))
  }

  /**
   * Returns the port of this machine that a node's key `ports` has published, such as the free one for `"0:6379"`.
   * @param port - the port on the node, as `6379` or `'53/udp'`
   * @throws StackError `ERR_NOT_FOUND`
   */
  port<Node extends string>(
    node: LabNodeName<Names, Node>,
    port: number | `${number}/${'tcp' | 'udp'}`,
  ): number {
    return hostPortOf(this.owner.directory, namedNode(this, node), port)
  }

  /**
   * Gives this process the sockets of a node's stack. Pass the result to `connect` or `createServer` of `putnext/net`.
   * It is closed with the lab. After a restart of the node, call this again.
   * @throws StackError `ERR_NOT_SUPPORTED` for a kernel host, and in a simulation
   */
  host<Node extends string>(node: LabNodeName<Names, Node>): Promise<IpcClient> {
    return this.call(async () => {
      const control = socketsOf(await this.use.lab(), node, 'host()')
      const { attachToNode } = await import('../../node/control/attach-to-node.ts')
      return await this.use.keep(await attachToNode(control))
    })
  }

  /**
   * Returns a client for the control port of a node's stack. Its `plumbing()` has the counters of the node's modules.
   * @throws StackError `ERR_NOT_SUPPORTED` for a kernel host
   */
  control<Node extends string>(node: LabNodeName<Names, Node>): Promise<ControlClient> {
    return this.call(
      async () => new this.clientClass(stackOf(await this.runningLab(), node, 'control()').path),
    )
  }

  /**
   * Starts to record the packets that cross a node, as `putnext capture` does. It resolves once packets are recorded.
   * The command's notices become warnings of the process.
   * @throws StackError `ERR_BAD_CONFIG` for a wrong filter
   */
  capture<Node extends string>(
    node: LabNodeName<Names, Node>,
    options?: LabCaptureOptions,
  ): Promise<LabCapture> {
    return this.call(async () => {
      const { startCapture } = await import('./lab-capture.ts')
      return await this.use.keep(await startCapture(this.features, this.owner, node, options))
    })
  }

  /**
   * Returns a node's log, as `putnext lab logs` does: the newest 16 MiB. The output of {@link exec} and {@link spawn} is
   * not in it. In a lab in one process, it has only the node's events. After {@link close}, it returns the end of the log
   * as it was before the lab's removal.
   */
  logs<Node extends string>(node: LabNodeName<Names | 'fabric', Node>): Promise<string> {
    return this.call(() => this.use.logs(node))
  }

  /** Returns the state of the nodes and links, as `putnext lab status --json` does. */
  status({ signal }: LabCallOptions = {}): Promise<LabStatus> {
    return this.call(() => this.owner.call('status', null, { signal }))
  }

  /** Returns the lab's deviations from its settings since its start. After {@link close}, it covers the whole run. */
  verdict({ signal }: LabCallOptions = {}): Promise<Verdict> {
    return this.call(async () => {
      const { owner: keeper } = this
      const ofLab = await (keeper.isClosed ? keeper.close() : keeper.call('verdict', null, { signal }))
      return this.report(uniteVerdicts([ofLab, await this.use.verdict()]))
    })
  }

  /**
   * Removes the lab with all its programs, unless it came from `attachToLab`. A second call waits for the same end.
   * @throws StackError after the removal: `ERR_HANGUP` if the process that held the lab has died, and
   * `ERR_MODULE_FAULT` if a module has failed unnoticed. A failure counts as noticed if {@link verdict} or {@link play}
   * has reported it, or if the lab has `expect: [code]`.
   */
  async close(): Promise<void> {
    this.isClosing = true
    this.stopWatching()
    await this.use.close().finally(() => this.owner.close())
    const verdict = await this.owner.close()
    if (!this.owner.ownsLab) return
    const { failures } = judgeVerdict(verdict, { measures: 'nothing', expect: this.topology.expect })
    const unnoticed = failures.filter(one => !this.reported.has(deviationKey(one)))
    this.report(verdict)
    if (unnoticed.length > 0) throw verdictError(unnoticed, verdict)
  }

  /** Calls {@link close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  private report(verdict: Verdict): Verdict {
    for (const deviation of verdict.deviations) this.reported.add(deviationKey(deviation))
    return verdict
  }
}

const deviationKey = ({ kind, node, place }: Deviation): string => `${kind} ${node} ${place}`
