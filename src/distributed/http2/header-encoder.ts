/**
 * Writes headers without the dynamic table (RFC 7541 §6), so a block can be encoded once and sent on every connection.
 */
import { type HeaderField, STATIC_FIELDS } from './header-table.ts'

const INDEXES = new Map<string, number>()
for (const [index, [name, value]] of STATIC_FIELDS.entries()) {
  if (!INDEXES.has(name)) INDEXES.set(name, index + 1)
  if (value !== '') INDEXES.set(`${name}\n${value}`, index + 1)
}

/** §6.3: an update that sets the dynamic table's size to 0. It must start a block. */
export const EMPTY_TABLE = Buffer.of(0x20)

export function encodeHeaders(fields: readonly HeaderField[]): Buffer {
  const bytes: number[] = []
  for (const [name, value] of fields) {
    const fieldIndex = value === '' ? undefined : INDEXES.get(`${name}\n${value}`)
    if (fieldIndex !== undefined) {
      putNumber(bytes, 0x80, 7, fieldIndex)
      continue
    }
    const index = INDEXES.get(name) ?? 0
    putNumber(bytes, 0, 4, index)
    if (index === 0) putText(bytes, name)
    putText(bytes, value)
  }
  return Buffer.from(bytes)
}

function putText(bytes: number[], text: string): void {
  putNumber(bytes, 0, 7, text.length)
  for (let i = 0; i < text.length; i++) bytes.push(text.charCodeAt(i) & 0xff)
}

function putNumber(bytes: number[], first: number, bits: number, value: number): void {
  const max = (1 << bits) - 1
  if (value < max) {
    bytes.push(first | value)
    return
  }
  bytes.push(first | max)
  let rest = value - max
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80)
  bytes.push(rest)
}
