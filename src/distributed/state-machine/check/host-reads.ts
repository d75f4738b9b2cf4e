/** Notices when a machine's code reads the host's clock, time zone or random numbers, which differ between members. */
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { stackOf, traceFrames } from '../../../stack/base/stack-trace.ts'

export interface HostRead {
  /** As it is written, such as `Date.now()`. */
  readonly call: string
  readonly gives: 'time' | 'random' | 'zone'
  /** Its stack trace begins at the caller. */
  readonly trace: Error
}

type Source = readonly [owner: object, key: string, call: string, gives: HostRead['gives']]
type Callable = (...args: unknown[]) => unknown

const DATE_FIELDS = ['FullYear', 'Month', 'Date', 'Hours', 'Minutes']
/** The methods of a date that work in local time. Those named `toLocale…` are left out: they may be given a zone. */
const LOCAL_METHODS = [
  ...DATE_FIELDS.flatMap(field => [`get${field}`, `set${field}`]),
  ...['getDay', 'getTimezoneOffset', 'toString', 'toDateString', 'toTimeString'],
]

const sources = (): Source[] => [
  [Date, 'now', 'Date.now()', 'time'],
  [performance, 'now', 'performance.now()', 'time'],
  [process.hrtime, 'bigint', 'process.hrtime.bigint()', 'time'],
  [process, 'hrtime', 'process.hrtime()', 'time'],
  [process, 'uptime', 'process.uptime()', 'time'],
  ...LOCAL_METHODS.map((key): Source => [Date.prototype, key, `date.${key}()`, 'zone']),
  [Math, 'random', 'Math.random()', 'random'],
  ...['randomUUID', 'getRandomValues'].map(
    (key): Source => [crypto.webcrypto, key, `crypto.${key}()`, 'random'],
  ),
  ...['randomUUID', 'randomBytes', 'randomInt', 'randomFillSync'].map(
    (key): Source => [crypto, key, `crypto.${key}()`, 'random'],
  ),
]

/** @returns a function that undoes it */
function replace(owner: object, key: string, value: unknown): () => void {
  const former = Object.getOwnPropertyDescriptor(owner, key)
  Object.defineProperty(owner, key, {
    value,
    configurable: true,
    writable: true,
    enumerable: !!former?.enumerable,
  })
  return () => (former ? Object.defineProperty(owner, key, former) : Reflect.deleteProperty(owner, key))
}

/**
 * Runs `work` with the host's functions replaced by ones that report their callers. It must be synchronous, so that no
 * other code of the process meets them.
 */
export function watchHostReads<T>(onRead: (read: HostRead) => void, work: () => T): T {
  const report = (call: string, gives: HostRead['gives'], spy: Callable): void => {
    const trace = new Error()
    Error.captureStackTrace(trace, spy)
    // Node reads its clock for its own ends, as in `console.time`.
    if (!traceFrames(stackOf(trace))[0]?.file.startsWith('node:')) onRead({ call, gives, trace })
  }
  const undos = sources().map(([owner, key, call, gives]) => {
    const apply = (real: Callable, self: unknown, args: unknown[]): unknown => {
      report(call, gives, apply as Callable)
      return Reflect.apply(real, self, args)
    }
    return replace(owner, key, new Proxy(Reflect.get(owner, key), { apply }))
  })
  const dates = {
    apply(real: DateConstructor): string {
      report('Date()', 'time', dates.apply as Callable)
      return real()
    },
    construct(real: DateConstructor, args: unknown[], target: Callable): object {
      if (args.length === 0) report('new Date()', 'time', dates.construct as Callable)
      return Reflect.construct(real, args, target)
    },
  }
  const watchedDate = new Proxy(Date, dates)
  undos.push(replace(Date.prototype, 'constructor', watchedDate), replace(globalThis, 'Date', watchedDate))
  syncBuiltinESMExports()
  try {
    return work()
  } finally {
    for (const undo of undos.reverse()) undo()
    syncBuiltinESMExports()
  }
}
