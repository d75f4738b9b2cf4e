/** Ends of HTTP/2 connections without I/O, and the frames that tests send to them. */
import { Http2Connection } from '../../src/distributed/http2/connection.ts'
import { encodeHeaders } from '../../src/distributed/http2/header-encoder.ts'
import type { HeaderField } from '../../src/distributed/http2/header-table.ts'
import * as h2 from '../../src/distributed/http2/protocol.ts'
import type { Http2Stream } from '../../src/distributed/http2/stream.ts'

export const REQUEST_FIELDS: readonly HeaderField[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/a'],
]
export const REQUEST = encodeHeaders(REQUEST_FIELDS)
export const ANSWER = encodeHeaders([[':status', '200']])
export const TRAILERS = encodeHeaders([['grpc-status', '0']])

export type FrameParts = readonly [type: number, flags: number, stream: number, payload: Uint8Array]

interface End {
  readonly http2: Http2Connection
  readonly streams: { readonly stream: Http2Stream; readonly fields: readonly HeaderField[] }[]
  ended: string | null
}

export function end(role: 'server' | 'client', onStream?: (stream: Http2Stream) => void): End {
  const made: End = {
    streams: [],
    ended: null,
    http2: new Http2Connection(role, {
      onStream: (stream, fields) => {
        made.streams.push({ stream, fields })
        onStream?.(stream)
      },
      onOutput: () => {},
      onEnd: reason => {
        made.ended = reason
      },
    }),
  }
  return made
}

/** A server that a client has greeted, and what it answers to frames. */
export function greeted(onStream?: (stream: Http2Stream) => void) {
  const server = end('server', onStream)
  const say = (...frames: (Buffer | FrameParts)[]): void => {
    for (const frame of frames) server.http2.receive(Buffer.isBuffer(frame) ? frame : frameOf(...frame))
  }
  say(h2.PREFACE, [h2.SETTINGS, 0, 0, Buffer.alloc(0)])
  server.http2.sent(server.http2.output.size)
  return { ...server, server, say, answers: () => framesIn(server.http2) }
}

export function frameOf(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(9)
  head.writeUIntBE(payload.length, 0, 3)
  head[3] = type
  head[4] = flags
  head.writeUInt32BE(stream, 5)
  return Buffer.concat([head, payload])
}

export function framesIn({
  output,
}: Http2Connection): { type: number; flags: number; stream: number; payload: Buffer }[] {
  const bytes = Buffer.from(output.peek())
  const frames = []
  for (let at = 0; at < bytes.length;) {
    const end = at + 9 + bytes.readUIntBE(at, 3)
    frames.push({
      type: bytes[at + 3]!,
      flags: bytes[at + 4]!,
      stream: bytes.readUInt32BE(at + 5),
      payload: bytes.subarray(at + 9, end),
    })
    at = end
  }
  output.sent(bytes.length)
  return frames
}

export const uint32 = (value: number): Buffer => {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}
