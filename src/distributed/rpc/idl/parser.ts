/**
 * Parses tokens into definitions. A syntax error discards only its own statement; parsing continues after it.
 *
 * rpcgen's extensions work too: sums in constants, enum members by name, several arguments, bare `string`, characters
 * and nested types. `quadruple` compiles with a warning, but its values are rejected. For a pointer to an optional
 * value, a null pointer and an absent value both become `null`.
 * @see RFC 4506 §6.3 and RFC 5531 §12.2 for the grammar
 */
import type { Definition, Procedure, Version } from './ast.ts'
import { parseBody, parseDeclaration, parseParameter, statements } from './declarations.ts'
import { parseExpression } from './expressions.ts'
import type { Problems } from './source.ts'
import { shown, TokenReader } from './token-reader.ts'
import { docBefore, type MacroConstant, type Token, withTrailingDoc } from './tokens.ts'

export function parseInterface(tokens: readonly Token[], problems: Problems): Definition[] {
  const reader = new TokenReader(tokens, problems)
  const definitions: Definition[] = []
  while (!reader.isAtEnd) {
    const before = problems.errorCount
    statements(reader, () => {
      const found = definition(reader)
      if (found !== null) definitions.push(found)
    })
    if (!reader.is('}')) continue
    // A syntax error inside braces leaves their `}` unread. Report this `}` as unmatched only if there was no error.
    const { span } = reader.take()
    if (problems.errorCount === before) problems.error(span, 'this closes nothing')
    if (reader.is(';') || reader.is('=')) reader.skipStatement()
  }
  return definitions
}

/** `#define NAME expression`, as a definition. */
export function parseMacro(macro: MacroConstant, problems: Problems): Definition | null {
  const { name, span, passedThrough, doc } = macro
  const end: Token = { kind: 'end', text: '', span, line: -1, comments: [] }
  // Text passed through to C need not be valid in the interface language.
  const problemSink = passedThrough ? ({ error: () => {} } as unknown as Problems) : problems
  const reader = new TokenReader([...macro.body, end], problemSink)
  let definition: Definition | null = null
  statements(reader, () => {
    const value = parseExpression(reader)
    if (!reader.isAtEnd)
      reader.fail(reader.peek().span, `the value of ${name} ends before ${shown(reader.peek())}`)
    definition = { kind: 'const', name: { text: name, span }, value, doc, passedThrough, isMacro: true }
  })
  return definition
}

function definition(reader: TokenReader): Definition | null {
  const first = reader.peek()
  const doc = docBefore(first)
  switch (first.kind === 'identifier' ? first.text : '') {
    case 'const':
      return constant(reader, doc)
    case 'typedef':
      return typedef(reader, doc)
    case 'enum':
    case 'struct':
    case 'union':
      return type(reader, doc)
    case 'program':
      return program(reader, doc)
    default:
      if (reader.accept(';')) return null
      return reader.fail(
        first.span,
        `no definition begins with ${shown(first)}`,
        'const, typedef, enum, struct, union or program is expected',
      )
  }
}

function constant(reader: TokenReader, doc: string | null): Definition {
  reader.take()
  const name = reader.name('a constant')
  reader.expect('=', 'behind the name of the constant')
  const value = parseExpression(reader)
  reader.expect(';', 'behind the constant')
  return {
    kind: 'const',
    name,
    value,
    doc: withTrailingDoc(doc, reader.peek()),
    passedThrough: false,
    isMacro: false,
  }
}

function typedef(reader: TokenReader, doc: string | null): Definition {
  reader.take()
  const declaration = parseDeclaration(reader, 'a typedef')
  reader.expect(';', 'behind the typedef')
  return { kind: 'typedef', declaration, doc: withTrailingDoc(doc, reader.peek()) }
}

function type(reader: TokenReader, doc: string | null): Definition {
  const kind = reader.take().text as 'enum' | 'struct' | 'union'
  const name = reader.name(kind === 'enum' ? 'an enum' : `a ${kind}`)
  const body = parseBody(reader, kind, 0)
  reader.expect(';', `behind the ${kind}`)
  return { kind: 'type', name, body, doc }
}

function program(reader: TokenReader, doc: string | null): Definition {
  reader.take()
  const name = reader.name('a program')
  reader.expect('{', 'behind the name of the program')
  const versions: Version[] = []
  statements(reader, () => versions.push(version(reader)))
  reader.expect('}', 'behind the versions')
  reader.expect('=', 'in front of the number of the program')
  const number = parseExpression(reader)
  reader.expect(';', 'behind the program')
  return { kind: 'program', name, versions, number, doc }
}

function version(reader: TokenReader): Version {
  const doc = docBefore(reader.peek())
  if (!reader.accept('version'))
    reader.fail(
      reader.peek().span,
      `a program is made of versions, not ${shown(reader.peek())}`,
      'version NAME { ... } = 1;',
    )
  const name = reader.name('a version')
  reader.expect('{', 'behind the name of the version')
  const procedures: Procedure[] = []
  statements(reader, () => procedures.push(procedure(reader)))
  reader.expect('}', 'behind the procedures')
  reader.expect('=', 'in front of the number of the version')
  const number = parseExpression(reader)
  reader.expect(';', 'behind the version')
  return { name, procedures, number, doc }
}

function procedure(reader: TokenReader): Procedure {
  const doc = docBefore(reader.peek())
  const result = parseParameter(reader, 'a result', false)
  const name = reader.name('a procedure')
  reader.expect('(', 'behind the name of the procedure')
  const parameters = parseParameters(reader)
  reader.expect(')', 'behind the arguments')
  reader.expect('=', 'in front of the number of the procedure')
  const number = parseExpression(reader)
  reader.expect(';', 'behind the procedure')
  return { name, result, parameters, number, doc: withTrailingDoc(doc, reader.peek()) }
}

function parseParameters(reader: TokenReader): Procedure['parameters'] {
  if (reader.is(')')) return []
  const parameters = [parseParameter(reader, 'an argument', true)]
  while (reader.accept(',')) parameters.push(parseParameter(reader, 'an argument', true))
  const voidParameter = parameters.find(({ type }) => type.kind === 'void')
  if (voidParameter === undefined) return parameters
  if (parameters.length > 1 && voidParameter.type.kind === 'void')
    reader.fail(voidParameter.type.span, 'void is not an argument beside others')
  return []
}
