/** Puts the page on a port of a node's own stack, and leads a port of the host there. */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import type { ListenOptions, StreamNetwork } from '../../../node/services/declaration.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { connect } from '../../../stack/socket/net/net.ts'
import { relay } from '../../../stack/socket/relay.ts'
import type { PageAccess } from './access.ts'
import type { PageSource } from './page-source.ts'
import { createPageServer } from './server.ts'

/** Most connections at once; further ones are reset. A browser opens up to six. */
const CONNECTIONS_MAX = 512

export const LOOPBACK = '127.0.0.1'

export interface PagePort {
  readonly port: number
  close(): void
}

/** @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE` */
export async function listenOnNode(
  network: StreamNetwork,
  listenOptions: ListenOptions,
  source: () => PageSource,
  access: PageAccess,
): Promise<PagePort> {
  const server = createPageServer(source, access)
  const listener = await network.listenStreams(listenOptions)
  // This starts the checks of node:http for connections that send nothing.
  server.emit('listening')
  let open = 0
  listener.onConnection = socket => {
    socket.on('error', () => {})
    if (open >= CONNECTIONS_MAX) return void socket.resetAndDestroy()
    open++
    socket.once('close', () => open--).setNoDelay(true)
    server.emit('connection', socket as unknown as Socket)
  }
  return {
    port: listener.port,
    close: () => {
      listener.close()
      server.close().closeAllConnections()
    },
  }
}

/**
 * Passes the connections to an address of the host on to the node's loopback address.
 * @param port - 0 for a free one
 * @param admits - returns false for a client that it has refused
 * @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_ACCESS`
 */
export async function listenOnHost(
  node: SocketHost,
  address: string,
  port: number,
  to: number,
  admits: (socket: Socket) => boolean = () => true,
): Promise<PagePort> {
  const open = new Set<Socket>()
  const server = createServer(socket => {
    open.add(socket.once('close', () => open.delete(socket)))
    if (admits(socket)) void relay(socket, connect(node, { host: LOOPBACK, port: to }))
  })
  server.maxConnections = CONNECTIONS_MAX
  await once(server.listen(port, address), 'listening').catch((cause: NodeJS.ErrnoException) => {
    const [code, problem, hint] =
      cause.code === 'EADDRINUSE'
        ? (['ERR_ADDR_IN_USE', 'it is in use', 'choose another port'] as const)
        : cause.code === 'EACCES'
          ? (['ERR_ACCESS', 'only root may use it', 'choose a port above 1023'] as const)
          : (['ERR_ADDR_NOT_AVAILABLE', 'this machine has no such address', '0.0.0.0 means all'] as const)
    throw new StackError(code, `the web UI cannot listen on port ${port} of ${address}: ${problem}`, {
      cause,
      hint,
    })
  })
  return {
    port: (server.address() as AddressInfo).port,
    close: () => {
      server.close()
      for (const socket of open) socket.destroy()
    },
  }
}
