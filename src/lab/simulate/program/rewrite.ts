/**
 * Rewrites a module as a function, keeping its lines. Node never frees an ES module, and its loader's hooks cannot be
 * removed. A function is compiled once, runs anew for each start, and leaves only garbage.
 */
import { acorn, acornWalk } from '../internals.ts'
import type { Untyped } from '../patches.ts'

/** An `import`, or an `export … from`. In `names` the other module's name is second; null is its namespace. */
export interface ModuleLink {
  readonly specifier: string
  readonly into: 'imports' | 'namespace'
  readonly names: readonly (readonly [string, string | null])[] | 'all'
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

const OPTIONS = { ecmaVersion: 'latest', preserveParens: true, allowReturnOutsideFunction: true }
const nameOf = (node: Untyped): string => node.name ?? node.value

function linkOf({ source, specifiers, exported, type }: Untyped): ModuleLink {
  const names = specifiers?.map(({ type, local, imported, exported }: Untyped) => {
    if (exported) return [nameOf(exported), nameOf(local)]
    return [local.name, imported ? nameOf(imported) : type === 'ImportDefaultSpecifier' ? 'default' : null]
  })
  const into = type === 'ImportDeclaration' ? 'imports' : 'namespace'
  return { specifier: source.value, into, names: names ?? (exported ? [[nameOf(exported), null]] : 'all') }
}

function joined(parts: readonly string[]): RewrittenText {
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
  const sourceType = isModule ? 'module' : 'script'
  const parts = text.split('')
  const links: ModuleLink[] = []
  const locals = new Map<string, string>()
  const callees: Untyped[] = []
  let prefix = ''
  const offer = (name: string, local = name) => locals.set(name, local)
  const replace = (start: number, end: number, by = ';'): void => {
    for (let at = start; at < end; at++)
      parts[at] = text[at] === '\n' ? '\n' : at < start + by.length ? '' : ' '
    parts[start] = by
  }
  acornWalk.fullAncestor(acorn.parse(text, { ...OPTIONS, sourceType }), (node: Untyped, above: Untyped[]) => {
    const { type, start, end, declaration } = node
    const isAtTop = () => !above.slice(0, -1).some(one => /Function|ClassBody/.test(one.type))
    if (type === 'ImportExpression') replace(start, start + 'import'.length, '$$load')
    else if (type === 'CallExpression' || node.tag) callees.push(node.callee ?? node.tag)
    else if (node.meta?.name === 'import') replace(start, end, '$$self.meta')
    else if ((type === 'AwaitExpression' || node.await || node.kind === 'await using') && isAtTop())
      prefix = 'async'
    else if (type === 'ExportDefaultDeclaration') {
      const name = declaration.type.endsWith('Declaration') && declaration.id?.name
      const isHoisted = declaration.type === 'FunctionDeclaration'
      replace(start, declaration.start, name || isHoisted ? ';' : ';let $default=')
      if (isHoisted && !name) parts[text.indexOf('(', declaration.start)] = ' $default('
      parts[end - 1] += ';'
      offer('default', name || '$default')
    } else if (/^(?:Import|Export).*Declaration$/.test(type)) {
      replace(start, declaration?.start ?? end)
      const visitors = { VariablePattern: ({ name }: Untyped) => offer(name), Expression() {} }
      if (node.source) links.push(linkOf(node))
      else if (!declaration) for (const one of node.specifiers) offer(nameOf(one.exported), one.local.name)
      else if (declaration.id) offer(declaration.id.name)
      else acornWalk.recursive(declaration, null, visitors)
    }
  })
  if (!isModule) return joined(parts)
  // Through `with`, each use of an imported name reads its present value. A call must not get its object as `this`.
  const imported = new Set(links.flatMap(({ names }) => (names === 'all' ? [] : names.map(([name]) => name))))
  for (const { name, start, end } of callees) {
    if (!imported.has(name)) continue
    // V8 now places the call at its parenthesis, which so has to count as the name.
    const opening = text[end] === '(' ? '(' : ''
    parts.fill('', start, end + opening.length)[start] = `$$self.plain(${name})${opening}`
  }
  const getters = [...locals].map(([name, local]) => `[${JSON.stringify(name)}, () => ${local}]`)
  const passedOn = links.filter(({ into }) => into === 'namespace').flatMap(({ names }) => names as Untyped)
  const exported = passedOn.includes('all')
    ? undefined
    : [...locals.keys(), ...passedOn.map(([name]) => name)]
  const head = `with ($$self.imports) return ${prefix} function* ($$offer) { 'use strict'; yield $$offer([${getters}]);`
  return { ...joined(parts), head, links, exported }
}
