/**
 * Returns a table that all copies of this package in the process share. A user's service may import another copy than
 * the node's, and must not find a stack without `trust` there.
 */
export function sharedTable<Key extends object, Value>(name: string): WeakMap<Key, Value> {
  const tables = globalThis as unknown as Record<symbol, WeakMap<Key, Value> | undefined>
  const key = Symbol.for(`putnext.${name}`)
  tables[key] ??= new WeakMap()
  return tables[key]
}

/** Returns a function that a tool has installed for all copies of this package, before any of them was loaded. */
export const sharedHook = (key: symbol): ((value: object) => void) | undefined => Reflect.get(globalThis, key)
