/** The object that `startLab` returns. Its calls reach the lab's `LabHandle` through the keeper. */
import type { Verdict } from '../../stack/base/verdict.ts'
import type { LabStatus } from '../inspect/status.ts'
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

  /** @internal */
  constructor(topology: Topology, keeper: LabKeeper) {
    this.topology = topology
    this.keeper = keeper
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
    await this.keeper.close()
  }

  /** Calls {@link close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
