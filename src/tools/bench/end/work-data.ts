/**
 * The data of the workloads, and their other end on a wire; on a device that is `copy-work serve`.
 * Each connection carries one file again and again, in chunks. The source sends a chunk for each byte that it reads.
 * The sink compares every byte with the file, and answers each chunk with 0, or with 1 after a difference.
 */
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { patternBytes } from './pattern.ts'

export const FILE_BYTES = 4 * 1024 * 1024
export const WORK_CHUNK_BYTES = 128 * 1024
/** A record's header: the length of its body, and the low half of the body's offset, 16 bits each. */
export const HEADER_BYTES = 4
const BODY_BYTES_MAX = 1_024
export const ZERO = Uint8Array.of(0)
export const ONE = Uint8Array.of(1)

let data: Buffer | undefined

/** The file's content: records with random bodies of about 500 bytes. */
export function workData(): Buffer {
  if (data !== undefined) return data
  data = Buffer.from(patternBytes(FILE_BYTES).buffer)
  for (let body = HEADER_BYTES; body < FILE_BYTES;) {
    const left = FILE_BYTES - body
    const length = left < 2 * BODY_BYTES_MAX ? left : data.readUInt16BE(body) % BODY_BYTES_MAX
    data.writeInt32BE((length << 16) | (body & 0xffff), body - HEADER_BYTES)
    body += length + HEADER_BYTES
  }
  return data
}

/** Checks that the bytes from `start` to `end` are those that belong at `offset` of a connection. */
export function isExpected(bytes: Uint8Array, start: number, end: number, offset: number): boolean {
  const at = offset % FILE_BYTES
  const wrap = Math.min(end, start + FILE_BYTES - at)
  if (workData().compare(bytes, start, wrap, at, at + wrap - start) !== 0) return false
  return wrap === end || workData().compare(bytes, wrap, end, 0, end - wrap) === 0
}

export function serveSource(connection: TcpConnection): void {
  let wanted = 0
  const pump = (): void => {
    for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) {
      wanted += messageBytes(mp) * WORK_CHUNK_BYTES
      freemsg(mp)
    }
    while (connection.bytesWritten < wanted) {
      const at = connection.bytesWritten % FILE_BYTES
      if (!connection.sendOwned(workData().subarray(at, at + WORK_CHUNK_BYTES), () => {})) return
    }
  }
  connection.onReadable = pump
  connection.onWritable = pump
}

export function serveSink(connection: TcpConnection): void {
  let offset = 0
  let isRight = true
  const pump = (): void => {
    for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) {
      for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
        isRight &&= isExpected(bp.dblk.bytes, bp.rptr, bp.wptr, offset)
        offset += bp.wptr - bp.rptr
      }
      freemsg(mp)
    }
    while (connection.bytesWritten < Math.floor(offset / WORK_CHUNK_BYTES))
      if (connection.write(isRight ? ZERO : ONE) === 0) return
  }
  connection.onReadable = pump
  connection.onWritable = pump
}
