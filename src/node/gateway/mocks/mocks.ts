/** Hands connections to Node's servers, with TLS under the name that the program called. */

import type { Server, ServerOpts, Socket } from 'node:net'
import tls from 'node:tls'
import { StackError } from '../../../stack/base/errors.ts'
import { http } from '../../../stack/host/node-http.ts'
import { acceptSocket } from '../../../stack/socket/net/socket.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import type { GatewayContext, NamedFlow } from '../types.ts'

/** Node's servers keep their options as fields. */
type SecureServer = tls.Server & tls.SecureContextOptions

const HTTPS_PORT = 443
/** Servers whose certificate is ours, perhaps from an earlier run. */
const certified = new WeakSet<Server>()
const tlsFrontends = new WeakMap<Server, tls.Server>()

/** A server that ends TLS for a plain one, and offers its protocol by ALPN. */
function tlsFrontendOf(server: Server): tls.Server {
  if (!tlsFrontends.has(server)) {
    const protocol =
      server instanceof http.Server ? 'http/1.1' : 'updateSettings' in server ? 'h2' : undefined
    const options = { ALPNProtocols: protocol && [protocol] }
    tlsFrontends.set(
      server,
      tls.createServer(options, socket => server.emit('connection', socket)),
    )
  }
  return tlsFrontends.get(server)!
}

const needsCertificate = (server: Server): server is SecureServer =>
  server instanceof tls.Server &&
  (certified.has(server) || !((server as SecureServer).cert || (server as SecureServer).pfx))

const hasReader = (socket: Socket): boolean =>
  socket.listenerCount('data') + socket.listenerCount('readable') > 0
const connectionKey = (socket: Socket): string =>
  [socket.remotePort, socket.localAddress, socket.localPort].join()

interface MockConnection {
  readonly connection: TcpConnection
  /** The socket from which the mock reads: the plain one, or the TLS socket above it. */
  top: Socket
  /** A close waits for the mock to read. */
  isAwaited: boolean
}

export class Mocks {
  /** Connections that ended with unread data while a close waited for them. */
  broken = 0
  private readonly context: GatewayContext
  private readonly open = new Map<Socket, MockConnection>()
  /** Connections whose TLS handshake is not complete, by their ends. */
  private readonly handshakes = new Map<string, MockConnection>()
  /** Number of open connections of each TLS server. `connect` may make a server for each flow. */
  private readonly secureServers = new Map<Server, number>()

  constructor(context: GatewayContext) {
    this.context = context
  }

  /** Connections whose FIN has not passed their modules. */
  get unfinished(): number {
    return this.count(({ connection }) => !connection.ended && (connection.closeReason ?? 'done') === 'done')
  }

  get behind(): number {
    return this.count(mocked => {
      const { connection, top } = mocked
      // A paused socket then fills its buffer, as a kernel would.
      top.read(0)
      mocked.isAwaited =
        connection.stream.topNow.first?.type === M_DATA || (top.readableLength > 0 && hasReader(top))
      return mocked.isAwaited
    })
  }

  /** A mock that has ended its side without a reader wants no data. */
  get unclaimed(): number {
    return this.count(({ top }) => top.readableLength > 0 && (hasReader(top) || !top.writableEnded))
  }

  private count(test: (each: MockConnection) => boolean): number {
    return [...this.open.values()].filter(each => !each.top.destroyed && test(each)).length
  }

  /** @returns the function that takes the established connection @throws if there can be no certificate */
  prepare(
    flow: NamedFlow,
    mock: Server,
    endsTls = flow.port === HTTPS_PORT,
  ): (connection: TcpConnection) => void {
    const server = endsTls && !(mock instanceof tls.Server) ? tlsFrontendOf(mock) : mock
    const certify = needsCertificate(server) ? this.certifier(server, flow) : null
    return connection => {
      let socket: Socket | undefined
      try {
        certify?.()
        socket = this.accept(connection, mock as ServerOpts)
        if (server instanceof tls.Server) this.trackTls(server, socket)
        server.emit('connection', Object.assign(socket, { server }))
      } catch (error) {
        if (socket === undefined) connection.abort()
        else socket.resetAndDestroy()
        this.context.report(error, flow)
      }
    }
  }

  /** A connection keeps the certificate that its server had when it arrived, so one server can have many names. */
  private certifier(server: SecureServer, { name, address }: NamedFlow): () => void {
    const issued = this.context.options.root?.issue(name ?? address)
    if (issued === undefined)
      throw new StackError(
        'ERR_NOT_SUPPORTED',
        'this network generates no certificates: give the mock a certificate',
      )
    return () => {
      if (server.cert !== issued.chain)
        server.setSecureContext({ ...server, key: issued.key, cert: issued.chain })
      certified.add(server)
    }
  }

  private trackTls(server: Server, socket: Socket): void {
    const ends = connectionKey(socket)
    this.handshakes.set(ends, this.open.get(socket)!)
    this.countSecure(server, 1)
    socket.once('close', () => {
      this.handshakes.delete(ends)
      this.countSecure(server, -1)
    })
  }

  private countSecure(server: Server, change: number): void {
    const count = (this.secureServers.get(server) ?? 0) + change
    server.off('secureConnection', this.onSecure)
    if (count === 0) this.secureServers.delete(server)
    else this.secureServers.set(server.prependListener('secureConnection', this.onSecure), count)
  }

  private readonly onSecure = (top: Socket): void => {
    const mocked = this.handshakes.get(connectionKey(top))
    if (mocked !== undefined) mocked.top = top
  }

  private accept(connection: TcpConnection, settings: ServerOpts): Socket {
    const socket = acceptSocket(this.context.node, connection, {
      allowHalfOpen: settings.allowHalfOpen === true,
      highWaterMark: settings.highWaterMark!,
      paused: settings.pauseOnConnect === true,
      noDelay: true,
      keepAlive: false,
      keepIdleSeconds: 0,
      mapped: false,
    })
    const mocked: MockConnection = { connection, top: socket, isAwaited: false }
    this.open.set(socket, mocked)
    // A program that is killed resets its connections, which must not end the process of a simple mock.
    socket.on('error', () => {})
    socket.once('close', () => {
      this.open.delete(socket)
      if (mocked.isAwaited && mocked.top.readableLength > 0) this.broken++
    })
    return socket.unref()
  }

  close(): void {
    // A socket that holds the rest of the data keeps it for a mock that reads later.
    for (const [socket, { connection, top }] of this.open)
      if (!connection.ended || top.readableLength === 0 || hasReader(top)) socket.destroy()
  }
}
