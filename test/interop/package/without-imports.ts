/** Edits an entry point as a maintainer would who has deleted the files that it imports. */
import { type SyntaxNode, statementsOf } from '../../../scripts/project/build/exported-names.mjs'

/** The keys under which a node has a list of statements, members, bases, elements or types. */
const LISTS = ['body', 'extends', 'elements', 'types']

/** Returns the innermost items of lists that mention one of the names. */
function itemsNaming(names: ReadonlySet<string>, node: unknown, item: SyntaxNode): SyntaxNode[] {
  if (typeof node !== 'object' || node === null) return []
  if ('name' in node && names.has(String(node.name))) return [item]
  const isClassMember = item['type'] === 'MethodDefinition' && item['kind'] !== 'constructor'
  return Object.entries(node).flatMap(([key, value]) =>
    LISTS.includes(key) && Array.isArray(value) && !isClassMember
      ? value.flatMap(one => itemsNaming(names, one, one))
      : itemsNaming(names, value, item),
  )
}

/** Removes the imports and exports of the files that match, and each item that uses what they have imported. */
export function withoutImports(text: string, deleted: RegExp): string {
  const statements = statementsOf('entry.ts', text)
  const gone = statements.filter(({ source }) => deleted.test(source?.value ?? ''))
  const imported = gone
    .filter(({ type }) => type === 'ImportDeclaration')
    .flatMap(({ specifiers }) => specifiers)
  const names = new Set<string>(imported.map(({ local }) => local.name))
  const users = statements.filter(one => !gone.includes(one)).flatMap(one => itemsNaming(names, one, one))
  // Spaces keep the positions of the other items.
  return [...gone, ...users].reduce((rest, { start, end }) => {
    const after = end + (/^(,|\s+[&|])/.exec(rest.slice(end))?.[0].length ?? 0)
    return rest.slice(0, start) + ' '.repeat(after - start) + rest.slice(after)
  }, text)
}
