/** The file server of a node: started with it, or when its turn comes, and entered in the node's rpcbind. */
import { resolve } from 'node:path'
import { StackError } from '../base/errors.ts'
import { lateStore } from '../dist/member/late-store.ts'
import type { StoreClient } from '../dist/store/client.ts'
import { RpcbindClient, RpcRegistration, type SocketHost } from '../rpc/index.ts'
import { NfsServer } from '../service/nfs/server.ts'
import { SharedNfsServer } from '../service/nfs/shared-server.ts'
import type { NfsConfig } from './config-nfs.ts'
import type { NodeConfig } from './config-schema.ts'
import type { Network } from './network.ts'

interface FilesHost extends SocketHost {
  readonly config: NodeConfig
  readonly network: Pick<Network, 'holdAddress' | 'releaseAddress'>
}

export class NodeFiles {
  private readonly end: () => Promise<void>

  private constructor(end: () => Promise<void>) {
    this.end = end
  }

  /** @param directory - what those of the exports are relative to */
  static async start(node: FilesHost, config: NfsConfig, directory: string): Promise<NodeFiles> {
    const exports = Object.fromEntries(
      Object.entries(config.exports).map(([name, each]) => [
        name,
        { ...each, directory: resolve(directory, each.directory) },
      ]),
    )
    const options = { ...config, exports }
    if (config.store !== undefined) return NodeFiles.shared(node, options, storeOf(node, config))
    const server = await NfsServer.start(node, options)
    try {
      const forget = await register(node, server)
      return new NodeFiles(async () => {
        await forget()
        await server.close()
      })
    } catch (error) {
      await server.close()
      throw error
    }
  }

  private static shared(node: FilesHost, options: NfsConfig, store: StoreClient): NodeFiles {
    const { runtime, network } = node
    const { virtualAddress } = options
    if (virtualAddress !== undefined && network.holdAddress === undefined)
      throw new StackError('ERR_NOT_SUPPORTED', 'the network of this node can have no virtual address')
    const server = new SharedNfsServer(node, store, {
      ...options,
      onTurn: isMine => {
        if (virtualAddress === undefined) return
        if (isMine) network.holdAddress?.(virtualAddress)
        else network.releaseAddress?.(virtualAddress)
      },
      onServing: async begun => {
        const forget = await register(node, begun)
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
    return new NodeFiles(async () => {
      await server.close()
      await store.close()
    })
  }

  close(): Promise<void> {
    return this.end()
  }
}

function storeOf(node: FilesHost, { store, storePort }: NfsConfig): StoreClient {
  const [address = '127.0.0.1', ...others] = store ?? []
  return lateStore(node, { address, others, port: storePort }, error =>
    node.runtime.event('warn', 'nfs.no-store', `its store cannot be reached: ${(error as Error).message}`),
  )
}

/** @returns takes the entries away */
async function register(node: FilesHost, { rpc, places }: NfsServer): Promise<() => Promise<void>> {
  const { rpcbind, nfs } = node.config.services
  if (rpcbind === null || nfs?.kernel === true) return async () => {}
  const target = new RpcbindClient(node, { address: '127.0.0.1', port: rpcbind.port })
  const entries = await RpcRegistration.start(node.runtime, target, rpc, places)
  return async () => {
    await entries.close()
    await target.close()
  }
}
