/** Decodes messages from a peer. Every length is checked, and unknown fields are skipped. */
import { unreachable } from '../../stack/base/errors.ts'
import {
  DELIMITED,
  FIXED32,
  FIXED64,
  type MessageType,
  type NamedField,
  VARINT,
  wireTypeOf,
} from './fields.ts'

/** Deepest nesting of messages; more is never needed, and would overflow the stack. */
const DEPTH_MAX = 100
const VARINT_BYTES = 10
const EMPTY_BYTES = new Uint8Array(0)

export type WireFault = 'truncated' | 'malformed-number' | 'bad-tag' | 'wrong-type' | 'too-deep'

class Fault extends Error {
  readonly reason: WireFault
  constructor(reason: WireFault) {
    super(reason)
    this.reason = reason
  }
}

/**
 * @param given - must not change afterwards: the message's bytes fields share its memory
 * @returns the message, or the fault
 */
export function decode<T extends object>(type: MessageType<T>, given: Uint8Array): T | WireFault {
  try {
    return new Decoder(given).message(type, given.length, DEPTH_MAX) as T
  } catch (error) {
    if (error instanceof Fault) return error.reason
    throw error
  }
}

/** Scratch space for building a 64-bit number from its halves. */
const SCRATCH_64 = new DataView(new ArrayBuffer(8))

class Decoder {
  private readonly buffer: Buffer
  private at = 0
  /** Low and high 32 bits of the last number read. */
  private low = 0
  private high = 0

  constructor(given: Uint8Array) {
    this.buffer = Buffer.isBuffer(given) ? given : Buffer.from(given.buffer, given.byteOffset, given.length)
  }

  /** @param before - the earlier value to merge into, since a message may arrive in several parts */
  message(type: MessageType<unknown>, end: number, depth: number, before: unknown = type.none): unknown {
    if (depth === 0) throw new Fault('too-deep')
    const value = { ...(before as object) } as Record<string, unknown>
    while (this.at < end) {
      const tag = this.tag(end)
      const number = tag >>> 3
      const field = number < type.indexes.length ? type.fields[type.indexes[number]!] : undefined
      if (field === undefined) this.skip(tag & 7, end, depth)
      else this.field(field, tag & 7, value, end, depth)
    }
    return value
  }

  private tag(end: number): number {
    this.varint(end)
    const tag = this.low
    if (this.high !== 0 || tag >>> 3 === 0) throw new Fault('bad-tag')
    return tag
  }

  private field(
    field: NamedField,
    wireType: number,
    value: Record<string, unknown>,
    end: number,
    depth: number,
  ): void {
    const { property, isRepeated } = field
    const wanted = wireTypeOf(field.kind)
    if (isRepeated && value[property] === field.none) value[property] = []
    if (wireType === wanted) {
      if (isRepeated) (value[property] as unknown[]).push(this.value(field, end, depth))
      else value[property] = this.value(field, end, depth, value[property])
    } else if (isRepeated && wireType === DELIMITED) {
      // Repeated numbers may be packed or unpacked.
      const last = this.length(end)
      while (this.at < last) (value[property] as unknown[]).push(this.value(field, last, depth))
    } else throw new Fault('wrong-type')
  }

  private value(field: NamedField, end: number, depth: number, before?: unknown): unknown {
    switch (field.kind) {
      case 'int64':
        this.varint(end)
        return this.view64().getBigInt64(0)
      case 'uint64':
        this.varint(end)
        return this.view64().getBigUint64(0)
      case 'int32':
      case 'enum':
        this.varint(end)
        return this.low | 0
      case 'uint32':
        this.varint(end)
        return this.low
      case 'bool':
        this.varint(end)
        return this.low !== 0 || this.high !== 0
      case 'string':
      case 'latin1':
      case 'bytes': {
        const last = this.length(end)
        const from = this.at
        this.at = last
        if (field.kind === 'latin1') return this.buffer.toString('latin1', from, last)
        if (field.kind === 'string') return this.buffer.toString('utf8', from, last)
        return from === last ? EMPTY_BYTES : this.buffer.subarray(from, last)
      }
      case 'message':
        return this.message(field.message!(), this.length(end), depth - 1, before ?? undefined)
      default:
        return unreachable(field.kind)
    }
  }

  private view64(): DataView {
    SCRATCH_64.setUint32(0, this.high)
    SCRATCH_64.setUint32(4, this.low)
    return SCRATCH_64
  }

  /** @returns the end offset of the length-delimited part that comes next */
  private length(end: number): number {
    this.varint(end)
    const last = this.at + this.low
    if (this.high !== 0 || last > end) throw new Fault('truncated')
    return last
  }

  private varint(end: number): void {
    const { buffer } = this
    if (this.at < end && buffer[this.at]! < 0x80) {
      this.low = buffer[this.at++]!
      this.high = 0
      return
    }
    let [low, high] = [0, 0]
    for (let i = 0; i < VARINT_BYTES; i++) {
      if (this.at >= end) throw new Fault('truncated')
      const byte = buffer[this.at++]!
      const bits = byte & 0x7f
      if (i < 4) low |= bits << (7 * i)
      else if (i === 4) {
        low |= bits << 28
        high = bits >>> 4
      } else high |= bits << (7 * i - 32)
      if (byte >= 0x80) continue
      this.low = low >>> 0
      this.high = high >>> 0
      return
    }
    throw new Fault('malformed-number')
  }

  private skip(wireType: number, end: number, depth: number): void {
    if (wireType === VARINT) this.varint(end)
    else if (wireType === DELIMITED) this.at = this.length(end)
    else if (wireType === FIXED32 || wireType === FIXED64) {
      this.at += wireType === FIXED32 ? 4 : 8
      if (this.at > end) throw new Fault('truncated')
    } else this.skipGroup(wireType, end, depth)
  }

  /** Skips a group: a deprecated form of nested message that ends with its own tag. */
  private skipGroup(wireType: number, end: number, depth: number): void {
    if (wireType !== 3) throw new Fault('wrong-type')
    if (depth === 0) throw new Fault('too-deep')
    for (;;) {
      const tag = this.tag(end)
      if ((tag & 7) === 4) return
      this.skip(tag & 7, end, depth - 1)
    }
  }
}
