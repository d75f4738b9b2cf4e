import { createSocket } from 'node:dgram'
import { once } from 'node:events'

/** Calls MNT of RFC 1813 with a path of five to eight bytes, and returns the status. */
export async function mount(host, path) {
  const head = Buffer.from(Uint32Array.of(1, 0, 2, 100_005, 3, 1, 0, 0, 0, 0, path.length).buffer).swap32()
  const socket = createSocket('udp4')
  socket.send([head, path.padEnd(8, '\0')], 2049, host)
  const [reply] = await once(socket, 'message')
  return reply.readUInt32BE(24)
}
