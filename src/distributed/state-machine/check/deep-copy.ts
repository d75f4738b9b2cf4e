/**
 * Pictures of values: deep copies that serve only for comparison. They rely neither on a machine's codec nor on its
 * snapshot, since those are under test.
 */
import { inspect, types } from 'node:util'
import { Table } from '../table/table.ts'

export interface DeepCopy {
  /** Such as `a number` or `a Map`. */
  readonly type: string
  /** The value, unless it has parts. */
  readonly text: string
  /** By their step in a path, such as `.sold` or `[0]`. */
  readonly parts?: ReadonlyMap<string, DeepCopy>
}

const TEXT_MAX = 80

/** A value on one short line. */
export function shown(value: unknown): string {
  return truncate(inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 3 }))
}

const truncate = (text: string): string => (text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}…` : text)
const withArticle = (noun: string): string => `${/^[aeio]/i.test(noun) ? 'an' : 'a'} ${noun}`

/** @param copies - the pictures of the objects met so far, so that a cycle stays a cycle */
export function deepCopyOf(value: unknown, copies = new Map<object, DeepCopy>()): DeepCopy {
  if (value === null || value === undefined) return { type: `${value}`, text: `${value}` }
  if (typeof value !== 'object') return { type: withArticle(typeof value), text: formatPrimitive(value) }
  if (copies.has(value)) return copies.get(value)!
  const type = withArticle(Object.getPrototypeOf(value)?.constructor?.name || 'Object')
  if (types.isDate(value)) return { type, text: inspect(value) }
  if (types.isRegExp(value)) return { type, text: `${value}` }
  if (types.isAnyArrayBuffer(value)) return { type, text: Buffer.from(value).toString('hex') }
  if (ArrayBuffer.isView(value))
    return { type, text: Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('hex') }
  const copy = { type, text: '', parts: new Map<string, DeepCopy>() }
  copies.set(value, copy)
  for (const [step, part] of childEntries(value)) copy.parts.set(step, deepCopyOf(part, copies))
  return copy
}

function formatPrimitive(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (typeof value === 'function') return 'a function'
  return Object.is(value, -0) ? '-0' : String(value)
}

function childEntries(value: object): (readonly [step: string, part: unknown])[] {
  if (Array.isArray(value)) return Array.from(value, (part, at) => [`[${at}]`, part])
  if (types.isSet(value)) return Array.from(value, (part, at) => [`[${at}]`, part])
  if (types.isMap(value) || value instanceof Table)
    return Array.from<[unknown, unknown]>(value).flatMap(([key, part], at): (readonly [string, unknown])[] =>
      typeof key === 'object' && key !== null
        ? [
            [`.keys()[${at}]`, key],
            [`.values()[${at}]`, part],
          ]
        : [[`.get(${formatPrimitive(key)})`, part]],
    )
  return Object.entries(value).map(([key, part]) => [
    /^[a-z_$][\w$]*$/i.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`,
    part,
  ])
}

/**
 * Finds the first difference. The order of keys does not count: where it matters, later behaviour shows it.
 * @param path - the value's name
 * @returns a clause such as `state.sold is 2 instead of 3`; null if they are equal
 */
export function firstDifference(
  due: DeepCopy,
  found: DeepCopy,
  path: string,
  visited = new Map<DeepCopy, Set<DeepCopy>>(),
): string | null {
  if (due.type !== found.type) return `${path} is ${found.type} instead of ${due.type}`
  if (due.text !== found.text) return `${path} is ${truncate(found.text)} instead of ${truncate(due.text)}`
  if (due.parts === undefined || visited.get(due)?.has(found)) return null
  visited.set(due, (visited.get(due) ?? new Set<DeepCopy>()).add(found))
  for (const [step, part] of due.parts) {
    const other = found.parts?.get(step)
    const difference = other
      ? firstDifference(part, other, path + step, visited)
      : `${path}${step} is missing`
    if (difference !== null) return difference
  }
  for (const step of found.parts?.keys() ?? []) if (!due.parts.has(step)) return `${path}${step} is new`
  return null
}

/** @returns the path of the first collection or object that has gained parts; null if there is none */
export function pathOfGrowth(
  before: DeepCopy,
  after: DeepCopy,
  path: string,
  skipsTables: boolean,
  visited = new Set<DeepCopy>(),
): string | null {
  if (!before.parts || !after.parts || visited.has(after) || (skipsTables && after.type === 'a Table'))
    return null
  if (after.parts.size > before.parts.size) return path
  visited.add(after)
  for (const [step, part] of after.parts) {
    const earlier = before.parts.get(step)
    const found = earlier && pathOfGrowth(earlier, part, path + step, skipsTables, visited)
    if (found) return found
  }
  return null
}

/** @returns the path of the first NaN; null if there is none */
export function pathOfNaN(copy: DeepCopy, path: string, visited = new Set<DeepCopy>()): string | null {
  if (copy.type === 'a number' && copy.text === 'NaN') return path
  if (visited.has(copy)) return null
  visited.add(copy)
  for (const [step, part] of copy.parts ?? []) {
    const found = pathOfNaN(part, path + step, visited)
    if (found !== null) return found
  }
  return null
}
