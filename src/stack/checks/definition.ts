/**
 * The one checker of users' definitions. It sorts their members into hooks and settings, their own helpers and data, and
 * the rest. It refuses what cannot work, and what Putnext would never use.
 */
import { StackError } from '../base/errors.ts'
import { nearest } from '../base/text/did-you-mean.ts'
import { synonymsOf } from '../base/text/synonyms.ts'
import { copySite, resultError, shown } from '../base/user-code.ts'
import { mustBeName } from '../streams/registry.ts'
import { type Hooks, KINDS, type Kind } from './kinds.ts'

/** The fields needed to check a definition. Code that does not run in a stack, such as a state machine, has only this. */
export type DefinitionRules = Omit<Kind, 'failure'>

export type DefinitionMembers = Readonly<Record<string, unknown>>

/** A member that is no hook or setting, and that the definition's own code does not use. */
export interface UnusedMember {
  /** Its name, with that of the object around it, as in `read.servce`. */
  readonly path: string
  /** The hook or setting beside it that has nearly its name. */
  readonly near: string | null
  readonly value: unknown
  /** True if it looks like a hook or setting. Any other function may be meant for the user's other files. */
  readonly isMistake: boolean
}

/** The classes whose methods are not the user's. */
const NODE_CLASSES = ['Object', 'EventEmitter', 'EventTarget']

export const isObject = (value: unknown): value is DefinitionMembers =>
  typeof value === 'object' && value !== null

export const memberAt = (definition: unknown, path: string): unknown =>
  path.split('.').reduce((outer, key) => (isObject(outer) ? outer[key] : undefined), definition)

export const hooksOf = (kind: DefinitionRules, definition: object): Hooks =>
  (definition as DefinitionMembers)['driver'] === true ? { ...kind.hooks, ...kind.driverHooks } : kind.hooks

/** The members that an object has or inherits. Getters are not run. */
function allMembers(object: object): Map<string, unknown> {
  const values = new Map<string, unknown>()
  for (let one = object; one !== null; one = Object.getPrototypeOf(one)) {
    const members = Object.getOwnPropertyDescriptors(one)
    if (NODE_CLASSES.includes(members['constructor' as string]?.value?.name)) break
    for (const [key, { value }] of Object.entries(members)) if (!values.has(key)) values.set(key, value)
  }
  return values
}

export const functionSource = (value: unknown): string =>
  typeof value === 'function' ? Function.prototype.toString.call(value) : ''

/** True if the code has `.key` after the given text, which is a regular expression. */
const mentionsMember = (code: string, before: string, key: string): boolean =>
  new RegExp(`${before}\\.${RegExp.escape(key)}(?![\\w$])`).test(code)

const mayMention = (code: string, key: string): boolean =>
  mentionsMember(code, '', key) || /this\[|= this\s*[;,\n]/.test(code)

/** True for an object such as `{ put }` or `{ link, unlink }`. */
const holdsHooks = (value: unknown): boolean =>
  isObject(value) &&
  !('name' in value) &&
  ['put', 'unlink'].some(key => functionSource(allMembers(value).get(key)) !== '')

/** Names for the handling of traffic, such as `filter`, `outbound` or `onPacket`. */
const TRAFFIC_HOOK_NAME =
  /^(on|handle|process|filter)?_?((in|out)(put|bound|coming|going)?|(up|down)(stream|wards?|p|n)?|ingress|egress|[rt]x|recv|receive|send|transmit|forward)?_?(packet|data|message|frame)?$/i

/** Names that may be guessed hooks, but are just as usual for a function that other files call. */
const LIFECYCLE_HOOK_NAME = /^(destroy|dispose|teardown|cleanup|stop|end|exit|on[A-Z].*)$/

const looksLikeHook = (key: string): boolean =>
  (key !== 'on' && TRAFFIC_HOOK_NAME.test(key)) ||
  Object.values(KINDS).some(({ hooks, driverHooks }) =>
    Object.keys({ ...hooks, ...driverHooks }).some(path => path.split('.').includes(key)),
  )

interface UnknownMember extends UnusedMember {
  readonly key: string
}

/** The known word of which `key` is a slip of the pen. */
function intendedWord(key: string, known: readonly string[]): string | null {
  const near = nearest(key, known)
  return near === null || (near !== key.toLowerCase() && synonymsOf(key).includes(near)) ? null : near
}

/** @param hooks - their paths, relative to `object` */
function findUnknownMembers(
  object: object,
  hooks: readonly string[],
  settings: readonly string[],
  prefix = '',
): UnknownMember[] {
  const keys = hooks.map(path => path.split('.')[0]!)
  return [...allMembers(object)].flatMap(([key, value]) => {
    const inner = hooks.flatMap(path => (path.startsWith(`${key}.`) ? path.slice(key.length + 1) : []))
    if (inner.length > 0 && isObject(value)) return findUnknownMembers(value, inner, [], `${prefix}${key}.`)
    if ([...keys, ...settings, 'constructor'].includes(key) || value === undefined) return []
    const isFunction = typeof value === 'function'
    const isSide = holdsHooks(value)
    const near = intendedWord(key, isFunction || isSide ? keys : settings.filter(one => !(one in object)))
    const isMistake = near !== null || isSide || (isFunction && looksLikeHook(key))
    return { path: prefix + key, near, isMistake, key, value }
  })
}

/**
 * Finds the members that nothing uses. A member is in use if a hook names it, or a helper that is in use, or the
 * definition's class. One that resembles a hook must be named as `this.close`, since `file.close` is something else.
 * @param isOpen - false if that holds for every member, and a leading `_` is no excuse
 * @param callers - further code that has the object in hand
 */
export function unusedMembers(
  object: object,
  hooks: Hooks,
  settings: readonly string[],
  isOpen = true,
  callers = '',
): UnknownMember[] {
  const present = Object.keys(hooks).filter(path => memberAt(object, path))
  // Without a hook that does any work, each other function was meant as one.
  const isIdle = Object.keys(hooks).every(path => path === 'open' || memberAt(object, path) === undefined)
  // Code may also reach the definition by a variable, which usually has its name.
  const variable = String((object as DefinitionMembers)['name']).replace(/\W+/g, '_?')
  const self = new RegExp(`\\b(this|super|info|self|${variable})[?!]?(?=\\.)`, 'gi')
  const parts = present.map(path => memberAt(object, path))
  for (let one = object; one !== null; one = Object.getPrototypeOf(one)) parts.push(one.constructor)
  let code = parts.map(functionSource).join('\n')
  let rest = findUnknownMembers(object, Object.keys(hooks), settings).map(one =>
    isIdle && typeof one.value === 'function' ? { ...one, isMistake: true } : one,
  )
  const isUsed = ({ key, isMistake }: UnknownMember): boolean =>
    mentionsMember(code.replace(self, 'this'), '\\bthis', key) ||
    mentionsMember(callers, '', key) ||
    (isOpen &&
      (key.startsWith('_') || (!isMistake && !LIFECYCLE_HOOK_NAME.test(key) && mayMention(code, key))))
  for (let used = rest.filter(isUsed); used.length > 0; used = rest.filter(isUsed)) {
    rest = rest.filter(one => !used.includes(one))
    code += used.map(({ value }) => `\n${functionSource(value)}`).join('')
  }
  return rest
}

const tagOf = (value: unknown): string => Object.prototype.toString.call(value)
const knownKeys = (kind: DefinitionRules): string[] => ['name', ...kind.settings]

/** The error for a definition that breaks a rule of its kind. */
export const refusal = (kind: DefinitionRules, name: string, text: string): StackError =>
  new StackError(kind.code, `the ${kind.noun} ${name}: ${text}`)

/** A missing member: its path, its type, and how to write it. */
export type MissingMember = readonly [path: string, type: string, example: string]

/** The hooks that are required and absent. Those of `lower` are required only with it. */
export const missingHooks = (hooks: Hooks, definition: object): MissingMember[] =>
  Object.entries(hooks).flatMap(([path, { required }]) =>
    required === undefined ||
    typeof memberAt(definition, path) === 'function' ||
    (path.startsWith('lower.') && !memberAt(definition, 'lower'))
      ? []
      : [[path, 'function', required] as const],
  )

export function formatMissing(missing: readonly MissingMember[]): string {
  const names = missing.map(([path, type]) => `the ${type} "${path}"`).join(' and ')
  return `lacks ${names}; add, for example: ${missing.map(([, , example]) => example).join(', ')}`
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
function unknownMemberProblem(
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
  const missing = missingHooks(hooks, definition)
  const problem =
    hookProblem(kind, hooks, definition) ??
    (kind.settings.includes('onFault') ? policyKeyProblem(definition) : null) ??
    unknownMemberProblem(kind, hooks, definition, ignored) ??
    (missing.length > 0 ? `it ${formatMissing(missing)}` : null)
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
    if (hook) members[key] = /\b(this|super)\b/.test(functionSource(hook)) ? hook.bind(definition) : hook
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
const validatedHandlers = new WeakSet<object>()

/** @throws TypeError if a protocol or transport has returned a handler that Putnext would never call */
export function refuseUnusedHandlers(kind: Kind, definition: object, handlers: object): void {
  if (validatedHandlers.has(definition)) return
  const callers = Object.keys(kind.hooks).map(hook => functionSource(memberAt(definition, hook)))
  // Handlers are often the object that holds a connection's state, with methods that other code calls.
  const unused = unusedMembers(handlers, kind.handlers!, [], true, callers.join('\n')).find(
    ({ value, isMistake, near }) =>
      typeof value === 'function' &&
      // Services call a protocol's other functions, which may well be named `send`.
      (kind.hooks['start'] ? near !== null : isMistake || handlers.constructor === Object),
  )
  if (unused !== undefined)
    throw withMember(resultError(definition, unusedText(kind.handlers!, unused)), unused)
  validatedHandlers.add(definition)
}
