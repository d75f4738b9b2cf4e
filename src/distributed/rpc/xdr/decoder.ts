/**
 * Decodes XDR (RFC 4506) into values, directly from the blocks of a message.
 *
 * A peer's input is checked before any value is built from it: lengths against the declared maximum and against the
 * bytes that are left, nesting and the number of elements against the decoder's limits. Padding has to be zero, as RFC
 * 4506 §3 requires, unless the decoder was created with `padding: 'any'`.
 *
 * Lengths and nesting depth are checked before memory is allocated. Linked lists do not count as nesting.
 */
import type { BorrowedMblk } from '../../../stack/streams/mblk/mblk.ts'
import { BlockReader } from './block-reader.ts'
import { LINK_BYTES } from './block-writer.ts'
import { XDR_DEFAULT_DEPTH, XDR_MAX } from './encoder.ts'
import { peerError, XdrError, type XdrFault } from './error.ts'
import { XdrOpaque } from './opaque.ts'
import { XdrPath } from './path.ts'
import { readLatin1, readUtf8 } from './text.ts'

/**
 * Minimum size of an array or list element, in bytes. A count that cannot fit in the message is rejected immediately.
 */
const ELEMENT_BYTES_MIN = 4

/** The decoding half of an `XdrCodec`. */
interface Decodes<T> {
  decode(xdr: XdrDecoder): T
  encode?: unknown
}

/** Options of `new XdrDecoder()`. */
export interface XdrDecoderOptions {
  /** Maximum nesting depth of a value. Default: 100. Linked lists do not count as nesting. */
  readonly maxDepth?: number
  /** Maximum total elements in all arrays and lists of a message. Default: 2^20. */
  readonly maxElements?: number
  /** Whether padding has to be zero (the default) or may be anything, for peers that leave garbage there. */
  readonly padding?: 'zero' | 'any'
}

/**
 * Reusable decoder. For each message: call {@link start}, read values, then call {@link finish} or {@link leave}. The
 * caller keeps ownership of the message.
 */
export class XdrDecoder extends BlockReader {
  /** The position within the value. For the code of unroll.ts. @internal */
  readonly path: XdrPath
  private readonly maxElements: number
  private readonly strict: boolean
  private readonly scratch = new DataView(new ArrayBuffer(8))
  private elementsLeft = 0
  /** `XdrOpaque` values decoded from this message, freed if the message turns out to be malformed. */
  private views: XdrOpaque[] = []

  /** @param lends - the input memory stays unchanged, so longer opaque values are views of it */
  constructor(options: XdrDecoderOptions = {}, lends = false) {
    super()
    this.path = new XdrPath(options.maxDepth ?? XDR_DEFAULT_DEPTH)
    this.maxElements = options.maxElements ?? 2 ** 20
    this.strict = options.padding !== 'any'
    this.lends = lends
  }

  /**
   * Starts reading a message.
   * @param mp - borrowed until {@link finish}; any chain
   * @param root - first part of the path in errors, such as `args`
   */
  start(mp: BorrowedMblk, root = ''): void {
    this.path.start(root)
    this.elementsLeft = this.maxElements
    if (this.views.length > 0) this.views = []
    this.beginMessage(mp)
  }

  /** Sets the first part of the path in errors, for example when the arguments follow the header. */
  set root(root: string) {
    this.path.start(root)
  }

  /**
   * Ends decoding, and checks that the whole message was read.
   * @throws XdrError `xdr-trailing` if bytes are left
   */
  finish(): void {
    if (this.left !== 0) this.fail('xdr-trailing', '', `${this.left} bytes are left`)
    this.block = null
  }

  /**
   * Finishes after the value and ignores trailing bytes, as libtirpc does for arguments and results.
   * @returns the number of trailing bytes
   */
  leave(): number {
    const { left } = this
    this.block = null
    return left
  }

  /** Abandons decoding, and frees the `XdrOpaque` values decoded so far. */
  abort(): void {
    for (const view of this.views) view.free()
    this.views = []
    this.block = null
  }

  /** The `XdrOpaque` values decoded from this message, so that a server can free them all after replying. @internal */
  get madeViews(): readonly XdrOpaque[] {
    return this.views
  }

  // ---- numbers

  /** Reads a signed 32-bit integer. In all these methods, `name` is the field's name in error messages. */
  int(name: string): number {
    const at = this.at
    if (at + 4 > this.end) return this.slowInt(name)
    const { bytes } = this
    this.at = at + 4
    return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
  }

  /** Reads an unsigned 32-bit integer. */
  uint(name: string): number {
    return this.int(name) >>> 0
  }

  /** Reads a boolean. */
  bool(name: string): boolean {
    const value = this.int(name)
    if (value >>> 1 !== 0) this.fail('xdr-bool', name, `${value} is not a boolean`)
    return value === 1
  }

  /**
   * Reads a value of an enumeration.
   * @param values - all numbers of the enumeration
   */
  enum<E extends number>(name: string, values: ReadonlySet<E>): E {
    const value = this.int(name) as E
    if (!values.has(value)) this.fail('xdr-enum', name, `${value} is not in the enumeration`)
    return value
  }

  /** Reads a signed 64-bit integer. */
  hyper(name: string): bigint {
    return this.loadScratch(name, 8) ? this.scratch.getBigInt64(0) : 0n
  }

  /** Reads an unsigned 64-bit integer. */
  uhyper(name: string): bigint {
    return this.loadScratch(name, 8) ? this.scratch.getBigUint64(0) : 0n
  }

  /** A hyper as a number. @throws XdrError `xdr-unsafe-integer` beyond 2^53-1 in magnitude */
  hyperNumber(name: string): number {
    return this.safe(name, this.int(name) * 0x1_0000_0000 + this.uint(name))
  }

  /** As {@link hyperNumber}, for an unsigned hyper. */
  uhyperNumber(name: string): number {
    return this.safe(name, this.uint(name) * 0x1_0000_0000 + this.uint(name))
  }

  /** Reads a floating-point number of 32 bits. */
  float(name: string): number {
    this.loadScratch(name, 4)
    return this.scratch.getFloat32(0)
  }

  /** Reads a floating-point number of 64 bits. */
  double(name: string): number {
    this.loadScratch(name, 8)
    return this.scratch.getFloat64(0)
  }

  /**
   * Rejects the XDR type `quadruple`.
   * @throws XdrError `xdr-not-supported`, always
   */
  refuseQuadruple(name: string): never {
    const where = this.path.describe(name)
    this.abort()
    const detail = 'a quadruple has no JavaScript value; declare opaque[16] for its bytes'
    throw new XdrError('ERR_NOT_SUPPORTED', 'xdr-not-supported', where, detail)
  }

  // ---- bytes and text

  /**
   * Reads variable-length opaque data of at most `max` bytes.
   * @returns a copy, counted under `edge`
   */
  opaque(name: string, max = XDR_MAX): Uint8Array {
    return this.copyOut(name, this.length(name, max))
  }

  /**
   * Reads opaque data of exactly `size` bytes.
   * @returns a copy, counted under `edge`
   */
  opaqueFixed(name: string, size: number): Uint8Array {
    if (size > this.left) this.failBeyond(name, size)
    return this.copyOut(name, size)
  }

  /**
   * Reads variable-length opaque data as a view of the message.
   * @returns a view that its owner frees; see {@link XdrOpaque}
   */
  opaqueView(name: string, max = XDR_MAX): XdrOpaque {
    return this.viewOut(name, this.length(name, max))
  }

  /** As {@link opaqueView}, for opaque data of exactly `size` bytes. */
  opaqueViewFixed(name: string, size: number): XdrOpaque {
    if (size > this.left) this.failBeyond(name, size)
    return this.viewOut(name, size)
  }

  /** A string that has to be UTF-8. @param max - bytes */
  string(name: string, max = XDR_MAX): string {
    const length = this.length(name, max)
    const bytes = this.run(length)
    const text = readUtf8(bytes, this.runAt, this.runAt + length)
    if (text === null) this.fail('xdr-utf8', name, `${length} bytes that are not UTF-8`)
    this.padding(name, length)
    return text
  }

  /** Reads a string with one character per byte. Accepts any bytes. */
  latin1(name: string, max = XDR_MAX): string {
    const length = this.length(name, max)
    const bytes = this.run(length)
    const text = readLatin1(bytes, this.runAt, this.runAt + length)
    this.padding(name, length)
    return text
  }

  // ---- values of other types

  /** Reads a field whose type is a struct, a union or a typedef. */
  nested<T>(name: string, of: Decodes<T>): T {
    this.enter(name)
    const value = of.decode(this)
    this.path.leave()
    return value
  }

  /** Reads optional data; null if it is absent. */
  optional<T>(name: string, of: Decodes<T>): T | null {
    return this.bool(name) ? this.nested(name, of) : null
  }

  /** Reads an array of at most `max` elements. */
  array<T>(name: string, of: Decodes<T>, max = XDR_MAX): T[] {
    return this.elements(of, this.enterArray(name, max))
  }

  /** Reads an array of exactly `size` elements. */
  arrayFixed<T>(name: string, of: Decodes<T>, size: number): T[] {
    this.enterElements(name, size)
    return this.elements(of, size)
  }

  /** A linked list as an array. @param of - an entry without its `next` */
  list<T>(name: string, of: Decodes<T>, max = XDR_MAX): T[] {
    const values: T[] = []
    this.enter(name)
    while (this.bool('')) {
      const index = values.length
      if (index >= max) this.fail('xdr-length', '', `more than ${max} entries`)
      this.countElements(1)
      this.path.element(index)
      values.push(of.decode(this))
    }
    this.path.leave()
    return values
  }

  /** Throws for a discriminant that has no arm. Called in the `default` of a union's switch. */
  failDiscriminant(name: string, value: number): never {
    return this.fail('xdr-discriminant', name, `${value} is not a discriminant of this union`)
  }

  /** Throws an error for malformed input, and frees the views created so far. */
  fail(fault: XdrFault, name: string, detail: string): never {
    const where = this.path.describe(name)
    this.abort()
    throw peerError(fault, where, detail)
  }

  // ---- for the code of unroll.ts

  /** Begins a level of nesting, which `path.leave()` ends. @internal */
  enter(name: string): void {
    if (this.path.enter(name)) return
    this.fail('xdr-depth', name, `nested deeper than ${this.path.maxDepth}`)
  }

  /**
   * Like {@link enter}, for an array. @returns the number of its elements
   * @internal
   */
  enterArray(name: string, max = XDR_MAX): number {
    const count = this.uint(name)
    if (count > max) this.fail('xdr-length', name, `${count} elements, at most ${max}`)
    this.enterElements(name, count)
    return count
  }

  // ---- inside

  private enterElements(name: string, count: number): void {
    if (count * ELEMENT_BYTES_MIN > this.left) this.failBeyond(name, count)
    this.enter(name)
    this.countElements(count)
  }

  private elements<T>(of: Decodes<T>, count: number): T[] {
    const values: T[] = []
    for (let i = 0; i < count; i++) {
      this.path.element(i)
      values.push(of.decode(this))
    }
    this.path.leave()
    return values
  }

  private countElements(count: number): void {
    this.elementsLeft -= count
    if (this.elementsLeft < 0) {
      this.fail('xdr-elements', '', `more than ${this.maxElements} elements in one message`)
    }
  }

  private length(name: string, max: number): number {
    const length = this.int(name) >>> 0
    if (length > max) this.fail('xdr-length', name, `a length of ${length}, at most ${max}`)
    if (length > this.left) this.failBeyond(name, length)
    return length
  }

  private failBeyond(name: string, length: number): never {
    return this.fail('xdr-length-beyond', name, `a length of ${length} with ${this.left} bytes left`)
  }

  private safe(name: string, value: number): number {
    if (!Number.isSafeInteger(value)) this.fail('xdr-unsafe-integer', name, 'beyond 2^53-1')
    return value
  }

  /** @returns false if all bytes are zero: that bigint is common, and needs no allocation */
  private loadScratch(name: string, size: number): boolean {
    const high = this.int(name)
    const low = size === 8 ? this.int(name) : 0
    this.scratch.setInt32(0, high)
    this.scratch.setInt32(4, low)
    return (high | low) !== 0
  }

  private slowInt(name: string): number {
    if (this.left < 4) this.fail('xdr-truncated', name, `${this.left} bytes left of 4`)
    return this.splitWord()
  }

  private padding(name: string, length: number): void {
    let rest = -length & 3
    if (rest > this.left) this.fail('xdr-truncated', name, 'the padding is missing')
    for (; rest > 0; rest--) {
      if (this.byte() !== 0 && this.strict) this.fail('xdr-padding', name, 'padding that is not zero')
    }
  }

  private copyOut(name: string, length: number): Uint8Array {
    const bytes = this.gather(length)
    this.padding(name, length)
    return bytes
  }

  private viewOut(name: string, length: number): XdrOpaque {
    if (length < LINK_BYTES) return XdrOpaque.of(this.copyOut(name, length))
    const mp = this.share(length)
    if (mp === null) return this.failBuffers(name)
    const opaque = XdrOpaque.fromMessage(mp, length)
    this.views.push(opaque)
    this.padding(name, length)
    return opaque
  }

  private failBuffers(name: string): never {
    const where = this.path.describe(name)
    this.abort()
    throw new XdrError('ERR_NO_BUFFERS', 'xdr-no-buffers', where, 'no view is left')
  }
}
