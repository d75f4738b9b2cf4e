/** Resets a TCP socket of Node or of a stack, in any state. A stream that knows no reset is destroyed. */

interface Resettable {
  readonly destroyed: boolean
  readonly connecting?: boolean
  readonly writableEnded: boolean
  readonly writableFinished: boolean
  readonly writableLength: number
  destroy(): unknown
  resetAndDestroy?(reason?: Error): unknown
}

/**
 * Uses `destroy` while a shutdown is pending, which begins when all data is written: libuv then refuses a reset
 * (EINVAL), and Node neither closes the socket nor emits an event. The kernel answers any later data with a reset.
 * @param reason - for a stream that can pass it on
 */
export function resetSocket(socket: Resettable, reason?: Error): void {
  const isShuttingDown = socket.writableEnded && !socket.writableFinished && socket.writableLength === 0
  if (socket.destroyed || socket.connecting || isShuttingDown || !socket.resetAndDestroy) socket.destroy()
  else socket.resetAndDestroy(reason)
}
