/** Recursive types: reports those of infinite size, and detects linked lists. */
import {
  type IdlProgram,
  type NamedType,
  resolveAliases,
  type TypeBody,
  typesIn,
  type WireType,
} from './model.ts'
import type { Problems } from './source.ts'

/** Deepest nesting of types: the code that walks them is recursive. */
const MAX_DEPTH = 1_000

export function checkRecursion(types: readonly NamedType[], problems: Problems): void {
  const tooDeep = (type: NamedType): void =>
    problems.error(type.span, `more than ${MAX_DEPTH} types are made of each other`)
  const containedTypes = (body: TypeBody) => typesIn(body).flatMap(embeddedTypes)
  reportCycles(
    types,
    containedTypes,
    (type, path) => {
      const hint = `make one of them a pointer (*) or an array (<>): ${path}`
      problems.error(type.span, `"${type.name}" holds itself, so it has no end`, hint)
    },
    tooDeep,
  )
  if (problems.errorCount > 0) return
  // A typedef may refer to itself only through a type with fields: TypeScript and the codecs require it.
  const aliasedTypes = (body: TypeBody) =>
    body.kind === 'alias' ? [innerNamedType(body.type)].flatMap(type => type ?? []) : []
  reportCycles(
    types,
    aliasedTypes,
    (type, path) => {
      problems.error(
        type.span,
        `the typedef "${type.name}" is made of itself`,
        `put a struct between: ${path}`,
      )
    },
    tooDeep,
  )
}

/** The named types that a value always contains; a pointer and a variable-length array may be empty. */
function embeddedTypes(type: WireType): NamedType[] {
  if (type.kind === 'named') return [type.type]
  return type.kind === 'array' && type.isFixed && type.size !== 0 ? embeddedTypes(type.element) : []
}

function innerNamedType(type: WireType): NamedType | null {
  while (type.kind === 'optional' || type.kind === 'array') type = type.element
  return type.kind === 'named' ? type.type : null
}

function reportCycles(
  types: readonly NamedType[],
  next: (body: TypeBody) => readonly NamedType[],
  report: (type: NamedType, path: string) => void,
  tooDeep: (type: NamedType) => void,
): void {
  const done = new Set<NamedType>()
  const path: NamedType[] = []
  const onPath = new Set<NamedType>()
  const visit = (type: NamedType): void => {
    if (onPath.has(type)) {
      const names = [...path.slice(path.indexOf(type)), type].map(one => one.name)
      return report(type, names.join(' > '))
    }
    if (done.has(type)) return
    if (path.length >= MAX_DEPTH) {
      // This error also covers the types that depend on this one.
      done.add(type)
      return tooDeep(type)
    }
    path.push(type)
    onPath.add(type)
    for (const part of next(type.body)) visit(part)
    path.pop()
    onPath.delete(type)
    done.add(type)
  }
  for (const type of types) visit(type)
}

/** A struct is a list entry if its last field points to the next one, and it is never used on its own. */
export function markLists(types: readonly NamedType[], programs: readonly IdlProgram[]): void {
  const usedDirectly = new Set<NamedType>()
  const visit = (type: WireType): void => {
    if (type.kind === 'named') usedDirectly.add(type.type)
    if (type.kind === 'array') visit(type.element)
    if (type.kind === 'optional' && type.element.kind !== 'named') visit(type.element)
  }
  for (const { body } of types) for (const part of typesIn(body)) visit(part)
  for (const { versions } of programs)
    for (const { procedures } of versions)
      for (const { parameters, result } of procedures)
        [...parameters.map(({ type }) => type), result].forEach(visit)
  for (const type of types) {
    const last = type.body.kind === 'struct' && type.body.fields.length > 1 ? type.body.fields.at(-1)! : null
    if (last === null || usedDirectly.has(type)) continue
    const to = resolveAliases(last.type)
    type.isListEntry = to.kind === 'optional' && to.element.kind === 'named' && to.element.type === type
  }
}
