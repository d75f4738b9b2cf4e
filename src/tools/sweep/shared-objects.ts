/** Finds out whether anything has changed the objects that all runs of a thread share, such as prototypes. */
import { types } from 'node:util'

/** Saved, since a user's code may replace them. */
const { getOwnPropertyDescriptor, getPrototypeOf, isExtensible, ownKeys } = Reflect
const { is } = Object

type Key = string | symbol

const isObject = (value: unknown): value is object => Object(value) === value

/** All that an object holds, except the values of its properties. */
function shapeOf(object: object): unknown[] {
  const shape: unknown[] = [getPrototypeOf(object), isExtensible(object)]
  if (ArrayBuffer.isView(object))
    return shape.concat(Buffer.from(object.buffer, object.byteOffset, object.byteLength).toString('latin1'))
  if (types.isMap(object) || types.isSet(object))
    return shape.concat(ownKeys(object), [...object.entries()].flat())
  return shape.concat(ownKeys(object))
}

function propertyOf(owner: object, key: Key): unknown[] {
  const found = getOwnPropertyDescriptor(owner, key)
  return [found?.value, found?.get, found?.set, found?.writable, found?.enumerable, found?.configurable]
}

/** A getter of a prototype throws without an instance. */
function tryToGet(owner: object, key: Key): unknown {
  try {
    return Reflect.get(owner, key)
  } catch {
    return undefined
  }
}

export class SharedObjects {
  private readonly objects = new Set<object>()
  private readonly states: { read(): unknown[]; readonly first: unknown[] }[] = []
  private readonly names = new Set<Key>()
  /** The owners of getters that no code has named yet. A getter may load a part of Node, or print a warning. */
  private readonly unnamed = new Map<Key, object[]>()

  private snapshot(read: () => unknown[]): unknown[] {
    const first = read()
    this.states.push({ read, first })
    return first
  }

  /** Watches a value and all that it leads to. */
  watch(value: unknown): void {
    // A property of the global object is watched only if code names it.
    if (!isObject(value) || value === globalThis || this.objects.has(value)) return
    this.objects.add(value)
    for (const part of this.snapshot(() => shapeOf(value))) this.watch(part)
    if (!ArrayBuffer.isView(value)) for (const key of ownKeys(value)) this.watchProperty(value, key)
  }

  /** Watches which globals there are, but not their values. Putnext adds symbols of its own. */
  watchGlobalKeys(): void {
    this.snapshot(() => ownKeys(globalThis).filter(key => !String(key).startsWith('Symbol(putnext.')))
  }

  watchProperty(owner: object, key: Key): void {
    // The getters of `RegExp` describe the latest match.
    if (getOwnPropertyDescriptor(owner, key)?.get !== undefined && owner !== RegExp) {
      if (!this.names.has(key)) return void this.unnamed.getOrInsert(key, []).push(owner)
      this.watch(this.snapshot(() => [tryToGet(owner, key)])[0])
    }
    for (const part of this.snapshot(() => propertyOf(owner, key))) this.watch(part)
  }

  /** Watches the getters with this name too, and their values. */
  addName(name: string): void {
    this.names.add(name)
    const owners = this.unnamed.get(name) ?? []
    this.unnamed.delete(name)
    for (const owner of owners) this.watchProperty(owner, name)
  }

  hasChanged(): boolean {
    for (let i = 0; i < this.states.length; i++) {
      const { read, first } = this.states[i]!
      const now = read()
      if (now.length !== first.length) return true
      for (let k = 0; k < now.length; k++) if (!is(now[k], first[k])) return true
    }
    return false
  }
}
