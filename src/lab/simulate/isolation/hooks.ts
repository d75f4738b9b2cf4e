/** Subscribers and hooks of a host see only that host's work, and end with it. */
import asyncHooks from 'node:async_hooks'
import v8 from 'node:v8'
import { currentIncarnation, type ProgramIncarnation, perIncarnation } from '../incarnation.ts'
import { activeChannel } from '../internals.ts'
import type { Patches, Untyped } from '../patches.ts'
import { atEnd, swapForHosts } from './for-hosts.ts'

const isRunning = (incarnation: ProgramIncarnation): boolean =>
  currentIncarnation() === incarnation && !incarnation.isDead

/** A host's subscriber or store, and the stand-in that the channel has for it. */
interface Subscription {
  readonly channel: Untyped
  readonly original: unknown
  readonly wrapper: unknown
}

const wrappers = new WeakSet<object>()

const subscriptionsOf = perIncarnation((incarnation): Subscription[] => {
  const all: Subscription[] = []
  incarnation.onEnd(() => {
    for (const { channel, original } of [...all])
      channel.unsubscribe(original) || channel.unbindStore(original)
  })
  return all
})

function patchChannels(patches: Patches): void {
  const { prototype, listenersOf } = activeChannel
  const record = (
    incarnation: ProgramIncarnation,
    channel: object,
    original: unknown,
    wrapper: object,
  ): void => {
    wrappers.add(wrapper)
    subscriptionsOf(incarnation).push({ channel, original, wrapper })
  }
  const find = (incarnation: ProgramIncarnation, channel: object, given: unknown): Subscription | undefined =>
    subscriptionsOf(incarnation).find(one => one.channel === channel && one.original === given)

  swapForHosts(patches, prototype, 'subscribe', function (incarnation, [given], original) {
    if (typeof given !== 'function') return original.call(this, given)
    if (incarnation.isDead) return
    const wrapper = (...args: unknown[]): unknown => isRunning(incarnation) && given(...args)
    record(incarnation, this, given, wrapper)
    return original.call(this, wrapper)
  })
  swapForHosts(patches, prototype, 'bindStore', function (incarnation, [store, transform], original) {
    if (incarnation.isDead) return
    const known = find(incarnation, this, store)
    const standIn = known?.wrapper ?? {
      run: (context: unknown, next: () => unknown) =>
        isRunning(incarnation) ? store.run(context, next) : next(),
      withScope: (context: unknown) =>
        isRunning(incarnation) ? store.withScope(context) : { [Symbol.dispose]() {} },
    }
    if (!known) record(incarnation, this, store, standIn)
    return original.call(
      this,
      standIn,
      transform && ((data: unknown) => isRunning(incarnation) && transform(data)),
    )
  })
  for (const name of ['unsubscribe', 'unbindStore'])
    swapForHosts(patches, prototype, name, function (incarnation, [given], original) {
      const found = find(incarnation, this, given)
      if (!found || !original.call(this, found.wrapper)) return false
      subscriptionsOf(incarnation).splice(subscriptionsOf(incarnation).indexOf(found), 1)
      return true
    })
  patches.define(prototype, 'hasSubscribers', {
    get() {
      const incarnation = currentIncarnation()
      const hasOwn =
        incarnation !== undefined && subscriptionsOf(incarnation).some(({ channel }) => channel === this)
      return hasOwn || listenersOf(this).some((listener: object) => !wrappers.has(listener))
    },
  })
}

/** Node may call `before`, `after` and `destroy` outside the context of their resource. */
function callbacksFor(incarnation: ProgramIncarnation, given: Untyped): object {
  const resources = new WeakSet<object>()
  const entered = new Set<number>()
  const undestroyed = new Set<number>()
  const call = (name: string, id: number): unknown =>
    isRunning(incarnation) ? given[name]?.(id) : incarnation.run(() => given[name]?.(id))
  return {
    ...given,
    init(id: number, type: string, trigger: number, resource: object): void {
      if (!isRunning(incarnation)) return
      resources.add(resource)
      if (given.destroy) undestroyed.add(id)
      given.init?.(id, type, trigger, resource)
    },
    before(id: number): void {
      if (!isRunning(incarnation) && !resources.has(asyncHooks.executionAsyncResource())) return
      entered.add(id)
      call('before', id)
    },
    after: (id: number) => entered.delete(id) && call('after', id),
    destroy: given.destroy && ((id: number) => undestroyed.delete(id) && call('destroy', id)),
    promiseResolve:
      given.promiseResolve && ((id: number) => isRunning(incarnation) && given.promiseResolve(id)),
  }
}

function patchAsyncHooks(patches: Patches): void {
  swapForHosts(patches, asyncHooks, 'createHook', (incarnation, [given], original) => {
    // Node checks the callbacks.
    original(given)
    const hook = original(callbacksFor(incarnation, given))
    atEnd(incarnation, () => hook.disable())
    return hook
  })
}

function hookPromises(incarnation: ProgramIncarnation, given: Untyped, createHook: Untyped): () => void {
  createHook(given)()
  const own = new WeakSet<object>()
  const hooks: Untyped = {
    init: (promise: object, parent: unknown) =>
      isRunning(incarnation) && own.add(promise) && given.init?.(promise, parent),
  }
  for (const name of ['before', 'after', 'settled'])
    if (given[name]) hooks[name] = (promise: object) => own.has(promise) && given[name](promise)
  const stop = createHook(hooks)
  atEnd(incarnation, stop)
  return stop
}

function patchPromiseHooks(patches: Patches): void {
  const { createHook } = v8.promiseHooks
  // A copy, since Node's own hooks are made through the original.
  const copy = { ...v8.promiseHooks }
  patches.set(v8, 'promiseHooks', copy)
  swapForHosts(patches, copy, 'createHook', (incarnation, [given = {}]) =>
    hookPromises(incarnation, given, createHook),
  )
  for (const name of ['Init', 'Before', 'After', 'Settled'])
    swapForHosts(patches, copy, `on${name}`, (incarnation, [hook]) =>
      hookPromises(incarnation, { [name.toLowerCase()]: hook }, createHook),
    )
}

export function patchHooks(patches: Patches): void {
  patchChannels(patches)
  patchAsyncHooks(patches)
  patchPromiseHooks(patches)
}
