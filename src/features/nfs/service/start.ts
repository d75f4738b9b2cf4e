/** A node's file server: started with the node or on failover, and registered with the node's rpcbind. */

import { RpcbindClient, RpcRegistration } from '../../../distributed/rpc/index.ts'
import type { ClusterServiceContext } from '../../../distributed/serving/cluster-service.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import type { RunningService } from '../../../node/services/declaration.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Callers } from '../../../stack/socket/caller-gate.ts'
import { rpcbind } from '../../rpc/service/declaration.ts'
import { ServerHealth } from './health.ts'
import type { ExportOptions } from './nfs-export.ts'
import { NfsServer } from './server.ts'
import { SharedNfsServer } from './shared-server.ts'

export interface NfsConfig {
  readonly exports: Readonly<Record<string, ExportOptions>>
  readonly port: number
  readonly from?: Callers | undefined
  readonly address?: string | undefined
  readonly kernel?: boolean | undefined
  /** The store that holds the leases of file locks and of the serving node. */
  readonly store?: readonly string[] | undefined
  readonly storePort: number
  /** Name of the service: among nodes with the same name, one serves. */
  readonly name: string
  /** Virtual address held by the node that is serving. */
  readonly virtualAddress?: string | undefined
}

type Close = () => Promise<void>

export async function startNfs(config: NfsConfig, context: ClusterServiceContext): Promise<RunningService> {
  const exports = Object.fromEntries(
    Object.entries(config.exports).map(([name, each]) => [
      name,
      { ...each, directory: context.path(each.directory) },
    ]),
  )
  const options = { ...config, exports }
  const { store, storePort: port } = config
  if (store === undefined) return serveStandalone(options, context)
  return serveWithFailover(options, context, await context.store({ store, port }, 'nfs.no-store'))
}

/** With `kernel: true`, the addresses are the host's, whose links the node does not know. */
const healthOf = (options: NfsConfig, { host, network }: ClusterServiceContext): ServerHealth =>
  new ServerHealth(host.runtime, options.kernel === true ? {} : network, options)

function runningService(needs: ServerHealth, health: () => string | null, stop: Close): RunningService {
  const close = (): Promise<void> => {
    needs.end()
    return stop()
  }
  return { health, close, abandon: close }
}

async function serveStandalone(options: NfsConfig, context: ClusterServiceContext): Promise<RunningService> {
  const server = await NfsServer.start(context.host, options)
  const forget = await register(options, context, server).catch(async error => {
    await server.close()
    throw error
  })
  const needs = healthOf(options, context)
  const health = (): string | null => {
    const replaced = needs.directories.replaced(server.exports)
    return needs.problem() ?? (replaced && `${replaced}: restart the node to serve the new directory`)
  }
  return runningService(needs, health, () => forget().finally(() => server.close()))
}

function serveWithFailover(
  options: NfsConfig,
  context: ClusterServiceContext,
  store: StoreClient,
): RunningService {
  const { host, network } = context
  const { runtime } = host
  const { virtualAddress } = options
  if (virtualAddress !== undefined && network.holdAddress === undefined)
    throw new StackError('ERR_NOT_SUPPORTED', 'the network of this node can have no virtual address')
  const needs = healthOf(options, context)
  const server = new SharedNfsServer(host, store, needs, {
    ...options,
    onActive: isMine => {
      if (virtualAddress === undefined) return
      if (isMine) network.holdAddress?.(virtualAddress)
      else network.releaseAddress?.(virtualAddress)
    },
    onServing: async begun => {
      const forget = await register(options, context, begun)
      runtime.event('info', 'nfs.serving', `this node serves ${options.name}`)
      return forget
    },
    onWaiting: () =>
      runtime.event(
        'info',
        'nfs.waits',
        `another node serves ${options.name}, or did until it died: its lease ends after ten seconds`,
      ),
    onLost: reason =>
      runtime.event('warn', 'nfs.turn-lost', `this node does not serve ${options.name} any more: ${reason}`),
    onHealth: problem =>
      problem === null
        ? runtime.event('info', 'nfs.healthy', `this node can serve ${options.name} again`)
        : runtime.event('warn', 'nfs.unhealthy', `this node cannot serve ${options.name}: ${problem}`),
    onError: ({ message }) => runtime.event('warn', 'nfs.not-serving', `${options.name}: ${message}`),
  })
  return runningService(
    needs,
    () => server.health(),
    () => server.close(),
  )
}

/** @returns a function that removes the entries */
async function register(
  { kernel }: NfsConfig,
  { host, find }: ClusterServiceContext,
  { rpc, listening, locks }: NfsServer,
): Promise<Close> {
  const port = find(rpcbind)?.options.port
  if (port === undefined || kernel === true) return async () => {}
  const target = new RpcbindClient(host, { address: '127.0.0.1', port })
  const entries = await RpcRegistration.start(host.runtime, target, rpc, listening).catch(async error => {
    await target.close()
    throw error
  })
  // Start lock recovery only now: clients find the lock manager only through rpcbind.
  locks.recover()
  return async () => {
    await entries.close().finally(() => target.close())
  }
}
