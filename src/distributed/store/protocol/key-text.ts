/**
 * Keys as programs see them: text that stands for its bytes in UTF-8. A byte that is no part of valid UTF-8 is spelled
 * as the lone surrogate U+DC00 plus that byte, as in Python's "surrogateescape" (PEP 383). So each key has a spelling.
 */
import { StackError } from '../../../stack/base/errors.ts'

const ESCAPE = 0xdc00
/** With the flag `u`, a pair of surrogates is one character, and does not match. */
const LONE_SURROGATE = /([\ud800-\udfff])/u

export function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0x7f) return false
  return true
}

/** @throws StackError `ERR_BAD_ARGUMENT` for half of a surrogate pair, which has no bytes */
export function encodeKey(text: string): Uint8Array {
  // The split keeps the surrogates, at the odd places.
  const parts = text
    .split(LONE_SURROGATE)
    .map((part, at) => (at % 2 === 0 ? Buffer.from(part) : unescapeByte(part)))
  return new Uint8Array(Buffer.concat(parts))
}

function unescapeByte(surrogate: string): Uint8Array {
  const byte = surrogate.charCodeAt(0) - ESCAPE
  if (byte >= 0x80 && byte <= 0xff) return Uint8Array.of(byte)
  throw new StackError('ERR_BAD_ARGUMENT', `a key has half of a character: ${JSON.stringify(surrogate)}`, {
    hint: 'do not cut text within a surrogate pair, or give the key as bytes',
  })
}

/** @param stored - a key as the store keeps it, with one character for each byte */
export function keyAsText(stored: string): string {
  if (isAscii(stored)) return stored
  const bytes = Buffer.from(stored, 'latin1')
  if (isUtf8(bytes)) return bytes.toString()
  let text = ''
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at]!
    const character = bytes.subarray(at, at + sequenceLength(first))
    const isValid = isUtf8(character)
    text += isValid ? character.toString() : String.fromCharCode(ESCAPE + first)
    at += isValid ? character.length : 1
  }
  return text
}

/** Decoding replaces what is not valid, so only valid bytes come back. */
const isUtf8 = (bytes: Buffer): boolean => Buffer.from(bytes.toString()).equals(bytes)

/** RFC 3629 §3: the first byte gives the length. */
const sequenceLength = (first: number): number => (first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4)
