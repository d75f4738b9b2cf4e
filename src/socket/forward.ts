/** Passes a connection of the host on to a port of a stack. */
import type { Socket } from 'node:net'
import { pipeline } from 'node:stream/promises'
import { resetSocket } from '../base/reset-socket.ts'
import type { SocketHost } from './host.ts'
import { connect } from './net.ts'

/** A client that cannot be served gets a reset. */
export function forwardSocket(socket: Socket, stack: SocketHost, host: string, port: number): void {
  const there = connect(stack, { host, port, allowHalfOpen: true, noDelay: true })
  there.on('error', () => resetSocket(socket))
  void Promise.allSettled([pipeline(socket, there), pipeline(there, socket)])
}
