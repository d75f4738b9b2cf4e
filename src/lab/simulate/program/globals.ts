/** Gives each incarnation its own global variables, HTTP agents and `fetch`. */
import http from 'node:http'
import https from 'node:https'
import {
  currentIncarnation,
  outsideIncarnations,
  type ProgramIncarnation,
  perIncarnation,
} from '../incarnation.ts'
import { ADD_REQUEST, agentModule, loadUndici } from '../internals.ts'
import { STORAGES, storageOf } from '../isolation/storages.ts'
import type { Patches, Untyped } from '../patches.ts'

type IncarnationGetter = (incarnation: ProgramIncarnation) => Untyped

const FROM_UNDICI = /^(fetch|Request|Response|Headers|FormData|WebSocket|EventSource|(Message|Close)Event)$/

/** Moves a property to the object that `ownerIn` returns, for the code of incarnations. */
export function isolate(patches: Patches, object: Untyped, key: string, ownerIn: IncarnationGetter): void {
  const shared = { [key]: outsideIncarnations(() => object[key]) }
  const owner = (incarnation = currentIncarnation()) => (incarnation && ownerIn(incarnation)) ?? shared
  patches.define(object, key, { get: () => owner()[key], set: value => Reflect.set(owner(), key, value) })
}

/** @returns functions that return the `globalThis` of an incarnation's modules, and the library behind its `fetch` */
export function patchGlobals(patches: Patches): { globalOf: IncarnationGetter; undiciOf: IncarnationGetter } {
  const names = Object.getOwnPropertyNames(globalThis)
  const divided = new Set(['globalThis', 'global'])
  const isolateOnce = (key: string | symbol): void => {
    if (typeof key === 'symbol' || divided.has(key)) return
    divided.add(key)
    isolate(patches, globalThis, key, globalOf)
  }
  // Node's fetch has one pool of connections, and one timer for all its time-outs.
  const undiciOf = perIncarnation(incarnation => incarnation.run(() => loadUndici(globalOf(incarnation))))
  const globalOf = perIncarnation((incarnation): Untyped => {
    const own = {}
    const global = new Proxy(own, {
      defineProperty(_, key, descriptor) {
        if (!incarnation.isDead) isolateOnce(key)
        return Reflect.defineProperty(own, key, descriptor)
      },
    })
    for (const key of names)
      Object.defineProperty(own, key, {
        configurable: true,
        get() {
          if (STORAGES.includes(key)) return storageOf(incarnation, key)
          return FROM_UNDICI.test(key)
            ? undiciOf(incarnation)[key]
            : outsideIncarnations(() => Reflect.get(globalThis, key))
        },
        set: value => Object.defineProperty(global, key, { value, writable: true }),
      })
    return Object.assign(global, { global, globalThis: global })
  })
  names.filter(key => FROM_UNDICI.test(key)).forEach(isolateOnce)

  // An assignment to an undeclared variable bypasses the incarnation's object, but reaches the prototype of the real
  // one.
  const prototype = Object.getPrototypeOf(globalThis)
  const set = (
    _: object,
    key: string,
    value: unknown,
    receiver: object,
    incarnation = currentIncarnation(),
  ): boolean =>
    Reflect.set(
      prototype,
      key,
      value,
      incarnation?.node && receiver === globalThis ? globalOf(incarnation) : receiver,
    )
  Object.setPrototypeOf(globalThis, new Proxy(prototype, { set }))
  patches.onUndo(() => Object.setPrototypeOf(globalThis, prototype))

  for (const key of Object.keys(http).filter(one => FROM_UNDICI.test(one)))
    isolate(patches, http, key, undiciOf)
  for (const module of [http, https] as Untyped[]) {
    // A program may have kept the real agent from before the simulation.
    patches.swap(module.globalAgent, ADD_REQUEST, (_, args) => {
      args[0].agent = module.globalAgent
      return module.globalAgent[ADD_REQUEST](...args)
    })
    const ownerIn = perIncarnation(() => ({
      globalAgent: new module.Agent({ keepAlive: true, timeout: 5000 }),
    }))
    isolate(patches, module === http ? agentModule : module, 'globalAgent', ownerIn)
  }
  return { globalOf, undiciOf }
}
