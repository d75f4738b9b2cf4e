// Two calls of RFC 1813. Each returns its status.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'

const words = (...all) => Buffer.from(Uint32Array.from(all).buffer).swap32()
let handle

async function call(host, program, procedure, ...rest) {
  const socket = createSocket('udp4')
  socket.send(
    [words(procedure, 0, 2, program, 3, procedure, 1, 20, 0, 0, 0, 0, 0, 0, 0), ...rest],
    2049,
    host,
  )
  return (await once(socket, 'message'))[0].subarray(24)
}

export async function mount(host, path) {
  const reply = await call(host, 100_005, 1, words(path.length), path, Buffer.alloc(-path.length & 3))
  handle = reply.subarray(4, 8 + ((reply.readUInt32BE(4) + 3) & ~3))
  return reply.readUInt32BE()
}

export const stat = async host => (await call(host, 100_003, 18, handle)).readUInt32BE()
