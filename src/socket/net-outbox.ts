/**
 * A program's writes on their way into the stack: copied once, since the program may change the data as soon as the
 * write completes, and gathered into large blocks, however small the pieces of one `_writev` are.
 */
import { allocb, freemsg } from '../streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { copyBytes, writeText } from '../streams/mblk/copy.ts'
import type { Mblk, UniqueMblk } from '../streams/mblk/mblk.ts'
import { canputnext } from '../streams/queue.ts'
import type { TcpConnection } from './tcp-endpoint.ts'

/** Payload of one block: a super-segment. */
const BLOCK_BYTES = 64 * 1024

/** Payload of a block for one packet. */
const SMALL_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES

/** The most that a character of a string becomes. */
const UTF8_BYTES_MAX = 3

/** One chunk as a Node Writable hands it over. */
export interface Piece {
  readonly chunk: Uint8Array | string
  readonly encoding: BufferEncoding
}

/** How text is encoded in place; null for an encoding that is not. */
function placedAs(encoding: BufferEncoding): 'latin1' | 'utf8' | null {
  if (encoding === 'latin1' || encoding === 'binary') return 'latin1'
  return encoding === 'utf8' || encoding === 'utf-8' ? 'utf8' : null
}

/** The memory of the arena that was written to last, for text. */
let text: Buffer = Buffer.alloc(0)
function textOf({ bytes }: Arena): Buffer {
  if (text.buffer !== bytes.buffer || text.byteOffset !== bytes.byteOffset)
    text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return text
}

/** All of it was taken; the connection is full; no block of memory is left. */
export type SendState = 'done' | 'full' | 'no-memory'

export class Outbox {
  private readonly connection: TcpConnection
  private readonly arena: Arena
  private chunks: readonly Uint8Array[] = []
  private index = 0
  private offset = 0
  /** Bytes of `chunks` that are in no block yet. */
  private left = 0
  /** Made, and refused so far. */
  private block: Mblk | null = null
  private blockBytes = 0

  constructor(connection: TcpConnection) {
    this.connection = connection
    this.arena = connection.stream.runtime.arena
  }

  /** Bytes that are still to be taken. */
  get waitingBytes(): number {
    return this.left + this.blockBytes
  }

  /** @param chunks - not to be changed before it is done. The box must be empty. */
  put(chunks: readonly Uint8Array[], bytes: number): void {
    this.chunks = chunks
    this.index = 0
    this.offset = 0
    this.left = bytes
  }

  /**
   * As {@link put}, for pieces that fit one small block: strings are encoded there, with no memory of their own.
   * @returns false if they do not fit, or no block is left: nothing was taken
   */
  putShort(pieces: readonly Piece[]): boolean {
    let most = 0
    for (const { chunk, encoding } of pieces) {
      if (typeof chunk !== 'string') most += chunk.length
      else if (placedAs(encoding) === null) return false
      else most += UTF8_BYTES_MAX * chunk.length
      if (most > SMALL_BYTES) return false
    }
    const mp = most === 0 ? null : blockFor(this.arena, most)
    if (mp === null) return false
    const { arena } = this
    const { bytes } = mp.dblk
    for (const { chunk, encoding } of pieces) {
      const { length } = chunk
      if (length === 0) continue
      if (typeof chunk === 'string') {
        const room = UTF8_BYTES_MAX * length
        mp.wptr += writeText(arena, 'edge', textOf(arena), mp.wptr, chunk, placedAs(encoding)!, room)
      } else {
        copyBytes(arena, 'edge', bytes, mp.wptr, chunk, 0, length)
        mp.wptr += length
      }
    }
    this.block = mp
    this.blockBytes = mp.wptr - mp.rptr
    return true
  }

  /** Sends on. @throws StackError if the connection is over or was shut down */
  send(): SendState {
    for (;;) {
      if (this.block === null) {
        if (this.left === 0) {
          this.chunks = []
          return 'done'
        }
        // Many that wait for their peers would hold a large block each.
        if (!canputnext(this.connection.stream.top.other)) return 'full'
        this.block = this.fill()
        if (this.block === null) return 'no-memory'
      }
      const { block } = this
      // It is the connection's whatever happens, unless the answer is false.
      this.block = null
      if (!this.connection.putmsg(block)) {
        this.block = block
        return 'full'
      }
      this.blockBytes = 0
    }
  }

  /** The next block with as much as fits; a small one where large ones have run out. */
  private fill(): Mblk | null {
    const { arena } = this
    let size = Math.min(this.left, BLOCK_BYTES)
    let mp = blockFor(arena, size)
    if (mp === null && size > SMALL_BYTES) {
      size = SMALL_BYTES
      mp = blockFor(arena, size)
    }
    if (mp === null) return null
    const { bytes } = mp.dblk
    const end = mp.wptr + size
    while (mp.wptr < end) {
      const chunk = this.chunks[this.index]!
      const part = Math.min(end - mp.wptr, chunk.length - this.offset)
      copyBytes(arena, 'edge', bytes, mp.wptr, chunk, this.offset, part)
      mp.wptr += part
      this.offset += part
      if (this.offset < chunk.length) continue
      this.index++
      this.offset = 0
    }
    this.left -= size
    this.blockBytes = size
    return mp
  }

  /** Forgets what was not taken. */
  clear(): void {
    if (this.block !== null) freemsg(this.block)
    this.block = null
    this.chunks = []
    this.left = 0
    this.blockBytes = 0
  }
}

/** The last blocks are not for programs. */
function blockFor(arena: Arena, size: number): UniqueMblk | null {
  return arena.spares(size + HEADROOM_BYTES) ? allocb(arena, size, HEADROOM_BYTES) : null
}
