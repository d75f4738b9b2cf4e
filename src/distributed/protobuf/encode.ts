/** Encodes messages back to front, so that each length prefix is known when it is written. */
import { unreachable } from '../../stack/base/errors.ts'
import { DELIMITED, type MessageType, type NamedField, wireTypeOf } from './fields.ts'

const INITIAL_BYTES = 16 * 1024
/** A buffer larger than this, in bytes, is released after each message. */
const RETAINED_BYTES_MAX = 1024 * 1024

/** Scratch space for splitting a 64-bit number into halves. */
const SCRATCH_64 = new DataView(new ArrayBuffer(8))

export class Encoder {
  private buffer = Buffer.allocUnsafe(INITIAL_BYTES)
  /** Start of the bytes written so far. */
  private at = INITIAL_BYTES

  /** @param headroom - bytes left free in front, for the caller @returns a new buffer */
  encode<T>(type: MessageType<T>, value: Partial<T>, headroom = 0): Buffer {
    this.at = this.buffer.length
    this.message(type, value as Readonly<Record<string, unknown>>)
    const { size } = this
    const done = Buffer.allocUnsafeSlow(headroom + size)
    this.buffer.copy(done, headroom, this.at)
    if (this.buffer.length > RETAINED_BYTES_MAX) this.buffer = Buffer.allocUnsafe(INITIAL_BYTES)
    return done
  }

  /** The tag and length in front of a field whose content has `size` bytes. */
  head(field: NamedField, size: number): Buffer {
    this.at = this.buffer.length
    this.number(size)
    this.number((field.number << 3) | DELIMITED)
    return Buffer.from(this.buffer.subarray(this.at))
  }

  /** Number of bytes written so far. */
  private get size(): number {
    return this.buffer.length - this.at
  }

  private message({ fields }: MessageType<unknown>, value: Readonly<Record<string, unknown>>): void {
    for (let i = fields.length - 1; i >= 0; i--) {
      const field = fields[i]!
      const given = value[field.property]
      if (given === undefined || given === null) continue
      if (field.isRepeated) this.list(field, given as readonly unknown[])
      else if (given !== field.none) this.field(field, given)
    }
  }

  private list(field: NamedField, items: readonly unknown[]): void {
    if (items.length === 0) return
    const isPacked = wireTypeOf(field.kind) !== DELIMITED
    const before = this.size
    for (let i = items.length - 1; i >= 0; i--)
      if (isPacked) this.value(field, items[i])
      else this.field(field, items[i], true)
    if (!isPacked) return
    this.number(this.size - before)
    this.number((field.number << 3) | DELIMITED)
  }

  private field(field: NamedField, value: unknown, isItem = false): void {
    const type = wireTypeOf(field.kind)
    const before = this.size
    this.value(field, value)
    const size = this.size - before
    if (size === 0 && !isItem && field.kind !== 'message') return
    if (type === DELIMITED) this.number(size)
    this.number((field.number << 3) | type)
  }

  private value(field: NamedField, value: unknown): void {
    switch (field.kind) {
      case 'int64':
      case 'uint64':
        return this.long(value as bigint)
      case 'int32':
      case 'enum':
        return (value as number) < 0 ? this.long(BigInt(value as number)) : this.number(value as number)
      case 'uint32':
        return this.number(value as number)
      case 'bool':
        return this.number(value === true ? 1 : 0)
      case 'latin1':
        this.reserve((value as string).length)
        this.buffer.write(value as string, this.at, (value as string).length, 'latin1')
        return
      case 'string': {
        const size = Buffer.byteLength(value as string)
        this.reserve(size)
        this.buffer.write(value as string, this.at, size, 'utf8')
        return
      }
      case 'bytes':
        this.reserve((value as Uint8Array).length)
        this.buffer.set(value as Uint8Array, this.at)
        return
      case 'message':
        return this.message(field.message!(), value as Readonly<Record<string, unknown>>)
      default:
        return unreachable(field.kind)
    }
  }

  /** A negative number is written with all 64 bits. */
  private long(value: bigint): void {
    SCRATCH_64.setBigUint64(0, value)
    let high = SCRATCH_64.getUint32(0)
    let low = SCRATCH_64.getUint32(4)
    if (high === 0) return this.number(low)
    const size = Math.ceil((64 - Math.clz32(high)) / 7)
    this.reserve(size)
    let { at } = this
    for (; high > 0 || low >= 0x80; high >>>= 7) {
      this.buffer[at++] = (low & 0x7f) | 0x80
      low = ((low >>> 7) | (high << 25)) >>> 0
    }
    this.buffer[at] = low
  }

  /** @param value - from 0 to 2^32 - 1 */
  private number(value: number): void {
    if (value < 0x80) {
      this.reserve(1)
      this.buffer[this.at] = value
      return
    }
    this.reserve(Math.ceil((32 - Math.clz32(value)) / 7))
    let [rest, at] = [value, this.at]
    for (; rest >= 0x80; rest >>>= 7) this.buffer[at++] = (rest & 0x7f) | 0x80
    this.buffer[at] = rest
  }

  /** Reserves `size` bytes in front of the bytes written so far. */
  private reserve(size: number): void {
    if (size <= this.at) {
      this.at -= size
      return
    }
    const used = this.buffer.length - this.at
    const larger = Buffer.allocUnsafe(2 * (used + size))
    this.buffer.copy(larger, larger.length - used, this.at)
    this.buffer = larger
    this.at = larger.length - used - size
  }
}
