/** Analyzes the text of an interface file into an interface or a list of problems. Reads no files. */

import type { Definition } from './ast.ts'
import type { LexerOptions } from './directives.ts'
import { tokenize } from './lexer.ts'
import type { IdlInterface, ValueStyle } from './model.ts'
import { parseInterface, parseMacro } from './parser.ts'
import { PREDECLARED } from './predeclared.ts'
import { resolvePrograms } from './programs.ts'
import { checkRecursion, markLists } from './recursion.ts'
import { IdlResolver, type ResolveOptions } from './resolve.ts'
import { type Problem, Problems, sourceFile } from './source.ts'

export interface InterfaceText {
  /** File name shown in messages. */
  readonly name: string
  readonly text: string
}

interface AnalyzeOptions extends LexerOptions {
  /**
   * TypeScript representation of values, unless a comment overrides it. Default: a hyper is a bigint, a string is
   * UTF-8, an opaque is copied.
   */
  readonly style?: Partial<ValueStyle>
}

interface Analysis {
  /** `null` if there are errors. */
  readonly interface: IdlInterface | null
  /** Errors and warnings, in the order in which they were found. */
  readonly problems: readonly Problem[]
  /** Total number of errors; more than are listed, if there were too many. */
  readonly errorCount: number
}

/** @param files - read in order, as if concatenated */
export function analyze(files: readonly InterfaceText[], options: AnalyzeOptions = {}): Analysis {
  const problems = new Problems()
  const style = { hyper: 'bigint', string: 'utf8', opaque: 'bytes', ...options.style } as const
  const definitions = parseDefinitions(files, problems, options)
  const predeclared = parseDefinitions([{ name: 'rpc.h', text: PREDECLARED }], problems, {})
  const found = resolveInterface(definitions, predeclared, problems, { style })
  const { errorCount } = problems
  return { interface: errorCount === 0 ? found : null, problems: problems.list, errorCount }
}

function parseDefinitions(
  files: readonly InterfaceText[],
  problems: Problems,
  options: LexerOptions,
): Definition[] {
  const sources = files.map(({ name, text }) => sourceFile(name, text))
  for (const file of sources)
    if (file.text.trim() === '') problems.warn({ file, offset: 0, length: 1 }, 'this file is empty')
  const { tokens, constants } = tokenize(sources, problems, options)
  const macros = constants.flatMap(macro => parseMacro(macro, problems) ?? [])
  return [...macros, ...parseInterface(tokens, problems)]
}

/**
 * Looks up names, computes sizes and numbers, and reports errors.
 * @param predeclared - built-in definitions that a file may override; emitted only if used
 */
function resolveInterface(
  definitions: readonly Definition[],
  predeclared: readonly Definition[],
  problems: Problems,
  options: ResolveOptions,
): IdlInterface {
  const resolver = new IdlResolver(problems, options)
  resolver.declare(predeclared, true)
  resolver.declare(definitions, false)
  resolver.resolvePending()
  const types = [...resolver.types.values()]
  checkRecursion(types, problems)
  const programs = resolvePrograms(definitions, resolver)
  if (problems.errorCount === 0) markLists(types, programs)
  return { constants: resolver.constantList(), types, programs }
}
