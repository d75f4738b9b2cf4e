/**
 * Measures text and breaks long lines, for a terminal. It uses only the table behind `string-width`: that package, and
 * `wrap-ansi` with it, add 22 ms to the start of a command, and `fast-string-width` adds 2.5 ms.
 */
import { eastAsianWidth } from 'get-east-asian-width'

// biome-ignore lint/suspicious/noControlCharactersInRegex: a colour begins with ESC
const COLOUR = /\x1b\[[\d;]*m/g
/** Each character below U+0300, and each arrow, line or block, takes one column. */
const NOT_SINGLE_WIDTH = /[\u0300-\u200f\u2028-\u218f\u2200-\u24ff\u25a0-\uffff]/

/** The columns that a text takes. Colours and accents take none, and Chinese characters and emoji take two. */
export function visibleWidth(text: string): number {
  const plain = text.replace(COLOUR, '')
  if (!NOT_SINGLE_WIDTH.test(plain)) return plain.length
  const spacing = [...plain.replace(/[\p{Mn}\p{Me}\p{Cf}]/gu, '')]
  return spacing.reduce((sum, character) => sum + eastAsianWidth(character.codePointAt(0)!), 0)
}

const widthOf = (text: string): number => visibleWidth(text.trimEnd())

/** Matches break points: between list items, and between columns. */
const BETWEEN_ITEMS = /(?<=, | {2})(?! )/

/**
 * Breaks between items where it can, else between words. A word that is wider than a line stays whole.
 * @param indent - begins each line but the first
 */
export function wrapLine(line: string, indent: string, columns: number): string[] {
  const parts = line
    .split(BETWEEN_ITEMS)
    .flatMap(item => (indent.length + widthOf(item) > columns ? item.split(/(?<= )/) : [item]))
  const lines = [parts.shift()!]
  for (const part of parts)
    if (widthOf(lines.at(-1) + part) > columns) lines.push(indent + part)
    else lines[lines.length - 1] += part
  return lines.map(one => one.trimEnd())
}
