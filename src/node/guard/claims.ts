/**
 * How a node that starts gets a device or an address back from the guard of a dead one. Each has two abstract Unix sockets
 * in the device's network namespace: the node alone holds the first, so it shows whether the node lives; its guard also
 * holds the second, and ends when a node connects to it. No file is left behind, whichever way they end.
 */
import { constants } from 'node:os'
import type { Shim } from '../../host/shim.ts'

/** Longest wait for a guard to end, in ms. It needs a second at most, unless the machine is busy. */
const WAIT_MS = 10_000
const PAUSE_MS = 2

export interface Claim {
  /** The socket for the guard. */
  readonly listener: number
  release(): void
}

/**
 * Ends the guard that has `name`, and blocks until it is gone.
 * @returns null if a living node has the name, or it cannot be had for another reason; opening the device reports those
 */
export function claim(shim: Shim, namespace: string, name: string): Claim | null {
  const living = shim.abstractListen(namespace, `putnext/node/${name}`)
  if (living < 0) return null
  const listener = takeFromGuard(shim, namespace, `putnext/guard/${name}`)
  if (listener < 0) {
    shim.fdClose(living)
    return null
  }
  const release = (): void => {
    shim.fdClose(listener)
    shim.fdClose(living)
  }
  return { listener, release }
}

/** @returns the socket, or -errno */
function takeFromGuard(shim: Shim, namespace: string, name: string): number {
  const taken = -constants.errno.EADDRINUSE
  let fd = shim.abstractListen(namespace, name)
  if (fd !== taken) return fd
  const request = shim.abstractConnect(namespace, name)
  if (request >= 0) shim.fdClose(request)
  const never = new Int32Array(new SharedArrayBuffer(4))
  for (const end = shim.now() + WAIT_MS * 1_000; fd === taken && shim.now() < end; ) {
    Atomics.wait(never, 0, 0, PAUSE_MS)
    fd = shim.abstractListen(namespace, name)
  }
  return fd
}
