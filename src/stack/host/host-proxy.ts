/**
 * What a Node.js program in a closed network may still ask of the machine: a connection to its loopback interface, and
 * the addresses of a name. `putnext run` or a job's node answers on a Unix socket. A request and its answer are one
 * line of JSON each.
 */
import { Socket } from 'node:net'
import { isLoopback, isUnspecified, parseAddress } from '../base/address/address.ts'
import type { TcpEnd } from './proc-tcp.ts'

export type HostProxyRequest =
  | { readonly kind: 'connect'; readonly to: TcpEnd }
  | { readonly kind: 'lookup'; readonly name: string; readonly family: number; readonly hints: number }

export interface HostProxyReply {
  /** libuv's error number, if the request failed. */
  readonly errno?: number
  readonly local?: TcpEnd
  readonly addresses?: readonly string[]
}

const LINE_BYTES_MAX = 65_536

/** The proxy's socket; undefined if the program is in the machine's network, or in a lab's. */
export const hostProxyPath = (): string | undefined => process.env['PUTNEXT_HOST_DOOR'] || undefined

export function isThisHost(text: string): boolean {
  const address = parseAddress(text)
  return address !== null && (isLoopback(address) || isUnspecified(address))
}

/** Leaves the bytes behind the line in the socket. */
export function readLine<T>(socket: Socket): Promise<T> {
  return new Promise<string>((resolve, reject) => {
    let bytes = Buffer.alloc(0)
    const fail = (): void => reject(new Error('the connection ended before a whole line'))
    const read = (): void => {
      bytes = Buffer.concat([bytes, socket.read() ?? Buffer.alloc(0)])
      const end = bytes.indexOf('\n')
      if (end < 0) return void (bytes.length > LINE_BYTES_MAX && socket.destroy())
      socket.off('readable', read).off('end', fail).off('close', fail)
      socket.unshift(bytes.subarray(end + 1))
      resolve(bytes.toString('utf8', 0, end))
    }
    socket.on('readable', read).on('end', fail).on('close', fail).on('error', reject)
  }).then(JSON.parse)
}

export function queryHostProxy(
  socket: Socket,
  path: string,
  request: HostProxyRequest,
): Promise<HostProxyReply> {
  socket.connect(path).write(`${JSON.stringify(request)}\n`)
  return readLine(socket)
}

/** Makes a socket to the proxy stand for the TCP connection behind it. A reset becomes a plain close. */
export function asTcp(socket: Socket, local: TcpEnd): Socket {
  return Object.defineProperties(socket, {
    localAddress: { value: local.address },
    localPort: { value: local.port },
    resetAndDestroy: { value: Socket.prototype.destroy },
  })
}
