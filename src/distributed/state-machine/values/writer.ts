/**
 * Writes plain values as CBOR. Whatever would not be read back the same is refused, with its path.
 * Unlike V8's serializer, CBOR keeps a member's files independent of the version of Node.js. Of an object, only the
 * enumerable properties with string keys are written.
 */
import { assert } from '../../../stack/base/errors.ts'
import { DEPTH_MAX } from '../limits.ts'
import * as cbor from './cbor.ts'

/** A value cannot be written. */
export class NotPlain extends Error {
  /** The steps from the outermost value to the one at fault. */
  readonly steps: string[] = []

  /** @returns for example `state.users[3].born is a function` */
  describe(root: string): string {
    const { steps } = this
    return `${root}${steps.slice(0, STEPS_SHOWN).join('')}${steps.length > STEPS_SHOWN ? '…' : ''} ${this.message}`
  }
}

/** The encoded value exceeds the writer's limit. */
export class TooLarge extends Error {}

const STEPS_SHOWN = 12
const INITIAL_BYTES = 1_024
const HEAD_BYTES_MAX = 9
/** V8 keeps a typed array up to this size in its heap, where it is cheap. */
const IN_HEAP_BYTES = 64

function withPathStep(error: unknown, step: string): unknown {
  if (error instanceof NotPlain) error.steps.unshift(step)
  return error
}

const keyStep = (key: string): string =>
  /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key.slice(0, 40))}]`

const mapStep = (key: unknown): string =>
  `.get(${typeof key === 'string' ? JSON.stringify(key.slice(0, 40)) : typeof key === 'object' ? '…' : String(key)})`

/** The name of a value's class. Prototypes are not compared, because test runners load code into other realms. */
function className(value: object): string | null {
  const prototype = Object.getPrototypeOf(value)
  if (prototype === Object.prototype) return 'Object'
  if (prototype === Array.prototype) return 'Array'
  if (prototype === Uint8Array.prototype) return 'Uint8Array'
  if (prototype === Buffer.prototype) return 'Buffer'
  if (prototype === null) return null
  const name = (Object.hasOwn(prototype, 'constructor') && prototype.constructor?.name) || 'a class'
  const tag = Object.prototype.toString.call(value).slice(8, -1)
  return tag === name || (name === 'Buffer' && tag === 'Uint8Array') ? name : `${name} `
}

export class CborWriter {
  protected bytes = new Uint8Array(INITIAL_BYTES)
  private view = new DataView(this.bytes.buffer)
  protected buffer = Buffer.from(this.bytes.buffer)
  /** Number of bytes written. */
  length = 0
  private readonly limitBytes: number

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes
  }

  /** The bytes so far. They are valid until the next write. */
  get written(): Uint8Array {
    return this.bytes.subarray(0, this.length)
  }

  /**
   * Returns a copy of the bytes so far, and starts again.
   * @param isBrief - the copy is soon dropped, so it may come from Node's pool of buffers, which is faster
   * @throws TooLarge
   */
  take(isBrief = false): Uint8Array {
    if (this.length > this.limitBytes) throw new TooLarge()
    const isPooled = isBrief && this.length > IN_HEAP_BYTES
    const taken = isPooled ? Buffer.from(this.written) : this.bytes.slice(0, this.length)
    this.length = 0
    return taken
  }

  private reserve(count: number): void {
    const needed = this.length + count
    if (needed <= this.bytes.length) return
    const max = this.limitBytes + HEAD_BYTES_MAX
    if (needed > max) throw new TooLarge()
    const bytes = new Uint8Array(Math.min(max, Math.max(needed, 2 * this.bytes.length)))
    bytes.set(this.written)
    this.bytes = bytes
    this.view = new DataView(bytes.buffer)
    this.buffer = Buffer.from(bytes.buffer)
  }

  byte(byte: number): void {
    this.reserve(1)
    this.bytes[this.length++] = byte
  }

  /** RFC 8949 §3: a major type and its argument, in the shortest form. */
  head(major: number, argument: number): void {
    this.reserve(HEAD_BYTES_MAX)
    const { bytes, view, length: at } = this
    const type = major << 5
    if (argument < 24) {
      bytes[at] = type | argument
      this.length += 1
    } else if (argument < 2 ** 8) {
      bytes[at] = type | 24
      bytes[at + 1] = argument
      this.length += 2
    } else if (argument < 2 ** 16) {
      bytes[at] = type | 25
      view.setUint16(at + 1, argument)
      this.length += 3
    } else if (argument < 2 ** 32) {
      bytes[at] = type | 26
      view.setUint32(at + 1, argument)
      this.length += 5
    } else {
      bytes[at] = type | 27
      view.setUint32(at + 1, Math.floor(argument / 2 ** 32))
      view.setUint32(at + 5, argument >>> 0)
      this.length += 9
    }
  }

  /** Writes a byte string without a tag. */
  byteString(bytes: Uint8Array): void {
    this.head(cbor.BYTES, bytes.length)
    this.reserve(bytes.length)
    this.bytes.set(bytes, this.length)
    this.length += bytes.length
  }

  /** Writes a byte string that is given with a character for each byte. */
  latin1(text: string): void {
    this.head(cbor.BYTES, text.length)
    this.reserve(text.length)
    this.length += this.buffer.write(text, this.length, 'latin1')
  }

  /** @throws NotPlain, TooLarge */
  value(value: unknown, depth = 0): void {
    if (typeof value === 'number') this.number(value)
    else if (typeof value === 'string') this.text(value)
    else if (typeof value === 'boolean') this.byte(value ? cbor.TRUE : cbor.FALSE)
    else if (value === undefined) this.byte(cbor.UNDEFINED)
    else if (value === null) this.byte(cbor.NULL)
    else if (typeof value === 'object') this.object(value, depth)
    else if (typeof value === 'bigint') this.bigint(value)
    else throw new NotPlain(`is a ${typeof value}`)
  }

  private number(value: number): void {
    if (Number.isSafeInteger(value) && !Object.is(value, -0)) {
      if (value >= 0) this.head(cbor.UNSIGNED, value)
      else this.head(cbor.NEGATIVE, -1 - value)
      return
    }
    this.reserve(HEAD_BYTES_MAX)
    // NaN has many bit patterns, and CPUs differ in the one that they produce.
    const isNan = Number.isNaN(value)
    this.bytes[this.length] = isNan ? cbor.FLOAT16 : cbor.FLOAT64
    if (isNan) this.view.setUint16(this.length + 1, 0x7e00)
    else this.view.setFloat64(this.length + 1, value)
    this.length += isNan ? 3 : 9
  }

  /** Even a small one has its tag, so that it is not read as a number. */
  private bigint(value: bigint): void {
    const digits = (value < 0n ? -1n - value : value).toString(16)
    this.head(cbor.TAG, value < 0n ? cbor.TAG_NEGATIVE_BIGINT : cbor.TAG_BIGINT)
    this.byteString(Buffer.from(digits.length % 2 === 0 ? digits : `0${digits}`, 'hex'))
  }

  private text(text: string): void {
    if (text.length <= cbor.SHORT_TEXT && this.ascii(text)) return
    if (/\p{Surrogate}/u.test(text)) {
      this.head(cbor.TAG, cbor.TAG_WTF8)
      this.byteString(encodeWtf8(text))
      return
    }
    const size = Buffer.byteLength(text)
    this.head(cbor.TEXT, size)
    this.reserve(size)
    // `TextEncoder.encodeInto` may stop short although the text fits (nodejs/node#65994).
    assert(this.buffer.write(text, this.length, size) === size, 'a text is written whole')
    this.length += size
  }

  /** @returns false, with nothing written, if the text is not ASCII */
  private ascii(text: string): boolean {
    const start = this.length
    this.head(cbor.TEXT, text.length)
    this.reserve(text.length)
    const { bytes, length: at } = this
    let all = 0
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      bytes[at + i] = code
      all |= code
    }
    this.length = all < 0x80 ? at + text.length : start
    return all < 0x80
  }

  protected object(value: object, depth: number): void {
    if (depth >= DEPTH_MAX) throw new NotPlain(`is nested more than ${DEPTH_MAX} deep, or contains itself`)
    const name = className(value)
    if (name === 'Object') this.fields(value, depth + 1)
    else if (name === 'Array') this.array(value as unknown[], depth + 1)
    else if (name === 'Map') this.map(value as Map<unknown, unknown>, depth + 1)
    else if (name === 'Set') this.set(value as Set<unknown>, depth + 1)
    else if (name === 'Buffer') this.byteString(value as Uint8Array)
    else if (name === 'Uint8Array') {
      this.head(cbor.TAG, cbor.TAG_UINT8_ARRAY)
      this.byteString(value as Uint8Array)
    } else if (name === 'Date') {
      this.head(cbor.TAG, cbor.TAG_DATE)
      this.number(Number(value) / 1_000)
    } else if (name === null) {
      this.head(cbor.TAG, cbor.TAG_DICTIONARY)
      this.fields(value, depth + 1)
    } else throw new NotPlain(`is an instance of ${name.trimEnd()}`)
  }

  private fields(object: object, depth: number): void {
    const keys = Object.keys(object)
    this.head(cbor.MAP, keys.length)
    for (const key of keys) {
      this.text(key)
      try {
        this.value(this.field(object, key), depth)
      } catch (error) {
        throw withPathStep(error, keyStep(key))
      }
    }
  }

  protected field(object: object, key: string): unknown {
    return (object as Record<string, unknown>)[key]
  }

  private array(array: readonly unknown[], depth: number): void {
    this.head(cbor.ARRAY, array.length)
    let i = 0
    try {
      for (; i < array.length; i++) {
        const item = array[i]
        if (item === undefined && !(i in array)) this.head(cbor.TAG, cbor.TAG_ABSENT)
        this.value(item, depth)
      }
    } catch (error) {
      throw withPathStep(error, `[${i}]`)
    }
  }

  private map(map: ReadonlyMap<unknown, unknown>, depth: number): void {
    this.head(cbor.TAG, cbor.TAG_MAP)
    this.head(cbor.MAP, map.size)
    for (const [key, item] of map) {
      let isKey = true
      try {
        this.value(key, depth)
        isKey = false
        this.value(item, depth)
      } catch (error) {
        throw withPathStep(error, isKey ? '.keys()[…]' : mapStep(key))
      }
    }
  }

  private set(set: ReadonlySet<unknown>, depth: number): void {
    this.head(cbor.TAG, cbor.TAG_SET)
    this.array([...set], depth)
  }
}

/** UTF-8, in which a lone surrogate has three bytes like its neighbours. */
function encodeWtf8(text: string): Uint8Array {
  return Buffer.concat(
    text.split(/(\p{Surrogate})/u).map((chunk, i) => {
      if (i % 2 === 0) return Buffer.from(chunk)
      const code = chunk.charCodeAt(0)
      return Uint8Array.of(0xed, 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f))
    }),
  )
}
