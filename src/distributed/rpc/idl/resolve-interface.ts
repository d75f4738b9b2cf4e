/** Turns definitions into an interface: looks up names, computes sizes and numbers, and reports errors. */

import type { Definition } from './ast.ts'
import type { IdlInterface } from './model.ts'
import { resolvePrograms } from './programs.ts'
import { checkRecursion, markLists } from './recursion.ts'
import { IdlResolver, type ResolveOptions } from './resolve.ts'
import type { Problems } from './source.ts'

/** @param predeclared - built-in definitions that a file may override; emitted only if used */
export function resolveInterface(
  definitions: readonly Definition[],
  predeclared: readonly Definition[],
  problems: Problems,
  options: ResolveOptions,
): IdlInterface {
  const resolver = new IdlResolver(problems, options)
  resolver.declare(predeclared, true)
  resolver.declare(definitions, false)
  resolver.settle()
  const types = [...resolver.types.values()]
  checkRecursion(types, problems)
  const programs = resolvePrograms(definitions, resolver)
  if (problems.errorCount === 0) markLists(types, programs)
  return { constants: resolver.constantList(), types, programs }
}
