/** Writes messages of DNS, with names compressed where that is allowed. */

import { putU16 } from '../../stack/base/bytes.ts'
import {
  CLASS_IN,
  HEADER_BYTES,
  LABEL_BYTES_MAX,
  MESSAGE_BYTES_MAX,
  NAME_BYTES_MAX,
  OPT_BYTES,
} from './constants.ts'
import { readName } from './names-text.ts'

const INITIAL_BYTES = 512
const POINTER_MAX = 0x3fff

/**
 * Whether a name is within the length limits of RFC 1035 §2.3.4. An overlong label would corrupt the rest of the
 * message.
 */
function fits(name: string): boolean {
  const sizes = name.split('.').map(label => Buffer.byteLength(label))
  const isEach = sizes.every(size => size > 0 && size <= LABEL_BYTES_MAX)
  return name === '' || (isEach && Buffer.byteLength(name) + 2 <= NAME_BYTES_MAX)
}

export class DnsWriter {
  private bytes = new Uint8Array(INITIAL_BYTES)
  /** Offset of each name and name suffix written so far, for compression. */
  private readonly nameOffsets = new Map<string, number>()
  /** Whether a name of the record that is being written does not fit. */
  private isRefused = false
  /** Whether a record did not fit into the message. */
  isFull = false
  length = HEADER_BYTES

  private reserve(more: number): number {
    const at = this.length
    this.length += more
    if (this.length > this.bytes.length) {
      const grown = new Uint8Array(Math.max(this.length, this.bytes.length * 2))
      grown.set(this.bytes)
      this.bytes = grown
    }
    return at
  }

  u8(value: number): void {
    const at = this.reserve(1)
    this.bytes[at] = value
  }

  u16(value: number): void {
    const at = this.reserve(2)
    this.setU16(at, value)
  }

  u32(value: number): void {
    this.u16(value >>> 16)
    this.u16(value & 0xffff)
  }

  words(words: readonly number[]): void {
    for (const word of words) this.u32(word)
  }

  setU16(at: number, value: number): void {
    putU16(this.bytes, at, value)
  }

  raw(bytes: ArrayLike<number>): void {
    const at = this.reserve(bytes.length)
    this.bytes.set(bytes, at)
  }

  /** One string of a TXT record. */
  text(text: string): void {
    const bytes = Buffer.from(text)
    this.u8(bytes.length)
    this.raw(bytes)
  }

  /** @param isUncompressed - for the target of an SRV record, which must not be compressed: RFC 2782 */
  name(name: string, isUncompressed = false): void {
    if (!this.nameOffsets.has(name) && !fits(name)) {
      this.isRefused = true
      return
    }
    const labels = name === '' ? [] : name.split('.')
    for (let i = 0; i < labels.length; i++) {
      const rest = labels.slice(i).join('.')
      const known = this.nameOffsets.get(rest)
      if (known !== undefined && !isUncompressed) return this.u16(0xc000 | known)
      if (known === undefined && this.length <= POINTER_MAX) this.nameOffsets.set(rest, this.length)
      this.text(labels[i]!)
    }
    this.u8(0)
  }

  question(name: string, type: number): void {
    this.name(name)
    this.u16(type)
    this.u16(CLASS_IN)
  }

  /** Copies a question byte for byte. Later names can point to its name. */
  copyQuestion(question: Uint8Array): void {
    const base = this.length
    this.raw(question)
    for (let at = 0; question[at]! > 0; at += 1 + question[at]!) {
      const rest = readName(question, at, 0, question.length)
      if (rest !== null) this.nameOffsets.set(rest.name, base + at)
    }
  }

  /**
   * @returns whether the record was written; it is skipped if it does not fit, or has a name that is too long for DNS
   */
  record({ name, type, ttl, write }: DnsRecord): boolean {
    const from = this.length
    this.isRefused = false
    this.name(name)
    this.u16(type)
    this.u16(CLASS_IN)
    this.u32(ttl)
    const at = this.reserve(2)
    write(this)
    this.setU16(at, this.length - at - 2)
    if (this.length + OPT_BYTES > MESSAGE_BYTES_MAX) this.isFull = this.isRefused = true
    if (this.isRefused) this.rollBack(from)
    return !this.isRefused
  }

  private rollBack(from: number): void {
    for (const [name, at] of this.nameOffsets) if (at >= from) this.nameOffsets.delete(name)
    this.length = from
  }

  /** Returns a copy of the message in its own buffer. */
  take(): Uint8Array {
    return this.bytes.slice(0, this.length)
  }
}

export interface DnsRecord {
  readonly name: string
  readonly type: number
  /** TTL, in seconds. */
  readonly ttl: number
  readonly write: (writer: DnsWriter) => void
}
