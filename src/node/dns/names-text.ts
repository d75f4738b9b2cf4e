/**
 * DNS names as text: lower case, without the final dot. Special characters are escaped as `\DDD`, so a name with one
 * matches none of our names.
 */
import { LABEL_BYTES_MAX, LOWER, NAME_BYTES_MAX } from './constants.ts'

const PLAIN = /^[!-[\]-~]$/
const BACKSLASH = 0x5c
const DOT = 0x2e

/**
 * Reads a name, following compression pointers (RFC 1035 §4.1.4).
 * @returns null if the name does not end
 */
export function readName(
  bytes: Uint8Array,
  from: number,
  start: number,
  end: number,
): { readonly name: string; readonly next: number } | null {
  const labels: string[] = []
  let next = -1
  let size = 0
  let before = from
  for (let at = from; at < end;) {
    const length = bytes[at]!
    if (length === 0) return { name: labels.join('.'), next: next < 0 ? at + 1 : next }
    if (length >= 0xc0) {
      const to = start + (((length & 0x3f) << 8) | (bytes[at + 1] ?? 0))
      if (next < 0) next = at + 2
      // Each pointer must point further back, which rules out loops.
      if (at + 1 >= end || to >= before) return null
      before = to
      at = to
      continue
    }
    size += length + 1
    if (length > LABEL_BYTES_MAX || size >= NAME_BYTES_MAX || at + 1 + length > end) return null
    labels.push(formatLabel(bytes, at + 1, length))
    at += 1 + length
  }
  return null
}

function formatLabel(bytes: Uint8Array, at: number, length: number): string {
  let text = ''
  for (let i = at; i < at + length; i++) {
    const byte = LOWER[bytes[i]!]!
    const character = String.fromCharCode(byte)
    const isPlain = byte !== DOT && byte !== BACKSLASH && PLAIN.test(character)
    text += isPlain ? character : `\\${String(byte).padStart(3, '0')}`
  }
  return text
}
