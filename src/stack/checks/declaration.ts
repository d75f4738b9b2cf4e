/** Recognises the kind of a user's value, and checks a `ModuleInfo` before its first instance opens. */
import { type AnyModule, builtInKeysOf, isBuiltIn } from '../streams/module.ts'
import {
  checkDefinition,
  type DefinitionMembers,
  formatMissing,
  isObject,
  type MissingMember,
  missingHooks,
  policyProblem,
  refusal,
} from './definition.ts'
import { KINDS, type KindName } from './kinds.ts'

/** A module may come from another copy of Putnext than the node's, and a spread keeps this member. */
const ORIGIN = Symbol.for('putnext.origin')

interface Origin {
  readonly kind: KindName
  readonly definition: object
  /** The members that it was made with. A user's copy may have more. */
  readonly keys: readonly string[]
}

/** Records the definition from which a `define…` function has made a module or driver. */
export const withOrigin = <Info extends object>(kind: KindName, definition: object, info: Info): Info =>
  Object.assign(info, { [ORIGIN]: { kind, definition, keys: Object.keys(info) } })

export const originOf = (info: object): Origin | undefined => (info as { [ORIGIN]?: Origin })[ORIGIN]

const REQUIRED_VALUES: readonly MissingMember[] = [
  ['name', 'string', "name: 'mine'"],
  ['hiwat', 'number', 'hiwat: 65_536'],
  ['lowat', 'number', 'lowat: 16_384'],
]

const findMissingMembers = (value: object): MissingMember[] => [
  ...REQUIRED_VALUES.filter(([key, type]) => typeof (value as DefinitionMembers)[key] !== type),
  ...missingHooks(KINDS.plain.hooks, value),
]

/** True for a value with the shape of a `ModuleInfo` or `DriverInfo`. */
export const isModuleInfo = (value: unknown): value is AnyModule =>
  isObject(value) && findMissingMembers(value).length === 0

/** Returns true if a value looks like a module, but lacks a few required members. */
export function isIncompleteModule(value: unknown): value is object {
  if (!isObject(value) || !(isObject(value['read']) || isObject(value['write']))) return false
  const { length } = findMissingMembers(value)
  return length > 0 && length <= 4
}

/** @returns the end of a sentence that names the missing members and the remedy; null if none is missing */
export function missingMembers(value: object): string | null {
  const missing = findMissingMembers(value)
  return missing.length === 0 ? null : formatMissing(missing)
}

/** The kind of an export of a user's file; null if it is none of ours. */
export function kindOf(value: unknown): KindName | null {
  if (!isObject(value)) return null
  const tag = value['kind'] as KindName
  const row = typeof tag === 'string' && Object.hasOwn(KINDS, tag) ? KINDS[tag] : null
  if (row?.settings.includes('kind')) return tag
  if (!isModuleInfo(value)) return null
  if (row !== null && 'definition' in value) return tag
  return originOf(value)?.kind ?? (value['driver'] === true ? 'driver' : 'plain')
}

/** A file's exports of one kind, each once. */
export const exportsOfKind = <Value>(kind: KindName, exported: DefinitionMembers): Value[] =>
  [...new Set(Object.values(exported))].filter(value => kindOf(value) === kind) as Value[]

export function mustBePolicy(policy: unknown, module: string): void {
  const problem = policyProblem(policy)
  if (problem !== null) throw refusal(KINDS.plain, module, problem)
}

/** A module may be pushed on every connection, so each is checked only once. */
const admitted = new WeakSet<AnyModule>()

/** Refuses a user's module or driver that cannot work, or that has a hook which would never be called. */
export function admit(info: AnyModule): void {
  if ((isBuiltIn(info) && originOf(info) === undefined) || admitted.has(info)) return
  checkDefinition(KINDS.plain, info, originOf(info)?.keys ?? builtInKeysOf(info))
  admitted.add(info)
}
