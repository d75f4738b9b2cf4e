/** The tokens that the lexer produces from an interface file. */
import type { SourceSpan } from './source.ts'

export interface Comment {
  /** Text without the comment delimiters and the leading stars of its lines. */
  readonly text: string
  /** Whether the comment begins on the previous token's line, and so describes that token. */
  readonly trailing: boolean
  /** Line numbers in the file, from 0. */
  readonly firstLine: number
  readonly lastLine: number
}

export type TokenKind = 'identifier' | 'number' | 'string' | 'punctuation' | 'end'

export interface Token {
  readonly kind: TokenKind
  /** The token's source text; for a string, without the quotes. */
  readonly text: string
  readonly span: SourceSpan
  readonly line: number
  /** The comments between the previous token and this one. */
  readonly comments: readonly Comment[]
}

/** A `#define` that names a constant. */
export interface MacroConstant {
  readonly name: string
  readonly span: SourceSpan
  /** An expression, or one string. */
  readonly body: readonly Token[]
  readonly doc: string | null
  /** From a line that is passed through to C (`%#define`): evaluated only on use, and never an error. */
  readonly passedThrough: boolean
}

/** Strips a comment's delimiters and common indentation. */
export function commentText(raw: string): string {
  const inner = raw.startsWith('//') ? raw.slice(2) : raw.slice(2).replace(/\*\/$/, '')
  const lines = inner.split(/\r?\n/).map(line => line.replace(/^[ \t]*\*+(?=[ \t]|$)[ \t]?/, '').trimEnd())
  const first = lines.findIndex(line => line.trim() !== '')
  if (first === -1) return ''
  const last = lines.findLastIndex(line => line.trim() !== '')
  return lines
    .slice(first, last + 1)
    .map(line => line.trim())
    .join('\n')
}

/**
 * Returns the doc comment for the declaration starting at `token`: the comments directly above it, up to a blank line.
 */
export function docBefore(token: Token): string | null {
  const own: string[] = []
  let line = token.line
  for (const comment of token.comments.toReversed()) {
    if (comment.trailing || comment.lastLine < line - 1) break
    own.unshift(comment.text)
    line = comment.firstLine
  }
  const text = own.filter(part => part !== '').join('\n')
  return text === '' ? null : text
}

/**
 * Adds a declaration's trailing comment, which is attached to the next token, to the comment above it. Either may have
 * an annotation.
 */
export function withTrailingDoc(above: string | null, next: Token): string | null {
  const trailing = next.comments.filter(comment => comment.trailing).map(comment => comment.text)
  const text = [above ?? '', ...trailing].filter(part => part !== '').join('\n')
  return text === '' ? null : text
}
