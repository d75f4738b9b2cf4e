/** A minimal remote call over `node:net`: echoes frames made of a length, a number and a payload. */
import { connect, createServer, type Socket } from 'node:net'
import type { Calls } from '../../../tools/bench/harness/loads.ts'

/** Frame size in bytes. Equals an ONC RPC null call with its record mark. */
const FRAME_BYTES = 44
const LENGTH_BYTES = 4

/** Splits incoming data into frames and buffers an incomplete one. */
class FrameReader {
  private rest: Buffer = Buffer.alloc(0)

  /** @returns the complete frames, concatenated */
  take(chunk: Buffer): Buffer {
    const all = this.rest.length === 0 ? chunk : Buffer.concat([this.rest, chunk])
    let at = 0
    while (at + LENGTH_BYTES <= all.length) {
      const end = at + LENGTH_BYTES + all.readUInt32BE(at)
      if (end > all.length) break
      at = end
    }
    this.rest = all.subarray(at)
    return all.subarray(0, at)
  }
}

export function serveFrames(address: string, port: number): Promise<void> {
  const server = createServer({ noDelay: true }, socket => {
    const reader = new FrameReader()
    socket.on('error', () => socket.destroy())
    socket.on('data', (chunk: Buffer) => {
      const frames = reader.take(chunk)
      if (frames.length > 0) socket.write(frames)
    })
  })
  return new Promise(resolve => server.listen(port, address, () => resolve()))
}

export async function callFrames(address: string, port: number): Promise<Calls> {
  const socket = await new Promise<Socket>((resolve, reject) => {
    const one = connect({ host: address, port, noDelay: true }, () => resolve(one))
    one.on('error', reject)
  })
  const waiting = new Map<number, () => void>()
  const reader = new FrameReader()
  socket.on('data', (chunk: Buffer) => {
    const frames = reader.take(chunk)
    for (let at = 0; at < frames.length; at += FRAME_BYTES) {
      const id = frames.readUInt32BE(at + LENGTH_BYTES)
      const resolve = waiting.get(id)!
      waiting.delete(id)
      resolve()
    }
  })
  // Batch calls made together into one write.
  let [pending, isDue, next] = [[] as Buffer[], false, 0]
  const flush = (): void => {
    socket.write(pending.length === 1 ? pending[0]! : Buffer.concat(pending))
    pending = []
    isDue = false
  }
  const call = (): Promise<void> => {
    const frame = Buffer.alloc(FRAME_BYTES)
    frame.writeUInt32BE(FRAME_BYTES - LENGTH_BYTES, 0)
    const id = next++ >>> 0
    frame.writeUInt32BE(id, LENGTH_BYTES)
    pending.push(frame)
    if (!isDue) {
      isDue = true
      process.nextTick(flush)
    }
    return new Promise(resolve => waiting.set(id, resolve))
  }
  return { call, end: () => socket.destroy() }
}
