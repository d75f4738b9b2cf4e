/** Forwards ports of the host to servers on a node. */

import { createSocket, type Socket as DatagramSocket, type SocketType } from 'node:dgram'
import { once } from 'node:events'
import { type AddressInfo, createServer, isIP, type Server, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { StackError } from '../../stack/base/errors.ts'
import { resetSocket } from '../../stack/base/reset-socket.ts'
import { userOfClient } from '../../stack/host/local-user.ts'
import { connect } from '../../stack/socket/net/net.ts'
import { relay } from '../../stack/socket/relay.ts'
import { configuredServices } from '../config/services.ts'
import { ownAddress } from '../network/live-addresses.ts'
import type { NodeHost } from '../node-host.ts'
import { listHostPort } from '../status/port-access.ts'
import { relayDatagrams } from './datagram-relay.ts'
import { type PortImpairer, processPortImpairer } from './port-impairer.ts'
import { markUntrusted } from './untrusted-clients.ts'

/** Maximum concurrent connections per port. */
export const PUBLISHED_CONNECTIONS_MAX = 1_024

/** The privileged ports that clients customarily call from. */
const [LOW_PORT_MIN, LOW_PORT_END] = [665, 1_024]
const LOW_PORT_ATTEMPTS = 16

/** A listening socket that the parent process opened, possibly in another namespace. */
export interface InheritedPort {
  readonly fd: number
  /** Target port on the node. */
  readonly to: number
  /** For another namespace: a descriptor of `openUserLookup` from there. */
  readonly lookup?: number | undefined
  /** Present for a bound UDP socket. */
  readonly udp?: SocketType | undefined
}

export function publish(node: NodeHost, { fd, to, lookup, udp }: InheritedPort): { close(): unknown } {
  if (udp !== undefined) {
    const socket = createSocket(udp).bind({ fd })
    forwardDatagrams(socket, () => node, to)
    return socket
  }
  const server = forwardConnections(createServer({ allowHalfOpen: true }), () => node, to, lookup)
  return server.listen({ fd }, () =>
    server.once('close', listPublished(node, server.address() as AddressInfo)),
  )
}

/** Adds a published port to the node's status. @returns a function that removes it */
export const listPublished = ({ runtime }: NodeHost, { address, port }: AddressInfo): (() => void) =>
  listHostPort(runtime, 'published', address, port)

/**
 * Passes the connections of a server on to a port of a node. A client that cannot be served gets a reset. The node's
 * guarded servers learn which clients are neither this user nor root.
 * @param target - the node, or null while it does not run
 */
export function forwardConnections(
  server: Server,
  target: () => NodeHost | null,
  port: number,
  lookup?: number,
  impairer?: PortImpairer,
): Server {
  server.maxConnections = PUBLISHED_CONNECTIONS_MAX
  return server.on('connection', socket =>
    forwardConnection(socket, target(), port, untrustedAddress(socket, lookup), impairer),
  )
}

/**
 * Passes the datagrams of a socket on to a port of a node. They look like the node's own, so it must have no guarded
 * service.
 * @returns a function to call when the node has started again
 */
export const forwardDatagrams = (
  socket: DatagramSocket,
  target: () => NodeHost | null,
  port: number,
  impairer = processPortImpairer(port),
): (() => void) =>
  relayDatagrams(socket, {
    impairer,
    async open() {
      const node = target()
      if (node === null) throw new StackError('ERR_NOT_FOUND', 'the node does not run')
      const { createSocket } = await import('../../stack/socket/dgram/dgram.ts')
      const address = publishedHost(node, port)
      return { socket: createSocket(node, isIP(address) === 4 ? 'udp4' : 'udp6'), address, port }
    },
  })

/** @returns the address of a client that is neither this user nor root; otherwise undefined */
export const untrustedAddress = (socket: Socket, lookup?: number): string | undefined =>
  userOfClient(socket, lookup) === 'own' ? undefined : (socket.remoteAddress ?? '0.0.0.0')

/** @param untrusted - from {@link untrustedAddress} */
export function forwardConnection(
  socket: Socket,
  node: NodeHost | null,
  port: number,
  untrusted: string | undefined,
  impairer = processPortImpairer(port),
): void {
  if (node === null) return resetSocket(socket)
  const isPrivileged = untrusted === undefined && (socket.remotePort ?? LOW_PORT_END) < LOW_PORT_END
  const onClient = (client: Duplex): void => {
    if (isPrivileged) return void forwardPrivileged(client, node, port)
    try {
      const inner = connect(node, { host: publishedHost(node, port), port })
      if (untrusted !== undefined) markUntrusted(node.runtime, inner, untrusted)
      void relay(client, inner)
    } catch {
      // The node has ended while the client waited.
      resetSocket(client)
    }
  }
  if (impairer === undefined) onClient(socket)
  else impairer.admit(socket, onClient)
}

/** Calls from a privileged port, as the client did, because NFS believes no others. */
async function forwardPrivileged(socket: Duplex, node: NodeHost, port: number): Promise<void> {
  socket.on('error', () => {})
  for (let attempts = 0; attempts < LOW_PORT_ATTEMPTS; attempts++)
    try {
      const localPort = LOW_PORT_MIN + node.runtime.random.below(LOW_PORT_END - LOW_PORT_MIN)
      const inner = connect(node, { host: publishedHost(node, port), port, localPort })
      await once(inner, 'connect')
      return await relay(socket, inner)
    } catch (error) {
      if (!['EADDRINUSE', 'EADDRNOTAVAIL'].includes((error as NodeJS.ErrnoException).code ?? '')) break
    }
  resetSocket(socket)
}

/** The address to forward a port to: a service's own, or else the node's, which also reaches wildcard listeners. */
export function publishedHost(node: Pick<NodeHost, 'config' | 'features' | 'network'>, port: number): string {
  const [address] = configuredServices(node.features, node.config.services).flatMap(
    ({ info, options }) => info.addressFor?.(options, port) ?? [],
  )
  return address ?? ownAddress(node) ?? '127.0.0.1'
}
