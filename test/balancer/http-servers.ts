/** Small servers and clients of HTTP/1 for virtual time, where `node:http` cannot run. */
import type { Node } from '../../src/entry/node.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { VIRTUAL } from './farm-world.ts'

export const WEB = 80
const PIECE = 64 * 1024

/** All that waits, as text of one character a byte. */
export function textOf(connection: TcpConnection): string {
  const bytes = Buffer.alloc(PIECE)
  let text = ''
  for (let size = connection.fill(bytes, 0, PIECE); size > 0; size = connection.fill(bytes, 0, PIECE))
    text += bytes.toString('latin1', 0, size)
  return text
}

/** Writes all of it, as fast as the peer reads. */
export function writeAll(connection: TcpConnection, text: string, then: () => void = () => {}): void {
  let rest = Buffer.from(text, 'latin1')
  const go = (): void => {
    if (connection.closeReason !== null) return
    rest = rest.subarray(connection.write(rest))
    if (rest.length > 0) return
    connection.onWritable = null
    then()
  }
  connection.onWritable = go
  go()
}

/** What a server does with a request: its head, and the bytes that came behind it. `null` keeps the client waiting. */
type Handler = (head: string, body: string, connection: TcpConnection) => string | null

export class WebServer {
  readonly heads: string[] = []
  connections = 0

  constructor(node: Node, handler: Handler, port = WEB) {
    const listener = TcpListener.open(node.runtime, { port })
    listener.onConnection = () => {
      for (let one = listener.accept(); one !== null; one = listener.accept()) this.serve(one, handler)
    }
  }

  private serve(connection: TcpConnection, handler: Handler): void {
    let text = ''
    this.connections++
    connection.onEnd = () => connection.close()
    connection.onClosed = () => connection.close()
    connection.onReadable = () => {
      text += textOf(connection)
      for (;;) {
        const end = text.indexOf('\r\n\r\n')
        if (end < 0) return
        const head = text.slice(0, end + 2)
        const length = Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0)
        const chunked = /^transfer-encoding: chunked/im.test(head)
        const bodyEnd = chunked ? text.indexOf('0\r\n\r\n', end) + 5 : end + 4 + length
        if (bodyEnd < end + 4 || text.length < bodyEnd) return
        const body = text.slice(end + 4, bodyEnd)
        text = text.slice(bodyEnd)
        this.heads.push(head)
        const answer = handler(head, body, connection)
        if (answer !== null) writeAll(connection, answer)
      }
    }
  }
}

export const ok = (body: string, fields = ''): string =>
  `HTTP/1.1 200 OK\r\n${fields}content-length: ${body.length}\r\n\r\n${body}`

/** One connection to the farm. */
export class WebClient {
  text = ''
  /** Null while it is open. */
  end: string | null = null
  readonly connection: TcpConnection

  constructor(node: Node, port = WEB, address = VIRTUAL) {
    this.connection = TcpConnection.connect(node.runtime, { address, port })
    this.connection.onReadable = () => {
      this.text += textOf(this.connection)
    }
    this.connection.onEnd = () => {
      this.end = 'end'
      this.connection.close()
    }
    this.connection.onClosed = (reason, error) => {
      this.end = error?.code ?? reason
    }
  }

  say(text: string): void {
    writeAll(this.connection, text)
  }

  get(path: string, more = ''): void {
    this.say(`GET ${path} HTTP/1.1\r\nhost: farm\r\n${more}\r\n`)
  }

  /** What came since it was last asked. */
  take(): string {
    const { text } = this
    this.text = ''
    return text
  }
}
