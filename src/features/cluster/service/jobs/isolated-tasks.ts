/** Keeps the tasks of a job with `onStack` off the machine's network, as `putnext run` does with its program. */
import { StackError } from '../../../../stack/base/errors.ts'
import { closedNetworkArgv, type HostProxy, serveHostProxy } from '../../../../stack/host/closed-network.ts'

export interface TaskNetwork {
  /** The words before the task's command. */
  readonly argvPrefix: readonly string[]
  readonly env: Readonly<Record<string, string>>
}

/** Each task gets a network of its own. They share one host proxy, which starts with the first. */
export class IsolatedTasks {
  private commandPrefix: readonly string[] | null = null
  private proxy: Promise<HostProxy> | null = null

  /** @throws StackError `ERR_ACCESS` where namespaces are barred */
  async network(): Promise<TaskNetwork> {
    const argvPrefix = (this.commandPrefix ??= isolationCommand())
    this.proxy ??= serveHostProxy().catch(error => {
      this.proxy = null
      throw error
    })
    return { argvPrefix, env: { PUTNEXT_HOST_DOOR: (await this.proxy).path } }
  }

  close(): void {
    this.proxy?.then(
      proxy => proxy.close(),
      () => {},
    )
  }
}

function isolationCommand(): string[] {
  try {
    return closedNetworkArgv()
  } catch (cause) {
    // `ERR_HOST` is a transient problem of this node, and no fault of the job.
    if (!(cause instanceof StackError) || cause.code === 'ERR_HOST') throw cause
    // The advice comes first, since a task's problem is shortened.
    const message = `it needs --host-network on this node: ${cause.message}`
    throw new StackError('ERR_ACCESS', message, { cause, ...(cause.hint && { hint: cause.hint }) })
  }
}
