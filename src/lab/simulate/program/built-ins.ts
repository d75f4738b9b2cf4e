/** Undoes the changes that programs make to built-in objects, which all hosts share with the test runner. */
import { EventEmitter } from 'node:events'
import { inspect } from 'node:util'
import { outsideIncarnations } from '../incarnation.ts'
import { isSame, PerHostClasses, type Properties, propertiesOf } from '../isolation/classes.ts'
import { clearViews, hasView, viewOf } from '../isolation/members.ts'
import type { Patches, Untyped } from '../patches.ts'

/** Shared objects of this run, with their properties from before a program could change them. */
const saved = new Map<object, Properties>()
const IS_SHARED = /^(?:[A-Z][a-z]|JSON|TLS|URL|prototype$|promises$|_extensions$|STATUS_CODES$|METHODS$)/

/** Modules have views of their own, and V8 ignores a `stackTraceLimit` that is an accessor. */
const isExempt = (object: object, key: PropertyKey): boolean =>
  hasView(object) ||
  (Array.isArray(object) && object !== Array.prototype) ||
  (object === Error && key === 'stackTraceLimit')
let classes = new PerHostClasses(isExempt)

/** Runs the code of a host's file, whose patches of built-in classes then hold only for that host. */
export const withOwnClasses = <T>(work: () => T): T => classes.load(work)

function saveClasses(properties: Properties): void {
  for (const [key, { value }] of properties)
    if (typeof key === 'string' && IS_SHARED.test(key)) restoreLater(value)
}

/** Saves an object, its classes and their prototypes. */
function restoreLater<T extends object>(object: T): T {
  if (Object(object) !== object || saved.has(object)) return object
  saved.set(object, propertiesOf(object))
  classes.watch(object, new Map(saved.get(object)))
  saveClasses(saved.get(object)!)
  restoreLater(Object.getPrototypeOf(object))
  return object
}

/** Loading `node:domain` changes emitters and adds a hook. That happens once, so it must outlast the host and the run. */
function loadDomains(): void {
  outsideIncarnations(() => process.getBuiltinModule('node:domain'))
  const save = (object: object, key: string): unknown =>
    saved.get(object)?.set(key, Object.getOwnPropertyDescriptor(object, key)!)
  save(EventEmitter, 'usingDomains')
  save(EventEmitter, 'init')
  save(EventEmitter.prototype, 'emit')
}

export function loadBuiltIn(name: string, load: (name: string) => Untyped): Untyped {
  if (name === 'node:domain' && !(EventEmitter as Untyped).usingDomains) classes.share(loadDomains)
  return viewOf(restoreLater(load(name)))
}

function restore(): void {
  for (const [object, properties] of saved) {
    for (const key of Reflect.ownKeys(object)) if (!properties.has(key)) Reflect.deleteProperty(object, key)
    for (const [key, before] of properties) {
      const now = Object.getOwnPropertyDescriptor(object, key)
      // Even an equal definition would switch some of V8's fast paths off.
      if (!isSame(now, before)) Reflect.defineProperty(object, key, before)
    }
  }
}

export function preserveBuiltIns(patches: Patches): void {
  saved.clear()
  classes = new PerHostClasses(isExempt)
  clearViews()
  saveClasses(propertiesOf(globalThis))
  // These are behind getters, or are no classes.
  for (const object of [Buffer, inspect.defaultOptions, inspect.styles, performance, crypto])
    restoreLater(object)
  patches.onUndo(restore)
}
