/** In what versions of Node differ, our sockets are as those of the Node that runs them: its own classes say which they are. */
import net from 'node:net'

const own = net.Socket.prototype as unknown as Record<string, unknown> & {
  _final(this: object, done: () => void): void
}

/** `end()` is done at once on a socket that has no connection and looks for none, instead of waiting for one (Node 22). */
export const endsUnconnected = ((): boolean => {
  let isDone = false
  const idle = { connecting: false, pending: true, _handle: null, once: () => {} }
  own._final.call(idle, () => {
    isDone = true
  })
  return isDone
})()

/**
 * The callback of a pending write gets an error when the socket is destroyed, instead of success; introduced together
 * with `endsUnconnected`.
 */
export const tellsCanceledWrites = endsUnconnected

/**
 * `maxConnections` of 0 admits no connections, instead of all; introduced with the block lists of servers (Node 22).
 */
export const zeroLetsNobodyIn = 'isBlockList' in net.BlockList

/** `setTypeOfService` and `getTypeOfService` (Node 24). */
export const hasTypeOfService = typeof own['setTypeOfService'] === 'function'

/** `setKeepAlive` takes an interval and a count, or an object with all of them (Node 24). */
export const hasKeepAliveOptions = net.Socket.prototype.setKeepAlive.length > 2
