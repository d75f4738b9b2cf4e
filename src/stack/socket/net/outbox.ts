/**
 * A program's writes on their way into the stack. Data is copied once, since the program may change it as soon as the
 * write completes. The chunks of one `_writev`, however small, go into large blocks. Lent chunks are not copied.
 */
import { ADOPT_BYTES, adopt, allocb, freemsg, nextBlockBytes } from '../../streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { copyBytes, writeText } from '../../streams/mblk/copy.ts'
import type { Mblk, UniqueMblk } from '../../streams/mblk/mblk.ts'
import { canputnext } from '../../streams/queue.ts'
import type { TcpConnection } from '../tcp/connection.ts'
import { type Loan, loanOf } from './loan.ts'

/** Payload of one block: a super-segment. */
const BLOCK_BYTES = 64 * 1024

/** Payload of a block for one packet. */
const SMALL_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES

/** Maximum UTF-8 bytes per string character. */
const UTF8_BYTES_MAX = 3

const NO_CHUNKS: readonly Uint8Array[] = []

/** One chunk as a Node Writable hands it over. */
export interface WriteChunk {
  readonly chunk: Uint8Array | string
  readonly encoding: BufferEncoding
}

/** Normalizes an encoding in which strings can be written directly into a block; null for other encodings. */
function directEncoding(encoding: BufferEncoding): 'latin1' | 'utf8' | null {
  if (encoding === 'latin1' || encoding === 'binary') return 'latin1'
  return encoding === 'utf8' || encoding === 'utf-8' ? 'utf8' : null
}

/** A Buffer over the most recently used arena, for encoding strings into it. */
let text: Buffer = Buffer.alloc(0)
let textBytes: Uint8Array | null = null
function arenaBuffer({ bytes }: Arena): Buffer {
  if (textBytes !== bytes) text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  textBytes = bytes
  return text
}

/** `done`: everything was accepted. `full`: the connection is full. `no-memory`: no block is left. */
export type SendState = 'done' | 'full' | 'no-memory'

export class Outbox {
  private readonly connection: TcpConnection
  private readonly arena: Arena
  private chunks: readonly Uint8Array[] = NO_CHUNKS
  /** Whether the stack may keep `chunks`. */
  private ownsChunks = false
  private index = 0
  private offset = 0
  /** Bytes of `chunks` not yet copied into a block. */
  private left = 0
  /** A filled block that the connection has not accepted yet. */
  private block: Mblk | null = null
  private blockBytes = 0

  constructor(connection: TcpConnection) {
    this.connection = connection
    this.arena = connection.stream.runtime.arena
  }

  /** Bytes that the connection has not accepted yet. */
  get waitingBytes(): number {
    return this.left + this.blockBytes
  }

  /** @param chunks - must not change until the write is done. The outbox must be empty. */
  put(chunks: readonly Uint8Array[], bytes: number, isGiven = false): void {
    this.ownsChunks = isGiven
    this.chunks = chunks
    this.index = 0
    this.offset = 0
    this.left = bytes
  }

  /**
   * Like {@link put}, for chunks that fit in one small block. Strings are encoded directly into it.
   * @returns false if they do not fit, or no block is left; nothing was written then
   */
  putShort(chunks: readonly WriteChunk[]): boolean {
    let most = 0
    for (let i = 0; i < chunks.length; i++) {
      const { chunk, encoding } = chunks[i]!
      if (typeof chunk !== 'string') most += chunk.length
      else if (directEncoding(encoding) === null) return false
      else most += UTF8_BYTES_MAX * chunk.length
      if (most > SMALL_BYTES) return false
    }
    const mp = most === 0 ? null : blockFor(this.arena, most)
    if (mp === null) return false
    const { arena } = this
    const { bytes } = mp.dblk
    for (let i = 0; i < chunks.length; i++) {
      const { chunk, encoding } = chunks[i]!
      const { length } = chunk
      if (length === 0) continue
      if (typeof chunk === 'string') {
        const room = UTF8_BYTES_MAX * length
        mp.wptr += writeText(
          arena,
          'edge',
          arenaBuffer(arena),
          mp.wptr,
          chunk,
          directEncoding(encoding)!,
          room,
        )
      } else {
        copyBytes(arena, 'edge', bytes, mp.wptr, chunk, 0, length)
        mp.wptr += length
      }
    }
    this.block = mp
    this.blockBytes = mp.wptr - mp.rptr
    this.connection.stream.runtime.watcher?.copied(this.connection.stream, this.blockBytes)
    return true
  }

  /** Sends as much of the pending data as possible. @throws StackError if the connection has ended or was shut down */
  send(): SendState {
    for (;;) {
      if (this.block === null) {
        if (this.left === 0) {
          this.chunks = NO_CHUNKS
          return 'done'
        }
        // Check for room before filling a block, or every blocked connection would hold a large one.
        if (!canputnext(this.connection.stream.topNow.other)) return 'full'
        while (this.chunks[this.index]!.length === 0) this.index++
        const loan = this.offset === 0 ? loanOf(this.chunks[this.index]!) : undefined
        if (loan !== undefined) {
          if (!this.sendLoan(loan)) return 'full'
          continue
        }
        this.block = this.adoptNext() ?? this.fill()
        if (this.block === null) return 'no-memory'
      }
      const { block } = this
      // The connection owns the block, even on a throw, unless `putmsg` returns false.
      this.block = null
      if (!this.connection.putmsg(block)) {
        this.block = block
        return 'full'
      }
      this.blockBytes = 0
    }
  }

  /** Sends the next chunk without copying it. @returns false if there is no room */
  private sendLoan(loan: Loan): boolean {
    const { chunks } = this
    const chunk = chunks[this.index]!
    loan.isSent = this.connection.sendOwned(chunk, loan.release)
    // The program's `onReleased` may have run, and closed the socket.
    if (loan.isSent && this.chunks === chunks) {
      this.index++
      this.left -= chunk.length
    }
    return loan.isSent
  }

  /** Makes the next block from a large given chunk. @returns null if the bytes must be copied */
  private adoptNext(): Mblk | null {
    const { offset } = this
    const chunk = this.chunks[this.index]!
    if (!this.ownsChunks || chunk.length < ADOPT_BYTES) return null
    const rest = chunk.length - offset
    const size = nextBlockBytes(rest)
    const mp = adopt(this.arena, chunk, offset, offset + size)
    if (mp === null) return null
    this.offset = size === rest ? 0 : offset + size
    if (size === rest) this.index++
    this.left -= size
    this.blockBytes = size
    return mp
  }

  /** Bytes for the next block: up to the next chunk that needs no copy. */
  private bytesToCopy(): number {
    const { chunks } = this
    let size = chunks[this.index]!.length - this.offset
    for (let i = this.index + 1; i < chunks.length && size < BLOCK_BYTES; i++) {
      const chunk = chunks[i]!
      if (this.ownsChunks ? chunk.length >= ADOPT_BYTES : loanOf(chunk) !== undefined) break
      size += chunk.length
    }
    return Math.min(size, BLOCK_BYTES)
  }

  /** Fills the next block with as much as fits. Uses a small block if the large ones have run out. */
  private fill(): Mblk | null {
    const { arena } = this
    let size = this.bytesToCopy()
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
    this.connection.stream.runtime.watcher?.copied(this.connection.stream, size)
    return mp
  }

  /** Discards the unsent data. */
  clear(): void {
    if (this.block !== null) freemsg(this.block)
    this.block = null
    this.chunks = NO_CHUNKS
    this.left = 0
    this.blockBytes = 0
  }
}

/** Allocates a block, unless only the stack's reserve is left. */
function blockFor(arena: Arena, size: number): UniqueMblk | null {
  return arena.spares(size + HEADROOM_BYTES) ? allocb(arena, size, HEADROOM_BYTES) : null
}
