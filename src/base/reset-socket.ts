/** Resets a Node TCP socket, in any state. */

interface NodeSocket {
  readonly writableEnded: boolean
  readonly writableFinished: boolean
  destroy(): unknown
  resetAndDestroy(): unknown
}

/**
 * While a socket's shutdown is pending, libuv refuses a reset (EINVAL), and Node then neither closes the socket nor
 * emits an event. `destroy` does both, and the kernel answers any later data from the peer with a reset.
 */
export function resetSocket(socket: NodeSocket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy()
  else socket.resetAndDestroy()
}
