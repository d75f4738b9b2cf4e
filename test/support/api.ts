/** The API as the source declares it: each export of each entry point, with the members of its class or interface. */
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'
import {
  commentBefore,
  type ExportedName,
  exportReader,
  namesDeclaredBy,
  type SyntaxNode,
  statementsOf,
} from '../../scripts/project/build/exported-names.mjs'
import { sourceOfTypes } from '../../scripts/project/build/types.mjs'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'

export interface ApiMember {
  readonly name: string
  readonly comment: string
  /** It replaces a member of the base class, whose doc comment the editor shows. */
  readonly isOverride: boolean
}

export interface ApiName extends ExportedName {
  /** The import path, such as `putnext/net`. */
  readonly entry: string
  readonly comment: string
  readonly isClass: boolean
  readonly members: readonly ApiMember[]
}

export const isKept = ({ comment }: ApiMember): boolean => /@(kept|deprecated)\b/.test(comment)

const read = (path: string): string => readFileSync(PACKAGE_ROOT + path, 'utf8')

/** The public members that have a plain name. Overloads, and a getter with its setter, are one member. */
function membersOf(text: string, statement: SyntaxNode): ApiMember[] {
  const { type, body } = statement['declaration'] ?? statement
  const members = new Map<string, ApiMember>()
  for (const node of /^(Class|TSInterface)Declaration$/.test(type) ? body.body : []) {
    const name: string = node.key?.type === 'Identifier' && !node.computed ? node.key.name : '_'
    if (name.startsWith('_') || /^(private|protected)$/.test(node.accessibility)) continue
    const comment = (members.get(name)?.comment ?? '') + commentBefore(text, node.start)
    members.set(name, { name, comment, isOverride: node.override === true })
  }
  return [...members.values()]
}

export function readApi(): ApiName[] {
  const exportsOf = exportReader(read)
  const parsed = new Map<string, SyntaxNode[]>()
  const entries: [string, { types?: string }][] = Object.entries(JSON.parse(read('package.json')).exports)
  return entries.flatMap(([subpath, { types }]) =>
    (types === undefined ? [] : exportsOf(sourceOfTypes(posix.normalize(types)))).map(exported => {
      const { path, declaredAs } = exported
      const text = read(path)
      if (!parsed.has(path)) parsed.set(path, statementsOf(path, text))
      const statements = parsed.get(path)!.filter(one => namesDeclaredBy(one).includes(declaredAs))
      return {
        ...exported,
        entry: posix.join('putnext', subpath),
        comment: statements.map(({ start }) => commentBefore(text, start)).join(''),
        isClass: statements.some(one => (one['declaration'] ?? one).type === 'ClassDeclaration'),
        members: statements.flatMap(statement => membersOf(text, statement)),
      }
    }),
  )
}
