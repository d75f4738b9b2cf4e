/** Keys of a node file, as `tcp.ecn`, and pure operations on its nested maps. No function changes its arguments. */
import { StackError } from '../../../../stack/base/errors.ts'

export type ValueTree = Readonly<Record<string, unknown>>
export type TreePath = readonly string[]

/** Largest number of words in a key. */
const KEY_SEGMENTS_MAX = 32
const KEY_SEGMENT = /"([^"]+)"|[^."]+/g

export const isTree = (value: unknown): value is ValueTree =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Reads an entry, but never one of `Object.prototype`: `constructor` is a valid name for a node. */
export const entryOf = <T>(tree: Readonly<Record<string, T>> | undefined, key: string): T | undefined =>
  tree !== undefined && Object.hasOwn(tree, key) ? tree[key] : undefined

export const valueAt = (value: unknown, path: TreePath): unknown =>
  path.reduce((inner, key) => (isTree(inner) ? entryOf(inner, key) : undefined), value)

export const keyText = (path: TreePath): string =>
  path.map(segment => (segment.includes('.') ? `"${segment}"` : segment)).join('.')

/** Splits a key at its dots. A word that has dots stands in double quotes. @throws StackError `ERR_BAD_ARGUMENT` */
export function parseKey(key: string): TreePath {
  const segments = [...key.matchAll(KEY_SEGMENT)]
  const path = segments.map(([segment, quoted]) => quoted ?? segment)
  const isComplete = segments.length > 0 && segments.map(([segment]) => segment).join('.') === key
  if (isComplete && path.length <= KEY_SEGMENTS_MAX && !path.includes('__proto__')) return path
  throw new StackError('ERR_BAD_ARGUMENT', `${JSON.stringify(key)} is not a key of a node file`, {
    hint: 'write it as tcp.ecn, or with quotes as hosts."db.example"',
  })
}

export const startsWith = (path: TreePath, prefix: TreePath): boolean =>
  prefix.every((segment, at) => segment === path[at])

/** Puts a value at a path, in place of all that is in its way. Undefined removes it, and the maps that it leaves empty. */
export function withValue(tree: unknown, [key, ...rest]: TreePath, value: unknown): unknown {
  if (key === undefined) return value
  if (value === undefined && valueAt(tree, [key, ...rest]) === undefined) return tree
  const map = isTree(tree) ? tree : {}
  const inner = withValue(entryOf(map, key), rest, value)
  if (inner !== undefined) return { ...map, [key]: inner }
  const { [key]: _removed, ...others } = map
  return Object.keys(others).length === 0 ? undefined : others
}

/** JSON with sorted keys, so that equal values have equal texts. */
export const canonicalText = (value: unknown): string =>
  JSON.stringify(value, (_, inner) =>
    isTree(inner) ? Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1))) : inner,
  )

export const isSame = (a: unknown, b: unknown): boolean => a === b || canonicalText(a) === canonicalText(b)

/** A change of one leaf: a scalar, a list or an empty map. A side is absent where there is no leaf. */
export interface TreeEdit {
  readonly path: TreePath
  readonly before?: unknown
  readonly after?: unknown
}

/** Lists the leaves that differ, in the order of their keys. Parts that both values share cost no time. */
export function editsBetween(a: unknown, b: unknown, path: TreePath = []): TreeEdit[] {
  if (a === b) return []
  const [aKeys, bKeys] = [isTree(a) ? Object.keys(a) : [], isTree(b) ? Object.keys(b) : []]
  const [before, after] = [aKeys.length > 0 ? undefined : a, bKeys.length > 0 ? undefined : b]
  const inner = [...new Set([...aKeys, ...bKeys])]
    .sort()
    .flatMap(key => editsBetween(valueAt(a, [key]), valueAt(b, [key]), [...path, key]))
  return isSame(before, after) ? inner : [{ path, before, after }, ...inner]
}

/** Applies edits without regard to their `before`. */
export function withEdits(value: unknown, edits: readonly TreeEdit[], depth = 0): unknown {
  const own = edits.find(({ path }) => path.length === depth)
  if (own?.after !== undefined) return own.after
  const byKey = new Map<string, TreeEdit[]>()
  for (const edit of edits.filter(one => one !== own)) {
    const key = edit.path[depth]!
    if (!byKey.has(key)) byKey.set(key, [])
    byKey.get(key)!.push(edit)
  }
  const entries = new Map(own === undefined && isTree(value) ? Object.entries(value) : [])
  for (const [key, inner] of byKey) {
    const next = withEdits(entries.get(key), inner, depth + 1)
    if (next === undefined) entries.delete(key)
    else entries.set(key, next)
  }
  return entries.size === 0 ? undefined : Object.fromEntries(entries)
}

/** Returns the leaves of a value. */
export const leavesOf = (value: unknown, path: TreePath = []): { path: TreePath; value: unknown }[] =>
  editsBetween(undefined, value, path).map(edit => ({ path: edit.path, value: edit.after }))
