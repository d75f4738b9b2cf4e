/**
 * Tokenizes an interface file. `#` lines are handled as by the C preprocessor, as far as interface files need; `%`
 * lines are meant for C and are skipped.
 *
 * @see RFC 4506 §6.2 for the tokens, and rpcgen(1) for the preprocessing
 */

import { Directives, type LexerOptions } from './directives.ts'
import { Scanner } from './scanner.ts'
import type { Problems, SourceFile } from './source.ts'
import type { Comment, MacroConstant, Token } from './tokens.ts'

/** Limits on the size of the input after includes and macro expansion. */
const MAX_TOKENS = 500_000
const MAX_MACRO_DEPTH = 16

interface Tokens {
  readonly tokens: readonly Token[]
  readonly constants: readonly MacroConstant[]
}

/** State shared by all files of one run. */
class LexerState {
  readonly tokens: Token[] = []
  readonly directives: Directives
  readonly problems: Problems
  /** The comments behind the last token of a file that has ended. The next token carries them. */
  trailing: readonly Comment[] = []

  constructor(problems: Problems, options: LexerOptions) {
    this.problems = problems
    this.directives = new Directives(problems, options, file => lexFile(this, file))
  }

  /** Adds a token, or its macro expansion. */
  push(token: Token, depth = 0): void {
    if (this.tokens.length >= MAX_TOKENS) {
      if (this.tokens.length === MAX_TOKENS) {
        this.problems.error(token.span, 'this is too long', `at most ${MAX_TOKENS} words are read`)
        this.tokens.push({ ...token, kind: 'end' })
      }
      return
    }
    const body = token.kind === 'identifier' ? this.directives.replacement(token.text) : undefined
    if (body === undefined || depth >= MAX_MACRO_DEPTH) {
      this.tokens.push({ ...token, comments: [...this.trailing, ...token.comments] })
      this.trailing = []
      return
    }
    // The tokens of a macro's expansion get the position of the macro's name.
    const { span, line } = token
    body.forEach((part, at) => {
      this.push({ ...part, span, line, comments: at === 0 ? token.comments : [] }, depth + 1)
    })
  }
}

/** @returns tokens, with one of kind `end` as the last */
export function tokenize(files: readonly SourceFile[], problems: Problems, options: LexerOptions): Tokens {
  const lexing = new LexerState(problems, options)
  for (const file of files) lexFile(lexing, file)
  const last = files.at(-1)!
  const span = { file: last, offset: last.text.length, length: 1 }
  lexing.tokens.push({ kind: 'end', text: '', span, line: 0, comments: lexing.trailing })
  return { tokens: lexing.tokens, constants: lexing.directives.constants }
}

function lexFile(lexing: LexerState, file: SourceFile): void {
  const scanner = new Scanner(file, lexing.problems)
  const conditions = lexing.directives.enter(file)
  while (!scanner.isAtEnd && lexing.tokens.length <= MAX_TOKENS) {
    const line = scanner.takeSpecialLine()
    if (line?.sign === '%') lexing.directives.handlePassThrough(line)
    else if (line !== null) conditions.directive(line)
    else scanner.takeToken(lexing, conditions.active)
  }
  conditions.end()
  lexing.trailing = [...lexing.trailing, ...scanner.trailingComments]
}
