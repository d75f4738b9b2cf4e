/** Scans a message body as it streams through, to find its end and the bytes that must not be forwarded. */
import type { ReadonlyBytes } from '../../../stack/base/checksum.ts'
import { type Framing, TOKEN_TEXT } from './http-head.ts'

/** Maximum size of a chunk-size line with its extensions, and of all trailers together, in bytes. */
const LINE_BYTES_MAX = 4_096
/** Maximum chunk size: larger than any real chunk, and still exact as a number. */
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
/** RFC 9110 §6.5.1: no framing or Host fields in trailers, since a server may merge trailers into the header. */
const TRAILER = new RegExp(
  String.raw`^(?!(?:content-length|transfer-encoding|host):)${TOKEN_TEXT}:[\t -~\x80-\xff]*$`,
  'i',
)

/** Where in a chunked body the next byte is (RFC 9112 §7.1). */
type ChunkPart =
  'size' | 'padding' | 'extension' | 'size-lf' | 'data' | 'data-cr' | 'data-lf' | 'trailer' | 'trailer-lf'

/**
 * `request`: must follow the grammar exactly. `response`: only has to be unambiguous. `decoded`: a response whose
 * chunked coding is removed, for an HTTP/1.0 client.
 */
export type BodyKind = 'request' | 'response' | 'decoded'

export class HttpBody {
  /** Whether the whole body has passed. */
  isComplete: boolean
  /** Whether the body is malformed. The connection must then be closed. */
  isMalformed = false
  /** Number of bytes to skip after those that the last {@link pass} let through. */
  dropped = 0
  readonly framing: Framing
  readonly kind: BodyKind
  /** Bytes left in the body, or in the current chunk. */
  private left = 0
  private part: ChunkPart = 'size'
  /** Size so far of the current line, or of the trailers, in bytes. */
  private lineBytes = 0
  private hasDigits = false
  /** Text of the current chunk's extensions, or of the current trailer. */
  private line = ''

  constructor(framing: Framing, kind: BodyKind) {
    this.framing = framing
    this.kind = kind
    if (framing.kind === 'length') this.left = framing.bytes
    this.isComplete = framing.kind === 'length' && framing.bytes === 0
  }

  /** Scans the bytes from `from` to `to`. @returns the end offset of the bytes to forward; see {@link dropped} */
  pass(bytes: ReadonlyBytes, from: number, to: number): number {
    this.dropped = 0
    if (this.isComplete || this.isMalformed) return from
    if (this.framing.kind === 'rest') return to
    if (this.framing.kind === 'chunked') return this.passChunks(bytes, from, to)
    const size = Math.min(this.left, to - from)
    this.left -= size
    this.isComplete = this.left === 0
    return from + size
  }

  private passChunks(bytes: ReadonlyBytes, from: number, to: number): number {
    let at = from
    while (at < to && !this.isComplete) {
      const drops = this.drops(bytes[at]!)
      if (!drops && this.dropped > 0) break
      if (this.part === 'data') {
        const size = Math.min(this.left, to - at)
        at += size
        this.left -= size
        if (this.left === 0) this.part = 'data-cr'
        continue
      }
      // Do not forward the invalid byte: the receiver might read it as the end of the body.
      this.isMalformed = ++this.lineBytes > LINE_BYTES_MAX || !this.step(bytes[at]!)
      if (this.isMalformed) break
      if (drops) this.dropped++
      at++
    }
    return at - this.dropped
  }

  /** Whether to drop a byte. Whitespace after a chunk size is dropped, because many parsers reject it. */
  private drops(byte: number): boolean {
    if (this.kind === 'decoded') return this.part !== 'data'
    return (this.part === 'size' || this.part === 'padding') && (byte === SPACE || byte === TAB)
  }

  /** @returns false if the byte is invalid here */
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
        this.isComplete = byte === LF && this.line === ''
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
      // The grammar allows whitespace only before an extension, but old servers pad every size.
      const isAllowed = this.part === 'size' || this.kind !== 'request'
      this.part = 'size-lf'
      return isAllowed
    }
    this.part = byte === SEMICOLON ? 'extension' : 'padding'
    if (byte === SEMICOLON) this.line = ';'
    return byte === SEMICOLON || byte === SPACE || byte === TAB
  }

  /** Collects a line up to its CR. The CR is forwarded only if the line is valid. */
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
