/** Changes the result of a call for files, whichever form the call has. */
import { fsBinding, WORK } from '../internals.ts'
import type { Untyped } from '../patches.ts'

/** Calls `call` with `args`, and passes its result through `map` if it succeeds. */
export function mapResult(call: Untyped, args: Untyped[], map: (result: Untyped) => unknown): unknown {
  const mapping =
    (done: Untyped) =>
    (error: unknown, ...results: unknown[]): void => {
      const mapped = error ? undefined : map(results[0])
      done(error, ...(mapped === undefined ? results : [mapped, ...results.slice(1)]))
    }
  const request = args.find(each => each instanceof fsBinding.Request)
  if (request) {
    request[WORK.onFileDone] = mapping(request[WORK.onFileDone].bind(request))
    return call(...args)
  }
  if (typeof args.at(-1) === 'function') return call(...args.slice(0, -1), mapping(args.at(-1)))
  const result = call(...args)
  return typeof result?.then === 'function' ? result.then(map) : map(result)
}
