/** Notices when a machine's code uses the host's clock, timers, random numbers or settings, which differ between members. */
import crypto from 'node:crypto'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import timers from 'node:timers'
import timerPromises from 'node:timers/promises'
import { stackOf, traceFrames } from '../../../stack/base/stack-trace.ts'

export interface HostRead {
  /** As it is written, such as `Date.now()` or `process.pid`. */
  readonly call: string
  readonly gives: 'time' | 'random' | 'zone' | 'timer' | 'later' | 'host'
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

const PROCESS_FIELDS = ['pid', 'ppid', 'env', 'argv', 'execPath', 'platform', 'arch', 'version', 'versions']
const OS_FUNCTIONS = [
  ...['hostname', 'userInfo', 'homedir', 'tmpdir', 'platform', 'arch', 'release', 'networkInterfaces'],
  ...['cpus', 'availableParallelism', 'totalmem', 'freemem', 'loadavg', 'uptime'],
]
const FS_FUNCTIONS = ['readFileSync', 'readdirSync', 'existsSync', 'statSync']

const functionSources = (
  owner: object,
  prefix: string,
  keys: readonly string[],
  gives: HostRead['gives'],
): Source[] => keys.map(key => [owner, key, `${prefix}${key}()`, gives])

const sources = (): Source[] => [
  ...[globalThis, timers, timerPromises].flatMap(owner =>
    functionSources(owner, '', ['setTimeout', 'setInterval', 'setImmediate'], 'timer'),
  ),
  ...functionSources(globalThis, '', ['queueMicrotask'], 'later'),
  ...functionSources(process, 'process.', ['nextTick'], 'later'),
  ...functionSources(process, 'process.', ['cwd', 'memoryUsage', 'cpuUsage'], 'host'),
  ...functionSources(os, 'os.', OS_FUNCTIONS, 'host'),
  ...functionSources(fs, 'fs.', FS_FUNCTIONS, 'host'),
  ...functionSources(globalThis, '', ['fetch'], 'host'),
  ...functionSources(Temporal.Now, 'Temporal.Now.', Object.getOwnPropertyNames(Temporal.Now), 'time'),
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

const isOutput = ({ file }: { file: string }): boolean =>
  /^node:internal\/(console|errors|util\/inspect)/.test(file)

/** @returns a function that undoes it */
function redefine(owner: object, key: string, property: PropertyDescriptor): () => void {
  const former = Object.getOwnPropertyDescriptor(owner, key)
  Object.defineProperty(owner, key, { ...property, configurable: true, enumerable: !!former?.enumerable })
  return () => (former ? Object.defineProperty(owner, key, former) : Reflect.deleteProperty(owner, key))
}

const replace = (owner: object, key: string, value: unknown): (() => void) =>
  redefine(owner, key, { value, writable: true })

/**
 * Runs `work` with the host's functions replaced by ones that report their callers. It must be synchronous, so that no
 * other code of the process meets them.
 * @param onRead - returns whether the read is a mistake
 */
export function watchHostReads<T>(onRead: (read: HostRead) => boolean, work: () => T): T {
  let isReporting = false
  /** @returns whether the machine's code is at fault */
  const report = (call: string, gives: HostRead['gives'], spy: Callable): boolean => {
    // Source maps are read from files.
    if (isReporting) return false
    isReporting = true
    try {
      const trace = new Error()
      Error.captureStackTrace(trace, spy)
      const frames = traceFrames(stackOf(trace))
      // Node reads the host for its own ends, and so do test runners that print a stack trace or a `console.log`.
      const isOwn = frames[0]?.file.startsWith('node:') || frames.some(isOutput)
      return !isOwn && onRead({ call, gives, trace })
    } finally {
      isReporting = false
    }
  }
  const undos = sources().map(([owner, key, call, gives]) => {
    const apply = (real: Callable, self: unknown, args: unknown[]): unknown => {
      const isMistake = report(call, gives, apply as Callable)
      // A timer would run the machine's code after the check, and might keep the process alive.
      return isMistake && (gives === 'timer' || gives === 'later')
        ? undefined
        : Reflect.apply(real, self, args)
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
  for (const key of PROCESS_FIELDS) {
    const value: unknown = Reflect.get(process, key)
    const get = (): unknown => {
      report(`process.${key}`, 'host', get)
      return value
    }
    undos.push(redefine(process, key, { get }))
  }
  try {
    return work()
  } finally {
    for (const undo of undos.reverse()) undo()
    syncBuiltinESMExports()
  }
}
