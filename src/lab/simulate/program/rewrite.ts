/**
 * Rewrites a module as a function, keeping its lines. Node never frees an ES module, and its loader's hooks cannot be
 * removed. A function is compiled once, runs anew for each start, and leaves only garbage.
 */
import {
  type AnyNode,
  type ExportAllDeclaration,
  type ExportNamedDeclaration,
  type Identifier,
  type ImportDeclaration,
  type Literal,
  Parser,
} from 'acorn'
import importPhases from 'acorn-import-phases'
import { fullAncestor, recursive } from 'acorn-walk'

/** An `import`, or an `export … from`. In `names` the other module's name is second; null is its namespace. */
export interface ModuleLink {
  readonly specifier: string
  readonly into: 'imports' | 'namespace'
  readonly names: readonly (readonly [string, string | null])[] | 'all'
  /** True for `import source`, whose `default` is the compiled module. */
  readonly isSource: boolean
}

/** The character at `from` became `length` characters, which begin at `at` of the body. */
export interface TextEdit {
  readonly from: number
  readonly at: number
  readonly length: number
}

interface RewrittenText {
  readonly body: string
  readonly edits: readonly TextEdit[]
  /** An ES module's line before the body. It opens a block. */
  readonly head?: string
  readonly links?: readonly ModuleLink[]
  readonly exported?: readonly string[] | undefined
}

type LinkingNode = ImportDeclaration | ExportNamedDeclaration | ExportAllDeclaration

const PARSER = Parser.extend(importPhases({ defer: false }))
const OPTIONS = { ecmaVersion: 'latest', preserveParens: true, allowReturnOutsideFunction: true } as const
const nameOf = (node: Identifier | Literal): string => ('name' in node ? node.name : String(node.value))

function namesOf(node: LinkingNode): ModuleLink['names'] {
  if (node.type === 'ExportAllDeclaration') return node.exported ? [[nameOf(node.exported), null]] : 'all'
  return node.specifiers.map(one => {
    if (one.type === 'ExportSpecifier') return [nameOf(one.exported), nameOf(one.local)]
    if (one.type === 'ImportSpecifier') return [one.local.name, nameOf(one.imported)]
    return [one.local.name, one.type === 'ImportDefaultSpecifier' ? 'default' : null]
  })
}

const linkOf = (node: LinkingNode): ModuleLink => ({
  specifier: nameOf(node.source!),
  into: node.type === 'ImportDeclaration' ? 'imports' : 'namespace',
  names: namesOf(node),
  isSource: 'phase' in node,
})

const hasAwait = (node: AnyNode): boolean =>
  node.type === 'AwaitExpression' ||
  (node.type === 'ForOfStatement' && node.await) ||
  (node.type === 'VariableDeclaration' && node.kind === 'await using')

function joinParts(parts: readonly string[]): RewrittenText {
  const edits: TextEdit[] = []
  for (let from = 0, at = 0; from < parts.length; from++) {
    const { length } = parts[from]!
    if (length !== 1) edits.push({ from, at, length })
    at += length
  }
  return { body: parts.join(''), edits }
}

/** An ES module becomes a generator: its first step declares the exports, which cycles need, and its second runs it. */
export function rewrite(text: string, isModule: boolean): RewrittenText {
  const sourceType = isModule ? 'module' : 'commonjs'
  const parts = text.split('')
  const links: ModuleLink[] = []
  const locals = new Map<string, string>()
  const callees: AnyNode[] = []
  let prefix = ''
  const addExport = (name: string, local = name) => locals.set(name, local)
  const declared = { VariablePattern: ({ name }: Identifier) => addExport(name), Expression() {} }
  const replace = (start: number, end: number, by = ';'): void => {
    for (let at = start; at < end; at++)
      parts[at] = text[at] === '\n' ? '\n' : at < start + by.length ? '' : ' '
    parts[start] = by
  }
  fullAncestor(PARSER.parse(text, { ...OPTIONS, sourceType }), (node, _, above) => {
    const { type, start, end } = node
    // V8 is left to refuse `import.defer()`.
    if ('phase' in node && node.phase === 'defer') return
    if (type === 'ImportExpression') replace(start, start + 'import'.length, '$$load')
    else if (type === 'CallExpression') callees.push(node.callee)
    else if (type === 'TaggedTemplateExpression') callees.push(node.tag)
    else if (type === 'MetaProperty' && node.meta.name === 'import') replace(start, end, '$$self.meta')
    else if (hasAwait(node) && !above.some(one => /Function|ClassBody/.test(one.type))) prefix = 'async'
    else if (type === 'ExportDefaultDeclaration') {
      const { declaration } = node
      const isHoisted = declaration.type === 'FunctionDeclaration'
      const name = (isHoisted || declaration.type === 'ClassDeclaration') && declaration.id?.name
      replace(start, declaration.start, name || isHoisted ? ';' : ';let $default=')
      if (isHoisted && !name) parts[text.indexOf('(', declaration.start)] = ' $default('
      parts[end - 1] += ';'
      addExport('default', name || '$default')
    } else if (type === 'ExportNamedDeclaration' && !node.source) {
      const { declaration, specifiers } = node
      replace(start, declaration?.start ?? end)
      if (!declaration) for (const one of specifiers) addExport(nameOf(one.exported), nameOf(one.local))
      else if ('id' in declaration) addExport(declaration.id.name)
      else recursive(declaration, null, declared)
    } else if (
      type === 'ImportDeclaration' ||
      type === 'ExportNamedDeclaration' ||
      type === 'ExportAllDeclaration'
    ) {
      replace(start, end)
      links.push(linkOf(node))
    }
  })
  if (!isModule) return joinParts(parts)
  // Through `with`, each use of an imported name reads its present value. A call must not get its object as `this`.
  const imported = new Set(links.flatMap(({ names }) => (names === 'all' ? [] : names.map(([name]) => name))))
  for (const { name, start, end } of callees.filter(one => one.type === 'Identifier')) {
    if (!imported.has(name)) continue
    // V8 now places the call at its parenthesis, which so has to count as the name.
    const opening = text[end] === '(' ? '(' : ''
    parts.fill('', start, end + opening.length)[start] = `$$self.plain(${name})${opening}`
  }
  const getters = [...locals].map(([name, local]) => `[${JSON.stringify(name)}, () => ${local}]`)
  const passedOn = links.filter(({ into }) => into === 'namespace').map(({ names }) => names)
  const exported = passedOn.every(names => names !== 'all')
    ? [...locals.keys(), ...passedOn.flat().map(([name]) => name)]
    : undefined
  const head = `with ($$self.imports) return ${prefix} function* ($$offer) { 'use strict'; yield $$offer([${getters}]);`
  return { ...joinParts(parts), head, links, exported }
}
