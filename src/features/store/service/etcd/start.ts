/** Starts the etcd API for a node's store. */

import type { StoreServer } from '../../../../distributed/store/server/server.ts'
import { kernelAddressOf } from '../../../../node/services/options.ts'
import type { CallerGate, Callers } from '../../../../stack/socket/caller-gate.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { SingleStore, schemeOf, urlOf } from './etcd-store.ts'
import { GroupStore } from './group-store.ts'
import { EtcdServer } from './server.ts'

export interface EtcdConfig {
  readonly port: number
  readonly from?: Callers | undefined
  readonly address?: string | undefined
  readonly kernel?: boolean | undefined
  readonly clientUrls?: readonly string[] | undefined
  readonly maxRequestBytes: number
  readonly maxTxnOps: number
}

interface EtcdStartOptions {
  readonly name: string
  /** Address at which clients reach the node, unless the configuration gives one. */
  readonly address: string
  readonly config: EtcdConfig
  readonly gate: CallerGate
  /** Election timeout of the store, if it is replicated. */
  readonly electionMs?: number | undefined
}

/**
 * @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`
 */
export async function startEtcd(
  host: SocketHost,
  store: StoreServer,
  { name, address, config, electionMs, gate }: EtcdStartOptions,
): Promise<EtcdServer> {
  const endpoint = kernelAddressOf(config) ?? config.address ?? address
  const { port } = config
  const clientUrls = config.clientUrls ?? [urlOf(endpoint, port, schemeOf(host))]
  const reportLimit = (event: string, text: string): void => host.runtime.event('warn', event, text)
  if (!store.isReplicated) {
    const seen = new SingleStore(
      () => store.current(),
      name,
      () => clientUrls,
    )
    return EtcdServer.start(host, seen, { ...config, gate, reportLimit })
  }
  const seen = new GroupStore({ host, server: store, name, clientUrls, port })
  return EtcdServer.start(host, seen, { ...config, electionMs, gate, reportLimit })
}
