/**
 * Ports for tests that must know a number before its server starts, or that need a port without a server.
 *
 * Listening on port 0 and closing again is not safe: the kernel or our stack may give that number to the next socket of
 * any test. These ports lie below the ephemeral ones, and each belongs to one process until that process ends.
 */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer, type Server } from 'node:net'

/** Range of the ports. It ends below Kubernetes's node ports, and the ephemeral ports of Linux, macOS and Putnext. */
export const TEST_PORTS = { first: 21_000, last: 28_999 }
/** Number of ports that a process reserves at once. It listens on the first of them, as a lock. */
export const BLOCK_PORTS = 20
const BLOCKS = (TEST_PORTS.last + 1 - TEST_PORTS.first) / BLOCK_PORTS
const LOOPBACK = '127.0.0.1'

function falseIfInUse(error: NodeJS.ErrnoException): false {
  if (error.code === 'EADDRINUSE') return false
  throw error
}

/** @returns null if the port is in use */
async function listenOn(port: number): Promise<Server | null> {
  const server = createServer(socket => socket.destroy()).listen(port, LOOPBACK)
  return (await once(server, 'listening').catch(falseIfInUse)) ? server : null
}

/** Another program of the machine may use the port, or a server that an earlier test has left behind. */
async function isUnused(port: number): Promise<boolean> {
  const server = await listenOn(port)
  if (server === null) return false
  await once(server.close(), 'close')
  const socket = createSocket('udp4').bind(port, LOOPBACK)
  const isBound = await once(socket, 'listening').catch(falseIfInUse)
  await once(socket.close(), 'close')
  return isBound !== false
}

/** Yields ports that no other such generator yields, in this process or in another. */
export async function* allotPorts(): AsyncGenerator<number, void> {
  // Processes begin at different blocks, so that a port rarely has connections of its last owner in TIME-WAIT.
  for (let i = 0; i < BLOCKS; i++) {
    const first = TEST_PORTS.first + ((process.pid + i) % BLOCKS) * BLOCK_PORTS
    const lock = await listenOn(first)
    if (lock === null) continue
    lock.unref()
    for (let port = first + 1; port < first + BLOCK_PORTS; port++) if (await isUnused(port)) yield port
  }
}

const ports = allotPorts()

/** @returns a port for TCP and UDP that no other test gets */
export async function freePort(): Promise<number> {
  const next = await ports.next()
  if (next.done) throw new Error(`all ports from ${TEST_PORTS.first} to ${TEST_PORTS.last} are taken`)
  return next.value
}
