/**
 * Decodes bytes that may not be valid UTF-8, such as files from Windows. Each invalid byte becomes the lone surrogate
 * U+DC00 + byte, and is encoded back to that byte. So different lines and keys stay different. Python does the same
 * (PEP 383).
 */
import { isUtf8 } from 'node:buffer'

const ESCAPE = 0xdc00
/** Matches an escaped byte. With the `u` flag, halves of surrogate pairs do not match. */
const ESCAPED = /([\udc80-\udcff])/u
const ALL_ESCAPED = new RegExp(ESCAPED, 'gu')

export function decodeText(bytes: Buffer, from: number, to: number): string {
  const text = bytes.toString('utf8', from, to)
  return text.includes('\ufffd') ? decodeWithEscapes(bytes, from, to) : text
}

function decodeWithEscapes(bytes: Buffer, from: number, to: number): string {
  let text = ''
  let start = from
  for (let at = from; at < to;) {
    const byte = bytes[at]!
    const size = byte < 0x80 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4
    if (size === 1 || (at + size <= to && isUtf8(bytes.subarray(at, at + size)))) at += size
    else {
      text += bytes.toString('utf8', start, at) + String.fromCharCode(ESCAPE + byte)
      start = ++at
    }
  }
  return text + bytes.toString('utf8', start, to)
}

export const hasEscapes = (text: string): boolean => ESCAPED.test(text)

export function encode(text: string): Buffer {
  if (!hasEscapes(text)) return Buffer.from(text)
  const parts = text.split(ESCAPED)
  return Buffer.concat(
    parts.map((part, at) => (at % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - ESCAPE))),
  )
}

/** Makes escaped bytes printable in UTF-8 messages: `M\xFCller`. */
export const printable = (text: string): string =>
  text.replace(ALL_ESCAPED, one => `\\x${(one.charCodeAt(0) - ESCAPE).toString(16).toUpperCase()}`)
