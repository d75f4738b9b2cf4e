/** A local mirror of all instances in the store, updated change by change. */

import { XdrBytes } from '../../../distributed/rpc/xdr/bytes.ts'
import type { KeyValue } from '../../../distributed/store/protocol/store-types.ts'
import { type Instance, readInstance } from './instance.ts'
import { isLabel } from './limits.ts'

/** Prefix of all keys: an instance is at name/SERVICE/INSTANCE. */
export const PREFIX = 'name/'
export const keyOfInstance = (service: string, name: string): string => `${PREFIX}${service}/${name}`

const NONE: readonly Instance[] = []
const compareInstances = (a: Instance, b: Instance): number =>
  a.priority - b.priority || (a.name < b.name ? -1 : 1)

export class ServiceRegistry {
  /** Instances by service and name. */
  private readonly byService = new Map<string, Map<string, Instance>>()
  /** Cached lists, built on demand for the services that were requested since they changed. */
  private readonly lists = new Map<string, readonly Instance[]>()
  private all: ReadonlyMap<string, readonly Instance[]> | null = null
  /** Revision up to which all changes are applied. */
  revision = 0n
  private readonly xdr = new XdrBytes()

  /** The current instances of each service, sorted by priority and name. */
  get services(): ReadonlyMap<string, readonly Instance[]> {
    this.all ??= new Map([...this.byService.keys()].map(service => [service, this.instancesOf(service)]))
    return this.all
  }

  /** Returns a service's instances, sorted by priority and name. The array is reused until something changes. */
  instancesOf(service: string): readonly Instance[] {
    const known = this.byService.get(service)
    if (known === undefined) return NONE
    let list = this.lists.get(service)
    if (list === undefined) {
      list = [...known.values()].sort(compareInstances)
      this.lists.set(service, list)
    }
    return list
  }

  get(service: string, name: string): Instance | null {
    return this.byService.get(service)?.get(name) ?? null
  }

  /** Replaces the contents with a snapshot at `revision`. @returns the services that changed */
  load(values: readonly KeyValue[], revision: bigint): Set<string> {
    const before = [...this.byService.keys()]
    this.byService.clear()
    this.lists.clear()
    this.all = null
    for (const value of values) {
      const instance = this.read(value)
      if (instance !== null) this.add(instance)
    }
    this.revision = revision
    return new Set([...before, ...this.byService.keys()])
  }

  /** @returns the service that changed; null if none did */
  apply(now: KeyValue): string | null {
    const parsed = parseKey(now.key)
    if (parsed === null) return null
    const [service, name] = parsed
    const instance = now.createRevision === 0n ? null : this.read(now)
    if (instance === null) this.remove(service, name)
    else this.add(instance)
    this.lists.delete(service)
    this.all = null
    return service
  }

  private add(instance: Instance): void {
    const { service, name } = instance
    const instances = this.byService.get(service)
    if (instances === undefined) this.byService.set(service, new Map([[name, instance]]))
    else instances.set(name, instance)
  }

  private remove(service: string, name: string): void {
    const instances = this.byService.get(service)
    instances?.delete(name)
    if (instances?.size === 0) this.byService.delete(service)
  }

  private read({ key, value, createRevision: number }: KeyValue): Instance | null {
    const parsed = parseKey(key)
    return parsed === null
      ? null
      : readInstance(this.xdr, { service: parsed[0], name: parsed[1], number }, value)
  }
}

/** @returns null for a key that `Names` did not write */
function parseKey(key: string): readonly [service: string, name: string] | null {
  const [service, name, ...more] = key.slice(PREFIX.length).split('/')
  return isLabel(service) && isLabel(name) && more.length === 0 ? [service, name] : null
}
