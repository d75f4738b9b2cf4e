/** Undoes the changes that programs make to built-in objects, which all hosts share with the test runner. */
import type { Patches } from '../patches.ts'

/** Shared objects of this run, with their properties from before a program could change them. */
const saved = new Map<object, Map<PropertyKey, PropertyDescriptor>>()
const IS_SHARED = /^(?:[A-Z][a-z]|JSON|TLS|URL|prototype$|promises$)/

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
export function restoreLater<T extends object>(object: T): T {
  if (Object(object) !== object || saved.has(object)) return object
  saved.set(object, propertiesOf(object))
  saveClasses(saved.get(object)!)
  return object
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
  saveClasses(propertiesOf(globalThis))
  patches.onUndo(restore)
}
