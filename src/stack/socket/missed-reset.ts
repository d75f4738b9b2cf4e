/** Finds the resets of a TCP socket that Node does not report. */
import { readSync, writeSync } from 'node:fs'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Socket as StackSocket } from './net/socket.ts'

/** Time between two checks of a half-closed connection, in ms. */
const CHECK_MS = 1_000

/** @returns -1 for a closed socket, and for a stream that is not the kernel's */
const descriptorOf = (socket: Duplex): number =>
  (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1

/** Destroys the socket with the error of a system call, if it has this code. */
function failOn(code: string, socket: Duplex, call: (fd: number) => unknown): void {
  const fd = descriptorOf(socket)
  try {
    if (fd >= 0) call(fd)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === code) socket.destroy(error as Error)
  }
}

/**
 * Calls `ended` if the peer ends its data in order. If the kernel has the last data and a reset at once, libuv reports
 * an orderly end too. One more read finds the error, and the socket is destroyed with it.
 */
export function onOrderlyEnd(socket: Duplex, ended: () => void): void {
  const check = (): void => {
    failOn('ECONNRESET', socket, fd => readSync(fd, new Uint8Array(1)))
    if (socket.errored === null) ended()
  }
  if (socket.readableEnded) check()
  else socket.once('end', check)
}

/** After the peer's FIN, libuv no longer polls an idle socket. An empty write sends nothing, but finds a later reset. */
export function watchHalfClosed(socket: Duplex): void {
  if (!socket.writableEnded) (socket as StackSocket)._handle?.tcp?.watchFailure()
  // On a Unix socket, the write would also fail after an orderly close.
  if (descriptorOf(socket) < 0 || socket.writableEnded || (socket as Socket).localPort === undefined) return
  const timer = setInterval(() => {
    if (!socket.writableEnded) failOn('EPIPE', socket, fd => writeSync(fd, new Uint8Array(0)))
  }, CHECK_MS).unref()
  socket.once('close', () => clearInterval(timer))
}
