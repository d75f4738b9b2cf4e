/** Declarations as a reader needs them: without bodies and private members, and each on one line. */
import { posix } from 'node:path'
import {
  commentBefore,
  namesDeclaredBy,
  type SyntaxNode,
} from '../../scripts/project/build/exported-names.mjs'
import { sourceFile } from './api.ts'

export interface Signature {
  readonly name: string
  readonly code: string
  readonly comment: string
}

/** A statement, with the path of its file. */
export interface Declared {
  readonly path: string
  readonly statement: SyntaxNode
}

/** A longer value of a constant is left out. */
const VALUE_CHARACTERS = 60

export const declarationOf = (statement: SyntaxNode): SyntaxNode => statement['declaration'] ?? statement

/** The source of a node on one line, without comments and without internal members of one line. */
function codeOf(text: string, node: SyntaxNode | null | undefined): string {
  if (!node) return ''
  return text
    .slice(node['start'], node['end'])
    .replace(/\/\*\*.*@internal \*\/\n.*/g, '')
    .replace(/\/\*[\s\S]*?\*\/|(?<=\s)\/\/.*/g, '')
    .replace(/\breadonly (?=\w+\??:)/g, '')
    .replace(/([^\s{(<[,|&=:;])\s*\n\s*(?=\w+\??[:(])/g, '$1; ')
    .replace(/\s+/g, ' ')
    .replace(/([(<[]) |,? (?=[)\]>])/g, '$1')
    .replace(/(^|[:,] |<)\| /g, '$1')
}

/** Only a literal says more than that there is a default. */
function literalOf(text: string, node: SyntaxNode | null | undefined): string {
  const code = codeOf(text, node).replace(/ as \w+$/, '')
  const isLiteral = /^(?:'[^']*'|true|false|(?:0x[\da-f_]+|[\d_.]+n?|[-+*<() ])+)$/.test(code)
  return isLiteral && code.length <= VALUE_CHARACTERS ? ` = ${code}` : ''
}

/** The type of a field that has an initial value instead of an annotation, if that is evident. */
function inferredType(text: string, value: SyntaxNode | null | undefined): string {
  if (value?.['type'] === 'NewExpression')
    return `: ${codeOf(text, value['callee'])}${codeOf(text, value['typeArguments'])}`
  return value?.['type'] === 'Literal' && value['value'] !== null ? `: ${typeof value['value']}` : ''
}

function parameterOf(text: string, node: SyntaxNode): string {
  const parameter = node['parameter'] ?? node
  if (parameter.type === 'RestElement') return codeOf(text, parameter)
  const { name = 'options', optional, typeAnnotation } = parameter.left ?? parameter
  const value = literalOf(text, parameter.right)
  const isOptional = optional || (parameter.right !== undefined && value === '')
  return `${name}${isOptional ? '?' : ''}${codeOf(text, typeAnnotation)}${value}`
}

function callOf(text: string, { typeParameters, params, returnType }: SyntaxNode): string {
  const parameters = params.map((one: SyntaxNode) => parameterOf(text, one)).join(', ')
  return `${codeOf(text, typeParameters)}(${parameters})${codeOf(text, returnType)}`
}

export function isFunction(statement: SyntaxNode): boolean {
  const { declarations, params } = declarationOf(statement)
  return (params ?? declarations?.[0].init?.params) !== undefined
}

const KEYWORDS: Readonly<Record<string, string>> = {
  ClassDeclaration: 'class',
  TSInterfaceDeclaration: 'interface',
  TSTypeAliasDeclaration: 'type',
}

/** Returns true for a type of `src/entry` that extends a type of the core. The pages show the two as one. */
const extendsCore = (path: string, node: SyntaxNode): boolean =>
  path.startsWith('src/entry/') && /\bCore[A-Z]/.test(codeOf(sourceFile(path).text, node))

/** The core's members come first, in their order, with the entry point's own version of each. */
function coreFirst(own: readonly Signature[], bases: readonly (readonly Signature[])[]): Signature[] {
  const made = own.filter(({ code }) => /^(new|static) /.test(code))
  const all = [
    ...made,
    ...bases
      .toReversed()
      .flat()
      .filter(({ name }) => name !== 'constructor'),
    ...own,
  ]
  return [...new Map(all.map(one => [one.name, one])).values()]
}

/** The signature of a function or constant, or the head of a class or type. */
export function signatureOf(name: string, { path, statement }: Declared): string {
  const { text } = sourceFile(path)
  const node = declarationOf(statement)
  const { type, declarations, typeParameters, superClass, typeAnnotation } = node
  if (isFunction(statement)) return `function ${name}${callOf(text, declarations?.[0].init ?? node)}`
  if (declarations !== undefined) {
    const { id, init } = declarations.find((one: SyntaxNode) => one['id'].name === name) ?? declarations[0]
    return `${name}${literalOf(text, init) || codeOf(text, id.typeAnnotation)}`
  }
  const head = name + codeOf(text, typeParameters)
  if (extendsCore(path, node)) return `${KEYWORDS[type]} ${head}`
  if (type === 'TSTypeAliasDeclaration') {
    const code = codeOf(text, typeAnnotation)
    // A type that is derived from a value names only things that the reader cannot see.
    const isShown = typeAnnotation.type !== 'TSTypeLiteral' && !/\btypeof\b/.test(code)
    return isShown ? `type ${head} = ${code}` : `type ${head}`
  }
  const bases = (superClass ? [superClass] : (node['extends'] ?? [])).map((one: SyntaxNode) =>
    codeOf(text, one),
  )
  return `${KEYWORDS[type]} ${head}${bases.length === 0 ? '' : ` extends ${bases.join(', ')}`}`
}

/** The declaration of a name that a file declares or imports from another of our files. */
function find(path: string, name: string): Declared[] {
  const { body } = sourceFile(path)
  const statement = body.find(one => namesDeclaredBy(one).includes(name))
  if (statement !== undefined) return [{ path, statement }]
  for (const { type, source, specifiers } of body) {
    if (type !== 'ImportDeclaration' || !source.value.startsWith('.')) continue
    const specifier = specifiers.find((one: SyntaxNode) => one['local'].name === name)
    if (specifier?.imported)
      return find(posix.join(posix.dirname(path), source.value), specifier.imported.name)
  }
  return []
}

function memberCode(text: string, name: string, node: SyntaxNode): string {
  const { kind, type, optional, value, typeAnnotation } = node
  const call = type.endsWith('MethodDefinition') ? value : node['params'] ? node : null
  const head = `${node['static'] ? 'static ' : ''}${name}${optional ? '?' : ''}`
  if (kind === 'get') return head + codeOf(text, call.returnType)
  if (call !== null) return head + callOf(text, call)
  const code = codeOf(text, typeAnnotation) || inferredType(text, value)
  return head + (optional ? code.replace(/ \| undefined$/, '') : code)
}

/** The public members in the body of a class, an interface or an object type. */
function membersIn(path: string, nodes: readonly SyntaxNode[], className = ''): Signature[] {
  const { text } = sourceFile(path)
  const members = nodes.flatMap((node, at) => {
    const { key, computed, accessibility, kind, value } = node
    const name: string = key?.type === 'PrivateIdentifier' ? '' : codeOf(text, key)
    const isHidden = /^(_|$)/.test(name) || /^(private|protected)$/.test(accessibility)
    const isImplementation = value?.body && nodes[at - 1]?.['value']?.type === 'TSEmptyBodyFunctionExpression'
    if (isHidden || isImplementation || kind === 'set' || (computed && !name.startsWith('Symbol.'))) return []
    const shown = kind === 'constructor' ? `new ${className}` : computed ? `[${name}]` : name
    return [{ name, code: memberCode(text, shown, node), comment: commentBefore(text, node['start']) }]
  })
  return members.filter(({ comment }) => !comment.includes('@internal'))
}

/** A property of an object literal. In a Valibot schema, `v.optional` shows that it is optional, and its default. */
function propertyCode(text: string, name: string, { kind, value }: SyntaxNode): string {
  if (kind === 'get') return name + codeOf(text, value.returnType)
  if (value.params) return name + callOf(text, value)
  return codeOf(text, value.callee) === 'v.optional' ? `${name}?${literalOf(text, value.arguments[1])}` : name
}

/** The members of a type that is derived from a schema, or from the object that a function returns. */
function derivedMembers(path: string, name: string): Signature[] {
  return find(path, name).flatMap(declared => {
    const { text } = sourceFile(declared.path)
    const { declarations, body } = declarationOf(declared.statement)
    const object = declarations ? declarations[0].init.arguments?.[0] : body?.body.at(-1).argument
    const properties: SyntaxNode[] = object?.properties ?? []
    return properties
      .filter(({ key }) => key !== undefined)
      .map(node => {
        const key = codeOf(text, node['key'])
        return { name: key, code: propertyCode(text, key, node), comment: commentBefore(text, node['start']) }
      })
  })
}

/** Puts the type arguments that a declaration gives to its base in place of the base's type parameters. */
function withArguments(path: string, base: SyntaxNode, child: SyntaxNode, members: Signature[]): Signature[] {
  const given: SyntaxNode[] = (base['typeArguments'] ?? child['superTypeArguments'])?.params ?? []
  const [declared] = find(path, (base['expression'] ?? base).name)
  const parameters: SyntaxNode[] =
    (declared && declarationOf(declared.statement)['typeParameters']?.params) ?? []
  const values = new Map(
    parameters.map((one, at) => [one['name'].name, codeOf(sourceFile(path).text, given[at])]),
  )
  return members.map(one => ({ ...one, code: one.code.replace(/\w+/g, word => values.get(word) || word) }))
}

/** The members that a type, or a base after `extends`, contributes. */
function membersOfType(path: string, node: SyntaxNode, described: ReadonlySet<unknown>): Signature[] {
  const { type, members, types, typeName, expression, typeArguments } = node
  if (type === 'TSTypeLiteral') return membersIn(path, members)
  if (type === 'TSIntersectionType')
    return types.flatMap((part: SyntaxNode) => membersOfType(path, part, described))
  const derived = /^(?:v\.InferInput<|Readonly<ReturnType<)typeof (\w+)/.exec(
    codeOf(sourceFile(path).text, node),
  )
  if (derived !== null) return derivedMembers(path, derived[1]!)
  const name: string = (typeName ?? expression ?? node).name ?? ''
  if (!/^(Pick|Omit|Partial)$/.test(name))
    return find(path, name)
      .filter(({ statement }) => !described.has(statement))
      .flatMap(declared => membersOf(declared, described))
  const [whole, keys] = typeArguments.params
  const all = membersOfType(path, whole, new Set())
  if (name === 'Partial') return all.map(one => ({ ...one, code: one.code.replace(/^\w+(?=[:(])/, '$&?') }))
  const listed = codeOf(sourceFile(path).text, keys)
  // Keys that are not spelt out cannot be known without the compiler.
  if (!listed.startsWith("'")) return []
  return all.filter(one => listed.includes(`'${one.name}'`) === (name === 'Pick'))
}

/**
 * The public members of a class or type, including inherited ones.
 * @param described - statements that have a section of their own, so that their members need not be repeated
 * @param className - the exported name, which may differ from the declared one
 */
export function membersOf(
  { path, statement }: Declared,
  described: ReadonlySet<unknown>,
  className?: string,
): Signature[] {
  const { type, id, body, typeAnnotation, superClass, extends: bases = [] } = declarationOf(statement)
  const isWhole = extendsCore(path, declarationOf(statement))
  if (type === 'TSTypeAliasDeclaration') return isWhole ? [] : membersOfType(path, typeAnnotation, described)
  if (!/^(Class|TSInterface)Declaration$/.test(type)) return []
  const own = membersIn(path, body.body, className ?? id.name)
  const parents: SyntaxNode[] = superClass ? [superClass] : bases
  if (isWhole)
    return coreFirst(
      own,
      parents.map(parent =>
        withArguments(path, parent, declarationOf(statement), membersOfType(path, parent, described)),
      ),
    )
  const inherited = parents.flatMap(parent => membersOfType(path, parent, described))
  const isReplaced = (name: string): boolean => name === 'constructor' || own.some(one => one.name === name)
  return [...own, ...inherited.filter(({ name }) => !isReplaced(name))]
}
