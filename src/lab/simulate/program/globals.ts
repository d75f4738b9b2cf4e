/** Gives each life its own global variables, HTTP agents and `fetch`. */
import http from 'node:http'
import https from 'node:https'
import { ADD_REQUEST, agentModule, loadUndici } from '../internals.ts'
import { STORAGES, storageOf } from '../isolation/storages.ts'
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

/** @returns functions that return the `globalThis` of a life's modules, and the library behind its `fetch` */
export function patchGlobals(patches: Patches): { globalOf: OfLife; undiciOf: OfLife } {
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
        get() {
          if (STORAGES.includes(key)) return storageOf(life, key)
          return FROM_UNDICI.test(key)
            ? undiciOf(life)[key]
            : outsideLives(() => Reflect.get(globalThis, key))
        },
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

  for (const key of Object.keys(http).filter(one => FROM_UNDICI.test(one)))
    divide(patches, http, key, undiciOf)
  for (const module of [http, https] as Untyped[]) {
    // A program may have kept the real agent from before the simulation.
    patches.swap(module.globalAgent, ADD_REQUEST, (_, args) => {
      args[0].agent = module.globalAgent
      return module.globalAgent[ADD_REQUEST](...args)
    })
    const ownerIn = perLife(() => ({ globalAgent: new module.Agent({ keepAlive: true, timeout: 5000 }) }))
    divide(patches, module === http ? agentModule : module, 'globalAgent', ownerIn)
  }
  return { globalOf, undiciOf }
}
