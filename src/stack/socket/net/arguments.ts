/** The overloads of `connect` and `listen`, read as Node reads them. */
import { portRangeError } from './errors.ts'

export type Callback = (...args: never[]) => void

/** Options and callback of a call of `connect` or `listen`. */
export interface NetCall<Options> {
  readonly options: Options
  readonly callback: Callback | null
}

/** Returns a non-negative number or numeric string as a number; otherwise false. */
export function toCount(value: unknown): number | false {
  const count = Number(value)
  return count >= 0 ? count : false
}

export const isPath = (value: unknown): value is string =>
  typeof value === 'string' && toCount(value) === false

/** Parses `(options[, cb])`, `(path[, cb])` or `([port][, host][, cb])`. An options object is returned uncopied. */
export function readCall<Options extends object>(args: readonly unknown[]): NetCall<Options> {
  const [first, second] = args
  const last = args[args.length - 1]
  const callback = typeof last === 'function' ? (last as Callback) : null
  if (args.length === 0) return { options: {} as Options, callback: null }
  if (typeof first === 'object' && first !== null) return { options: first as Options, callback }
  const options: Record<string, unknown> = {}
  if (isPath(first)) options['path'] = first
  else {
    options['port'] = first
    if (typeof second === 'string') options['host'] = second
  }
  return { options: options as Options, callback }
}

/** A copy of a program's options with some changes. It keeps their prototype, since Node also reads inherited options. */
export const changed = <Options extends object>(options: Options, changes: Partial<Options>): Options => ({
  __proto__: Object.getPrototypeOf(options),
  ...options,
  ...changes,
})

/** Makes a socket's options from those of an HTTP request, whose `path` is the URL's. */
export function fromRequest<Options extends object>(options: Options): Options {
  const { host, hostname, port, path, socketPath } = options as Record<string, unknown>
  return { ...options, host: hostname || host, path: socketPath || (port == null ? path : undefined) }
}

/** @throws RangeError `ERR_SOCKET_BAD_PORT` */
export function checkPortRange(value: unknown, name = 'Port'): number {
  const isNumber = typeof value === 'number' || (typeof value === 'string' && value.trim() !== '')
  const port = Number(value)
  if (!isNumber || port !== port >>> 0 || port > 65_535) throw portRangeError(name, value)
  return port
}
