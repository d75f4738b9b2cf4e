/** Resets a Node TCP socket, in any state. */

interface NodeSocket {
  readonly writableEnded: boolean
  readonly writableFinished: boolean
  destroy(): unknown
  resetAndDestroy(): unknown
}

/**
 * Uses `destroy` while a shutdown is pending: libuv then refuses a reset (EINVAL), and Node neither closes the socket
 * nor emits an event.
 * `destroy` does both, and the kernel answers any later data from the peer with a reset.
 */
export function resetSocket(socket: NodeSocket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy()
  else socket.resetAndDestroy()
}
