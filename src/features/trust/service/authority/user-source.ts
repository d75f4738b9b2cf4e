/** A service's access to users: those in its node's own store, or else in the cluster's. */

import { NO_CLUSTER, type StoreLocation } from '../../../../distributed/serving/cluster-options.ts'
import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import type { StoreApi } from '../../../../distributed/store/client/client.ts'
import {
  lazyStore,
  logUnreachableStore,
  storeConnectOptions,
} from '../../../../distributed/store/client/lazy-store.ts'
import { asMayHaveRun } from '../../../../distributed/store/client/unanswered.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import type { AuthChange, UserRecord } from '../../../../distributed/store/protocol/store-types.ts'
import type { StoreServer } from '../../../../distributed/store/server/server.ts'
import { StoreService } from '../../../../distributed/store/server/service.ts'
import { authCommand } from '../../../../distributed/store/users/commands.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import { store } from '../../../store/service/store/declaration.ts'

/** Longest wait for the store, in ms. */
const STORE_MS = 5_000

export class UserSource {
  private readonly context: ClusterServiceContext
  private api: StoreApi | null = null
  /** The query in flight. Later callers wait for it to end, so queries to an absent store do not pile up. */
  private inFlight: Promise<unknown> | null = null

  constructor(context: ClusterServiceContext) {
    this.context = context
  }

  /** Returns the users as of a time after the call. @throws StackError */
  async users(): Promise<ReadonlyMap<string, UserRecord>> {
    const { refusal, records } = await this.query(api => api.people!(-1n))
    if (refusal !== '') throw new StoreRefusal(refusal)
    return new Map(records!.users.map(user => [user.name, user]))
  }

  /** @throws StackError */
  async change(change: AuthChange): Promise<void> {
    const command = authCommand(this.context.host.runtime.identity, change)
    let isPending = false
    const refusal = await this.query(async api => {
      isPending = true
      try {
        return await api.changePeople!(command)
      } finally {
        isPending = false
      }
    }).catch(error => {
      // The store's client goes on trying after this call has given up.
      throw isPending ? asMayHaveRun(error) : error
    })
    if (refusal !== '') throw new StoreRefusal(refusal)
  }

  /** Looks for the store at the first use: it starts after the authority, which also works without one. */
  private connect(): StoreApi {
    const { host, name, cluster, find, address } = this.context
    const own = find(store)
    const remote = ({ store: addresses, port }: StoreLocation): StoreApi =>
      lazyStore(
        host,
        storeConnectOptions(addresses, port),
        logUnreachableStore(host.runtime, 'authority.no-store'),
      ).api
    if (own === null || 'url' in own.options) return remote(cluster ?? NO_CLUSTER)
    const server = own.running.server as StoreServer
    if (server.isReplicated) return remote({ store: [address() ?? '127.0.0.1'], port: own.options.port })
    return new StoreService(() => server.current(), name, host.runtime)
  }

  close(): void {
    void this.api?.close?.()
  }

  private async query<T>(action: (api: StoreApi) => T | Promise<T>): Promise<T> {
    const { clock, timers } = this.context.host.runtime
    const { promise: late, reject } = Promise.withResolvers<never>()
    const timer = new Timer(() => reject(unreachable()))
    timers.arm(timer, after(clock.now(), milliseconds(STORE_MS)))
    try {
      while (this.inFlight !== null) await Promise.race([this.inFlight, late])
      const pending = Promise.resolve((this.api ??= this.connect())).then(action)
      const end = (): void => {
        this.inFlight = null
      }
      this.inFlight = pending.then(end, end)
      return await Promise.race([pending, late])
    } finally {
      timers.cancel(timer)
    }
  }
}

const unreachable = (): StackError =>
  new StackError('ERR_TIMED_OUT', 'the store with the users does not answer', {
    hint: 'the node of the CA needs services.store, or "cluster: {store: ADDRESS}" with a store that runs',
  })
