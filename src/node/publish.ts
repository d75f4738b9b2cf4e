/** Ports of the host that lead to servers on a node. */
import { createServer, type Server } from 'node:net'
import { pipeline } from 'node:stream/promises'
import { resetSocket } from '../base/reset-socket.ts'
import { connect } from '../socket/net.ts'
import { ownAddress } from './live-addresses.ts'
import type { Node } from './node.ts'

/** At the same time, for each port. */
const CONNECTIONS_MAX = 1_024

/**
 * @param fd - of a listening socket that the parent process opened, perhaps in another namespace
 * @param port - of the node
 */
export function publish(node: Node, fd: number, port: number): Server {
  return forwardConnections(createServer({ allowHalfOpen: true }), () => node, port).listen({ fd })
}

/**
 * Passes the connections of a server on to a port of a node. A client that cannot be served gets a reset.
 * @param target - the node, or null while it does not run
 */
export function forwardConnections(server: Server, target: () => Node | null, port: number): Server {
  server.maxConnections = CONNECTIONS_MAX
  return server.on('connection', socket => {
    const node = target()
    if (node === null) return resetSocket(socket)
    const there = connect(node, { host: publishedHost(node, port), port, allowHalfOpen: true })
    there.on('error', () => resetSocket(socket))
    void Promise.allSettled([pipeline(socket, there), pipeline(there, socket)])
  })
}

/**
 * Where a port of a node is served: by the farm that it balances there, or else by itself. Servers on all addresses are at its own one, too. With direct
 * return, a farm does not answer its balancer.
 */
export function publishedHost(node: Pick<Node, 'config' | 'network'>, port: number): string {
  const { balancer } = node.config.services
  const farm = balancer?.farms.find(
    ({ mode, ports, protocol }) => mode !== 'direct' && protocol !== 'udp' && ports.includes(port),
  )
  return farm?.address ?? ownAddress(node) ?? '127.0.0.1'
}
