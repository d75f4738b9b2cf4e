/** A node's file server: started with the node or on failover, and registered with the node's rpcbind. */

import type { RunningService, ServiceContext } from '../../../node/services/declaration.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { RpcbindClient, RpcRegistration } from '../../rpc/index.ts'
import type { StoreClient } from '../../store/client/client.ts'
import { rpcbind } from '../rpcbind/declaration.ts'
import type { ExportOptions } from './exported.ts'
import { NfsServer } from './server.ts'
import { SharedNfsServer } from './shared-server.ts'

export interface NfsConfig {
  readonly exports: Readonly<Record<string, ExportOptions>>
  readonly port: number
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

export async function startNfs(config: NfsConfig, context: ServiceContext): Promise<RunningService> {
  const close = await serve(config, context)
  return { close, abandon: close }
}

type Close = () => Promise<void>

async function serve(config: NfsConfig, context: ServiceContext): Promise<Close> {
  const exports = Object.fromEntries(
    Object.entries(config.exports).map(([name, each]) => [
      name,
      { ...each, directory: context.path(each.directory) },
    ]),
  )
  const options = { ...config, exports }
  const { store, storePort: port } = config
  if (store !== undefined)
    return takeTurns(options, context, await context.store({ store, port }, 'nfs.no-store'))
  const server = await NfsServer.start(context.host, options)
  try {
    const forget = await register(config, context, server)
    return async () => {
      await forget().finally(() => server.close())
    }
  } catch (error) {
    await server.close()
    throw error
  }
}

function takeTurns(options: NfsConfig, context: ServiceContext, store: StoreClient): Close {
  const { host, network } = context
  const { runtime } = host
  const { virtualAddress } = options
  if (virtualAddress !== undefined && network.holdAddress === undefined)
    throw new StackError('ERR_NOT_SUPPORTED', 'the network of this node can have no virtual address')
  const server = new SharedNfsServer(host, store, {
    ...options,
    onTurn: isMine => {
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
    onLost: why => {
      const text = `this node does not serve ${options.name} any more: ${(why as Error).message}`
      runtime.event('warn', 'nfs.turn-lost', text)
    },
    onTrouble: error =>
      runtime.event('warn', 'nfs.not-serving', `${options.name}: ${(error as Error).message}`),
  })
  return () => server.close()
}

/** @returns a function that removes the entries */
async function register(
  { kernel }: NfsConfig,
  { host, find }: ServiceContext,
  { rpc, places, locks }: NfsServer,
): Promise<Close> {
  const port = find(rpcbind)?.options.port
  if (port === undefined || kernel === true) return async () => {}
  const target = new RpcbindClient(host, { address: '127.0.0.1', port })
  const entries = await RpcRegistration.start(host.runtime, target, rpc, places).catch(async error => {
    await target.close()
    throw error
  })
  // Start lock recovery only now: clients find the lock manager only through rpcbind.
  locks.recover()
  return async () => {
    await entries.close().finally(() => target.close())
  }
}
