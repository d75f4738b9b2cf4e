/** Handles preprocessor directives (`#` lines), and the `%#define` lines that are passed through to C. */

import { evaluateCondition } from './conditions.ts'
import { Scanner, type SpecialLine } from './scanner.ts'
import { type Problems, type SourceFile, type SourceSpan, sourceFile } from './source.ts'
import type { MacroConstant, Token } from './tokens.ts'

const MAX_INCLUDE_DEPTH = 16
const MAX_INCLUDED_FILES = 200

/** Macros that rpcgen's preprocessor defines on Linux when it writes the header, which has all the types. */
const PREDEFINED: Readonly<Record<string, string>> = {
  RPC_HDR: '1',
  __linux__: '1',
  __unix__: '1',
  __GNUC__: '12',
  __STDC__: '1',
}

/** Matches the `name value` of a `#define`. A `(` directly after the name makes it a function-like macro. */
const DEFINE = /^(\s*define\s+)([A-Za-z_]\w*)(\(?)(.*)$/s

export class Directives {
  readonly constants: MacroConstant[] = []
  readonly #problems: Problems
  readonly #read: (file: SourceFile) => void
  readonly #include: NonNullable<LexerOptions['include']>
  /** Macro definitions, for evaluating `#if`. */
  readonly #macros = new Map<string, string>()
  /** Replacement tokens of macros that are not constants. */
  readonly #replacements = new Map<string, readonly Token[]>()
  #depth = 0
  #includedFiles = 0

  /** @param read - inserts an included file's tokens at the current position */
  constructor(problems: Problems, options: LexerOptions, read: (file: SourceFile) => void) {
    this.#problems = problems
    this.#read = read
    this.#include = options.include ?? (() => null)
    for (const [name, text] of Object.entries(PREDEFINED)) this.#macros.set(name, text)
    for (const [name, text] of Object.entries(options.defines ?? {})) {
      const file = sourceFile(`-D${name}`, text)
      this.#define({ name, at: 0, text, file, doc: null }, false)
    }
  }

  replacement(name: string): readonly Token[] | undefined {
    return this.#replacements.get(name)
  }

  enter(file: SourceFile): Conditions {
    return new Conditions(this.#problems, this, file)
  }

  /** @returns whether `#if text` holds; `null` if it cannot be evaluated */
  evaluate(text: string): boolean | null {
    const value = evaluateCondition(text, this.#macros)
    return value === null ? null : value !== 0
  }

  isDefined(name: string): boolean {
    return this.#macros.has(name)
  }

  /**
   * Handles a line passed through to C. Numeric constants that it defines are recorded too, since the C code would see
   * them.
   */
  handlePassThrough({ file, offset, text }: SpecialLine): void {
    const match = /^\s*#/.exec(text)
    const define = match === null ? null : DEFINE.exec(text.slice(match[0].length))
    if (define === null || define[3] === '(') return
    const at = offset + 1 + match![0].length + define[1]!.length
    this.#define({ name: define[2]!, at, text: define[4]!, file, doc: null }, true)
  }

  define(line: SpecialLine): void {
    const match = DEFINE.exec(line.text)
    const span = spanOf(line)
    if (match === null) return this.#problems.error(span, '#define needs a name')
    const [, before, name, bracket, text] = match
    if (bracket === '(') {
      const hint = 'interface files know constants; write the value where it is used'
      return this.#problems.warn(span, `#define ${name}() takes arguments and is ignored`, hint)
    }
    const at = line.offset + 1 + before!.length
    this.#define({ name: name!, at, text: text!, file: line.file, doc: line.doc }, false)
  }

  #define(
    macro: { name: string; at: number; text: string; file: SourceFile; doc: string | null },
    passedThrough: boolean,
  ): void {
    const { name, file, doc } = macro
    if (!passedThrough) this.#macros.set(name, macro.text)
    const start = file.text.startsWith(name, macro.at) ? macro.at + name.length : 0
    const body = this.#tokenize(file, start, start + macro.text.length, macro.text)
    if (body === null || body.length === 0) return
    const span = { file, offset: macro.at, length: Math.max(1, start - macro.at) }
    if (looksLikeValue(body)) this.constants.push({ name, span, body, doc, passedThrough })
    else if (!passedThrough) this.#replacements.set(name, body)
  }

  /** @returns `null` if the text has tokens that are not in the interface language */
  #tokenize(file: SourceFile, from: number, to: number, text: string): Token[] | null {
    const tokens: Token[] = []
    let strange = false
    const scanner = new Scanner(file, { error: () => (strange = true) } as never, from, to)
    while (!scanner.isAtEnd) scanner.takeToken({ push: token => void tokens.push(token) }, true)
    // Tolerate scan errors in a continued line: the file still has the backslashes that `text` has blanked out.
    if (strange && text.trim() !== '')
      return tokens.length > 0 && file.text.slice(from, to).includes('\\') ? tokens : null
    return tokens
  }

  undefine(name: string): void {
    this.#macros.delete(name)
    this.#replacements.delete(name)
  }

  include(line: SpecialLine): void {
    const problems = this.#problems
    const match = /^\s*include\s*(?:"([^"]*)"|<([^>]*)>)/.exec(line.text)
    const span = spanOf(line)
    if (match === null) return problems.error(span, '#include needs a name in quotes')
    const name = match[1] ?? match[2]!
    // C headers are not read: the types that rpcgen takes from them are predeclared (netobj) or have to be declared.
    if (match[2] !== undefined || /\.h$/.test(name))
      return problems.warn(span, `${name} is C's and is not read`, 'declare what is needed of it here')
    if (this.#depth >= MAX_INCLUDE_DEPTH || this.#includedFiles >= MAX_INCLUDED_FILES)
      return problems.error(span, 'files include each other without end', `at most ${MAX_INCLUDE_DEPTH} deep`)
    const found = this.#include(name, line.file.name)
    if (found === null)
      return problems.error(
        span,
        `${name} cannot be read`,
        'it is looked for beside this file, then in each --include DIR',
      )
    this.#includedFiles++
    this.#depth++
    this.#read(sourceFile(found.name, found.text))
    this.#depth--
  }
}

/** Whether a macro body looks like a constant (numbers, strings and names joined by operators) rather than a type. */
function looksLikeValue(body: readonly Token[]): boolean {
  const [first] = body
  if (first!.kind === 'string') return body.length === 1
  if (body.some(({ text }) => /^[{}[\],;:=]$/.test(text))) return false
  return (
    first!.kind === 'number' ||
    /^[-~(]$/.test(first!.text) ||
    (body.length > 2 && body[1]!.kind === 'punctuation')
  )
}

function spanOf({ file, offset, text }: SpecialLine): SourceSpan {
  return { file, offset, length: 1 + text.length }
}

interface Branch {
  readonly span: SourceSpan
  readonly outerActive: boolean
  active: boolean
  taken: boolean
  hasElse: boolean
}

/** The `#if`s of one file. */
class Conditions {
  readonly #problems: Problems
  readonly #directives: Directives
  readonly #file: SourceFile
  readonly #branches: Branch[] = []

  constructor(problems: Problems, directives: Directives, file: SourceFile) {
    this.#problems = problems
    this.#directives = directives
    this.#file = file
  }

  get active(): boolean {
    return this.#branches.at(-1)?.active ?? true
  }

  directive(line: SpecialLine): void {
    const match = /^\s*([A-Za-z_]\w*|\d+|)\s*(.*)$/s.exec(line.text)!
    const [, word = '', rest = ''] = match
    if (this.#conditional(line, word, rest.trim()) || !this.active) return
    const problems = this.#problems
    switch (word) {
      case 'define':
        return this.#directives.define(line)
      case 'undef':
        return this.#directives.undefine(rest.trim())
      case 'include':
        return this.#directives.include(line)
      case 'error':
        return problems.error(spanOf(line), rest.trim() === '' ? '#error' : rest.trim())
      case '':
      case 'ident':
      case 'pragma':
      case 'sccs':
      case 'warning':
        return
      default:
        if (word === 'line' || /^\d/.test(word))
          this.#lineMark(line, word === 'line' ? rest : `${word} ${rest}`)
        else problems.warn(spanOf(line), `#${word} is not known and is ignored`)
    }
  }

  /** @returns true if the line was a conditional directive */
  #conditional(line: SpecialLine, word: string, rest: string): boolean {
    switch (word) {
      case 'if':
        this.#open(line, () => this.#evaluate(line, rest))
        return true
      case 'ifdef':
        this.#open(line, () => this.#directives.isDefined(rest))
        return true
      case 'ifndef':
        this.#open(line, () => !this.#directives.isDefined(rest))
        return true
      case 'elif':
        this.#next(line, false, () => this.#evaluate(line, rest))
        return true
      case 'else':
        this.#next(line, true, () => true)
        return true
      case 'endif':
        if (this.#branches.pop() === undefined) this.#reportUnmatched(line)
        return true
      default:
        return false
    }
  }

  #open(line: SpecialLine, holds: () => boolean): void {
    const outerActive = this.active
    const active = outerActive && holds()
    this.#branches.push({ span: spanOf(line), outerActive, active, taken: active, hasElse: false })
  }

  #next(line: SpecialLine, isElse: boolean, holds: () => boolean): void {
    const branch = this.#branches.at(-1)
    if (branch === undefined || branch.hasElse) return this.#reportUnmatched(line)
    branch.hasElse = isElse
    branch.active = branch.outerActive && !branch.taken && holds()
    branch.taken ||= branch.active
  }

  #evaluate(line: SpecialLine, text: string): boolean {
    const holds = this.#directives.evaluate(text)
    if (holds === null) {
      const hint = 'numbers, names, defined(NAME), and the operators of C are known'
      this.#problems.error(spanOf(line), 'this condition cannot be read', hint)
    }
    return holds ?? false
  }

  #reportUnmatched(line: SpecialLine): void {
    this.#problems.error(spanOf(line), `there is no #if that this belongs to`)
  }

  /** `# 12 "F.x"`: the next line is line 12 of F.x. */
  #lineMark(line: SpecialLine, text: string): void {
    const match = /^\s*(\d+)(?:\s+"([^"]*)")?/.exec(text)
    if (match === null) return this.#problems.warn(spanOf(line), 'this line mark is ignored')
    const end = this.#file.text.indexOf('\n', line.offset + 1)
    const name = match[2] ?? this.#file.marks.at(-1)?.name ?? this.#file.name
    this.#file.marks.push({
      offset: end === -1 ? this.#file.text.length : end + 1,
      line: Number(match[1]),
      name: name === '' ? this.#file.name : name,
    })
  }

  end(): void {
    for (const { span } of this.#branches) this.#problems.error(span, 'this has no #endif')
  }
}

export interface IncludedFile {
  /** File name shown in messages. */
  readonly name: string
  readonly text: string
}

export interface LexerOptions {
  /**
   * Reads the file for `#include "name"`.
   * @param from - name of the including file
   * @returns `null` if there is no such file
   */
  readonly include?: (name: string, from: string) => IncludedFile | null
  /** Predefined macros, as if by `#define` before the first line. */
  readonly defines?: Readonly<Record<string, string>>
}
