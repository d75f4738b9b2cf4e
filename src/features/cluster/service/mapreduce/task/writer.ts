/** Lines `KEY<TAB>VALUE`, kept in memory until the caller takes them. */
import { StackError } from '../../../../../stack/base/errors.ts'
import { encode, hasEscapes } from '../text.ts'

const TAB = 9
const LF = 10
const CR = 13
const ZERO = 48
/** Numbers up to this one are written digit by digit, without a string. */
const DIGITS_MAX = 999_999_999
const DIGITS = 9
const FIRST_BYTES = 65_536
/** Most bytes of UTF-8 for one UTF-16 unit. */
const UTF8_MAX = 3

/** A value that a function may emit; null and undefined become an empty value. */
export type Value = string | number | bigint | boolean | Uint8Array | null | undefined

export class LineWriter {
  bytes = Buffer.allocUnsafe(FIRST_BYTES)
  size = 0

  /** Makes room for `more` additional bytes. */
  reserve(more: number): void {
    if (this.size + more <= this.bytes.length) return
    const bytes = Buffer.allocUnsafe(Math.max(this.bytes.length * 2, this.size + more))
    bytes.set(this.bytes.subarray(0, this.size))
    this.bytes = bytes
  }

  text(text: string): void {
    this.reserve(text.length * UTF8_MAX)
    let size = this.bytes.write(text, this.size)
    if (size !== text.length && hasEscapes(text)) size = encode(text).copy(this.bytes, this.size)
    this.size += size
  }

  copy(bytes: Uint8Array, from: number, to: number): void {
    this.reserve(to - from)
    if (to - from > 32) this.bytes.set(bytes.subarray(from, to), this.size)
    else for (let at = from, into = this.size; at < to; at++) this.bytes[into++] = bytes[at]!
    this.size += to - from
  }

  value(value: Value): void {
    if (value instanceof Uint8Array) this.copy(value, 0, value.length)
    else if (value !== undefined && value !== null)
      this.text(typeof value === 'string' ? value : emittedText(value))
  }

  number(number: number | string): void {
    if (typeof number === 'string' || number < 0 || number > DIGITS_MAX || !Number.isInteger(number))
      return this.text(String(number))
    this.reserve(DIGITS)
    let digits = 1
    for (let max = 10; number >= max; max *= 10) digits++
    let rest = number
    for (let at = this.size + digits - 1; at >= this.size; at--) {
      const next = Math.floor(rest / 10)
      this.bytes[at] = ZERO + rest - next * 10
      rest = next
    }
    this.size += digits
  }

  byte(byte: number): void {
    this.reserve(1)
    this.bytes[this.size++] = byte
  }

  tab(): void {
    this.byte(TAB)
  }

  end(): void {
    this.byte(LF)
  }
}

/** @throws StackError for an object, whose string form is meaningless */
export function emittedText(value: unknown): string {
  if (typeof value !== 'object' && typeof value !== 'function') return String(value)
  throw new StackError('ERR_BAD_ARGUMENT', 'an emitted key or value is an object', {
    hint: 'emit JSON.stringify(...) of it',
  })
}

const badLine = (isTab: boolean): StackError =>
  new StackError(
    'ERR_BAD_ARGUMENT',
    isTab ? 'an emitted key has a tab' : 'an emitted key or value has a line end',
    { hint: 'emit JSON.stringify(...) of it' },
  )

/** @throws StackError if the key contains a tab or a line ending */
export function checkKey(key: string): void {
  const [found] = /[\t\n\r]/.exec(key) ?? []
  if (found !== undefined) throw badLine(found === '\t')
}

/** @throws StackError if the key contains a tab, or the key or value a line ending */
export function checkLine(bytes: Uint8Array, from: number, keyTo: number, to: number): void {
  for (let at = from; at < to; at++) {
    const byte = bytes[at]!
    if (byte > CR || (byte !== LF && byte !== CR && (byte !== TAB || at >= keyTo))) continue
    throw badLine(byte === TAB)
  }
}
