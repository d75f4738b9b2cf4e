/** The one checker of users' definitions. It refuses what cannot work, and what Putnext would never use. */
import { StackError } from '../base/errors.ts'
import { copySite, resultError } from '../base/user-code.ts'
import { mustBeName } from '../streams/registry.ts'
import { shown } from './calls/misuse.ts'
import type { DefinitionRules, Hooks, Kind } from './kinds.ts'
import {
  codeOf,
  type DefinitionMembers,
  hooksOf,
  isObject,
  memberAt,
  type UnusedMember,
  unusedMembers,
} from './members.ts'

const tagOf = (value: unknown): string => Object.prototype.toString.call(value)
const knownKeys = (kind: DefinitionRules): string[] => ['name', ...kind.settings]

/** The error for a definition that breaks a rule of its kind. */
export const refusal = (kind: DefinitionRules, name: string, text: string): StackError =>
  new StackError(kind.code, `the ${kind.noun} ${name}: ${text}`)

/** A missing member: its path, its type, and how to write it. */
export type Lack = readonly [path: string, type: string, example: string]

/** The hooks that are required and absent. Those of `lower` are required only with it. */
export const missingHooks = (hooks: Hooks, definition: object): Lack[] =>
  Object.entries(hooks).flatMap(([path, { required }]) =>
    required === undefined ||
    typeof memberAt(definition, path) === 'function' ||
    (path.startsWith('lower.') && !memberAt(definition, 'lower'))
      ? []
      : [[path, 'function', required] as const],
  )

export function lacksText(lacks: readonly Lack[]): string {
  const names = lacks.map(([path, type]) => `the ${type} "${path}"`).join(' and ')
  return `lacks ${names}; add, for example: ${lacks.map(([, , example]) => example).join(', ')}`
}

function hookProblem(kind: DefinitionRules, hooks: Hooks, definition: object): string | null {
  for (const [path, { promise }] of Object.entries(hooks)) {
    const hook = memberAt(definition, path)
    // A module may leave a hook out with `up: isOn && up`.
    if (hook === undefined || (kind.isOpen && !hook)) continue
    if (typeof hook !== 'function') return `"${path}" must be a function, not ${shown(hook)}`
    if (tagOf(hook).includes('Generator'))
      return `"${path}" is a generator, so it would never run; remove the *`
    if (tagOf(hook).includes('Async') && (promise === 'fails' || kind.refusesAsync))
      return `remove "async" from "${path}", because Putnext cannot wait; ${kind.later}`
  }
  return null
}

export function policyProblem(policy: unknown): string | null {
  if (policy === undefined || policy === 'remove' || policy === 'stop') return null
  return `onFault must be "remove" or "stop", not ${String(policy)}`
}

const isIntendedAsPolicy = (key: string, value: unknown): boolean =>
  /^on[-_]?faults?$/i.test(key) || (/fault|fail|error/i.test(key) && (value === 'stop' || value === 'remove'))

function policyKeyProblem(definition: DefinitionMembers): string | null {
  const key = Object.keys(definition).find(
    one => one !== 'onFault' && isIntendedAsPolicy(one, definition[one]),
  )
  return key === undefined
    ? policyProblem(definition['onFault'])
    : `there is no setting "${key}"; write onFault`
}

function unusedText(hooks: Hooks, { path, value, near }: UnusedMember): string {
  const text = `Putnext never ${typeof value === 'function' ? 'calls' : 'reads'} "${path}"`
  if (near !== null) return `${text}; did you mean "${near}"?`
  return `${text}; the hooks are ${Object.keys(hooks).join(', ')}; if your own code uses it, begin its name with _`
}

/** An error about a member of a definition that Putnext never uses. */
export interface UnusedMemberError extends Error {
  /** The member's key, by which a tool can find its line. */
  readonly unusedMember: string
}

const withMember = (error: Error, { path }: UnusedMember): UnusedMemberError =>
  Object.assign(error, { unusedMember: path.split('.').at(-1)! })

/** @param ignored - the members that a `define…` function has made, and that the user has only copied */
function strangerProblem(
  kind: DefinitionRules,
  hooks: Hooks,
  definition: object,
  ignored: readonly string[],
): string | UnusedMember | null {
  for (const member of unusedMembers(definition, hooks, knownKeys(kind), !!kind.isOpen)) {
    const { path, key, near, value, isMistake } = member
    if (ignored.includes(path)) continue
    const intended = path.slice(0, -key.length) + near
    if (intended in hooks && typeof value === 'function' && key.toLowerCase() === near!.toLowerCase())
      if (!memberAt(definition, intended)) return `there is no hook "${path}"; write ${intended}`
    const isOwn = Object.hasOwn(definition, path.split('.')[0]!)
    if (!kind.isOpen && isOwn) {
      const known = [...Object.keys(hooks), ...kind.settings].filter(one => one !== 'kind')
      return `unknown key "${key}"; ${near === null ? `known: ${known.join(', ')}` : `did you mean "${near}"?`}`
    }
    // A kind without this setting always stops the data.
    if (isIntendedAsPolicy(key, value) && !(key === 'onFault' && value === 'stop'))
      return `a ${kind.noun} has no setting "${key}", because it passes nothing after a failure`
    // A class may have methods for other callers, but none that looks like a hook.
    if (isMistake || (isOwn && typeof value === 'function')) return member
  }
  return null
}

/** @throws StackError with the kind's code, or `ERR_BAD_ARGUMENT` for the spelling of its name */
export function checkDefinition(
  kind: DefinitionRules,
  definition: unknown,
  ignored: readonly string[] = [],
): void {
  if (!isObject(definition) || typeof definition['name'] !== 'string')
    throw new StackError(
      kind.code,
      `a ${kind.noun} needs a name: write an object such as { name: 'mine', … }`,
    )
  const { name } = definition
  if (!kind.runsUnregistered) mustBeName(kind.noun, name)
  const hooks = hooksOf(kind, definition)
  const lacks = missingHooks(hooks, definition)
  const problem =
    hookProblem(kind, hooks, definition) ??
    (kind.settings.includes('onFault') ? policyKeyProblem(definition) : null) ??
    strangerProblem(kind, hooks, definition, ignored) ??
    (lacks.length > 0 ? `it ${lacksText(lacks)}` : null)
  if (typeof problem === 'string') throw refusal(kind, name, problem)
  if (problem !== null) throw withMember(refusal(kind, name, unusedText(hooks, problem)), problem)
}

/** The hooks and settings of a definition, also inherited ones. Each hook has the definition as its `this`. */
export function boundMembers<Definition extends object>(kind: Kind, definition: Definition): Definition {
  const members: Record<string, unknown> = {}
  for (const key of knownKeys(kind))
    if (key in definition) members[key] = (definition as DefinitionMembers)[key]
  for (const key of Object.keys(kind.hooks)) {
    const hook = (definition as DefinitionMembers)[key] as (() => unknown) | undefined
    // V8 does not inline a bound function, so only those are bound that need it.
    if (hook) members[key] = /\b(this|super)\b/.test(codeOf(hook)) ? hook.bind(definition) : hook
  }
  return copySite(definition, members as Definition)
}

/** A checked, frozen copy of a definition, which has its inherited members too. */
export function frozenCopy<Definition extends object>(
  kind: Kind,
  definition: Definition,
  tag: string,
): Definition {
  checkDefinition(kind, definition)
  const copy = Object.setPrototypeOf({ ...definition, kind: tag }, Object.getPrototypeOf(definition))
  return copySite(definition, Object.freeze(copy))
}

/** The definitions whose handlers have passed. A transport returns new ones for every connection. */
const soundHandlers = new WeakSet<object>()

/** @throws TypeError if a protocol or transport has returned a handler that Putnext would never call */
export function refuseUnusedHandlers(kind: Kind, definition: object, handlers: object): void {
  if (soundHandlers.has(definition)) return
  const callers = Object.keys(kind.hooks).map(hook => codeOf(memberAt(definition, hook)))
  // Handlers are often the object that holds a connection's state, with methods that other code calls.
  const unused = unusedMembers(handlers, kind.handlers!, [], true, callers.join('\n')).find(
    ({ value, isMistake, near }) =>
      typeof value === 'function' &&
      // Services call a protocol's other functions, which may well be named `send`.
      (kind.hooks['start'] ? near !== null : isMistake || handlers.constructor === Object),
  )
  if (unused !== undefined)
    throw withMember(resultError(definition, unusedText(kind.handlers!, unused)), unused)
  soundHandlers.add(definition)
}
