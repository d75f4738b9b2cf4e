/** Turns the bytes of a user's file into text. They are UTF-8, unless a byte order mark says UTF-16. Nothing is guessed. */
import { StackError } from '../errors.ts'

/** The encoding that a file's byte order mark names. `TextDecoder` refuses UTF-32, whose mark begins like that of UTF-16. */
export function detectEncoding([a, b, c, d]: Uint8Array): 'UTF-8' | `UTF-${16 | 32}${'LE' | 'BE'}` {
  if (a === 0xff && b === 0xfe) return c === 0 && d === 0 ? 'UTF-32LE' : 'UTF-16LE'
  if (a === 0xfe && b === 0xff) return 'UTF-16BE'
  return a === 0 && b === 0 && c === 0xfe && d === 0xff ? 'UTF-32BE' : 'UTF-8'
}

export const notTextError = (name: string): StackError =>
  new StackError('ERR_BAD_CONFIG', `${name} cannot be read as text: save it as UTF-8`)

/**
 * @param name - of the file, for the message
 * @returns the text without its byte order mark
 * @throws StackError `ERR_BAD_CONFIG`
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  let text: string
  try {
    text = new TextDecoder(detectEncoding(bytes), { fatal: true }).decode(bytes)
  } catch {
    throw notTextError(name)
  }
  // UTF-16 without a mark can be valid UTF-8, with a NUL beside each letter.
  if (text.includes('\0')) throw notTextError(name)
  return text
}
