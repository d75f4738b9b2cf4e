/** Refuses definitions of state machines that cannot work. */
import { nearest } from '../../stack/base/text/did-you-mean.ts'
import { shown } from '../../stack/base/user-code.ts'
import {
  checkDefinition,
  type DefinitionMembers,
  type DefinitionRules,
  isObject,
  refusal,
} from '../../stack/checks/definition.ts'
import { NAME_LENGTH_MAX, TIME_LIMIT_MS, TIME_LIMIT_MS_MAX } from './limits.ts'

const RULES: DefinitionRules = {
  noun: 'state machine',
  code: 'ERR_BAD_ARGUMENT',
  hooks: { initial: { promise: 'fails', required: 'initial: () => ({ count: 0 })' } },
  settings: [
    'kind',
    'version',
    'commands',
    'queries',
    'codec',
    'snapshot',
    'upgrade',
    'acceptReplayUpTo',
    'timeLimitMs',
  ],
  later: 'wait for what you need in the client, and pass it as the argument',
}

/** The optional parts of a definition, each with the members that it must have. */
const PARTS = { codec: ['encode', 'decode'], snapshot: ['save', 'restore'], upgrade: ['from', 'migrate'] }

/** A client has `close`. `await` would call `then`, and `JSON.stringify` would call `toJSON`. */
const RESERVED = ['close', 'then', 'toJSON']
/** A version is a level of the replication, which has 32 bits. */
const VERSION_MAX = 2 ** 31 - 1

const tagOf = (value: unknown): string => Object.prototype.toString.call(value)

/** False for an instance of a class: its methods would be lost in a copy. */
const isRecord = (value: unknown): value is DefinitionMembers =>
  isObject(value) && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) === null

function functionProblem(path: string, value: unknown): string | null {
  if (typeof value !== 'function') return `"${path}" must be a function, not ${shown(value)}`
  if (tagOf(value).includes('Async'))
    return `remove "async" from "${path}", because Putnext cannot wait; ${RULES.later}`
  if (tagOf(value).includes('Generator') && path !== 'snapshot.save')
    return `"${path}" is a generator, so it would never run; remove the *`
  return null
}

function handlerProblem(group: 'commands' | 'queries', name: string, handler: unknown): string | null {
  const path = `${group}.${name}`
  if (RESERVED.includes(name) || name in Object.prototype)
    return `rename "${path}", because "${name}" has another meaning on a client`
  if (name.length > NAME_LENGTH_MAX) return `shorten "${path}" to ${NAME_LENGTH_MAX} characters`
  const problem = functionProblem(path, handler)
  const parameters = group === 'commands' ? ['state', 'argument', 'context'] : ['state', 'argument']
  if (problem !== null || (handler as () => void).length <= parameters.length) return problem
  return `"${path}" has too many parameters: it gets (${parameters.join(', ')}); pass several values as one object`
}

function* handlerProblems({ commands, queries = {} }: DefinitionMembers): Generator<string | null> {
  if (!isRecord(commands) || Object.keys(commands).length === 0)
    return yield '"commands" must be a plain object of functions, such as { add: (state, n) => (state.count += n) }'
  if (!isRecord(queries))
    return yield '"queries" must be a plain object of functions, such as { count: state => state.count }'
  for (const [name, handler] of Object.entries(commands)) yield handlerProblem('commands', name, handler)
  for (const [name, handler] of Object.entries(queries)) {
    if (Object.hasOwn(commands, name)) yield `"${name}" is both a command and a query; rename one`
    yield handlerProblem('queries', name, handler)
  }
}

function* partProblems(name: string, keys: readonly string[], part: unknown): Generator<string | null> {
  if (part === undefined) return
  if (!isObject(part)) return yield `"${name}" must be an object: { ${keys.join(', ')} }`
  const unknownKeys = Object.keys(part).filter(key => !keys.includes(key))
  for (const key of keys) {
    const near = part[key] === undefined ? nearest(key, unknownKeys) : null
    if (near !== null) yield `unknown key "${name}.${near}"; did you mean "${key}"?`
    if (key !== 'from') yield functionProblem(`${name}.${key}`, part[key])
  }
}

function versionProblem({ name, version = 1, upgrade }: DefinitionMembers): string | null {
  if (typeof version !== 'number' || !Number.isInteger(version) || version < 1 || version > VERSION_MAX)
    return `"version" must be a whole number from 1 to ${VERSION_MAX}, not ${shown(version)}`
  if (upgrade === undefined) return null
  const { from } = upgrade as DefinitionMembers
  if (!isObject(from) || from['kind'] !== 'state-machine')
    return '"upgrade.from" must be the former version, as defineStateMachine returned it'
  if (from['name'] !== name)
    return `"upgrade.from" is the state machine ${from['name']}; the name cannot change`
  const former = from['version'] as number
  return former < version
    ? null
    : `"version" must be above that of "upgrade.from"; write version: ${former + 1}`
}

function* definitionProblems(definition: DefinitionMembers): Generator<string | null> {
  if (!isRecord(definition)) yield 'it must be a plain object, not an instance of a class'
  yield* handlerProblems(definition)
  for (const [name, keys] of Object.entries(PARTS)) yield* partProblems(name, keys, definition[name])
  yield versionProblem(definition)
  const { acceptReplayUpTo: entry = 0 } = definition
  if (!Number.isSafeInteger(entry) || (entry as number) < 0)
    yield `"acceptReplayUpTo" must be the number of an entry of the log, not ${shown(entry)}`
  const { timeLimitMs: ms = TIME_LIMIT_MS } = definition
  if (typeof ms !== 'number' || !Number.isInteger(ms) || ms < 1 || ms > TIME_LIMIT_MS_MAX)
    yield `"timeLimitMs" must be a whole number from 1 to ${TIME_LIMIT_MS_MAX}, not ${shown(ms)}`
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function checkStateMachineDefinition(definition: unknown): void {
  checkDefinition(RULES, definition)
  const members = definition as DefinitionMembers
  for (const problem of definitionProblems(members))
    if (problem !== null) throw refusal(RULES, members['name'] as string, problem)
}
