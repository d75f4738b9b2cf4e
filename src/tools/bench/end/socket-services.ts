/** The services of `services.ts` and `work-data.ts` on `net.Socket`, for measurements without a C peer. */
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { Digest } from './pattern.ts'
import { type NetModule, PORT_DIGEST, PORT_DISCARD, PORT_ECHO, PORT_SINK, PORT_SOURCE } from './services.ts'
import { FILE_BYTES, isExpected, ONE, WORK_CHUNK_BYTES, workData, ZERO } from './work-data.ts'

export async function serveSockets(net: NetModule): Promise<void> {
  const listen = (port: number, serve: (socket: Socket) => void): Promise<unknown> => {
    const server = net.createServer({ noDelay: true, allowHalfOpen: port === PORT_DIGEST }, socket => {
      socket.on('error', () => socket.destroy())
      serve(socket)
    })
    return once(server.listen(port), 'listening')
  }
  await listen(PORT_DISCARD, socket => socket.resume())
  await listen(PORT_ECHO, socket => socket.pipe(socket))
  await listen(PORT_DIGEST, serveDigest)
  await listen(PORT_SOURCE, serveSource)
  await listen(PORT_SINK, serveSink)
}

function serveDigest(socket: Socket): void {
  const digest = new Digest()
  socket.on('data', (chunk: Buffer) => digest.add(chunk, 0, chunk.length))
  socket.on('end', () => socket.end(digest.text()))
}

/** A workload asks for only a few chunks at a time, which bounds the socket's queue. */
function serveSource(socket: Socket): void {
  let at = 0
  socket.on('data', (requests: Buffer) => {
    for (let left = requests.length; left > 0; left--) {
      socket.write(workData().subarray(at, at + WORK_CHUNK_BYTES))
      at = (at + WORK_CHUNK_BYTES) % FILE_BYTES
    }
  })
}

function serveSink(socket: Socket): void {
  let offset = 0
  let replies = 0
  let isRight = true
  socket.on('data', (chunk: Buffer) => {
    isRight &&= isExpected(chunk, 0, chunk.length, offset)
    offset += chunk.length
    for (; replies < Math.floor(offset / WORK_CHUNK_BYTES); replies++) socket.write(isRight ? ZERO : ONE)
  })
}
