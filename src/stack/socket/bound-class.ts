/** The classes of `netOn` and `dgramOn`: like Node's, they take no stack argument. */
import type { SocketHost } from './host.ts'

/** Returns a class with its first argument bound. It supports `extends`, `instanceof`, and calls without `new`. */
export function boundClass<A extends unknown[], T extends object>(
  Class: new (host: SocketHost, ...args: A) => T,
  host: SocketHost,
): new (
  ...args: A
) => T {
  const bound: object = new Proxy(Class, {
    apply: (_class, _this, args: A) => new Class(host, ...args),
    // Pass `Class` rather than the proxy as `new.target`, so that V8 gives all instances one hidden class.
    construct: (_class, args, target): T =>
      Reflect.construct(Class, [host, ...args], target === bound ? Class : target) as T,
  })
  return bound as new (
    ...args: A
  ) => T
}
