/** A node's TCP as other components use it: node:net-style sockets that fail with the stack's own errors. */

import { isIP } from 'node:net'
import { ERROR_CODES, StackError } from '../../stack/base/errors.ts'
import { listenDriver } from '../../stack/socket/listen-driver.ts'
import { connect, createServer, type Socket } from '../../stack/socket/net/net.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { ListenOptions, StreamListener } from '../services/declaration.ts'
import type { StreamOptions } from './network.ts'
import { hostPortInUse } from './port-in-use.ts'

/** Socket buffer size in each direction, in bytes. Also the amount copied at once. */
const HIGH_WATER_BYTES = 256 * 1024

function checkAddress(address: string | undefined): void {
  if (address !== undefined && isIP(address) === 0)
    throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(address)} is not an IP address`)
}

/** @throws StackError see `Network.openStream` */
export function openStreamSocket(
  runtime: Runtime,
  options: StreamOptions,
  signal?: AbortSignal,
): Promise<Socket> {
  const { address, port, localAddress, localPort, transport, isTrusted = false } = options
  checkAddress(address)
  checkAddress(localAddress)
  return new Promise((resolve, reject) => {
    const socket = connect(
      { runtime, transport, service: isTrusted ? 'control' : null },
      {
        host: address,
        serverName: options.serverName,
        port,
        allowHalfOpen: true,
        highWaterMark: HIGH_WATER_BYTES,
        ...(localAddress === undefined ? {} : { localAddress }),
        ...(localPort === undefined || localPort === 0 ? {} : { localPort }),
      },
    )
    const abort = (): void => {
      socket.destroy(new StackError('ERR_TIMED_OUT', `connecting to ${address} port ${port} was given up`))
    }
    const settle = (act: () => void): void => {
      signal?.removeEventListener('abort', abort)
      socket.off('error', onError)
      act()
    }
    const onError = (error: Error): void => settle(() => reject(socketError(error, address, port)))
    socket.on('error', onError)
    socket.on('connect', () => {
      if (isTrusted) explainFailures(socket)
      settle(() => resolve(socket))
    })
    signal?.addEventListener('abort', abort, { once: true })
    if (signal?.aborted === true) abort()
  })
}

/** TLS may fail after the connection was made. Its reason then replaces a message such as "read EACCES". */
function explainFailures(socket: Socket): void {
  const tcp = socket._handle?.tcp
  socket.on('error', error => {
    if (tcp?.error) error.message = [tcp.error.message, tcp.error.hint].filter(Boolean).join('; ')
  })
}

/** Converts a socket's error to the form in which the control port reports errors. */
export function asStackError(error: NodeJS.ErrnoException): StackError {
  if (error instanceof StackError) return error
  const code = Object.entries(ERROR_CODES).find(([, errno]) => errno === error.code)?.[0] ?? 'ERR_HOST'
  return new StackError(code as StackError['code'], error.message, { cause: error })
}

function socketError(error: Error, address: string, port: number): StackError {
  // Prefer the stack's error if it has a hint: it is more useful than the socket's.
  if (error.cause instanceof StackError && error.cause.hint !== undefined) return error.cause
  const found = asStackError(error)
  if (found.code !== 'ERR_CONN_REFUSED') return found
  return new StackError('ERR_CONN_REFUSED', `nothing listens on ${address} port ${port}`, { cause: error })
}

function listenError(cause: Error, port: number, address: string | undefined, isHosts: boolean): StackError {
  const { code, message } = asStackError(cause)
  if (code === 'ERR_ADDR_IN_USE') {
    if (isHosts) return hostPortInUse(cause, 'tcp', port)
    const hint = 'choose another port; "putnext plumb NODE --all" shows the listeners'
    return new StackError(code, `TCP port ${port} is in use on this node`, { cause, hint })
  }
  if (code !== 'ERR_ADDR_NOT_AVAILABLE') return new StackError(code, message, { cause })
  const hint = '"putnext plumb NODE" shows its addresses; without one it listens on all of them'
  return new StackError(code, `${address} is not an address of this node`, { cause, hint })
}

/** @throws StackError see `Network.listenStreams` */
export function listenForStreams(
  runtime: Runtime,
  { port, address, service }: ListenOptions,
  onClosed: () => void,
): Promise<StreamListener> {
  checkAddress(address)
  return new Promise((resolve, reject) => {
    const server = createServer(
      { runtime, service: service ?? null },
      { allowHalfOpen: true, highWaterMark: HIGH_WATER_BYTES },
    )
    const isHosts =
      listenDriver(runtime, 'tcp', { port, ...(address === undefined ? {} : { address }) }) !== null
    const onError = (error: Error): void => reject(listenError(error, port, address, isHosts))
    server.once('error', onError)
    server.listen({ port, ...(address === undefined ? {} : { host: address }) }, () => {
      server.off('error', onError)
      const own = server.address()!
      const listener: StreamListener = {
        address: own.address,
        port: own.port,
        onConnection: null,
        close: () => {
          server.close()
          onClosed()
        },
      }
      server.on('connection', (socket: Socket) => {
        if (listener.onConnection === null) socket.resetAndDestroy()
        else listener.onConnection(socket)
      })
      resolve(listener)
    })
  })
}
