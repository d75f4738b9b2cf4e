/** The parser's token cursor: lookahead, expected tokens, and error recovery. */
import { type Identifier, KEYWORDS } from './ast.ts'
import type { Problems, SourceSpan } from './source.ts'
import type { Token } from './tokens.ts'

/** Thrown after a syntax error is reported, to skip to where parsing can resume. Never leaves the parser. */
export class ParseFailure extends Error {}

export class TokenReader {
  readonly problems: Problems
  readonly #tokens: readonly Token[]
  #at = 0

  constructor(tokens: readonly Token[], problems: Problems) {
    this.#tokens = tokens
    this.problems = problems
  }

  peek(): Token {
    return this.#tokens[Math.min(this.#at, this.#tokens.length - 1)]!
  }

  take(): Token {
    const token = this.peek()
    if (token.kind !== 'end') this.#at++
    return token
  }

  get isAtEnd(): boolean {
    return this.peek().kind === 'end'
  }

  /** Whether the next token is this text; a string literal never matches. */
  is(text: string): boolean {
    const token = this.peek()
    return token.text === text && (token.kind === 'identifier' || token.kind === 'punctuation')
  }

  /** Consumes the next token if it is `text`. */
  accept(text: string): boolean {
    const found = this.is(text)
    if (found) this.#at++
    return found
  }

  /** @param purpose - context for the error message, such as `behind a definition` */
  expect(text: string, purpose: string): Token {
    if (this.is(text)) return this.take()
    // If a token is missing at the end of a line, report it there, not at the start of the next line.
    const before = this.#tokens[this.#at - 1]
    const next = this.peek()
    const atEnd = before !== undefined && before.line !== next.line && before.span.file === next.span.file
    const span = atEnd
      ? { file: before.span.file, offset: before.span.offset + before.span.length, length: 1 }
      : next.span
    // If only the `;` is missing, report it and keep the statement.
    if (atEnd && text === ';') {
      this.problems.error(span, `";" is missing ${purpose}`)
      return next
    }
    return this.fail(span, `"${text}" is missing ${purpose}`, atEnd ? null : `${shown(next)} stands here`)
  }

  name(purpose: string): Identifier {
    const token = this.peek()
    if (token.kind !== 'identifier')
      return this.fail(token.span, `${purpose} needs a name, not ${shown(token)}`)
    if (KEYWORDS.has(token.text)) {
      const hint = 'words of the language cannot be names'
      return this.fail(token.span, `${purpose} cannot be called "${token.text}"`, hint)
    }
    this.take()
    return { text: token.text, span: token.span }
  }

  fail(span: SourceSpan, message: string, hint: string | null = null): never {
    this.problems.error(span, message, hint)
    throw new ParseFailure()
  }

  /** Skips past the next `;`, or up to an unmatched `}`, which is left unread. */
  skipStatement(): void {
    for (let depth = 0; !this.isAtEnd;) {
      if (depth === 0 && this.is('}')) return
      const { text, kind } = this.take()
      if (kind !== 'punctuation') continue
      if (text === '{') depth++
      else if (text === '}') depth--
      else if (text === ';' && depth === 0) return
    }
  }
}

export function shown(token: Token): string {
  if (token.kind === 'end') return 'the end of the file'
  return token.kind === 'string' ? `the string "${token.text.slice(0, 20)}"` : `"${token.text.slice(0, 40)}"`
}
