/** Breaks long lines so that they fit a terminal. */

// biome-ignore lint/suspicious/noControlCharactersInRegex: a colour begins with ESC
const COLOUR = /\x1b\[[\d;]*m/g

/** Characters of a text, without its colours. */
export const visibleWidth = (text: string): number => text.replace(COLOUR, '').length

const widthOf = (text: string): number => visibleWidth(text.trimEnd())

/** Matches break points: between list items, and between columns. */
const BETWEEN_ITEMS = /(?<=, | {2})(?! )/

/**
 * Breaks between items where it can, else between words. A word that is wider than a line stays whole.
 * @param indent - begins each line but the first
 */
export function wrapLine(line: string, indent: string, columns: number): string[] {
  const pieces = line
    .split(BETWEEN_ITEMS)
    .flatMap(item => (indent.length + widthOf(item) > columns ? item.split(/(?<= )/) : [item]))
  const lines = [pieces.shift()!]
  for (const piece of pieces)
    if (widthOf(lines.at(-1) + piece) > columns) lines.push(indent + piece)
    else lines[lines.length - 1] += piece
  return lines.map(one => one.trimEnd())
}
