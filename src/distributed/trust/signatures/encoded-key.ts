/** A public key of minisign or signify as one word. Reading it needs no cryptography, which takes long to load. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'

export const UNTRUSTED = 'untrusted comment: '
export const ED25519 = 'Ed'
export const KEY_ID_BYTES = 8
const PUBLIC_KEY_BYTES = 2 + KEY_ID_BYTES + 32
const KEY_SEGMENT = /^RW[A-Za-z0-9+/]{54}$/

export const linesOf = (text: string): string[] => text.trimEnd().split(/\r?\n/)

/** @returns null unless `line` is exactly the Base64 of its bytes: Node's decoder skips anything else */
export function decodeBase64(line: string): Buffer | null {
  const bytes = Buffer.from(line, 'base64')
  return bytes.toString('base64') === line ? bytes : null
}

/**
 * @param text - a key file, or its second line
 * @param name - the text's origin, for messages
 * @throws StackError `ERR_BAD_CONFIG`
 */
export function parseEncodedKey(text: string, name: string): string {
  const lines = linesOf(text)
  const word = (lines[0]!.startsWith(UNTRUSTED) ? (lines[1] ?? '') : lines[0]!).trim()
  const bytes = decodeBase64(word)
  const isEd25519 = bytes?.toString('latin1', 0, 2) === ED25519
  if (isEd25519 && bytes!.length === PUBLIC_KEY_BYTES) return word
  const isSecret = isEd25519 && bytes!.length > 2 * PUBLIC_KEY_BYTES
  throw new StackError('ERR_BAD_CONFIG', `${name} is ${isSecret ? 'a secret key' : 'not a public key'}`, {
    hint: 'name the .pub file that "putnext module keygen" wrote, or give its second line',
  })
}

/** @param given - a public key, or the path of its file from `directory` @throws StackError */
export function readKeyWord(given: string, directory: string): string {
  const path = resolve(directory, given)
  if (KEY_SEGMENT.test(given) || (given.startsWith('RW') && !existsSync(path)))
    return parseEncodedKey(given, `"${given}"`)
  return parseEncodedKey(readTextFile(path), path)
}
