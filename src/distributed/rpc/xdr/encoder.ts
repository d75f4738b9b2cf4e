/**
 * Encodes values as XDR (RFC 4506), directly into the blocks of a message.
 *
 * Numbers are written in place in arena blocks; large program buffers are linked in without copying. Nothing is
 * allocated per field. The methods' `name` parameters are only for the path in errors.
 */
import { type Arena, HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import { BlockWriter } from './block-writer.ts'
import { XdrError, type XdrRefusal } from './error.ts'
import { type OpaqueSource, XdrOpaque } from './opaque.ts'
import { XdrPath } from './path.ts'
import { latin1Fits, utf8Bytes, writeLatin1, writeUtf8 } from './text.ts'

/** The largest length that XDR can represent. */
export const XDR_MAX = 0xffff_ffff
/** Strings longer than this, in bytes, are encoded into a separate buffer that is linked in. */
const LONG_TEXT_BYTES = 4_096
/** Default limit on the nesting depth of a value. */
export const XDR_DEFAULT_DEPTH = 100

/** The encoding half of an `XdrCodec`. */
interface Encodes<T> {
  encode(xdr: XdrEncoder, value: T): void
  decode?: unknown
}

/** Options of `new XdrEncoder()`. */
export interface XdrEncoderOptions {
  /** Maximum nesting depth of a value. Default: 100. Also stops cyclic values. */
  readonly maxDepth?: number
}

/** Reusable encoder, one per stack. For each message: call {@link start}, `put…`, then {@link finish}. */
export class XdrEncoder extends BlockWriter {
  /** The position within the value. For the code of unroll.ts. @internal */
  readonly path: XdrPath
  private readonly utf8 = new TextEncoder()

  /** @param borrows - values stay unchanged until their message is freed, so longer opaque values are linked in */
  constructor(arena: Arena, options: XdrEncoderOptions = {}, borrows = false) {
    super(arena, borrows)
    this.path = new XdrPath(options.maxDepth ?? XDR_DEFAULT_DEPTH)
  }

  /**
   * Starts a message, freeing any unfinished one.
   * @param root - first part of the path in errors, such as `args`
   * @param headroom - bytes left free in front, for a record mark and lower-layer headers
   * @throws XdrError `xdr-no-buffers`
   */
  start(root = '', headroom = HEADROOM_BYTES): void {
    this.path.start(root)
    this.beginMessage(headroom)
  }

  // ---- numbers

  /** Writes a signed 32-bit integer. In all these methods, `name` is the field's name in error messages. */
  putInt(name: string, value: number): void {
    if ((value | 0) !== value) this.refuseValue(name, value, 'an int (-2^31 to 2^31-1)')
    this.view.setInt32(this.claim(4), value)
  }

  /** Writes an unsigned 32-bit integer. */
  putUint(name: string, value: number): void {
    if (value >>> 0 !== value) this.refuseValue(name, value, 'an unsigned int (0 to 2^32-1)')
    this.view.setInt32(this.claim(4), value)
  }

  /** Writes a boolean. */
  putBool(name: string, value: boolean): void {
    if (typeof value !== 'boolean') this.refuseValue(name, value, 'a boolean')
    this.view.setInt32(this.claim(4), value ? 1 : 0)
  }

  /**
   * Writes a value of an enumeration.
   * @param values - all numbers of the enumeration
   */
  putEnum(name: string, value: number, values: ReadonlySet<number>): void {
    if (!values.has(value)) this.refuseValue(name, value, 'a number of this enumeration')
    this.view.setInt32(this.claim(4), value)
  }

  /** Writes a signed 64-bit integer. */
  putHyper(name: string, value: bigint): void {
    if (typeof value !== 'bigint' || BigInt.asIntN(64, value) !== value) {
      this.refuseValue(name, value, 'a hyper (a bigint from -2^63 to 2^63-1)')
    }
    this.view.setBigInt64(this.claim(8), value)
  }

  /** Writes an unsigned 64-bit integer. */
  putUhyper(name: string, value: bigint): void {
    if (typeof value !== 'bigint' || BigInt.asUintN(64, value) !== value) {
      this.refuseValue(name, value, 'an unsigned hyper (a bigint from 0 to 2^64-1)')
    }
    this.view.setBigUint64(this.claim(8), value)
  }

  /** A hyper given as a number, at most 2^53-1 in magnitude. */
  putHyperNumber(name: string, value: number): void {
    if (!Number.isSafeInteger(value)) this.refuseValue(name, value, 'a whole number within ±(2^53-1)')
    const at = this.claim(8)
    this.view.setInt32(at, Math.floor(value / 0x1_0000_0000))
    this.view.setInt32(at + 4, value % 0x1_0000_0000)
  }

  /** As {@link putHyperNumber}, for an unsigned hyper. */
  putUhyperNumber(name: string, value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) {
      this.refuseValue(name, value, 'a whole number from 0 to 2^53-1')
    }
    this.putHyperNumber(name, value)
  }

  /** Writes a floating-point number of 32 bits. */
  putFloat(name: string, value: number): void {
    if (typeof value !== 'number') this.refuseValue(name, value, 'a number')
    this.view.setFloat32(this.claim(4), value)
  }

  /** Writes a floating-point number of 64 bits. */
  putDouble(name: string, value: number): void {
    if (typeof value !== 'number') this.refuseValue(name, value, 'a number')
    this.view.setFloat64(this.claim(8), value)
  }

  /**
   * Rejects the XDR type `quadruple`.
   * @throws XdrError `xdr-not-supported`, always
   */
  refuseQuadruple(name: string): never {
    return this.refuse(
      'xdr-not-supported',
      name,
      'a quadruple has no JavaScript value; declare opaque[16] for its bytes',
    )
  }

  // ---- bytes and text

  /** Variable-length opaque: its length, its bytes, its padding. A `Uint8Array` is copied, an {@link XdrOpaque} linked in. */
  putOpaque(name: string, value: OpaqueSource, max = XDR_MAX): void {
    const length = this.opaqueLength(name, value)
    if (length > max) this.refuseLength(name, length, max)
    this.view.setInt32(this.claim(4), length)
    this.putBody(value)
  }

  /** Writes opaque data of exactly `size` bytes, without a length. */
  putOpaqueFixed(name: string, value: OpaqueSource, size: number): void {
    const length = this.opaqueLength(name, value)
    if (length !== size) this.refuse('xdr-length', name, `${length} bytes, must be ${size}`)
    this.putBody(value)
  }

  /** A string as UTF-8. @param max - bytes, not characters */
  putString(name: string, value: string, max = XDR_MAX): void {
    if (typeof value !== 'string') this.refuseValue(name, value, 'a string')
    const length = utf8Bytes(value)
    if (length < 0) this.refuse('xdr-value', name, 'a string with half of a surrogate pair has no UTF-8')
    if (length > max) this.refuseLength(name, length, max)
    if (length > LONG_TEXT_BYTES) {
      this.view.setInt32(this.claim(4), length)
      return this.putBody(XdrOpaque.of(this.utf8.encode(value)))
    }
    const at = this.claim(4 + padded(length))
    this.view.setInt32(at, length)
    writeUtf8(this.arena.bytes, at + 4, value, length)
    this.pad(at + 4 + length, length)
  }

  /** A string of characters U+0000 to U+00FF, a byte for each. */
  putLatin1(name: string, value: string, max = XDR_MAX): void {
    if (typeof value !== 'string' || !latin1Fits(value)) {
      this.refuseValue(name, value, 'a string of characters up to U+00FF')
    }
    const { length } = value
    if (length > max) this.refuseLength(name, length, max)
    if (length > LONG_TEXT_BYTES) {
      const bytes = new Uint8Array(length)
      writeLatin1(bytes, 0, value)
      this.view.setInt32(this.claim(4), length)
      return this.putBody(XdrOpaque.of(bytes))
    }
    const at = this.claim(4 + padded(length))
    this.view.setInt32(at, length)
    writeLatin1(this.arena.bytes, at + 4, value)
    this.pad(at + 4 + length, length)
  }

  // ---- values of other types

  /** Encodes a top-level value: a whole message, or one part of it. */
  put<T>(value: T, of: Encodes<T>): void {
    if (value === null || value === undefined) this.putNullish(value, of)
    else of.encode(this, value)
  }

  /** A field whose type is a struct, a union, a typedef. */
  putNested<T>(name: string, value: T, of: Encodes<T>): void {
    if (value === undefined) this.refuseValue(name, value, 'a value')
    this.enter(name)
    if (value === null) this.putNullish(value, of)
    else of.encode(this, value)
    this.path.leave()
  }

  /** Writes optional data, which is absent if the value is null or undefined. */
  putOptional<T>(name: string, value: T | null | undefined, of: Encodes<T>): void {
    if (value === null || value === undefined) return this.putBool(name, false)
    this.putBool(name, true)
    this.putNested(name, value, of)
  }

  /** Writes an array of at most `max` elements, with its length. */
  putArray<T>(name: string, values: readonly T[], of: Encodes<T>, max = XDR_MAX): void {
    this.enterArray(name, values, max)
    this.putElements(values, of)
  }

  /** Writes an array of exactly `size` elements, without a length. */
  putArrayFixed<T>(name: string, values: readonly T[], of: Encodes<T>, size: number): void {
    if (!Array.isArray(values)) this.refuseValue(name, values, 'an array')
    if (values.length !== size) this.refuse('xdr-length', name, `${values.length} elements, must be ${size}`)
    this.enter(name)
    this.putElements(values, of)
  }

  /** A linked list, from an array. @param of - an entry without its `next` */
  putList<T>(name: string, values: readonly T[], of: Encodes<T>, max = XDR_MAX): void {
    if (!Array.isArray(values)) this.refuseValue(name, values, 'an array')
    if (values.length > max) this.refuseLength(name, values.length, max)
    this.enter(name)
    for (let i = 0; i < values.length; i++) {
      this.path.element(i)
      this.view.setInt32(this.claim(4), 1)
      this.putElement(values[i], of)
    }
    this.path.leave()
    this.view.setInt32(this.claim(4), 0)
  }

  /** Throws for a discriminant that has no arm. Called in the `default` of a union's switch. */
  refuseDiscriminant(name: string, value: unknown): never {
    return this.refuseValue(name, value, 'a discriminant of this union')
  }

  // ---- for the code of unroll.ts

  /** Begins a level of nesting, which `path.leave()` ends. @internal */
  enter(name: string): void {
    if (this.path.enter(name)) return
    this.refuse('xdr-depth', name, `nested deeper than ${this.path.maxDepth}`)
  }

  /** Like {@link enter}, for an array. Writes the number of its elements. @internal */
  enterArray(name: string, values: readonly unknown[], max = XDR_MAX): void {
    if (!Array.isArray(values)) this.refuseValue(name, values, 'an array')
    if (values.length > max) this.refuseLength(name, values.length, max)
    this.view.setInt32(this.claim(4), values.length)
    this.enter(name)
  }

  /** @internal */
  putElement<T>(value: T | undefined, of: Encodes<T>): void {
    if (value === undefined) this.refuseValue('', value, 'a value')
    if (value === null) this.putNullish(value, of)
    else of.encode(this, value)
  }

  // ---- inside

  private putElements<T>(values: readonly T[], of: Encodes<T>): void {
    for (let i = 0; i < values.length; i++) {
      this.path.element(i)
      this.putElement(values[i], of)
    }
    this.path.leave()
  }

  /**
   * Encodes null (valid for an optional type) or undefined (for void). If the codec expects fields, its TypeError is
   * reported as a missing value.
   */
  private putNullish<T>(value: T, of: Encodes<T>): void {
    try {
      of.encode(this, value)
    } catch (error) {
      if (error instanceof TypeError) this.refuseValue('', value, 'a value')
      throw error
    }
  }

  private opaqueLength(name: string, value: OpaqueSource): number {
    if (!(value instanceof Uint8Array) && !(value instanceof XdrOpaque)) {
      this.refuseValue(name, value, 'a Uint8Array or an XdrOpaque')
    }
    return value.length
  }

  /** Writes the zero padding after a text. @param length - length of the text */
  private pad(at: number, length: number): void {
    for (let i = -length & 3; i > 0; i--) this.arena.bytes[at++] = 0
  }

  protected override refuseBuffers(): never {
    const where = this.path.describe('')
    this.abort()
    throw new XdrError('ERR_NO_BUFFERS', 'xdr-no-buffers', where, 'the arena has no block left')
  }

  private refuseLength(name: string, length: number, max: number): never {
    return this.refuse('xdr-length', name, `a length of ${length}, at most ${max}`)
  }

  private refuseValue(name: string, value: unknown, wanted: string): never {
    return this.refuse('xdr-value', name, `${formatValue(value)} is not ${wanted}`)
  }

  private refuse(fault: XdrRefusal, name: string, detail: string): never {
    const where = this.path.describe(name)
    this.abort()
    const code = fault === 'xdr-not-supported' ? 'ERR_NOT_SUPPORTED' : 'ERR_BAD_ARGUMENT'
    throw new XdrError(code, fault, where, detail)
  }
}

function padded(length: number): number {
  return (length + 3) & ~3
}

function formatValue(value: unknown): string {
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'string')
    return value.length > 40 ? `a string of ${value.length}` : JSON.stringify(value)
  return typeof value === 'object' && value !== null ? 'an object' : String(value)
}
