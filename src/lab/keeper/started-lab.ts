/** The object that `startLab` returns. Its calls reach the lab's `LabHandle` through the keeper. */
import type { Verdict } from '../../stack/base/verdict.ts'
import type { IpcClient } from '../../stack/ipc/index.ts'
import type { LabStatus } from '../inspect/status.ts'
import type { LabPopOptions, LabPushOptions } from '../kinds/lab-modules.ts'
import { LabUse } from '../kinds/lab-use.ts'
import type { LabExecResult, LabProgram } from '../kinds/programs/lab-program.ts'
import type { LabExecOptions, LabSpawnOptions } from '../kinds/programs/program-options.ts'
import type { Topology } from '../topology/topology.ts'
import type { LabKeeper } from './client.ts'

/** The options of a call that waits for a lab. */
export interface LabCallOptions {
  /** Aborts the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/** A lab that {@link startLab} has started. It ends with {@link close}, or with this process. */
export class StartedLab implements AsyncDisposable {
  /** The lab's nodes and links, with their addresses. */
  readonly topology: Topology
  private readonly keeper: LabKeeper
  private readonly use: LabUse

  /** @internal */
  constructor(topology: Topology, keeper: LabKeeper) {
    this.topology = topology
    this.keeper = keeper
    this.use = new LabUse(keeper.directory, () => keeper.checkOpen())
  }

  /** The lab's name in commands, such as `putnext lab status NAME`. */
  get name(): string {
    return this.topology.name
  }

  /**
   * Applies a fault, and resolves when it is in effect.
   * @param event - an event as in a lab file, such as `impair a--b loss=5%` or `kill b`
   * @throws StackError `ERR_BAD_ARGUMENT` for a wrong event, `ERR_NOT_SUPPORTED` if the lab's mode lacks it
   */
  async fault(event: string, { signal }: LabCallOptions = {}): Promise<void> {
    await this.keeper.call('fault', event, { signal })
  }

  /**
   * Runs a program on a node to its end. No shell reads the command.
   * @throws StackError `ERR_NOT_FOUND` if there is no such program. `ERR_HOST` if the program fails, unless `reject` is
   * false; the error then has `exitCode`, `signal`, `stdout` and `stderr`
   */
  exec(node: string, command: readonly string[], options?: LabExecOptions): Promise<LabExecResult> {
    return this.use.exec(node, command, options)
  }

  /**
   * Starts a program on a node, and leaves it running. A server must stay in the foreground.
   * @throws StackError `ERR_NOT_FOUND` if there is no such program
   */
  spawn(node: string, command: readonly string[], options?: LabSpawnOptions): Promise<LabProgram> {
    return this.use.spawn(node, command, options)
  }

  /**
   * Pushes a module on a link of a node's stack, as `putnext plumb NODE push` does. A program's traffic passes through
   * it only if the program runs with `{ on: 'stack' }`, or talks to this stack.
   * @param module - the name of a module or package, or a file of JavaScript or TypeScript. A path is relative to the
   * working directory
   */
  push(node: string, module: string | URL, options?: LabPushOptions): Promise<void> {
    return this.use.push(node, module, options)
  }

  /** Removes the topmost module from a link of a node's stack. */
  pop(node: string, options?: LabPopOptions): Promise<void> {
    return this.use.pop(node, options)
  }

  /**
   * Gives this process the sockets of a node's stack. Pass the result to `connect` or `createServer` of `putnext/net`.
   * It is closed with the lab. After a restart of the node, call this again.
   * @throws StackError `ERR_NOT_SUPPORTED` for a kernel host, and in a simulation
   */
  host(node: string): Promise<IpcClient> {
    return this.use.host(node)
  }

  /**
   * Returns a node's log, as `putnext lab logs` does: the newest 16 MiB. The output of {@link exec} and {@link spawn} is
   * not in it. In a lab in one process, it has only the node's events.
   */
  logs(node: string): Promise<string> {
    return this.use.logs(node)
  }

  /** Returns the state of the nodes and links, as `putnext lab status --json` does. */
  status({ signal }: LabCallOptions = {}): Promise<LabStatus> {
    return this.keeper.call('status', null, { signal })
  }

  /** Returns the lab's deviations from its settings since its start. After {@link close}, it covers the whole run. */
  verdict({ signal }: LabCallOptions = {}): Promise<Verdict> {
    return this.keeper.isClosed ? this.keeper.close() : this.keeper.call('verdict', null, { signal })
  }

  /** Removes the lab with all its programs. A second call waits for the same end. */
  async close(): Promise<void> {
    await this.use.close().finally(() => this.keeper.close())
  }

  /** Calls {@link close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
