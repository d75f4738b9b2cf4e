/** The right of one instance of a service to run. It ends with the instance, whereas the node's lease goes on. */

import { createdAt } from '../../../../distributed/cluster/steps.ts'
import { StoreClient } from '../../../../distributed/store/client/client.ts'
import type { RenewedLease } from '../../../../distributed/store/lease/lease.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { serviceKeys } from './stored.ts'

export class Tenure {
  readonly store: StoreClient
  private readonly controller = new AbortController()
  private readonly name: string
  private hasEnded = false

  constructor(name: string, store: StoreClient, number: bigint, lease: RenewedLease) {
    this.name = name
    this.store = StoreClient.fenced(store, lease.grant, {
      compares: [createdAt(serviceKeys(name).running, number)],
      hasEnded: () => this.hasEnded,
      message: `this instance of ${name} has ended, and another one may run`,
    })
    const { signal } = this.controller
    if (lease.signal.aborted) this.controller.abort(lease.signal.reason)
    lease.signal.addEventListener('abort', () => this.controller.abort(lease.signal.reason), { signal })
  }

  get signal(): AbortSignal {
    return this.controller.signal
  }

  /** Tells the instance to stop. It may still write. */
  abort(): void {
    this.controller.abort(new StackError('ERR_STREAM_CLOSED', `this instance of ${this.name} has ended`))
  }

  end(): void {
    this.abort()
    this.hasEnded = true
  }
}
