/** A client that calls a service by name, and follows it when it moves. */

import { StreamChannel } from '../../../../distributed/rpc/channel/stream-channel.ts'
import { RpcClient } from '../../../../distributed/rpc/client/client.ts'
import type { AtMostOnce, WithSessionNeeds } from '../../../../distributed/rpc/client/options.ts'
import type { RpcClientOptions, RpcConnectOptions, SocketHost } from '../../../../distributed/rpc/index.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Instance } from '../../../naming/service/instance.ts'
import type { Names } from '../../../naming/service/names.ts'

/** Call timeout, in ms. When a node dies, the next one takes over ten seconds later. */
const TIMEOUT_MS = 30_000

type ByNameOptions = RpcClientOptions & Pick<RpcConnectOptions, 'serverRule'>

/**
 * Creates a client for the instance registered under a name. If that instance ends, calls in flight go to the next one.
 * Each call runs at most once if `atMostOnce` is set and the state is handed over too. With `trust`, the server must be
 * a node or match the option `serverRule`.
 * @param given - `timeoutMs` is 30,000 by default, and `serverRule` is the service's name
 * @returns at once: calls wait for a healthy instance
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function callByName<A extends AtMostOnce = false, P = never, V = never>(
  host: SocketHost,
  names: Names,
  service: string,
  given?: WithSessionNeeds<ByNameOptions, A, P, V>,
): RpcClient {
  const { serverRule = service, ...options }: ByNameOptions = given ?? {}
  const route = new ServiceRoute(host, names, service, serverRule, options.maxMessageBytes)
  return RpcClient.over(
    host,
    Object.assign(() => route.open(), { end: () => route.stop() }),
    true,
    { timeoutMs: TIMEOUT_MS, ...options },
  )
}

/** The healthy instance that was registered last: the entry of a dead one may linger for a while. */
const newest = (instances: readonly Instance[]): Instance | undefined =>
  instances
    .filter(({ health, protocol }) => health === 'well' && protocol === 'tcp')
    .sort((a, b) => (a.number < b.number ? 1 : -1))[0]

class ServiceRoute {
  /** Stops watching the names. */
  stop: () => void = () => {}
  private readonly host: SocketHost
  private readonly names: Names
  private readonly service: string
  private readonly serverRule: string
  private readonly limits: { readonly maxRecordBytes?: number }
  private channel: StreamChannel | null = null
  /** Counts attempts, to try the instance's next address after a failure: not all may be reachable from here. */
  private attempts = 0

  constructor(
    host: SocketHost,
    names: Names,
    service: string,
    serverRule: string,
    maxRecordBytes: number | undefined,
  ) {
    this.host = host
    this.names = names
    this.service = service
    this.serverRule = serverRule
    this.limits = maxRecordBytes === undefined ? {} : { maxRecordBytes }
  }

  open(): Promise<StreamChannel> {
    const { names, service } = this
    this.stop()
    if (this.channel?.isOpen === false) this.attempts++
    let at: { readonly number: bigint; readonly address: string } | null = null
    return new Promise((resolve, reject) => {
      this.stop = names.watch(service, instances => {
        if (at !== null) {
          const { number, address } = at
          if (!instances.some(each => each.number === number && each.addresses.includes(address)))
            this.onInstanceLost()
          return
        }
        const found = newest(instances)
        if (found === undefined) return
        at = { number: found.number, address: found.addresses[this.attempts % found.addresses.length]! }
        try {
          resolve(this.connect(at.address, found.port))
        } catch (error) {
          reject(error)
        }
      })
    })
  }

  private connect(address: string, port: number): StreamChannel {
    this.channel = StreamChannel.connect(this.host, { address, port }, this.limits, {
      serverRule: this.serverRule,
    })
    return this.channel
  }

  /** Reports the connection as reset, since neither a dead node nor one that has lost the link closes it. */
  private onInstanceLost(): void {
    this.stop()
    const reason = `this instance of ${this.service} is gone`
    this.channel?.onClosed?.(new StackError('ERR_CONN_RESET', reason))
  }
}
