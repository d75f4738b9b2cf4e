/** Finds the keys that a schema allows at a path in a file. */

type Form = Partial<Record<'wrapped' | 'value' | 'item' | 'literal', unknown>> & {
  readonly type?: string
  readonly default?: unknown
  readonly pipe?: readonly { readonly shownDefault?: string | number }[]
  readonly options?: readonly unknown[]
  readonly items?: readonly unknown[]
  readonly entries?: Readonly<Record<string, unknown>>
}

export type KeyPath = readonly (string | number)[]

/** All forms that a value may have at a path. */
export function formsAt(schema: unknown, path: KeyPath): Form[] {
  const at = schema as Form | null | undefined
  if (at === undefined || at === null) return []
  if (at.wrapped !== undefined) return formsAt(at.wrapped, path)
  if ((at.type === 'union' || at.type === 'variant') && at.options !== undefined)
    return at.options.flatMap(option => formsAt(option, path))
  if (path.length === 0 || at.type === 'custom') return [at]
  const [key, ...rest] = path
  if (at.entries !== undefined) return formsAt(at.entries[String(key)], rest)
  return formsAt(at.type === 'record' ? at.value : (at.items?.[Number(key)] ?? at.item), rest)
}

/** Returns the keys that the schema defines at a path; empty where any key is allowed. */
export function knownKeys(schema: unknown, path: KeyPath): string[] {
  return [...new Set(formsAt(schema, path).flatMap(({ entries }) => Object.keys(entries ?? {})))]
}

/** Whether these forms allow only their own keys. A `custom` form leaves its whole content to a later check. */
export const isClosed = (forms: readonly Form[]): boolean =>
  forms.some(({ type }) => type === 'strict_object') && !forms.some(({ type }) => type === 'custom')

/** Returns the paths of all keys that are not allowed. valibot reports only the first of each mapping. */
export function unknownKeys(schema: unknown, value: unknown, path: KeyPath = []): KeyPath[] {
  if (typeof value !== 'object' || value === null) return []
  const forms = formsAt(schema, path)
  if (Array.isArray(value))
    return forms.some(({ item }) => item)
      ? value.flatMap((item, i) => unknownKeys(schema, item, [...path, i]))
      : []
  const isAllowed = (key: string): boolean => !isClosed(forms) || knownKeys(schema, path).includes(key)
  return Object.entries(value).flatMap(([key, inner]) =>
    isAllowed(key) ? unknownKeys(schema, inner, [...path, key]) : [[...path, key]],
  )
}

/** Returns the default of a key as text: the schema's own, or the one given to `descriptionWithDefault`. */
export function defaultAt(schema: unknown, path: KeyPath): string | null {
  const key = String(path.at(-1))
  let at = formsAt(schema, path.slice(0, -1)).find(({ entries }) => entries?.[key])?.entries?.[key] as
    | Form
    | undefined
  for (; at !== undefined; at = at.wrapped as Form | undefined) {
    if (['string', 'number', 'boolean'].includes(typeof at.default)) return String(at.default)
    const described = at.pipe?.findLast(({ shownDefault }) => shownDefault !== undefined)
    if (described !== undefined) return String(described.shownDefault)
  }
  return null
}

const takesKey = (schema: unknown, path: KeyPath, key: string): boolean =>
  formsAt(schema, path).some(({ type, entries }) => type === 'record' || Object.hasOwn(entries ?? {}, key))

/** A key that was written beside its intended parent instead of under it. */
export interface MisplacedKey {
  readonly path: KeyPath
  /** The intended parent: a preceding key with an empty value. */
  readonly parent: string
}

/**
 * Detects a common YAML mistake: entries that are not indented. Their intended parent key is then empty, and they are
 * its siblings.
 * @param value - the value of the whole file
 * @param path - where the problem is
 */
export function findMisplaced(schema: unknown, value: unknown, path: KeyPath): MisplacedKey | null {
  let at = value
  for (const [depth, key] of path.entries()) {
    if (typeof at !== 'object' || at === null) return null
    const parent = path.slice(0, depth)
    if (!Array.isArray(at)) {
      const below = emptyAbove(schema, at as Record<string, unknown>, parent, String(key))
      if (below !== null) return { path: [...parent, key], parent: below }
    }
    at = (at as Record<string | number, unknown>)[key]
  }
  return null
}

/**
 * Finds the nearest empty key before `key`, if the schema allows `key` and all keys in between only as its children.
 */
function emptyAbove(
  schema: unknown,
  mapping: Readonly<Record<string, unknown>>,
  parent: KeyPath,
  key: string,
): string | null {
  const known = knownKeys(schema, parent)
  const keys = Object.keys(mapping)
  const last = keys.indexOf(key)
  const above = keys.findLastIndex((one, i) => i < last && mapping[one] === null)
  const below = keys[above]
  if (below === undefined) return null
  const between = keys.slice(above + 1, last + 1)
  const fits = between.every(one => !known.includes(one) && takesKey(schema, [...parent, below], one))
  return fits ? below : null
}
