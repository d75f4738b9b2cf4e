/** Replaces functions of Node, so that the program notices as little as possible. */

export type AnyFunction = (...args: unknown[]) => unknown

/** Gives `replacement` the name, the length and the other properties of `original`, such as those for `promisify`. */
export function copyProperties(replacement: AnyFunction, original: AnyFunction): AnyFunction {
  const { prototype, arguments: _, caller, ...properties } = Object.getOwnPropertyDescriptors(original)
  return Object.defineProperties(replacement, properties)
}

/** Replaces a method, unless the program or an option of Node has removed it. */
export function replace(
  owner: object,
  name: PropertyKey,
  call: (original: AnyFunction, self: object, args: unknown[]) => unknown,
): void {
  const original: AnyFunction | undefined = Reflect.get(owner, name)
  if (original === undefined) return
  function replaced(this: object, ...args: unknown[]): unknown {
    return call(original!, this, args)
  }
  const isOwn = Object.hasOwn(owner, name)
  Reflect.set(owner, name, copyProperties(replaced, original))
  if (!isOwn) Object.defineProperty(owner, name, { enumerable: false })
}

/** Calls `watch` after each read of a property that has a getter. */
export function watchGetter(
  owner: object,
  name: string,
  watch: (self: object, value: unknown) => void,
): void {
  const property = Object.getOwnPropertyDescriptor(owner, name)
  if (property?.get === undefined) return
  replace(property, 'get', (get, self) => {
    const value = Reflect.apply(get, self, [])
    watch(self, value)
    return value
  })
  Reflect.defineProperty(owner, name, property)
}
