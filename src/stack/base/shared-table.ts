/**
 * Returns a value that all copies of this package in the process share. A user's service may import another copy than
 * the node's, and must not find a stack without `trust` there.
 */
export function sharedValue<Value>(name: string, make: () => Value): Value {
  const values = globalThis as unknown as Record<symbol, Value | undefined>
  const key = Symbol.for(`putnext.${name}`)
  values[key] ??= make()
  return values[key]
}

/** A table that all copies of this package share. */
export const sharedTable = <Key extends object, Value>(name: string): WeakMap<Key, Value> =>
  sharedValue(name, () => new WeakMap())

/** Returns an object that a tool has installed for all copies of this package, before any of them was loaded. */
export const sharedHook = <Hook>(name: string): Hook | undefined =>
  Reflect.get(globalThis, Symbol.for(`putnext.${name}`))
