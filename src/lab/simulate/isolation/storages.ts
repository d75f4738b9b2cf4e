/** A start has its own `sessionStorage`, and a host its own `localStorage`, if the runner has them. */
import { currentIncarnation, outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'
import type { Patches } from '../patches.ts'

export const STORAGES = ['sessionStorage', 'localStorage']

/** Node's class has no public constructor. */
function makeStorage(): object {
  const items = new Map<string | symbol, string>()
  const methods = {
    get length(): number {
      return items.size
    },
    key: (index: number) => [...items.keys()][index] ?? null,
    getItem: (key: string) => items.get(`${key}`) ?? null,
    setItem: (key: string, value: unknown) => void items.set(`${key}`, `${value}`),
    removeItem: (key: string) => void items.delete(`${key}`),
    clear: () => items.clear(),
  }
  return new Proxy(Object.create(methods), {
    get: (target, key) => target[key] ?? items.get(key),
    has: (target, key) => key in target || items.has(key),
    set: (_, key, value) => Boolean(items.set(key, `${value}`)),
    deleteProperty: (_, key) => items.delete(key) || true,
    ownKeys: () => [...items.keys()],
    getOwnPropertyDescriptor: (_, key) =>
      items.has(key) ? { value: items.get(key), enumerable: true, configurable: true } : undefined,
  })
}

const storages = new WeakMap<object, object>()

export function storageOf(incarnation: ProgramIncarnation, name: string): object | undefined {
  if (outsideIncarnations(() => Reflect.get(globalThis, name)) === undefined) return undefined
  const owner = name === 'localStorage' ? incarnation.machine : incarnation
  return storages.getOrInsertComputed(owner, makeStorage)
}

/** Node's getters run only on demand, since that of `localStorage` may warn. */
export function patchStorages(patches: Patches): void {
  for (const name of STORAGES) {
    const real = Object.getOwnPropertyDescriptor(globalThis, name)
    const get = (incarnation = currentIncarnation()): unknown =>
      incarnation?.node ? storageOf(incarnation, name) : real!.get!.call(globalThis)
    if (real?.get && real.enumerable) patches.define(globalThis, name, { get })
  }
}
