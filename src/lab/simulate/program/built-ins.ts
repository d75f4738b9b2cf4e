/** Undoes the changes that programs make to built-in objects, which all hosts share with the test runner. */
import { EventEmitter } from 'node:events'
import { inspect } from 'node:util'
import { forgetViews, viewOf } from '../isolation/members.ts'
import { outsideLives } from '../life.ts'
import type { Patches, Untyped } from '../patches.ts'

/** Shared objects of this run, with their properties from before a program could change them. */
const saved = new Map<object, Map<PropertyKey, PropertyDescriptor>>()
const IS_SHARED = /^(?:[A-Z][a-z]|JSON|TLS|URL|prototype$|promises$|_extensions$|STATUS_CODES$|METHODS$)/

function propertiesOf(object: object): Map<PropertyKey, PropertyDescriptor> {
  const properties = new Map<PropertyKey, PropertyDescriptor>()
  for (const key of Reflect.ownKeys(object))
    properties.set(key, Object.getOwnPropertyDescriptor(object, key)!)
  return properties
}

function saveClasses(properties: Map<PropertyKey, PropertyDescriptor>): void {
  for (const [key, { value }] of properties)
    if (typeof key === 'string' && IS_SHARED.test(key)) restoreLater(value)
}

/** Saves an object, its classes and their prototypes. */
function restoreLater<T extends object>(object: T): T {
  if (Object(object) !== object || saved.has(object)) return object
  saved.set(object, propertiesOf(object))
  saveClasses(saved.get(object)!)
  return object
}

/** Loading `node:domain` changes emitters and adds a hook. That happens once, so it must outlast the host and the run. */
function loadDomains(): void {
  outsideLives(() => process.getBuiltinModule('node:domain'))
  const keep = (object: object, key: string): unknown =>
    saved.get(object)?.set(key, Object.getOwnPropertyDescriptor(object, key)!)
  keep(EventEmitter, 'usingDomains')
  keep(EventEmitter, 'init')
  keep(EventEmitter.prototype, 'emit')
}

export function loadBuiltIn(name: string, load: (name: string) => Untyped): Untyped {
  if (name === 'node:domain' && !(EventEmitter as Untyped).usingDomains) loadDomains()
  return viewOf(restoreLater(load(name)))
}

function restore(): void {
  for (const [object, properties] of saved) {
    for (const key of Reflect.ownKeys(object)) if (!properties.has(key)) Reflect.deleteProperty(object, key)
    for (const [key, before] of properties) {
      const now = Object.getOwnPropertyDescriptor(object, key)
      // Even an equal definition would switch some of V8's fast paths off.
      if (now?.value !== before.value || now?.get !== before.get || now?.set !== before.set)
        Reflect.defineProperty(object, key, before)
    }
  }
}

export function keepBuiltIns(patches: Patches): void {
  saved.clear()
  forgetViews()
  saveClasses(propertiesOf(globalThis))
  // These are behind getters, or are no classes.
  for (const object of [Buffer, inspect.defaultOptions, inspect.styles, performance, crypto])
    restoreLater(object)
  patches.onUndo(restore)
}
