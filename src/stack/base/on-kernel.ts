/** Marks Putnext's own calls of `node:net` and `node:dgram`, which stay on the kernel while a thread runs a service `app`. */

let depth = 0

export const isOnKernel = (): boolean => depth > 0

/** @param open - listens, connects or creates a UDP socket before it returns */
export function onKernel<T>(open: () => T): T {
  depth++
  try {
    return open()
  } finally {
    depth--
  }
}
