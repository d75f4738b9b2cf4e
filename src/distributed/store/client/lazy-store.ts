/** A client for a store that may not be up yet. Calls wait until it is reachable. */
import { delay } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { RpcError } from '../../rpc/outcome.ts'
import { type StoreApi, StoreClient } from './client.ts'
import { connectStore, type StoreConnectOptions } from './remote.ts'
import { isUnavailable } from './unavailable.ts'

/** Delay between attempts to reach the store, in ms. */
const RETRY_MS = 500

/** @param onFailed - called once, with the reason why the store could not be reached */
export function lazyStore(
  host: SocketHost,
  options: StoreConnectOptions,
  onFailed: (error: unknown) => void,
): StoreClient {
  let isClosed = false
  const connected = (async (): Promise<StoreApi> => {
    for (let attempt = 1; ; attempt++)
      try {
        const { api } = await connectStore(host, options)
        if (isClosed) await api.close?.()
        return api
      } catch (error) {
        if (attempt === 1) onFailed(error)
        await delay(host.runtime, RETRY_MS)
        if (isClosed)
          throw new StackError('ERR_STREAM_CLOSED', 'the client was closed before it reached its store')
      }
  })()
  let api: StoreApi | null = null
  connected.then(
    connectedApi => {
      api = connectedApi
    },
    () => {},
  )
  return new StoreClient({
    txn: async argument => (await connected).txn(argument),
    grant: async argument => (await connected).grant(argument),
    renew: async argument => (await connected).renew(argument),
    release: async argument => (await connected).release(argument),
    revoke: async argument => (await connected).revoke!(argument),
    compact: async argument => (await connected).compact(argument),
    predecessors: async () => (await connected).predecessors!(),
    people: async argument => (await connected).people!(argument),
    changePeople: async argument => (await connected).changePeople!(argument),
    changes: async argument => (await connected).changes(argument),
    status: async () => (await connected).status(),
    together: async argument => (await connected).together(argument),
    among: async argument => (await connected).among(argument),
    pause: async attempt => (await connected).pause?.(attempt),
    isAway: isUnavailable,
    roundTripMs: () => api?.roundTripMs?.() ?? 0,
    // No lease exists before the store is reached.
    onReplaced: listener => api?.onReplaced?.(listener) ?? (() => {}),
    close: () => {
      isClosed = true
      return api?.close?.()
    },
  })
}

export const storeConnectOptions = (
  [address = '127.0.0.1', ...others]: readonly string[],
  port: number,
): StoreConnectOptions => ({
  address,
  others,
  port,
})

/** Logs why a store cannot be reached. */
export const logUnreachableStore =
  (runtime: SocketHost['runtime'], event: string) =>
  (error: unknown): void => {
    const isUnreachable = error instanceof RpcError && error.isUnreachable
    const text = isUnreachable
      ? error.why('the store')
      : `the store cannot be reached: ${(error as Error).message}`
    // A store that refuses this node says how to admit it.
    const remedy = error instanceof StackError && error.code === 'ERR_ACCESS' ? error.hint : undefined
    runtime.event('warn', event, remedy === undefined ? text : `${text}; ${remedy}`)
  }

/** A node's single client for a store, shared by its services. */
export class SharedStore {
  /** The client for services. Its `close` does nothing, because other services still use the client. */
  readonly client: StoreClient
  private readonly host: SocketHost
  private readonly owned: StoreClient
  private readonly events = new Set<string>()
  /** Resolves if the first attempt to reach the store fails. */
  private readonly failure: Promise<unknown>

  constructor(host: SocketHost, addresses: readonly string[], port: number) {
    const { promise, resolve: onFailed } = Promise.withResolvers<unknown>()
    this.failure = promise
    this.host = host
    this.owned = lazyStore(host, storeConnectOptions(addresses, port), onFailed)
    this.client = new StoreClient({ ...this.owned.api, close() {} })
  }

  /** Logs this event, once, if the first attempt to reach the store fails. */
  warnAs(event: string): void {
    if (!this.events.has(event)) void this.failure.then(logUnreachableStore(this.host.runtime, event))
    this.events.add(event)
  }

  close(): Promise<void> {
    return this.owned.close()
  }
}
