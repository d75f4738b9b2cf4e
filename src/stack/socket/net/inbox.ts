/**
 * A connection's received data, as chunks for a program. A program may keep a chunk for ever, so bytes are copied out
 * of the stack's memory, once; all waiting data goes into one chunk, since each chunk costs a Node stream about a
 * microsecond.
 */
import { ownChunk } from '../../memory/chunks.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { readMessage } from '../../streams/mblk/pullup.ts'
import type { TcpConnection } from '../tcp/connection.ts'

/** Messages gathered for the current chunk. Never shortened, or V8 would allocate it anew for each chunk. */
const gathered: (Mblk | null)[] = []

/**
 * Copies the received data into one chunk.
 * @param most - target size in bytes; the chunk may exceed it by one message
 * @returns a buffer that the program owns; null if no data is available
 */
export function takeChunk(connection: TcpConnection, most: number): Buffer | null {
  let size = 0
  let count = 0
  while (size < most) {
    const mp = connection.getmsg()
    if (mp === null) break
    gathered[count++] = mp
    size += messageBytes(mp)
  }
  if (count === 0) return null
  // As in node:net, each chunk has its own memory, which the program may transfer.
  const chunk = ownChunk(size)
  let at = 0
  for (let i = 0; i < count; i++) {
    const mp = gathered[i]!
    gathered[i] = null
    const bytes = messageBytes(mp)
    readMessage(mp, 0, chunk, at, bytes, 'edge')
    freemsg(mp)
    at += bytes
  }
  connection.stream.runtime.watcher?.copied(connection.stream, size)
  return chunk
}

/** As {@link takeChunk}, but never beyond `most`, like a read of libuv. */
export function takeAtMost(connection: TcpConnection, most: number): Buffer | null {
  let size = 0
  for (let mp = connection.stream.topNow.first; mp !== null && size <= most; mp = mp.next)
    size += messageBytes(mp)
  if (size <= most) return takeChunk(connection, most)
  const chunk = ownChunk(most)
  return chunk.subarray(0, connection.fill(chunk, 0, most))
}

const CR = 13
const LF = 10

/** Whether the received data is one head of HTTP/1 in one block, with nothing after its empty line. */
export function isLoneHead(connection: TcpConnection): boolean {
  const mp = connection.stream.topNow.first
  if (mp === null || mp.next !== null || mp.cont !== null) return false
  const { bytes, rptr, wptr } = mp
  // The empty line is CR LF CR LF, so it cannot end within four bytes after a printable one.
  for (let at = rptr + 3; at < wptr; at += bytes[at]! > CR ? 4 : 1)
    if (bytes[at] === LF && bytes[at - 2] === LF) return at === wptr - 1
  return false
}
