/** Declarations, and the bodies of enums, structs and unions. */

import type {
  BodySyntax,
  Declaration,
  EnumMember,
  Expression,
  Identifier,
  Shape,
  TypeSyntax,
  UnionArm,
} from './ast.ts'
import { readTags } from './doc-tags.ts'
import { parseExpression } from './expressions.ts'
import { ParseFailure, shown, type TokenReader } from './token-reader.ts'
import { docBefore, withTrailingDoc } from './tokens.ts'
import { parsePrimitive } from './type-syntax.ts'

/** Maximum nesting depth of types. Deeper types would be unreadable anyway. */
const MAX_NESTING = 40

/** Calls the statement parser `one` until a `}` or the end of input, skipping statements that fail to parse. */
export function statements(reader: TokenReader, one: () => void): void {
  while (!reader.isAtEnd && !reader.is('}')) {
    try {
      one()
    } catch (error) {
      if (!(error instanceof ParseFailure)) throw error
      reader.skipStatement()
    }
  }
}

/** @param purpose - the thing being declared: `a field` */
export function parseDeclaration(reader: TokenReader, purpose: string, nesting = 0): Declaration {
  const doc = docBefore(reader.peek())
  const type = parseType(reader, purpose, nesting)
  if (type.kind === 'void') return reader.fail(type.span, `${purpose} cannot be void`)
  const isOptional = reader.accept('*')
  const name = reader.name(purpose)
  return { type, name, ...parseShape(reader, type, isOptional, name), doc }
}

/** The result or an argument of a procedure: its name may be left out, and it may be void. */
export function parseParameter(reader: TokenReader, purpose: string, named: boolean): Declaration {
  const type = parseType(reader, purpose, 0)
  let isOptional = type.kind !== 'void' && reader.accept('*')
  const name =
    named && type.kind !== 'void' && reader.peek().kind === 'identifier' ? reader.name(purpose) : null
  // rpcgen accepts the `*` on either side of an argument's name.
  if (name !== null && !isOptional) isOptional = reader.accept('*')
  if (type.kind === 'void') return { type, name, shape: 'plain', bound: null, doc: null }
  // Here a string without `<>` is unbounded, as in rpcgen.
  const isBare = type.kind === 'string' && !reader.is('<') && !isOptional
  const shape = isBare
    ? { shape: 'variable' as const, bound: null }
    : parseShape(reader, type, isOptional, name)
  return { type, name, ...shape, doc: null }
}

function parseShape(
  reader: TokenReader,
  type: TypeSyntax,
  isOptional: boolean,
  name: Identifier | null,
): { shape: Shape; bound: Expression | null } {
  const { span } = reader.peek()
  if (reader.is('[') || reader.is('<')) {
    const isFixed = reader.take().text === '['
    if (isOptional)
      reader.fail(span, 'an array cannot be optional', 'typedef the array, and make that optional')
    if (isFixed && type.kind === 'string') reader.fail(span, 'a string has no fixed length', 'write <N>')
    if (isFixed && reader.is(']'))
      reader.fail(span, 'the length of this array is missing', 'or write <> for any length')
    const bound = !isFixed && reader.is('>') ? null : parseExpression(reader)
    reader.expect(isFixed ? ']' : '>', 'behind the length')
    return { shape: isFixed ? 'fixed' : 'variable', bound }
  }
  if (type.kind === 'opaque' || type.kind === 'string') {
    const label = name?.text ?? type.kind
    const hint =
      type.kind === 'string' ? `${label}<> or ${label}<N>` : `${label}[N], ${label}<> or ${label}<N>`
    reader.fail(isOptional ? type.span : span, `this ${type.kind} has no length`, hint)
  }
  return { shape: isOptional ? 'optional' : 'plain', bound: null }
}

function parseType(reader: TokenReader, purpose: string, nesting: number): TypeSyntax {
  const primitive = parsePrimitive(reader)
  if (primitive !== null) return primitive
  const { text, span, kind } = reader.peek()
  if (kind !== 'identifier')
    return reader.fail(span, `${purpose} begins with a type, not ${shown(reader.peek())}`)
  switch (text) {
    case 'opaque':
    case 'string':
    case 'void':
      reader.take()
      return { kind: text, span }
    case 'enum':
    case 'struct':
    case 'union':
      return parseTaggedType(reader, text, nesting)
    default:
      return { kind: 'named', name: reader.name('a type') }
  }
}

/** Parses `struct name`, as in C, or an inline type definition (RFC 4506 §6.3). */
function parseTaggedType(
  reader: TokenReader,
  kind: 'enum' | 'struct' | 'union',
  nesting: number,
): TypeSyntax {
  const { span } = reader.take()
  if (!reader.is('{') && !reader.is('switch'))
    return { kind: 'named', name: reader.name(`a type behind ${kind}`) }
  if (nesting > MAX_NESTING)
    return reader.fail(span, 'types are nested too deeply', 'give the inner ones names')
  return { kind: 'inline', body: parseBody(reader, kind, nesting + 1), span }
}

export function parseBody(
  reader: TokenReader,
  kind: 'enum' | 'struct' | 'union',
  nesting: number,
): BodySyntax {
  if (kind === 'enum') return enumBody(reader)
  return kind === 'struct' ? structBody(reader, nesting) : unionBody(reader, nesting)
}

function enumBody(reader: TokenReader): BodySyntax {
  const open = reader.expect('{', 'in front of the members')
  const members: EnumMember[] = []
  while (!reader.is('}') && !reader.isAtEnd) {
    const doc = docBefore(reader.peek())
    const name = reader.name('a member of an enum')
    const value = reader.accept('=') ? parseExpression(reader) : null
    const isLast = !reader.accept(',')
    if (isLast && !reader.is('}')) reader.expect(',', 'between the members')
    members.push({ name, value, doc: withTrailingDoc(doc, reader.peek()) })
  }
  reader.expect('}', 'behind the members')
  if (members.length === 0) reader.fail(open.span, 'this enum has no members')
  return { kind: 'enum', members }
}

function structBody(reader: TokenReader, nesting: number): BodySyntax {
  const open = reader.expect('{', 'in front of the fields')
  const before = reader.problems.errorCount
  const fields: Declaration[] = []
  statements(reader, () => fields.push(field(reader, nesting)))
  reader.expect('}', 'behind the fields')
  if (fields.length === 0 && reader.problems.errorCount === before)
    reader.problems.error(open.span, 'this struct has no fields')
  return { kind: 'struct', fields }
}

function field(reader: TokenReader, nesting: number): Declaration {
  const declaration = parseDeclaration(reader, 'a field', nesting)
  reader.expect(';', 'behind the field')
  return { ...declaration, doc: withTrailingDoc(declaration.doc, reader.peek()) }
}

function unionBody(reader: TokenReader, nesting: number): BodySyntax {
  reader.expect('switch', 'behind the name of the union')
  reader.expect('(', 'in front of the discriminant')
  const discriminant = parseDeclaration(reader, 'a discriminant', nesting)
  reader.expect(')', 'behind the discriminant')
  const open = reader.expect('{', 'in front of the arms')
  const before = reader.problems.errorCount
  const arms: UnionArm[] = []
  statements(reader, () => arms.push(arm(reader, nesting)))
  reader.expect('}', 'behind the arms')
  if (arms.length === 0 && reader.problems.errorCount === before)
    reader.problems.error(open.span, 'this union has no arms')
  return { kind: 'union', discriminant, arms }
}

function arm(reader: TokenReader, nesting: number): UnionArm {
  const { span } = reader.peek()
  const doc = docBefore(reader.peek())
  const cases: Expression[] = []
  while (reader.accept('case')) {
    cases.push(parseExpression(reader))
    reader.expect(':', 'behind the case')
  }
  const isDefault = cases.length === 0
  if (isDefault) {
    if (!reader.accept('default'))
      reader.fail(span, `an arm begins with case or default, not ${shown(reader.peek())}`)
    reader.expect(':', 'behind default')
  }
  const isVoid = reader.accept('void')
  const parsed = isVoid ? null : parseDeclaration(reader, 'an arm', nesting)
  reader.expect(';', 'behind the arm')
  const all = withTrailingDoc([doc, parsed?.doc].filter(Boolean).join('\n'), reader.peek())
  // The text of the arm's comments describes the arm, but their annotations are for its field.
  const tags = [...readTags(all).tags].map(tag => ` @${tag}`).join('')
  const declaration = parsed && { ...parsed, doc: (parsed.doc ?? '') + tags || null }
  return { cases, isDefault, declaration, span, doc: all }
}
