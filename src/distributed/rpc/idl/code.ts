/** Builds fragments of TypeScript, formatted as the project's formatter would. */
export const WIDTH = 110

/** Returns a TSDoc comment, or '' if there is no text. */
export function tsdoc(doc: string | null, indent = ''): string {
  if (doc === null || doc.trim() === '') return ''
  const lines = doc.replaceAll('*/', '* /').split('\n')
  const [only] = lines
  if (lines.length === 1 && indent.length + only!.length + 7 <= WIDTH) return `${indent}/** ${only} */\n`
  return `${indent}/**\n${lines.map(line => `${indent} * ${line}`.trimEnd()).join('\n')}\n${indent} */\n`
}

/** Formats `head(a, b)tail`, with one argument per line if it is too long. */
export function call(head: string, args: readonly string[], tail = '', indent = ''): string {
  return bracketed(head, '(', args, ')', tail, indent)
}

function bracketed(
  head: string,
  open: string,
  items: readonly string[],
  close: string,
  tail: string,
  indent: string,
): string {
  const space = open === '{' ? ' ' : ''
  const line = `${indent}${head}${open}${space}${items.join(', ')}${space}${close}${tail}`
  if (line.length <= WIDTH && !line.includes('\n')) return line
  const lines = items.map(item => `${indent}  ${item},\n`).join('')
  return `${indent}${head}${open}\n${lines}${indent}${close}${tail}`
}

/** Formats `head{ a, b }tail`, with one property per line if it is too long. */
export function object(head: string, properties: readonly string[], tail = '', indent = ''): string {
  return bracketed(head, '{', properties, '}', tail, indent)
}

/** Formats `head[a, b]tail`, with one element per line if it is too long. */
export function array(head: string, elements: readonly string[], tail = '', indent = ''): string {
  return bracketed(head, '[', elements, ']', tail, indent)
}

/** `head value`, with the value on a line of its own if it is too long. */
export function formatAssignment(head: string, value: string): string {
  return `${head}${head.length + value.length < WIDTH ? ' ' : '\n  '}${value}\n`
}

/**
 * Formats `import { a, b } from 'file'`, or the same with `export`. Returns '' if there are no names.
 * @param names - type-only names have the prefix `type `
 */
export function formatImportExport(word: 'import' | 'export', from: string, names: Iterable<string>): string {
  const bare = (name: string) => name.replace(/^type /, '')
  const sorted = [...names].toSorted((a, b) => order(bare(a), bare(b)))
  if (sorted.length === 0) return ''
  const onlyTypes = sorted.every(name => name.startsWith('type '))
  const items = onlyTypes ? sorted.map(bare) : sorted
  return `${object(onlyTypes ? `${word} type ` : `${word} `, items, ` from '${from}'`)}\n`
}

/**
 * Compares in the formatter's import order: uppercase before lowercase of the same letter, and runs of digits
 * numerically.
 */
export function order(a: string, b: string): number {
  const [x, y] = [parts(a), parts(b)]
  for (let at = 0; at < Math.min(x.length, y.length); at++) {
    const [left, right] = [x[at]!, y[at]!]
    if (left === right) continue
    if (/^\d/.test(left) && /^\d/.test(right))
      return Number(left) - Number(right) || left.length - right.length
    const byLetter =
      left.toLowerCase() < right.toLowerCase() ? -1 : left.toLowerCase() > right.toLowerCase() ? 1 : 0
    return byLetter || (left < right ? -1 : 1)
  }
  return x.length - y.length
}

function parts(text: string): string[] {
  return text.match(/\d+|\D/g) ?? []
}

/** Returns `text` as a TypeScript string literal. */
export function quoted(text: string): string {
  const inner = JSON.stringify(text).slice(1, -1).replaceAll('\\"', '"')
  return inner.includes("'") && !inner.includes('"')
    ? JSON.stringify(text)
    : `'${inner.replaceAll("'", "\\'")}'`
}
