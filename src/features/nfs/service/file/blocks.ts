/** Reads files directly into arena blocks, and writes them directly from received blocks. */

import { readv, readvSync } from 'node:fs'
import { delay } from '../../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { fileCalls, type Identity } from '../../../../stack/host/file/calls.ts'
import { allocb, freemsg } from '../../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../../stack/streams/mblk/mblk.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { NfsFailure } from '../failure.ts'
import { Nfsstat3 } from '../protocol/nfs3-types.ts'
import type { ThreadChoice } from '../thread-choice.ts'

/** Bytes of a file in one block: whole pages, which the kernel copies fastest. */
const CHUNK_BYTES = 64 * 1024
/** How long a read waits for a free block, and how often it checks. */
const WAIT_MS = 5_000
const POLL_MS = 1

export interface ReadBytes {
  /** The data; null if no bytes were read. */
  readonly mp: Mblk | null
  readonly length: number
}

/**
 * Reads part of a file into arena blocks.
 * @param count - bytes to read; fewer are read at the end of the file, or if free blocks run out
 * @returns owned blocks
 */
export async function readBlocks(
  runtime: Runtime,
  location: ThreadChoice,
  fd: number,
  offset: number,
  count: number,
): Promise<ReadBytes> {
  if (count === 0) return { mp: null, length: 0 }
  const head = allocate(runtime, count) ?? (await allocateLater(runtime, count))
  let length: number
  try {
    length = await readInto(location, fd, views(head), offset)
  } catch (error) {
    freemsg(head)
    throw error
  }
  return { mp: truncateChain(head, length), length }
}

function readInto(location: ThreadChoice, fd: number, chunks: Uint8Array[], offset: number): Promise<number> {
  return location.call(
    () => readvSync(fd, chunks, offset),
    () =>
      new Promise((resolve, reject) =>
        readv(fd, chunks, offset, (error, bytes) => (error === null ? resolve(bytes) : reject(error))),
      ),
  )
}

/**
 * @returns unfilled blocks for up to `count` bytes, with `wptr` at the end of that space; null if no block can be
 * spared
 */
function allocate({ arena }: Runtime, count: number): Mblk | null {
  let head: Mblk | null = null
  let tail: Mblk | null = null
  for (let left = count; left > 0;) {
    const size = Math.min(left, CHUNK_BYTES)
    const block: Mblk | null = arena.spares(size) ? allocb(arena, size) : null
    if (block === null) return head
    block.wptr += size
    left -= size
    if (tail === null) head = block
    else tail.cont = block
    tail = block
  }
  return head
}

async function allocateLater(runtime: Runtime, count: number): Promise<Mblk> {
  const { clock } = runtime
  const deadline = after(clock.now(), milliseconds(WAIT_MS))
  while (clock.now() < deadline) {
    await delay(runtime, POLL_MS)
    const head = allocate(runtime, count)
    if (head !== null) return head
  }
  throw new NfsFailure(Nfsstat3.NFS3ERR_JUKEBOX)
}

function views(mp: Mblk): Uint8Array[] {
  const chunks: Uint8Array[] = []
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont)
    chunks.push(bp.dblk.bytes.subarray(bp.rptr, bp.wptr))
  return chunks
}

/** @param mp - consumed @returns its first `length` bytes */
function truncateChain(mp: Mblk, length: number): Mblk | null {
  let left = length
  let last: Mblk | null = null
  for (let bp: Mblk | null = mp; bp !== null && left > 0; bp = bp.cont) {
    const size = Math.min(left, bp.wptr - bp.rptr)
    bp.wptr = bp.rptr + size
    left -= size
    last = bp
  }
  const rest = last === null ? mp : last.cont
  if (last !== null) last.cont = null
  if (rest !== null) freemsg(rest)
  return last === null ? null : mp
}

/**
 * @param user - the user whose quota counts, and for whom the kernel clears set-ID bits
 * @param chunks - the bytes to write, in place
 * @returns the number of bytes written: fewer than given if the disk fills up
 * @throws as write(2), if none was written
 */
export async function writeChunks(
  location: ThreadChoice,
  user: Identity,
  fd: number,
  chunks: Uint8Array[],
  offset: number,
): Promise<number> {
  let written = 0
  let rest = chunks
  while (rest.length > 0) {
    let bytes: number
    try {
      bytes = await location.make(fileCalls.write(user, fd, rest, offset + written))
    } catch (error) {
      if (written > 0) return written
      throw error
    }
    if (bytes === 0) break
    written += bytes
    rest = skipBytes(rest, bytes)
  }
  return written
}

function skipBytes(chunks: Uint8Array[], bytes: number): Uint8Array[] {
  let skip = bytes
  let at = 0
  while (at < chunks.length && skip >= chunks[at]!.length) skip -= chunks[at++]!.length
  const rest = chunks.slice(at)
  if (skip > 0) rest[0] = rest[0]!.subarray(skip)
  return rest
}
