/** Programs, versions and procedures with their numbers (RFC 5531 §12). */
import type { Definition, Expression, Identifier, Procedure, Version } from './ast.ts'
import { readTags } from './doc-tags.ts'
import type { IdlField, IdlProgram, ResolvedProcedure, ResolvedVersion } from './model.ts'
import { type IdlResolver, MAX_SIZE } from './resolve.ts'

type ProgramDefinition = Extract<Definition, { kind: 'program' }>

export function resolvePrograms(definitions: readonly Definition[], resolver: IdlResolver): IdlProgram[] {
  const found = definitions.filter((one): one is ProgramDefinition => one.kind === 'program')
  const programs = new Map<string, IdlProgram & { readonly versions: ResolvedVersion[] }>()
  /**
   * Version numbers by program. A program may be declared in parts, each with its own versions; in C each version is
   * independent.
   */
  const numbers = new Map<number, UniqueNumbers>()
  for (const { name, number, versions, doc } of found) {
    const value = resolver.constants.number(number, 'a program number', 0n, MAX_SIZE)
    if (versions.length === 0 && resolver.problems.errorCount === 0)
      resolver.problems.error(name.span, `"${name.text}" has no version`)
    const taken = numbers.get(value ?? -1) ?? new UniqueNumbers(resolver, 'a version number')
    const resolved = resolveVersions(versions, resolver, taken)
    if (value === null) continue
    numbers.set(value, taken)
    const first = programs.get(name.text)
    if (first === undefined)
      programs.set(name.text, { name: name.text, number: value, versions: resolved, doc })
    else if (first.number === value) first.versions.push(...resolved)
    else resolver.problems.error(name.span, `there is a program "${name.text}" already`)
  }
  return [...programs.values()]
}

function named({ text, span }: Identifier): { name: string; span: Identifier['span'] } {
  return { name: text, span }
}

function resolveVersions(
  versions: readonly Version[],
  resolver: IdlResolver,
  numbers: UniqueNumbers,
): ResolvedVersion[] {
  resolver.checkDistinct(
    versions.map(({ name }) => named(name)),
    'version',
  )
  return versions.flatMap(({ name, number, procedures, doc }) => {
    const value = numbers.claim(number)
    const resolved = resolveProcedures(procedures, resolver)
    return value === null ? [] : [{ name: name.text, number: value, procedures: resolved, doc }]
  })
}

function resolveProcedures(procedures: readonly Procedure[], resolver: IdlResolver): ResolvedProcedure[] {
  resolver.checkDistinct(
    procedures.map(({ name }) => named(name)),
    'procedure',
  )
  const numbers = new UniqueNumbers(resolver, 'a procedure number')
  return procedures.flatMap(procedure => {
    const number = numbers.claim(procedure.number)
    if (number === null) return []
    const { doc, tags } = readTags(procedure.doc)
    const parameters = resolveParameters(procedure, resolver)
    const result = resolver.type({ ...procedure.result, doc: procedure.doc }, procedure.name.text)
    const isNull = number === 0 && parameters.length === 0 && result.kind === 'void'
    return [
      {
        name: procedure.name.text,
        number,
        parameters,
        result,
        doc,
        isIdempotent: isNull || tags.has('idempotent'),
      },
    ]
  })
}

/** Arguments without a name are called `argument`, or `argument1` and so on where there are several, as in rpcgen -N. */
function resolveParameters({ parameters, name, doc }: Procedure, resolver: IdlResolver): IdlField[] {
  const fields = parameters.map((parameter, at) => {
    const type = resolver.type({ ...parameter, doc }, name.text)
    const span = parameter.name?.span ?? name.span
    const own = parameters.length === 1 ? 'argument' : `argument${at + 1}`
    return { name: parameter.name?.text ?? own, type, doc: null, span }
  })
  resolver.checkDistinct(fields, 'argument')
  return fields
}

/** Checks that the numbers of one kind are unique. */
class UniqueNumbers {
  readonly #seen = new Set<number>()
  readonly #resolver: IdlResolver
  readonly #label: string

  constructor(resolver: IdlResolver, label: string) {
    this.#resolver = resolver
    this.#label = label
  }

  claim(expression: Expression): number | null {
    const value = this.#resolver.constants.number(expression, this.#label, 0n, MAX_SIZE)
    if (value === null) return null
    if (this.#seen.has(value)) {
      this.#resolver.problems.error(expression.span, `${this.#label} ${value} is there already`)
      return null
    }
    this.#seen.add(value)
    return value
  }
}
