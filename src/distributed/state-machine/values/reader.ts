/** Reads the CBOR of plain values. Lengths must be definite, and tags known. */
import { StackError } from '../../../stack/base/errors.ts'
import { readUtf8 } from '../../rpc/xdr/text.ts'
import { DEPTH_MAX } from '../limits.ts'
import * as cbor from './cbor.ts'

const scratch = new DataView(new ArrayBuffer(8))
const NAME_SLOTS = 256
/** Recent short ASCII texts, by a hash of their bytes. */
const NAMES = new Array<string>(NAME_SLOTS).fill('')
const ABSENT = [(cbor.TAG << 5) | 24, cbor.TAG_ABSENT, cbor.UNDEFINED]

const malformed = (label: string): StackError =>
  new StackError('ERR_PROTOCOL', `the bytes are not the CBOR of a plain value: ${label}`)

/** @throws StackError `ERR_PROTOCOL` */
export function decodeValue(bytes: Uint8Array, offset = 0): unknown {
  return new CborReader(bytes, offset).finalValue()
}

export class CborReader {
  private readonly bytes: Uint8Array
  private at: number
  private shared: unknown[] | undefined
  /** True between the tag for a shareable value and the creation of that value. */
  private isSharing = false
  private readonly tableOf: ((number: number) => object) | undefined
  private buffer: Buffer | undefined

  /** @param tableOf - gives the tables of a state */
  constructor(bytes: Uint8Array, offset: number, tableOf?: (number: number) => object) {
    this.tableOf = tableOf
    this.bytes = bytes
    this.at = offset
  }

  get isAtEnd(): boolean {
    return this.at === this.bytes.length
  }

  /** @returns the offset of the next `count` bytes, which are then skipped */
  private skip(count: number): number {
    if (count > this.bytes.length - this.at) throw malformed('they end too early')
    this.at += count
    return this.at - count
  }

  private unsigned(byteCount: number): number {
    let value = 0
    for (let at = this.skip(byteCount); at < this.at; at++) value = value * 256 + this.bytes[at]!
    return value
  }

  /** Reads a head of the given major type. @returns its argument */
  head(major: number): number {
    const first = this.unsigned(1)
    const info = first & 31
    if (first >> 5 !== major || info > 27) throw malformed(`the byte ${first} is unexpected`)
    const argument = info < 24 ? info : this.unsigned(1 << (info - 24))
    if (argument > Number.MAX_SAFE_INTEGER) throw malformed('an integer exceeds 53 bits')
    return argument
  }

  /** @returns a view of the input */
  byteString(): Uint8Array {
    const start = this.skip(this.head(cbor.BYTES))
    return this.bytes.subarray(start, this.at)
  }

  /** Reads a byte string, with a character for each byte. */
  latin1(): string {
    const start = this.skip(this.head(cbor.BYTES))
    this.buffer ??= Buffer.from(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length)
    return this.buffer.toString('latin1', start, this.at)
  }

  /** Reads a value that nothing follows. */
  finalValue(): unknown {
    const value = this.value()
    if (!this.isAtEnd) throw malformed('more follows the value')
    return value
  }

  value(depth = 0): unknown {
    const major = this.bytes[this.at]! >> 5
    switch (major) {
      case cbor.UNSIGNED:
        return this.head(major)
      case cbor.NEGATIVE:
        return -1 - this.head(major)
      case cbor.BYTES:
        return this.register(Buffer.from(this.byteString()), depth)
      case cbor.TEXT:
        return this.text()
      case cbor.ARRAY:
        return this.items(this.register([], depth), depth + 1)
      case cbor.MAP:
        return this.fields(this.register({}, depth), depth + 1)
      case cbor.TAG:
        return this.tagged(this.head(major), depth)
      default:
        return this.simple(this.unsigned(1))
    }
  }

  /** Registers an object before its content is read, which may refer to it. */
  private register<Value>(value: Value, depth: number): Value {
    if (depth >= DEPTH_MAX) throw malformed(`it is nested more than ${DEPTH_MAX} deep`)
    if (this.isSharing) (this.shared ??= []).push(value)
    this.isSharing = false
    return value
  }

  private text(): string {
    const start = this.skip(this.head(cbor.TEXT))
    return decodeUtf8(this.bytes, start, this.at)
  }

  /** Reads a text that is likely to recur, such as a key. V8 would have to look up a new string at each use. */
  name(): string {
    const { bytes } = this
    const start = this.skip(this.head(cbor.TEXT))
    const length = this.at - start
    if (length > cbor.SHORT_TEXT) return decodeUtf8(bytes, start, this.at)
    let slot = 0
    for (let at = start; at < this.at; at++) slot = (slot * 31 + bytes[at]!) & (NAME_SLOTS - 1)
    const known = NAMES[slot]!
    let same = 0
    while (same < length && known.charCodeAt(same) === bytes[start + same]) same++
    if (same === length && known.length === length) return known
    const text = decodeUtf8(bytes, start, this.at)
    if (text.length === length) NAMES[slot] = text
    return text
  }

  private items(array: unknown[], depth: number): unknown[] {
    for (let left = this.head(cbor.ARRAY); left > 0; left--) {
      if (this.bytes[this.at] === ABSENT[0] && ABSENT.every((byte, i) => this.bytes[this.at + i] === byte)) {
        this.skip(ABSENT.length)
        array.length++
      } else array.push(this.value(depth))
    }
    return array
  }

  private fields(object: Record<string, unknown>, depth: number): object {
    for (let left = this.head(cbor.MAP); left > 0; left--) {
      const key = this.bytes[this.at]! >> 5 === cbor.TEXT ? this.name() : this.value(depth)
      if (typeof key !== 'string') throw malformed('the key of an object is not text')
      const value = this.value(depth)
      // An assignment to this key would replace the prototype.
      if (key === '__proto__')
        Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true })
      else object[key] = value
    }
    return object
  }

  private tagged(tag: number, depth: number): unknown {
    switch (tag) {
      case cbor.TAG_SHAREABLE: {
        if (this.isSharing) throw malformed('a tag is repeated')
        this.isSharing = true
        return this.register(this.value(depth), 0)
      }
      case cbor.TAG_SHARED:
        return this.shared?.[this.head(cbor.UNSIGNED)] ?? raise(malformed('a reference has no target'))
      case cbor.TAG_DATE:
        return this.register(this.date(), depth)
      case cbor.TAG_BIGINT:
        return this.bigint()
      case cbor.TAG_NEGATIVE_BIGINT:
        return -1n - this.bigint()
      case cbor.TAG_UINT8_ARRAY:
        return this.register(new Uint8Array(this.byteString()), depth)
      case cbor.TAG_WTF8:
        return decodeWtf8(this.byteString())
      case cbor.TAG_DICTIONARY:
        return this.fields(this.register(Object.create(null), depth), depth + 1)
      case cbor.TAG_SET: {
        const set = this.register(new Set(), depth)
        for (let left = this.head(cbor.ARRAY); left > 0; left--) set.add(this.value(depth + 1))
        return set
      }
      case cbor.TAG_MAP: {
        const map = this.register(new Map(), depth)
        for (let left = this.head(cbor.MAP); left > 0; left--)
          map.set(this.value(depth + 1), this.value(depth + 1))
        return map
      }
      default:
        if (tag === cbor.TAG_TABLE && this.tableOf)
          return this.register(this.tableOf(this.head(cbor.UNSIGNED)), depth)
        throw malformed(`the tag ${tag} is unknown`)
    }
  }

  private bigint(): bigint {
    return BigInt(`0x0${Buffer.from(this.byteString()).toString('hex')}`)
  }

  private date(): object {
    const seconds = this.bytes[this.at]! >> 5 === cbor.TAG ? null : this.value(DEPTH_MAX)
    if (typeof seconds !== 'number') throw malformed('a date is not a number')
    // Multiplying the whole number would round a distant date to another millisecond.
    const wholeSeconds = Math.floor(seconds)
    return new Date(wholeSeconds * 1_000 + Math.round((seconds - wholeSeconds) * 1_000))
  }

  private simple(first: number): unknown {
    if (first === cbor.FALSE || first === cbor.TRUE) return first === cbor.TRUE
    if (first === cbor.NULL) return null
    if (first === cbor.UNDEFINED) return undefined
    if (first === cbor.FLOAT16) return halfFloat(this.unsigned(2))
    if (first !== cbor.FLOAT32 && first !== cbor.FLOAT64) throw malformed(`the byte ${first} is unexpected`)
    scratch.setUint32(0, this.unsigned(4))
    if (first === cbor.FLOAT32) return scratch.getFloat32(0)
    scratch.setUint32(4, this.unsigned(4))
    return scratch.getFloat64(0)
  }
}

function raise(error: Error): never {
  throw error
}

/** RFC 8949, appendix D. */
function halfFloat(bits: number): number {
  const exponent = (bits >> 10) & 31
  const fraction = bits & 1_023
  const sign = bits & 0x8000 ? -1 : 1
  if (exponent === 31) return fraction === 0 ? sign * Number.POSITIVE_INFINITY : Number.NaN
  return sign * (exponent === 0 ? fraction * 2 ** -24 : (fraction + 1_024) * 2 ** (exponent - 25))
}

const decodeUtf8 = (bytes: Uint8Array, start: number, end: number): string =>
  readUtf8(bytes, start, end) ?? raise(malformed('a text is not UTF-8'))

function decodeWtf8(bytes: Uint8Array): string {
  let text = ''
  let start = 0
  for (let at = 0; at + 2 < bytes.length; at++) {
    if (bytes[at] !== 0xed || bytes[at + 1]! < 0xa0) continue
    const surrogate = 0xd000 | ((bytes[at + 1]! & 0x3f) << 6) | (bytes[at + 2]! & 0x3f)
    text += decodeUtf8(bytes, start, at) + String.fromCharCode(surrogate)
    start = at + 3
  }
  return text + decodeUtf8(bytes, start, bytes.length)
}
