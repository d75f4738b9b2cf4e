/**
 * A host that patches a built-in class while it loads a file, as a polyfill does, changes it only for itself.
 * Each patched member becomes an accessor. During a load it is an ordinary property, so that feature tests work.
 */
import { currentIncarnation, type ProgramIncarnation } from '../incarnation.ts'

export type Properties = Map<PropertyKey, PropertyDescriptor>
type Version = PropertyDescriptor | undefined

const { defineProperty, deleteProperty, getOwnPropertyDescriptor, getPrototypeOf, ownKeys } = Reflect

export function propertiesOf(object: object): Properties {
  const properties: Properties = new Map()
  for (const key of ownKeys(object)) properties.set(key, getOwnPropertyDescriptor(object, key)!)
  return properties
}

export const isSame = (a: Version, b: Version): boolean =>
  !a === !b && Object.is(a?.value, b?.value) && a?.get === b?.get && a?.set === b?.set

const install = (object: object, key: PropertyKey, version: Version): boolean =>
  version ? defineProperty(object, key, version) : deleteProperty(object, key)

const getters = new WeakSet<object>()
/** True while a member looks for its version. That may use members which are divided too. */
let isResolving = false

class PerHostMember {
  private readonly object: object
  private readonly key: PropertyKey
  private readonly own = new WeakMap<ProgramIncarnation, Version>()
  private readonly accessor: PropertyDescriptor
  /** The version of the test, and of hosts that have not changed the member. */
  private shared: Version

  constructor(object: object, key: PropertyKey, shared: Version) {
    this.object = object
    this.key = key
    this.shared = shared
    const member = this
    this.accessor = {
      configurable: true,
      enumerable: shared?.enumerable ?? false,
      get() {
        return member.read(this)
      },
      set(value) {
        member.write(this, value)
      },
    }
    getters.add(this.accessor.get!)
  }

  /** False once code has redefined the member outside a load. */
  get isInPlace(): boolean {
    return isSame(getOwnPropertyDescriptor(this.object, this.key), this.accessor)
  }

  /** Makes the running host's version the real property. */
  open(): void {
    install(this.object, this.key, this.version())
  }

  /** Takes the real property as the host's version. */
  close(incarnation: ProgramIncarnation): void {
    const now = getOwnPropertyDescriptor(this.object, this.key)
    if (isSame(now, this.shared)) this.own.delete(incarnation)
    else this.own.set(incarnation, now)
    install(this.object, this.key, this.accessor)
  }

  private version(): Version {
    if (isResolving) return this.shared
    isResolving = true
    try {
      const incarnation = currentIncarnation()
      return incarnation && this.own.has(incarnation) ? this.own.get(incarnation) : this.shared
    } finally {
      isResolving = false
    }
  }

  private read(receiver: unknown): unknown {
    const version = this.version()
    if (version) return version.get ? version.get.call(receiver) : version.value
    const parent = getPrototypeOf(this.object)
    return parent ? Reflect.get(parent, this.key, receiver) : undefined
  }

  private write(receiver: object, value: unknown): void {
    const version = this.version()
    const plain = { value, writable: true, enumerable: true, configurable: true }
    const incarnation = currentIncarnation()
    if (version && !version.writable) version.set?.call(receiver, value)
    else if (receiver !== this.object) defineProperty(Object(receiver), this.key, plain)
    else if (incarnation?.node) this.own.set(incarnation, { ...plain, ...version, value })
    else this.shared = { ...plain, ...version, value }
  }
}

/** The shared classes of one run. */
export class PerHostClasses {
  private readonly snapshots = new Map<object, Properties>()
  private members: PerHostMember[] = []
  private readonly isExempt: (object: object, key: PropertyKey) => boolean
  private loading: ProgramIncarnation | undefined

  constructor(isExempt: (object: object, key: PropertyKey) => boolean) {
    this.isExempt = isExempt
  }

  watch(object: object, properties: Properties): void {
    this.snapshots.set(object, properties)
  }

  /** Runs the code of a file. Its changes belong to the running host. */
  load<T>(work: () => T): T {
    const incarnation = currentIncarnation()
    if (this.loading || !incarnation?.node) return work()
    this.open(incarnation)
    try {
      return work()
    } finally {
      this.close(incarnation)
    }
  }

  /** Runs code whose changes are for all hosts, also in the middle of a load. */
  share(work: () => void): void {
    const incarnation = this.loading
    if (incarnation) this.close(incarnation)
    try {
      work()
    } finally {
      if (incarnation) this.open(incarnation)
    }
  }

  private open(incarnation: ProgramIncarnation): void {
    this.loading = incarnation
    // Changes since the last load may be the test's, so they stay shared.
    this.findChanges(() => {})
    this.members = this.members.filter(member => member.isInPlace)
    for (const member of this.members) member.open()
  }

  private close(incarnation: ProgramIncarnation): void {
    this.loading = undefined
    for (const member of this.members) member.close(incarnation)
    this.findChanges((object, key, before) => {
      const now = getOwnPropertyDescriptor(object, key)
      if (now?.configurable === false || getters.has(now?.get as object) || this.isExempt(object, key)) return
      const member = new PerHostMember(object, key, before)
      this.members.push(member)
      member.close(incarnation)
    })
  }

  private findChanges(onChange: (object: object, key: PropertyKey, before: Version) => void): void {
    for (const [object, before] of this.snapshots) {
      const keys = ownKeys(object)
      const isKept = (key: PropertyKey) => isSame(before.get(key), getOwnPropertyDescriptor(object, key))
      if (keys.length === before.size && keys.every(isKept)) continue
      for (const key of new Set([...keys, ...before.keys()]))
        if (!isKept(key)) onChange(object, key, before.get(key))
      this.snapshots.set(object, propertiesOf(object))
    }
  }
}
