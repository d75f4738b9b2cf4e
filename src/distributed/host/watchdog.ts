/**
 * Stops synchronous code that exceeds a time limit. A thread watches the main thread, and has V8's inspector terminate
 * what it runs. The sessions stay within the process, and open no port. A `timeout` of `node:vm` would start a thread
 * for each run, at twenty times the cost, and would count the time in which the process was paused.
 *
 * Nothing is stopped in a worker thread, without an inspector, or while the port for debuggers is open.
 */
import type { Session } from 'node:inspector'
import { WATCHDOG_SLOTS, watchMainThread } from './watchdog-thread.ts'

/** The result of work that was stopped. */
export const STOPPED = Symbol('stopped')

const { call: CALL, limitMs: LIMIT_MS, isIdle: IS_IDLE } = WATCHDOG_SLOTS
const CALLS_MAX = 2 ** 30

const shared = new Int32Array(new SharedArrayBuffer(4 * Object.keys(WATCHDOG_SLOTS).length))
/** Undefined before the first use; null if nothing can be stopped. */
let evaluate: (() => void) | null | undefined
let pending: (() => void) | null = null
let depth = 0
let lastCall = 0

/** @returns a function that runs {@link pending} in an evaluation of the inspector, where a termination ends */
function start(): (() => void) | null {
  const { isMainThread, Worker } = process.getBuiltinModule('node:worker_threads')
  if (!isMainThread || !process.features.inspector) return null
  let session: Session
  try {
    session = new (process.getBuiltinModule('node:inspector').Session)()
    session.connect()
    const source = `(${watchMainThread})(${JSON.stringify(WATCHDOG_SLOTS)})`
    const options = { name: 'watchdog', eval: true, workerData: shared, execArgv: [], env: {} }
    new Worker(source, { ...options, stdout: true, stderr: true })
      .on('error', error => process.emitWarning(`the watchdog has failed: ${error}`, 'PutnextWarning'))
      .unref()
  } catch {
    // Node's permission model may deny both.
    return null
  }
  // A process may have several copies of the package.
  let name = '__putnextWatched'
  while (name in globalThis) name += '_'
  Object.defineProperty(globalThis, name, { value: () => pending!() })
  const request = { expression: `${name}()` }
  return () => session.post('Runtime.evaluate', request)
}

/**
 * Runs work in which {@link withTimeLimit} has effect. It costs about 10 µs, so pass a batch of calls. When one is stopped,
 * all of `work` ends there, and no `catch` or `finally` in it runs.
 */
export function runStoppable<T>(work: () => T): T | typeof STOPPED {
  if (evaluate === undefined) evaluate = start()
  if (evaluate === null) return work()
  let result: T | typeof STOPPED = STOPPED
  let failure = null as { readonly error: unknown } | null
  let hasStarted = false
  pending = () => {
    hasStarted = true
    try {
      result = work()
    } catch (error) {
      failure = { error }
    }
  }
  depth++
  evaluate()
  depth--
  pending = null
  // The inspector knows only the main context, and a test runner may load this file into another.
  if (!hasStarted) {
    evaluate = null
    return work()
  }
  if (failure !== null) throw failure.error
  if (result === STOPPED) Atomics.store(shared, CALL, 0)
  return result
}

/**
 * Makes a call within {@link runStoppable}. Work is stopped only inside such a call, never before or after it.
 * @param limitMs - of the time in which the thread computes or sleeps. A pause of the process does not count, nor does a
 * wait for a processor or for swapped memory
 */
export function withTimeLimit<T>(limitMs: number, call: () => T): T {
  if (depth === 0 || shared[CALL] !== 0) return call()
  const own = (lastCall = (lastCall % CALLS_MAX) + 1)
  shared[LIMIT_MS] = limitMs
  Atomics.store(shared, CALL, own)
  // A plain read is enough: the watchdog sets the flag a whole period before it waits.
  if (shared[IS_IDLE] === 1 && Atomics.exchange(shared, IS_IDLE, 0) === 1) Atomics.notify(shared, IS_IDLE)
  try {
    return call()
  } finally {
    // If the watchdog has just decided to stop the call, the termination must arrive here.
    if (Atomics.compareExchange(shared, CALL, own, 0) !== own) for (;;) Atomics.wait(shared, CALL, -own)
  }
}
