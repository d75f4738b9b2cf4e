/** Scans one text into tokens of the interface language (RFC 4506 §6.2), and the `#` and `%` lines between them. */
import type { Problems, SourceFile } from './source.ts'
import { type Comment, commentText, type Token, type TokenKind } from './tokens.ts'

/** A line that begins with `#` or `%`. */
export interface SpecialLine {
  readonly sign: '#' | '%'
  readonly file: SourceFile
  /** Offset of the sign. */
  readonly offset: number
  /** Text after the sign. Continuation lines are joined, and comments are replaced by the same number of spaces. */
  readonly text: string
  /** The comment on this line, if any. */
  readonly doc: string | null
}

const SPACE = /[ \t\r\n\f\v]+/y
const WORD = /[A-Za-z_][A-Za-z0-9_]*/y
const NUMBER = /[0-9][A-Za-z0-9_]*/y
const SPECIAL_LINE = /[ \t]*([#%])((?:\\\r?\n|[^\n])*)/y
/** Matches a character constant: `'a'`, `'\n'`, `'\0'`. */
const CHARACTER = /'(?:[^'\\\n]|\\[^\n]+?)'/y
const PUNCTUATION = /<<|>>|[{}()[\]<>=,;:*+\-/~|&]/y

/** Where tokens go. */
interface TokenSink {
  push(token: Token): void
}

/** Reads tokens of one text. */
export class Scanner {
  readonly #file: SourceFile
  readonly #text: string
  readonly #problems: Problems
  #at = 0
  #line = 0
  #lineOfLast = -1
  #isLineStart = true
  #comments: Comment[] = []
  /** Offset of the next newline not yet counted. */
  #newline: number

  constructor(file: SourceFile, problems: Problems, from = 0, to = file.text.length) {
    this.#file = file
    this.#text = file.text.slice(0, to)
    this.#problems = problems
    this.#at = from
    this.#newline = this.#newlineFrom(from)
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#text.length
  }

  /** The comments behind the last token, on its line. */
  get trailingComments(): Comment[] {
    return this.#comments.filter(comment => comment.trailing)
  }

  /** Consumes the line that begins here if it is a `#` or `%` line. */
  takeSpecialLine(): SpecialLine | null {
    if (!this.#isLineStart) return null
    SPECIAL_LINE.lastIndex = this.#at
    const match = SPECIAL_LINE.exec(this.#text)
    if (match === null) return null
    const matched = match[0]
    const raw = match[2]!
    const offset = this.#at + matched.indexOf(match[1]!)
    // A comment that begins in a directive may span several lines. Comments in `%` lines are left to C.
    const open = match[1] === '#' ? openComment(raw) : -1
    const size = open === -1 ? matched.length : offset + 1 + open - this.#at
    const line = {
      sign: match[1] as '#' | '%',
      file: this.#file,
      offset,
      text: blankComments(open === -1 ? raw : raw.slice(0, open)),
      doc: commentIn(raw),
    }
    this.#advance(this.#at + size)
    this.#isLineStart = open === -1 && this.#text[this.#at] === undefined
    return line
  }

  /** Consumes whitespace, a comment or a token. If not `active`, skips it and reports no errors. */
  takeToken(to: TokenSink, active: boolean): void {
    const start = this.#at
    if (this.#match(SPACE) !== null) {
      this.#isLineStart ||= this.#text.slice(start, this.#at).includes('\n')
      return
    }
    this.#isLineStart = false
    if (this.#text.startsWith('/*', start) || this.#text.startsWith('//', start)) return this.#comment(active)
    const found = this.#kindOfNext()
    if (found !== null) {
      if (active) to.push(this.#token(found.kind, found.text, start))
      return
    }
    this.#at++
    if (active) this.#reportUnexpected(start)
  }

  #kindOfNext(): { kind: TokenKind; text: string } | null {
    const word = this.#match(WORD)
    if (word !== null) return { kind: 'identifier', text: word }
    const number = this.#match(NUMBER)
    if (number !== null) return { kind: 'number', text: number }
    const character = this.#match(CHARACTER)
    if (character !== null) return { kind: 'number', text: character }
    const string = this.#string()
    if (string !== null) return { kind: 'string', text: string }
    const punctuation = this.#match(PUNCTUATION)
    return punctuation === null ? null : { kind: 'punctuation', text: punctuation }
  }

  #token(kind: TokenKind, text: string, start: number): Token {
    const span = { file: this.#file, offset: start, length: this.#at - start }
    const comments = this.#comments
    this.#comments = []
    this.#lineOfLast = this.#line
    return { kind, text, span, line: this.#line, comments }
  }

  /**
   * Scans a string, which must end on its line. For an unterminated string, the quotation mark alone becomes an invalid
   * token.
   */
  #string(): string | null {
    if (this.#text[this.#at] !== '"') return null
    const match = /"((?:[^"\\\n]|\\.)*)"/y
    match.lastIndex = this.#at
    const found = match.exec(this.#text)
    if (found === null) return null
    this.#at += found[0].length
    return found[1]!
  }

  #comment(active: boolean): void {
    const start = this.#at
    const isLine = this.#text[start + 1] === '/'
    const end = this.#text.indexOf(isLine ? '\n' : '*/', start + 2)
    if (end === -1 && !isLine && active)
      this.#problems.error(
        { file: this.#file, offset: start, length: 2 },
        'this comment has no end',
        'add */ behind it',
      )
    const firstLine = this.#line
    this.#advance(end === -1 ? this.#text.length : isLine ? end : end + 2)
    if (!active) return
    const text = commentText(this.#text.slice(start, this.#at))
    const trailing = firstLine === this.#lineOfLast
    this.#comments.push({ text, trailing, firstLine, lastLine: this.#line })
  }

  #reportUnexpected(start: number): void {
    const character = String.fromCodePoint(this.#text.codePointAt(start)!)
    this.#at = start + character.length
    this.#problems.error(
      { file: this.#file, offset: start, length: character.length },
      character === '"'
        ? 'this string has no end on its line'
        : `the character ${formatCharacter(character)} has no meaning here`,
      character === "'" ? "strings stand in double quotes, one character as 'a'" : null,
    )
  }

  #match(pattern: RegExp): string | null {
    pattern.lastIndex = this.#at
    const match = pattern.exec(this.#text)
    if (match === null) return null
    this.#advance(this.#at + match[0].length)
    return match[0]
  }

  #advance(to: number): void {
    while (this.#newline < to) {
      this.#line++
      this.#newline = this.#newlineFrom(this.#newline + 1)
    }
    this.#at = to
  }

  /** Finds the next newline. Called once per newline, so that a long line is not rescanned for every token. */
  #newlineFrom(at: number): number {
    const found = this.#text.indexOf('\n', at)
    return found === -1 ? Number.POSITIVE_INFINITY : found
  }
}

function formatCharacter(character: string): string {
  const code = character.codePointAt(0)!
  return code > 0x20 && code < 0x7f ? character : `U+${code.toString(16).toUpperCase().padStart(4, '0')}`
}

/** Returns the offset of a comment that begins in this line but does not end in it; -1 if none. */
function openComment(line: string): number {
  const closed = line.replace(/\/\*.*?\*\//g, comment => ' '.repeat(comment.length)).replace(/\/\/.*/, '')
  return closed.indexOf('/*')
}

function blankComments(line: string): string {
  return line
    .replace(/\\\r?\n/g, match => ' '.repeat(match.length))
    .replace(/\/\*.*?(?:\*\/|$)|\/\/.*/g, comment => ' '.repeat(comment.length))
    .trimEnd()
}

function commentIn(line: string): string | null {
  const match = /\/\*.*?\*\/|\/\/.*/.exec(line)
  const text = match === null ? '' : commentText(match[0])
  return text === '' ? null : text
}
