/**
 * Jest and vitest's VM pools give each test file a vm context, with globals and classes of its own. The simulator and
 * the hosts stay in Node's main context. This file joins the two.
 */
import { runInThisContext } from 'node:vm'
import { StackError } from '../../../stack/base/errors.ts'
import { currentIncarnation, outsideIncarnations } from '../incarnation.ts'
import type { Patches, Untyped } from '../patches.ts'

/** Key under which the package's entry files leave a WeakRef to the global object of the test file. */
const TEST_GLOBAL = Symbol.for('putnext.testGlobal')
const MATCHERS = Symbol.for('$$jest-matchers-object')

/**
 * Globals that incarnations take from the main context, besides the patched ones. Their members are patched, or use
 * timers.
 */
const VIRTUAL_GLOBALS =
  `setTimeout clearTimeout setInterval clearInterval setImmediate AbortSignal AbortController
  performance crypto Math Intl Temporal Atomics WebAssembly`.split(/\s+/)
/** Globals that the test's body keeps, so that the runner sees its output. */
const RUNNER_GLOBALS: readonly PropertyKey[] = ['console', 'process']
const CLASSES = Object.getOwnPropertyNames(globalThis).filter(name =>
  /^(Object|Date|RegExp|Promise|Map|Set|DataView|ArrayBuffer|\w*Array|(Type|Range|Syntax|Reference|URI|Aggregate)?Error)$/.test(
    name,
  ),
)

const main: Untyped = globalThis
const joined = new WeakSet<object>()
let envUsers = 0
let mainEnv: NodeJS.ProcessEnv

export const testGlobal = (): Untyped => main[TEST_GLOBAL]?.deref() ?? main

function refuseContext(problem: string): never {
  throw new StackError(
    'ERR_NOT_SUPPORTED',
    `${problem}. Import "putnext/simulate" by that name in the test file, and do not bundle or map it.`,
  )
}

export function refuseOtherContexts(): void {
  if (runInThisContext('Object') !== Object) refuseContext('the simulator was loaded in a vm context')
}

/** Runs `work` with the test's `process.env`, of which Jest makes a copy for each file. */
export async function inContextOf<T>(body: unknown, work: () => Promise<T>): Promise<T> {
  refuseOtherContexts()
  const global = testGlobal()
  if (!(body instanceof Function || body instanceof global.Function))
    refuseContext("the test's function belongs to an unknown vm context")
  if (global === main) return work()
  if (!joined.has(global)) joinClasses(global)
  if (envUsers++ === 0) mainEnv = process.env
  process.env = global.process.env
  try {
    return await work()
  } finally {
    if (--envUsers === 0) process.env = mainEnv
  }
}

/** @returns each class of the test's context that the main one has too, with that twin */
function classPairs(global: Untyped): [own: Untyped, twin: Untyped][] {
  const pairs = CLASSES.map((name): [Untyped, Untyped] => [global[name], main[name]])
  return pairs.filter(([own, counterpart]) => own?.prototype && own.prototype !== counterpart.prototype)
}

/** @returns a `Symbol.hasInstance` for a class. Its subclasses inherit that, but accept only their own instances */
function crossContextHasInstance({ prototype }: Untyped, counterpart: Untyped): PropertyDescriptor {
  const isInstance = Function.prototype[Symbol.hasInstance]
  function hasInstance(this: Untyped, value: unknown): boolean {
    return (
      isInstance.call(this, value) || (this.prototype === prototype && isInstance.call(counterpart, value))
    )
  }
  return { value: hasInstance, configurable: true }
}

/** Makes `instanceof` and `expect` in the test file accept the values of hosts, also after a simulation. */
function joinClasses(global: Untyped): void {
  joined.add(global)
  const counterparts = new Map<object, object>()
  for (const [own, counterpart] of classPairs(global)) {
    Object.defineProperty(own, Symbol.hasInstance, crossContextHasInstance(own, counterpart))
    counterparts.set(own.prototype, counterpart.prototype).set(counterpart.prototype, own.prototype)
  }
  // The matchers compare constructors. So one side gets the other's prototype for this comparison.
  function acrossContexts(this: Untyped, a: Untyped, b: Untyped, testers: Untyped[]): boolean | undefined {
    if (Object(a) !== a || Object(b) !== b) return undefined
    if (counterparts.get(Object.getPrototypeOf(a)) !== Object.getPrototypeOf(b)) return undefined
    const changed = [b, a].find(Object.isExtensible)
    if (changed === undefined) return undefined
    const prototype = Object.getPrototypeOf(changed)
    const isStrict = testers.some(({ name }) => name === 'typeEquality')
    Object.setPrototypeOf(changed, counterparts.get(prototype)!)
    try {
      return this.equals(a, b, testers, isStrict)
    } finally {
      Object.setPrototypeOf(changed, prototype)
    }
  }
  global[MATCHERS]?.customEqualityTesters?.push(acrossContexts)
}

/** Lets incarnations read a property of the test's context from its `source` in the main one. */
function forward(patches: Patches, target: Untyped, source: Untyped, key: PropertyKey): void {
  const before = Object.getOwnPropertyDescriptor(target, key)
  if (before?.configurable === false) return
  const isForBody = key in source && !(source === main && RUNNER_GLOBALS.includes(key))
  let isForwarded = true
  const readOwn = (): unknown => {
    if (before === undefined) return Reflect.get(Object.getPrototypeOf(target), key)
    if (before.get === undefined) return before.value
    const value = outsideIncarnations(() => before.get!.call(target))
    // Jest's getters replace themselves.
    if (isForwarded) Object.defineProperty(target, key, { get, set })
    return value
  }
  const get = (): unknown => {
    const incarnation = currentIncarnation()
    return incarnation && (incarnation.node || isForBody) ? source[key] : readOwn()
  }
  const set = (value: unknown): void => {
    if (currentIncarnation()?.node) source[key] = value
    else Object.defineProperty(target, key, { value, writable: true })
  }
  Object.defineProperty(target, key, { get, set, configurable: true })
  patches.onUndo(() => {
    isForwarded = false
    if (Object.getOwnPropertyDescriptor(target, key)?.get !== get) return
    if (before) Object.defineProperty(target, key, before)
    else delete target[key]
  })
}

/** Comes before all other patches, and repeats them in the test's context. */
export function patchTestContext(patches: Patches): void {
  const global = testGlobal()
  if (global === main) return
  for (const [own, counterpart] of classPairs(global))
    patches.define(counterpart, Symbol.hasInstance, crossContextHasInstance(counterpart, own))
  const targets = new Map<object, object>([[main, global]])
  for (const name of ['process', 'Math', 'Date'])
    if (global[name] !== main[name]) targets.set(main[name], global[name])
  for (const name of VIRTUAL_GLOBALS) if (name in main) forward(patches, global, main, name)
  patches.beforeDefine = (source, key) => {
    if (targets.has(source)) forward(patches, targets.get(source), source, key)
  }
}
