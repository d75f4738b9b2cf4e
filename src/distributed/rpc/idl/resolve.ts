/** Resolves the names of an interface file: its types, with their sizes, and its constants. */
import type { BodySyntax, Declaration, Definition, Expression, Identifier, TypeSyntax } from './ast.ts'
import { Constants, suggestName } from './constants.ts'
import { readTags, styleFromTags } from './doc-tags.ts'
import type { Constant, IdlField, NamedType, TypeBody, ValueStyle, WireType } from './model.ts'
import type { Problems, SourceSpan } from './source.ts'
import { resolveUnion } from './unions.ts'

export const MAX_SIZE = 2n ** 32n - 1n

export interface ResolveOptions {
  readonly style: ValueStyle
}

interface DeclaredConstant {
  readonly definition: Extract<Definition, { kind: 'const' }>
  readonly isPredeclared: boolean
}

export class IdlResolver {
  readonly problems: Problems
  readonly constants: Constants
  readonly types = new Map<string, NamedType>()
  readonly #style: ValueStyle
  readonly #constants = new Map<string, DeclaredConstant>()
  readonly #unions = new Set<NamedType>()
  /** Bodies that are resolved when all names are known. */
  readonly #pending = new Map<NamedType, () => TypeBody>()

  constructor(problems: Problems, options: ResolveOptions) {
    this.problems = problems
    this.constants = new Constants(problems)
    this.#style = options.style
  }

  declare(definitions: readonly Definition[], isPredeclared: boolean): void {
    for (const definition of definitions) {
      if (definition.kind === 'const') this.#declareConstant({ definition, isPredeclared })
      else if (definition.kind === 'type') {
        const { name, body, doc } = definition
        this.#declareBody(name, body, doc, isPredeclared)
      } else if (definition.kind === 'typedef') this.#declareTypedef(definition, isPredeclared)
      else this.#declareProgram(definition)
    }
  }

  /** Declares a program's names as constants. C has a #define for each, so the file may use them as numbers. */
  #declareProgram({ name, number, versions }: Extract<Definition, { kind: 'program' }>): void {
    this.constants.declare(name, number, true)
    for (const version of versions) {
      this.constants.declare(version.name, version.number, true)
      for (const one of version.procedures) this.constants.declare(one.name, one.number, true)
    }
  }

  #declareConstant(declared: DeclaredConstant): void {
    const { name, value, passedThrough, isMacro } = declared.definition
    const before = this.#constants.get(name.text)?.definition
    // C allows the same #define twice, and headers often repeat them. A const also becomes a #define in C.
    if (isMacro && before?.isMacro === true && !passedThrough) return
    if (before !== undefined && isSameLiteral(before.value, value)) return
    if (this.constants.declare(name, value, passedThrough || declared.isPredeclared))
      this.#constants.set(name.text, declared)
  }

  #declareTypedef(
    { declaration, doc }: Extract<Definition, { kind: 'typedef' }>,
    isPredeclared: boolean,
  ): void {
    const { name, type, shape } = declaration
    // `typedef struct x x;` is a C idiom and has no effect here.
    if (type.kind === 'named' && shape === 'plain' && type.name.text === name!.text) return
    if (type.kind === 'inline' && shape === 'plain')
      return this.#declareBody(name!, type.body, doc, isPredeclared)
    const tagged = readTags(doc)
    this.#add(name!, tagged.doc, isPredeclared, () => ({
      kind: 'alias',
      type: this.type({ ...declaration, doc }, name!.text),
    }))
  }

  #declareBody(name: Identifier, body: BodySyntax, doc: string | null, isPredeclared = false): void {
    if (body.kind === 'enum') this.constants.declareMembers(body.members)
    this.#declareInline(name.text, body)
    const type = this.#add(name, readTags(doc).doc, isPredeclared, () => this.#body(name.text, body))
    if (type !== null && body.kind === 'union') this.#unions.add(type)
  }

  /** Declares the members of enums nested in other types as ordinary constants. */
  #declareInline(owner: string, body: BodySyntax): void {
    if (body.kind === 'enum') return
    const parts =
      body.kind === 'struct'
        ? body.fields
        : [body.discriminant, ...body.arms.flatMap(arm => arm.declaration ?? [])]
    for (const { type, name } of parts)
      if (type.kind === 'inline') this.#declareBody(inlineName(owner, name!), type.body, null)
  }

  #add(name: Identifier, doc: string | null, isPredeclared: boolean, body: () => TypeBody): NamedType | null {
    const there = this.types.get(name.text)
    if (there !== undefined && !there.isPredeclared) {
      this.problems.error(
        name.span,
        `the type "${name.text}" is declared already`,
        'structs, unions, enums and typedefs share one space of names',
      )
      return null
    }
    const type: NamedType = {
      name: name.text,
      doc,
      span: name.span,
      isPredeclared,
      body: { kind: 'enum', members: [] },
      isListEntry: false,
    }
    this.types.set(name.text, type)
    this.#pending.set(type, body)
    return type
  }

  resolvePending(): void {
    this.constants.evaluatePending()
    const isUnion = (type: NamedType) => this.#unions.has(type)
    const types = [...this.types.values()]
    for (const type of types) if (!isUnion(type)) type.body = this.#pending.get(type)!()
    // Resolve unions last: their cases are checked against enum members, which are known by now.
    for (const type of types) if (isUnion(type)) type.body = this.#pending.get(type)!()
  }

  #body(owner: string, body: BodySyntax): TypeBody {
    switch (body.kind) {
      case 'enum':
        return { kind: 'enum', members: this.constants.members(body.members) }
      case 'struct': {
        const fields = body.fields.map(field => this.field(field, owner))
        this.checkDistinct(fields, 'field')
        return { kind: 'struct', fields }
      }
      case 'union':
        return resolveUnion(body, owner, this)
    }
  }

  field(declaration: Declaration, owner: string): IdlField {
    const name = declaration.name!
    const { doc } = readTags(declaration.doc)
    return { name: name.text, type: this.type(declaration, owner), doc, span: name.span }
  }

  checkDistinct(named: readonly { readonly name: string; readonly span: SourceSpan }[], label: string): void {
    const seen = new Set<string>()
    for (const { name, span } of named) {
      if (seen.has(name)) this.problems.error(span, `there is a ${label} "${name}" already`)
      seen.add(name)
    }
  }

  type(declaration: Declaration, owner: string): WireType {
    const style = styleFromTags(readTags(declaration.doc).tags, this.#style)
    const { type, shape } = declaration
    const size =
      declaration.bound === null ? null : this.constants.number(declaration.bound, 'a length', 0n, MAX_SIZE)
    const isFixed = shape === 'fixed'
    if (type.kind === 'void') return { kind: 'void' }
    if (type.kind === 'string') return { kind: 'string', max: size, style }
    if (type.kind === 'opaque') return { kind: 'opaque', isFixed, size, style }
    const element = this.#simple(type, style, owner, declaration.name)
    if (shape === 'plain') return element
    return shape === 'optional' ? { kind: 'optional', element } : { kind: 'array', element, isFixed, size }
  }

  #simple(
    type: Exclude<TypeSyntax, { kind: 'void' | 'string' | 'opaque' }>,
    style: ValueStyle,
    owner: string,
    declared: Identifier | null,
  ): WireType {
    if (type.kind === 'primitive') return { kind: 'primitive', primitive: type.primitive, style }
    if (type.kind === 'named') return this.#lookUp(type.name)
    // An inline type with no name of its own, such as the element of a typedef's array.
    const name = declared === null ? { text: `${owner}_value`, span: type.span } : inlineName(owner, declared)
    if (!this.types.has(name.text)) {
      this.#declareBody(name, type.body, null)
      const added = this.types.get(name.text)!
      this.constants.evaluatePending()
      added.body = this.#pending.get(added)!()
    }
    return this.#lookUp(name)
  }

  #lookUp(name: Identifier): WireType {
    const type = this.types.get(name.text)
    if (type !== undefined) return { kind: 'named', type }
    const near = this.problems.isFull ? null : suggestName(name.text, [...this.types.keys()])
    const hint =
      near === null ? 'declare it, or read the file that does by --with FILE.x' : `"${near}" is one`
    this.problems.error(name.span, `there is no type "${name.text}"`, hint)
    return { kind: 'void' }
  }

  constantList(): Constant[] {
    return [...this.#constants.values()].flatMap(({ definition, isPredeclared }) => {
      const { text } = definition.name
      const isCs = definition.passedThrough || isPredeclared
      const value = isCs ? this.constants.tryValueOf(text) : this.constants.valueOf(text)
      if (value === null) return []
      return [{ name: definition.name.text, value, doc: readTags(definition.doc).doc, isPredeclared }]
    })
  }
}

function isSameLiteral(a: Expression, b: Expression): boolean {
  if (a.kind === 'string') return b.kind === 'string' && a.value === b.value
  return a.kind === 'number' && b.kind === 'number' && a.value === b.value
}

function inlineName(owner: string, field: Identifier): Identifier {
  return { text: `${owner}_${field.text}`, span: field.span }
}
