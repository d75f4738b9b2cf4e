/** Services by name: a registered instance can be found by all other programs as long as it lives. */

import { within } from '../../../distributed/base/serial-task.ts'
import { checkOptions, requireArgument } from '../../../distributed/store/client/arguments.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { callGuarded } from '../../../stack/base/rethrow.ts'
import { NameCache, type NamesTime } from './cache.ts'
import { checkInstanceFields, checkLabel, type Instance, type InstanceFields } from './instance.ts'
import { TTL_MS, TTL_MS_MAX, TTL_MS_MIN } from './limits.ts'
import { type Registration, RenewedRegistration } from './registration.ts'

/** Options of `new Names()`. */
export interface NamesOptions {
  /** Default name for instances. */
  readonly name?: string
  /** Default addresses of an instance. It is called again three times per `ttlMs`, and the instance follows it. */
  readonly addresses?: () => readonly string[]
  /** How long an instance stays registered after its program has died, in ms. Default: 10 seconds. */
  readonly ttlMs?: number
  /** Called with events to log. */
  readonly onEvent?: (level: 'info' | 'warn', name: string, text: string) => void
}

/**
 * Describes an instance for {@link Names.register}. Only the port is required. The defaults are the protocol `tcp`, the
 * weight 1, the priority 0 and the health `well`. `name` and `addresses` default to those in {@link NamesOptions},
 * which for `node.names` are those of the node.
 */
export type InstanceOptions = Partial<Omit<InstanceFields, 'service' | 'port'>> & { readonly port: number }

const OPTIONS = ['name', 'addresses', 'ttlMs', 'onEvent'] as const
const INSTANCE = ['name', 'addresses', 'port', 'protocol', 'weight', 'priority', 'health', 'text'] as const
/** Timeout for removing the registrations from the store on close, in ms. */
const CLOSE_MS = 2_000
/** Longest time that `find()` waits for a store that does not answer. */
const FIND_MS = 5_000

/**
 * Service discovery through the store. A program registers instances of its services, and other programs find or watch
 * them by the service's name. A registration expires after its program dies. On a node with `services.names`, use the
 * existing client in `node.names`.
 * @example
 * ```js
 * import { mkdtempSync, rmSync } from 'node:fs'
 * import { Names } from 'putnext/naming'
 * import { Node, checkNodeConfig } from 'putnext/node'
 * import { openStore } from 'putnext/store'
 *
 * const folder = mkdtempSync('/tmp/store-')
 * const store = await openStore(folder)
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
 * const names = new Names(store, node.runtime)
 * const web = await names.register('web', { name: 'w1', addresses: ['10.0.0.5'], port: 80 })
 * await web.update({ health: 'leaving' })
 * for (const { name, addresses, port, health } of await names.find('web')) console.log(name, addresses, port, health)
 * await names.close()
 * await node.close()
 * await store.close()
 * rmSync(folder, { recursive: true })
 * ```
 * Output:
 * ```text
 * w1 [ '10.0.0.5' ] 80 leaving
 * ```
 */
export class Names {
  private readonly store: StoreClient
  private readonly time: NamesTime
  private readonly options: NamesOptions
  private readonly cache: NameCache
  /** This program's registrations, by store key. A key has two while one replaces the other. */
  private readonly own = new Map<string, readonly RenewedRegistration[]>()
  /** Registrations that the store may already show, although it has not confirmed them yet. */
  private readonly unconfirmed = new Set<Promise<RenewedRegistration>>()
  /** Closed registrations that the cache may still show. */
  private readonly closed = new Set<RenewedRegistration>()
  /** Number of calls of {@link close}. */
  private closings = 0

  /** @param time - a node's `runtime` */
  constructor(store: StoreClient, time: NamesTime, options: NamesOptions = {}) {
    requireArgument(time?.timers !== undefined, 'names need a clock', 'new Names(store, node.runtime)')
    checkOptions('new Names()', options, OPTIONS)
    const { ttlMs = TTL_MS } = options
    requireArgument(
      Number.isInteger(ttlMs) && ttlMs >= TTL_MS_MIN && ttlMs <= TTL_MS_MAX,
      `ttlMs is a whole number from ${TTL_MS_MIN} to ${TTL_MS_MAX}`,
      `leave it out for ${TTL_MS}`,
    )
    this.store = store
    this.time = time
    this.options = options
    this.cache = new NameCache(store, time)
    this.cache.onValid = isValid =>
      isValid
        ? this.event('info', 'names.valid', 'names are known')
        : this.event('warn', 'names.lapsed', 'the store of names does not answer: what is known may be old')
    this.cache.onInstances = keys => {
      for (const key of keys ?? [...this.own.keys()])
        for (const registration of this.own.get(key) ?? []) this.compare(registration)
      for (const registration of this.closed)
        if (!this.mayShow(registration)) this.closed.delete(registration)
    }
    void this.cache.run()
  }

  /** Whether the cached services matched the store less than ten seconds ago. */
  get isValid(): boolean {
    return this.cache.isValid
  }

  /** All services that have an instance, as they are known now. */
  get services(): ReadonlyMap<string, readonly Instance[]> {
    return this.cache.registry.services
  }

  /**
   * Registers an instance until it is closed or this program dies. Replaces an earlier instance of the same name.
   * @throws StackError `ERR_BAD_ARGUMENT`, or if the store does not answer
   */
  async register(service: string, options: InstanceOptions): Promise<Registration & AsyncDisposable> {
    requireArgument(
      typeof options === 'object' && options !== null,
      'an instance needs a port',
      'register("web", { port: 80 })',
    )
    checkOptions('register()', options, INSTANCE)
    const defaults = { protocol: 'tcp', weight: 1, priority: 0, health: 'well', text: {} } as const
    const { name = this.options.name ?? '', addresses = this.options.addresses?.() ?? [] } = options
    const described: InstanceFields = { ...defaults, ...options, service, name, addresses }
    checkInstanceFields(described)
    const { store, time, closings } = this
    const onEvent = this.event.bind(this)
    const onReregistered = this.compare.bind(this)
    let isSettled = false
    const onLease = (): void => {
      if (!isSettled) this.unconfirmed.add(making)
    }
    const latestAddresses = options.addresses === undefined ? this.options.addresses : undefined
    const ttlMs = this.options.ttlMs ?? TTL_MS
    const context = { store, time, ttlMs, latestAddresses, onEvent, onLease, onReregistered }
    const making = RenewedRegistration.make(context, described)
    const registration = await making.finally(() => {
      isSettled = true
      this.unconfirmed.delete(making)
    })
    if (this.closings > closings) {
      await registration.close()
      return registration
    }
    this.own.set(registration.key, [...(this.own.get(registration.key) ?? []), registration])
    registration.signal.addEventListener('abort', () => this.forget(registration))
    this.compare(registration)
    return registration
  }

  /**
   * Finds a service's instances. The result reflects everything that was registered, updated or closed through this
   * object. The list is empty if the service has none.
   * @returns the instances, including unhealthy ones, sorted by priority and name
   * @throws StackError `ERR_TIMED_OUT` if the store does not answer
   */
  async find(service: string): Promise<readonly Instance[]> {
    checkLabel(service, 'a service')
    let written = 0n
    for (const same of this.own.values())
      for (const { revision } of same) if (revision > written) written = revision
    if (!(await this.cache.until(written, FIND_MS)))
      throw new StackError(
        'ERR_TIMED_OUT',
        `the current address of ${service} is unknown: the store of names does not answer`,
        {
          hint: 'try again later; "putnext kv status" says whether the store is healthy',
        },
      )
    const found = this.cache.registry.instancesOf(service)
    if (this.closed.size === 0) return found
    const closedNumbers = new Set(Array.from(this.closed, ({ instance }) => instance.number))
    return found.filter(({ number }) => !closedNumbers.has(number))
  }

  /**
   * Reports the instances of a service as soon as they are known, and after each change. While the store does not
   * answer, nothing is reported: see {@link isValid}.
   * @returns a function that ends the watch
   */
  watch(service: string, onChange: (instances: readonly Instance[]) => void): () => void {
    checkLabel(service, 'a service')
    requireArgument(
      typeof onChange === 'function',
      'watch() needs a function',
      'watch("web", instances => { ... })',
    )
    let isStopped = false
    let last: readonly Instance[] | null = null
    const notify = (): void => {
      const instances = this.cache.registry.instancesOf(service)
      if (isStopped || instances === last) return
      last = instances
      onChange(instances)
    }
    const stop = this.cache.listen(changed => {
      if (changed.has(service)) notify()
    })
    void this.cache.loaded.then(() => callGuarded(notify))
    return () => {
      isStopped = true
      stop()
    }
  }

  /** Calls `onChange` with the changed services after every change. @returns a function that stops watching */
  watchAll(onChange: (changed: ReadonlySet<string>) => void): () => void {
    return this.cache.listen(onChange)
  }

  private mayShow({ instance: { service, name, number } }: RenewedRegistration): boolean {
    const { registry: book } = this.cache
    return book.revision < number || book.get(service, name)?.number === number
  }

  private forget(registration: RenewedRegistration): void {
    if (this.mayShow(registration)) this.closed.add(registration)
    const others = (this.own.get(registration.key) ?? []).filter(each => each !== registration)
    if (others.length === 0) this.own.delete(registration.key)
    else this.own.set(registration.key, others)
  }

  private compare(registration: RenewedRegistration): void {
    const { registry: book } = this.cache
    const { service, name } = registration.instance
    registration.compare(book.get(service, name), book.revision)
  }

  private event(level: 'info' | 'warn', name: string, text: string): void {
    callGuarded(() => this.options.onEvent?.(level, name, text))
  }

  /** Stops watching, and closes all of this program's registrations. */
  async close(): Promise<void> {
    this.closings++
    this.cache.end()
    // If the store is unreachable, the registrations expire by themselves.
    const confirmed = [...this.own.values()].flat().map(registration => registration.close())
    const unconfirmed = [...this.unconfirmed].map(making => making.then(registration => registration.close()))
    await within(this.time, CLOSE_MS, Promise.allSettled([...confirmed, ...unconfirmed]))
  }

  /** Calls {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
