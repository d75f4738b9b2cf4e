/** The port on this machine's loopback to which debuggers attach. It answers them as the port of `node --inspect` does. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type WebSocket, WebSocketServer } from 'ws'
import { readLines, sendLine, WAITING_BYTES_MAX } from '../../../node/control/inspector-lines.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { createServer } from '../../../stack/host/node-http.ts'
import { isLocalHost } from '../../view/service/access.ts'
import { admitOwnUser } from '../../view/service/own-user.ts'

const LOOPBACK = '127.0.0.1'
/** Most connections of debuggers at a time. */
const CONNECTIONS_MAX = 16
/** Longest message from a debugger, in bytes. A longer one ends the connection. */
const MESSAGE_BYTES_MAX = 16 * 1024 * 1024
const REFUSAL = 'Only the user who started "putnext node inspect" may attach.'

export class DebuggerPort {
  private readonly server: Server = createServer()
  private readonly upgrades = new WebSocketServer({ noServer: true, maxPayload: MESSAGE_BYTES_MAX })
  private readonly title: string
  /** A page in a browser may open a WebSocket to any port, but cannot read this id. */
  private readonly id = randomUUID()
  private readonly admitted = new WeakSet<Duplex>()
  private readonly clients = new Map<number, WebSocket>()
  private lastClient = 0
  private node: Socket | null = null

  /** @param title - the name under which debuggers list the node */
  constructor(title: string) {
    this.title = title
    this.server.maxConnections = CONNECTIONS_MAX
    this.server.on('connection', socket => admitOwnUser(socket, REFUSAL) && this.admitted.add(socket))
    this.server.on('request', (request, response) => this.describe(request, response))
    this.server.on('upgrade', (request, socket, head) => this.attach(request, socket, head))
  }

  /** @throws StackError `ERR_ADDR_IN_USE`, `ERR_ACCESS` */
  async listen(port: number): Promise<void> {
    await once(this.server.listen(port, LOOPBACK), 'listening').catch((cause: NodeJS.ErrnoException) => {
      const code = cause.code === 'EADDRINUSE' ? 'ERR_ADDR_IN_USE' : 'ERR_ACCESS'
      throw new StackError(code, `cannot listen on ${LOOPBACK}:${port} (${cause.code})`, {
        cause,
        hint: 'choose another port with --port, or any free one with --port 0',
      })
    })
  }

  get address(): string {
    return `${LOOPBACK}:${(this.server.address() as AddressInfo).port}`
  }

  get url(): string {
    return `ws://${this.address}/${this.id}`
  }

  /** Admits debuggers from now on. @param node - the connection of the node's inspector thread */
  serve(node: Socket): void {
    this.node = node
    readLines(node, (client, text) => {
      const socket = this.clients.get(client)
      if (socket === undefined) return
      if (socket.bufferedAmount > WAITING_BYTES_MAX) socket.terminate()
      else socket.send(text)
    })
  }

  close(): void {
    for (const socket of this.clients.values()) socket.terminate()
    this.server.close().closeAllConnections()
  }

  /** A site could point its own name at this machine, and would then be allowed to read the id. */
  private admits({ socket, headers }: IncomingMessage): boolean {
    return this.node !== null && this.admitted.has(socket) && isLocalHost(headers.host)
  }

  private describe(request: IncomingMessage, response: ServerResponse): void {
    if (!this.admits(request)) return void response.writeHead(403).end()
    // Behind a tunnel, the debugger knows this port by another number.
    const address = `${request.headers.host}/${this.id}`
    const target = {
      description: 'node.js instance',
      devtoolsFrontendUrl: `devtools://devtools/bundled/js_app.html?experiments=true&v8only=true&ws=${address}`,
      id: this.id,
      title: this.title,
      type: 'node',
      url: 'file://',
      webSocketDebuggerUrl: `ws://${address}`,
    }
    const documents: Record<string, unknown> = {
      '/json': [target],
      '/json/list': [target],
      '/json/version': { Browser: `node.js/${process.version}`, 'Protocol-Version': '1.1' },
    }
    const document = documents[request.url!.replace(/\/?(?:\?.*)?$/, '')]
    response.statusCode = document === undefined ? 404 : 200
    response.setHeader('content-type', 'application/json; charset=UTF-8').end(JSON.stringify(document))
  }

  private attach(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const { node } = this
    socket.on('error', () => socket.destroy())
    if (node === null || !this.admits(request) || request.url !== `/${this.id}`)
      return void socket.end('HTTP/1.1 403 Forbidden\r\nconnection: close\r\n\r\n', () => socket.destroy())
    this.upgrades.handleUpgrade(request, socket, head, peer => {
      const client = ++this.lastClient
      this.clients.set(client, peer)
      peer.on('error', () => peer.terminate())
      peer.on('close', () => {
        this.clients.delete(client)
        sendLine(node, client, '')
      })
      // JSON has line breaks only between its values.
      peer.on('message', data => sendLine(node, client, `${String(data).replace(/[\r\n]/g, ' ')} `))
    })
  }
}
