/** Gives each life its own global variables, HTTP agents and `fetch`. */
import http from 'node:http'
import https from 'node:https'
import { ADD_REQUEST, loadUndici } from '../internals.ts'
import { currentLife, type Life, outsideLives, perLife } from '../life.ts'
import type { Patches, Untyped } from '../patches.ts'

type OfLife = (life: Life) => Untyped

const FROM_UNDICI = /^(fetch|Request|Response|Headers|FormData|WebSocket|EventSource|(Message|Close)Event)$/

/** Moves a property to the object that `ownerIn` returns, for the code of lives. */
export function divide(patches: Patches, object: Untyped, key: string, ownerIn: OfLife): void {
  const shared = { [key]: outsideLives(() => object[key]) }
  const owner = (life = currentLife()) => (life && ownerIn(life)) ?? shared
  patches.define(object, key, { get: () => owner()[key], set: value => Reflect.set(owner(), key, value) })
}

/** Shared objects of this run, with their properties from before a program could change them. */
const saved = new Map<object, PropertyDescriptorMap>()
const IS_SHARED = /^(?:[A-Z][a-z]|JSON|TLS|URL|prototype$|promises$)/

/** Undoes, after the run, all changes to a built-in object, its classes and their prototypes. */
export function restoreLater<T extends object>(object: T): T {
  if (Object(object) !== object || saved.has(object)) return object
  saved.set(object, Object.getOwnPropertyDescriptors(object))
  for (const [key, { value }] of Object.entries(saved.get(object)!))
    if (IS_SHARED.test(key)) restoreLater(value)
  return object
}

function restore(): void {
  for (const [object, before] of saved) {
    for (const key of Reflect.ownKeys(object))
      if (!Object.hasOwn(before, key)) Reflect.deleteProperty(object, key)
    // Even an equal definition would switch some of V8's fast paths off.
    for (const key of Reflect.ownKeys(before))
      if (Object.getOwnPropertyDescriptor(object, key)?.value !== before[key]!.value)
        Reflect.defineProperty(object, key, before[key]!)
  }
}

/** @returns a function that returns the `globalThis` of a life's modules */
export function patchGlobals(patches: Patches): OfLife {
  const names = Object.getOwnPropertyNames(globalThis)
  const divided = new Set(['globalThis', 'global'])
  const divideOnce = (key: string | symbol): void => {
    if (typeof key === 'symbol' || divided.has(key)) return
    divided.add(key)
    divide(patches, globalThis, key, globalOf)
  }
  // Node's fetch has one pool of connections, and one timer for all its time-outs.
  const undiciOf = perLife(life => life.run(() => loadUndici(globalOf(life))))
  const globalOf = perLife((life): Untyped => {
    const own = {}
    const global = new Proxy(own, {
      defineProperty(_, key, descriptor) {
        if (!life.isDead) divideOnce(key)
        return Reflect.defineProperty(own, key, descriptor)
      },
    })
    for (const key of names)
      Object.defineProperty(own, key, {
        configurable: true,
        get: () =>
          FROM_UNDICI.test(key) ? undiciOf(life)[key] : outsideLives(() => Reflect.get(globalThis, key)),
        set: value => Object.defineProperty(global, key, { value, writable: true }),
      })
    return Object.assign(global, { global, globalThis: global })
  })
  names.filter(key => FROM_UNDICI.test(key)).forEach(divideOnce)

  // An assignment to an undeclared variable bypasses the life's object, but reaches the prototype of the real one.
  const prototype = Object.getPrototypeOf(globalThis)
  const set = (_: object, key: string, value: unknown, receiver: object, life = currentLife()): boolean =>
    Reflect.set(prototype, key, value, life?.node && receiver === globalThis ? globalOf(life) : receiver)
  Object.setPrototypeOf(globalThis, new Proxy(prototype, { set }))
  patches.onUndo(() => Object.setPrototypeOf(globalThis, prototype))

  for (const module of [http, https] as Untyped[]) {
    // Node's requests read the agent from an inner module.
    patches.swap(module.globalAgent, ADD_REQUEST, (_, args) => {
      args[0].agent = module.globalAgent
      return module.globalAgent[ADD_REQUEST](...args)
    })
    const ownerIn = perLife(() => ({ globalAgent: new module.Agent({ keepAlive: true, timeout: 5000 }) }))
    divide(patches, module, 'globalAgent', ownerIn)
  }
  saved.clear()
  for (const key of names)
    if (IS_SHARED.test(key)) restoreLater(Object.getOwnPropertyDescriptor(globalThis, key)!.value)
  patches.onUndo(restore)
  return globalOf
}
