/** A host that replaces or adds a member of a built-in module, as in `http.get = …`, changes it only for itself. */
import { currentIncarnation, perIncarnation } from '../incarnation.ts'
import type { Untyped } from '../patches.ts'

/** The objects that hosts get in place of the modules. They are valid for one run. */
const views = new Map<object, object>()

export const clearViews = (): void => views.clear()

export const hasView = (module: object): boolean => views.has(module)

/** The changed member becomes an accessor of the real module, so that Node's own code sees a host's change too. */
function makeView(module: object): object {
  const divided = new Set<PropertyKey>()
  /** The divided members as they are for the test, and for hosts that have not changed them. */
  const shared = Object.create(null)
  const ownOf = perIncarnation(() => Object.create(null))
  const writable = (incarnation = currentIncarnation()): object =>
    incarnation?.node ? ownOf(incarnation) : shared
  const holderOf = (key: PropertyKey): object => {
    if (!divided.has(key)) return module
    return key in writable() ? writable() : shared
  }
  const copy = (key: PropertyKey, from: object, to: object): void => {
    const descriptor = Object.getOwnPropertyDescriptor(from, key)
    if (descriptor) Object.defineProperty(to, key, descriptor)
  }
  const isolate = (key: PropertyKey): void => {
    copy(key, module, shared)
    divided.add(key)
    Object.defineProperty(module, key, {
      configurable: true,
      get: () => Reflect.get(holderOf(key), key, view),
      set(value) {
        const target = this === module ? view : this
        Object.defineProperty(target, key, { value, writable: true, enumerable: true, configurable: true })
      },
    })
  }
  const view: object = new Proxy(module, {
    get(_, key, receiver) {
      const value = Reflect.get(module, key, receiver)
      // Some members are modules too, such as `fs.promises` and `path.posix`.
      if (typeof value !== 'object') return value
      return key === 'promises' ? viewOf(value) : (views.get(value) ?? value)
    },
    defineProperty(_, key, descriptor) {
      const isFixed = Object.getOwnPropertyDescriptor(module, key)?.configurable === false
      if (isFixed || descriptor.configurable === false || !Object.isExtensible(module))
        return Reflect.defineProperty(module, key, descriptor)
      if (!divided.has(key)) isolate(key)
      copy(key, holderOf(key), writable())
      return Reflect.defineProperty(writable(), key, { ...descriptor, configurable: true })
    },
    deleteProperty: (_, key) => Reflect.deleteProperty(divided.has(key) ? writable() : module, key),
    getOwnPropertyDescriptor(_, key) {
      const real = Object.getOwnPropertyDescriptor(module, key)
      return real?.configurable ? Object.getOwnPropertyDescriptor(holderOf(key), key) : real
    },
    has: (_, key) => key in holderOf(key),
    ownKeys: () => Reflect.ownKeys(module).filter(key => key in holderOf(key)),
  })
  return view
}

/** Returns the object that hosts get for a built-in module. A module that is a class stays as it is. */
export function viewOf(module: Untyped): Untyped {
  if (typeof module !== 'object' || module === null) return module
  return views.getOrInsertComputed(module, makeView)
}
