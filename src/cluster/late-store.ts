/** A store that may not be there yet: calls wait until it can be reached. */
import type { SocketHost } from '../rpc/index.ts'
import { isAway } from '../store/client/away.ts'
import { type StoreApi, StoreClient } from '../store/client/client.ts'
import { connectStore, type StoreConnectOptions } from '../store/client/remote.ts'
import { pause } from './again.ts'

/** Between two attempts to reach the store. */
const RETRY_MS = 500

/** @param onFailed - called once, with the reason why the store could not be reached */
export function lateStore(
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
        await pause(host.runtime, RETRY_MS)
        // No caller is waiting any more.
        if (isClosed) return new Promise(() => {})
      }
  })()
  let api: StoreApi | null = null
  void connected.then(made => {
    api = made
  })
  return new StoreClient({
    txn: async argument => (await connected).txn(argument),
    grant: async argument => (await connected).grant(argument),
    renew: async argument => (await connected).renew(argument),
    release: async argument => (await connected).release(argument),
    compact: async argument => (await connected).compact(argument),
    changes: async argument => (await connected).changes(argument),
    status: async () => (await connected).status(),
    together: async argument => (await connected).together(argument),
    among: async argument => (await connected).among(argument),
    pause: async attempt => (await connected).pause?.(attempt),
    isAway,
    close: () => {
      isClosed = true
      return api?.close?.()
    },
  })
}

/** A {@link lateStore} for a service of a node, which logs the event `SERVICE.no-store` while the store cannot be reached. */
export function storeOfService(
  host: SocketHost,
  [address = '127.0.0.1', ...others]: readonly string[],
  port: number,
  service: string,
  what: string,
): StoreClient {
  return lateStore(host, { address, others, port }, error =>
    host.runtime.event(
      'warn',
      `${service}.no-store`,
      `${what} cannot be reached: ${(error as Error).message}`,
    ),
  )
}
