/** Large opaque data without copying: lent program memory when encoding, a view of the message when decoding. */
import { StackError } from '../../../stack/base/errors.ts'
import { dupmsg, esballoc, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import { allocUninitialized } from '../../base/alloc-uninitialized.ts'

/**
 * The input for encoding an `opaque`: a `Uint8Array` is copied and can be reused at once, an {@link XdrOpaque} is lent.
 */
export type OpaqueSource = Uint8Array | XdrOpaque

/**
 * Opaque bytes that are not copied.
 * A value from {@link XdrOpaque.of} lends the program's memory. Encoding links that memory into the message, so it must
 * not change until `onReleased` is called.
 * A value from a decoder is a view of the received message, and holds the message's blocks. Its owner must call
 * {@link free} as soon as it is done (more than once is harmless; `using` does it too). A decoder that fails frees the
 * views it had made.
 *
 * All incomplete RPC records together may use a quarter of the stack's packet memory. RPC still copies data in these
 * cases:
 * - The encoder copies a value below 1 KiB, because that is cheaper than a separate block. If the blocks of a larger
 *   view are below 1 KiB on average, it copies those below 1 KiB.
 * - When memory is short, small packets of a partly received message are copied out of large blocks, and a client
 *   copies the calls that it may have to send again.
 * - A server copies a waiting call or a cached reply that fills less than a quarter of its blocks.
 */
export class XdrOpaque {
  /** Length in bytes, without padding. */
  readonly length: number
  private readonly memory: Uint8Array | null
  private readonly onReleased: ((bytes: Uint8Array) => void) | null
  private mp: Mblk | null
  private isReleased = false

  private constructor(
    length: number,
    memory: Uint8Array | null,
    onReleased: ((bytes: Uint8Array) => void) | null,
    mp: Mblk | null,
  ) {
    this.length = length
    this.memory = memory
    this.onReleased = onReleased
    this.mp = mp
  }

  /**
   * Wraps the caller's bytes without copying them.
   * @param bytes - lent to each message that the value is encoded into
   * @param onReleased - called once per message, when that message no longer needs the bytes
   */
  static of(bytes: Uint8Array, onReleased: ((bytes: Uint8Array) => void) | null = null): XdrOpaque {
    return new XdrOpaque(bytes.length, bytes, onReleased, null)
  }

  /**
   * Wraps a message without copying it.
   * @param mp - consumed; a chain of exactly `length` bytes, or null for none
   */
  static fromMessage(mp: Mblk | null, length: number): XdrOpaque {
    return new XdrOpaque(length, null, null, mp)
  }

  /** Whether the value was freed, or its message was taken. */
  get isFreed(): boolean {
    return this.isReleased
  }

  /** For the encoder: the lent memory and its release callback; null for a view of a message. @internal */
  get lent(): {
    readonly bytes: Uint8Array
    readonly onReleased: ((bytes: Uint8Array) => void) | null
  } | null {
    return this.memory === null ? null : { bytes: this.memory, onReleased: this.onReleased }
  }

  /** The view's blocks, borrowed: not to be kept, changed or freed. Null if there are none. */
  get message(): BorrowedMblk | null {
    this.check()
    return this.mp
  }

  /** Returns a copy of the bytes. The copy is counted under `edge`. */
  toBytes(): Uint8Array {
    const bytes = allocUninitialized(this.length)
    this.copyTo(bytes, 0)
    return bytes
  }

  /** Copies all bytes into the caller's memory. The copy is counted under `edge`. */
  copyTo(into: Uint8Array, offset: number): void {
    this.check()
    if (offset + this.length > into.length) {
      throw new StackError(
        'ERR_BAD_ARGUMENT',
        `${this.length} bytes do not fit at ${offset} of ${into.length}`,
      )
    }
    if (this.memory !== null) into.set(this.memory, offset)
    else if (this.mp !== null) readMessage(this.mp, 0, into, offset, this.length, 'edge')
  }

  /** Yields the bytes in order without copying, as views that are valid until {@link free}. */
  *chunks(): Generator<Uint8Array> {
    this.check()
    if (this.memory !== null) yield this.memory
    for (let bp = this.mp; bp !== null; bp = bp.cont) yield bp.dblk.bytes.subarray(bp.rptr, bp.wptr)
  }

  /**
   * Returns another view of the same blocks.
   * @throws StackError `ERR_NO_BUFFERS` if too many views exist
   */
  dup(): XdrOpaque {
    this.check()
    if (this.mp === null) return new XdrOpaque(this.length, this.memory, this.onReleased, null)
    const mp = dupmsg(this.mp)
    if (mp === null) throw new StackError('ERR_NO_BUFFERS', 'no view is left')
    return XdrOpaque.fromMessage(mp, this.length)
  }

  /**
   * The bytes as a message, for a caller that forwards them itself. A view hands over its blocks and counts as freed.
   * @returns an owned chain, or null if there are no bytes
   * @throws StackError `ERR_NO_BUFFERS` if too many foreign blocks are alive
   */
  takeMessage(arena: Arena): Mblk | null {
    this.check()
    if (this.memory !== null) return this.length === 0 ? null : lend(arena, this.memory, this.onReleased)
    const mp = this.mp
    this.mp = null
    this.isReleased = true
    return mp
  }

  /** Releases the blocks. */
  free(): void {
    if (this.mp !== null) freemsg(this.mp)
    this.mp = null
    this.isReleased = this.memory === null
  }

  [Symbol.dispose](): void {
    this.free()
  }

  /** Formats the value for `console.log`. */
  [Symbol.for('nodejs.util.inspect.custom')](): string {
    const kind = this.memory === null ? 'a view' : 'lent'
    return `XdrOpaque { ${this.length} bytes, ${this.isReleased ? 'freed' : kind} }`
  }

  private check(): void {
    if (this.isReleased) throw new StackError('ERR_BAD_ARGUMENT', 'the view was freed')
  }
}

function lend(arena: Arena, bytes: Uint8Array, onReleased: ((bytes: Uint8Array) => void) | null): Mblk {
  const mp = esballoc(arena, bytes, onReleased ?? ignore)
  if (mp === null) throw new StackError('ERR_NO_BUFFERS', 'no foreign block is left')
  return mp
}

function ignore(): void {}
