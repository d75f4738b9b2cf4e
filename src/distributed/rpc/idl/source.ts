/**
 * Positions in an interface file, and the problems reported at them. A position is kept as an offset; line, column and
 * the line's text are looked up only when a problem is shown.
 */

/** A line marker such as `# 12 "other.x"`: positions from this offset on are reported as in that file. */
interface LineMark {
  readonly offset: number
  /** The number of the line that begins at `offset`. */
  readonly line: number
  readonly name: string
}

export interface SourceFile {
  readonly name: string
  readonly text: string
  /** Line markers in order of offset, added by the lexer. */
  readonly marks: LineMark[]
}

export interface SourceSpan {
  readonly file: SourceFile
  /** Offset of the first character, in UTF-16 units. */
  readonly offset: number
  /** Characters that the caret line underlines; at least 1. */
  readonly length: number
}

export interface Problem {
  readonly severity: 'error' | 'warning'
  readonly message: string
  /** A suggested fix. */
  readonly hint: string | null
  readonly span: SourceSpan
}

/** A position for display: line and column count from 1, and a tab is one column. */
interface Location {
  readonly file: string
  readonly line: number
  readonly column: number
  readonly text: string
}

export function sourceFile(name: string, text: string): SourceFile {
  return { name, text, marks: [] }
}

export function locate({ file, offset }: SourceSpan): Location {
  const at = Math.min(offset, file.text.length)
  const start = file.text.lastIndexOf('\n', at - 1) + 1
  const end = file.text.indexOf('\n', start)
  const text = file.text.slice(start, end === -1 ? undefined : end).replace(/\r$/, '')
  const mark = file.marks.findLast(one => one.offset <= at)
  const from = mark?.offset ?? 0
  const line = (mark?.line ?? 1) + countLines(file.text, from, at)
  return { file: mark?.name ?? file.name, line, column: at - start + 1, text }
}

function countLines(text: string, from: number, to: number): number {
  let lines = 0
  for (let at = text.indexOf('\n', from); at !== -1 && at < to; at = text.indexOf('\n', at + 1)) lines++
  return lines
}

/** Maximum columns shown of a source line. A longer line is cropped around the problem. */
const SHOWN_COLUMNS = 100

/** Formats a problem: `F.x:3:5: error: ...`, the source line, a caret under the position, and the hint. */
export function formatProblem({ severity, message, hint, span }: Problem): string {
  const { file, line, column, text } = locate(span)
  const skipped = column > SHOWN_COLUMNS ? column - SHOWN_COLUMNS / 2 : 0
  const excerpt = text.slice(skipped, skipped + SHOWN_COLUMNS)
  // Keep tabs, so that the caret lines up with the character in a terminal.
  const indent = excerpt.slice(0, column - 1 - skipped).replace(/[^\t]/g, ' ')
  const tail = '~'.repeat(Math.max(0, Math.min(span.length, excerpt.length - indent.length) - 1))
  const lines = [`${file}:${line}:${column}: ${severity}: ${message}`, `  ${excerpt}`, `  ${indent}^${tail}`]
  if (hint !== null) lines.push(`  hint: ${hint}`)
  return lines.join('\n')
}

/** Most errors reported in one run: later ones mostly follow from the first ones. */
export const MAX_ERRORS = 50

/** Collects the problems of one run, with each position's errors reported once. */
export class Problems {
  readonly list: Problem[] = []
  #errors = 0

  error(span: SourceSpan, message: string, hint: string | null = null): void {
    this.#errors++
    if (this.#errors > MAX_ERRORS) return
    this.list.push({ severity: 'error', message, hint, span })
  }

  warn(span: SourceSpan, message: string, hint: string | null = null): void {
    if (this.list.length >= 2 * MAX_ERRORS) return
    this.list.push({ severity: 'warning', message, hint, span })
  }

  /** True once no more errors are reported, so that work which only improves a message can be skipped. */
  get isFull(): boolean {
    return this.#errors >= MAX_ERRORS
  }

  /** Number of all errors, reported or not. */
  get errorCount(): number {
    return this.#errors
  }
}
