/** Finds the end of a message's body as its bytes pass, and the bytes that must not pass. */
import type { ReadonlyBytes } from '../../../base/checksum.ts'
import { type Framing, TOKEN_TEXT } from './http-head.ts'

/** Longest line with a chunk's size and extensions, and size of all trailers together. */
const LINE_BYTES_MAX = 4_096
/** Larger than any real chunk, and exact as a number. */
const CHUNK_BYTES_MAX = 2 ** 48
const TAB = 9
const LF = 10
const CR = 13
const SPACE = 32
const SEMICOLON = 59

const QUOTED = String.raw`"(?:[\t !#-\[\]-~\x80-\xff]|\\[\t -~\x80-\xff])*"`
/** RFC 9112 §7.1.1 */
const EXTENSIONS = new RegExp(
  String.raw`^(?:[ \t]*;[ \t]*${TOKEN_TEXT}(?:[ \t]*=[ \t]*(?:${TOKEN_TEXT}|${QUOTED}))?)*$`,
)
/** RFC 9110 §6.5.1: a server that adds trailers to the head must not find its framing or its host there. */
const TRAILER = new RegExp(
  String.raw`^(?!(?:content-length|transfer-encoding|host):)${TOKEN_TEXT}:[\t -~\x80-\xff]*$`,
  'i',
)

/** Where in a chunked body the next byte is (RFC 9112 §7.1). */
type ChunkPart =
  | 'size'
  | 'padding'
  | 'extension'
  | 'size-lf'
  | 'data'
  | 'data-cr'
  | 'data-lf'
  | 'trailer'
  | 'trailer-lf'

/**
 * `request`: follows the grammar exactly. `response`: only has to be unambiguous. `decoded`: a response of which only the data of its chunks
 * passes, for a client of HTTP/1.0.
 */
export type BodyKind = 'request' | 'response' | 'decoded'

export class HttpBody {
  /** All of it has passed. */
  isOver: boolean
  /** It is malformed: the connection has to end. */
  isBroken = false
  /** Bytes to leave out behind those that the last {@link pass} let through. */
  dropped = 0
  readonly framing: Framing
  readonly kind: BodyKind
  /** Bytes left of the body, or of the chunk. */
  private left = 0
  private part: ChunkPart = 'size'
  /** Bytes of a line, or of the trailers. */
  private lineBytes = 0
  private hasDigits = false
  /** The extensions of this chunk, or this trailer. */
  private line = ''

  constructor(framing: Framing, kind: BodyKind) {
    this.framing = framing
    this.kind = kind
    if (framing.kind === 'length') this.left = framing.bytes
    this.isOver = framing.kind === 'length' && framing.bytes === 0
  }

  /** @returns the end of the bytes that are to be passed on; see {@link dropped} */
  pass(bytes: ReadonlyBytes, from: number, to: number): number {
    this.dropped = 0
    if (this.isOver || this.isBroken) return from
    if (this.framing.kind === 'rest') return to
    if (this.framing.kind === 'chunked') return this.passChunks(bytes, from, to)
    const size = Math.min(this.left, to - from)
    this.left -= size
    this.isOver = this.left === 0
    return from + size
  }

  private passChunks(bytes: ReadonlyBytes, from: number, to: number): number {
    let at = from
    while (at < to && !this.isOver) {
      const drops = this.drops(bytes[at]!)
      if (!drops && this.dropped > 0) break
      if (this.part === 'data') {
        const size = Math.min(this.left, to - at)
        at += size
        this.left -= size
        if (this.left === 0) this.part = 'data-cr'
        continue
      }
      // The wrong byte stays here: the receiver might see the end of the body in it.
      this.isBroken = ++this.lineBytes > LINE_BYTES_MAX || !this.step(bytes[at]!)
      if (this.isBroken) break
      if (drops) this.dropped++
      at++
    }
    return at - this.dropped
  }

  /** White space behind a size is left out, because many parsers refuse it. */
  private drops(byte: number): boolean {
    if (this.kind === 'decoded') return this.part !== 'data'
    return (this.part === 'size' || this.part === 'padding') && (byte === SPACE || byte === TAB)
  }

  /** @returns false if the byte cannot stand here */
  private step(byte: number): boolean {
    switch (this.part) {
      case 'size':
        return this.size(byte)
      case 'padding':
        return this.afterSize(byte)
      case 'extension':
        return this.collect(byte, EXTENSIONS, 'size-lf')
      case 'size-lf':
        this.part = this.left === 0 ? 'trailer' : 'data'
        this.line = ''
        this.lineBytes = 0
        return byte === LF
      case 'data-cr':
        this.part = 'data-lf'
        return byte === CR
      case 'data-lf':
        this.part = 'size'
        this.hasDigits = false
        this.lineBytes = 0
        return byte === LF
      case 'trailer':
        return this.collect(byte, TRAILER, 'trailer-lf')
      default:
        this.isOver = byte === LF && this.line === ''
        this.part = 'trailer'
        this.line = ''
        return byte === LF
    }
  }

  private size(byte: number): boolean {
    const digit = hexDigit(byte)
    if (digit < 0) return this.hasDigits && this.afterSize(byte)
    this.hasDigits = true
    this.left = this.left * 16 + digit
    return this.left < CHUNK_BYTES_MAX
  }

  private afterSize(byte: number): boolean {
    if (byte === CR) {
      // The grammar has white space only before an extension. Old servers pad every size.
      const isAllowed = this.part === 'size' || this.kind !== 'request'
      this.part = 'size-lf'
      return isAllowed
    }
    this.part = byte === SEMICOLON ? 'extension' : 'padding'
    if (byte === SEMICOLON) this.line = ';'
    return byte === SEMICOLON || byte === SPACE || byte === TAB
  }

  /** Reads a line up to its CR, which passes only if the line is valid. */
  private collect(byte: number, grammar: RegExp, next: ChunkPart): boolean {
    if (byte !== CR) {
      this.line += String.fromCharCode(byte)
      return byte !== LF
    }
    this.part = next
    return this.kind !== 'request' || this.line === '' || grammar.test(this.line)
  }
}

function hexDigit(byte: number): number {
  if (byte >= 48 && byte <= 57) return byte - 48
  const lower = byte | 32
  return lower >= 97 && lower <= 102 ? lower - 87 : -1
}
