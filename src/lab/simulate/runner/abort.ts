/** Joins the ways in which a test is aborted into one signal. */
import { clearTimeout, setTimeout } from 'node:timers'
import type { CallingTest } from './calling-test.ts'

/** Real time after which a test is recorded if its deadline is unknown, in ms. */
const RECORD_AFTER_MS = 500
/** Share of the runner's time-out after which a test is recorded. */
const RECORD_AFTER_SHARE = 0.75
const TIMER_MAX_MS = 2 ** 31 - 1

export interface AbortSignals {
  /** Aborts when the test must stop. Its listeners must do their work at once: the process may be ending. */
  readonly signal: AbortSignal
  /** Aborts when that is near. Recording slows a run, so it begins only then. */
  readonly warning: AbortSignal
}

const EXIT_EVENTS = ['exit', 'SIGINT', 'SIGTERM'] as const
const unfinished = new Set<AbortController>()

function abortAll(): void {
  for (const test of unfinished) test.abort(new Error('the process is ending'))
}

function watchProcess(test: AbortController): void {
  if (unfinished.add(test).size > 1) return
  // The first listener of a signal would keep it from ending an endless loop.
  for (const name of EXIT_EVENTS)
    if (name === 'exit' || process.listenerCount(name) > 0)
      process.prependOnceListener(name as 'exit', abortAll)
}

function unwatchProcess(test: AbortController): void {
  unfinished.delete(test)
  if (unfinished.size === 0) for (const name of EXIT_EVENTS) process.off(name, abortAll)
}

function abortAfter(controller: AbortController, ms: number | undefined): NodeJS.Timeout | undefined {
  if (!ms || ms > TIMER_MAX_MS) return undefined
  return setTimeout(() => controller.abort(new Error("the runner's time-out is near")), ms).unref()
}

/** @param given - the option `signal` */
export async function untilAborted<T>(
  caller: CallingTest,
  given: AbortSignal | undefined,
  work: (signals: AbortSignals) => Promise<T>,
): Promise<T> {
  given?.throwIfAborted()
  const [end, warning] = [new AbortController(), new AbortController()]
  const onAbort = ({ target }: Event): void => end.abort((target as AbortSignal).reason)
  const isDeadlineUnknown = given !== undefined && given !== caller.signal
  const afterMs = isDeadlineUnknown ? RECORD_AFTER_MS : (caller.timeoutMs ?? 0) * RECORD_AFTER_SHARE
  if (given === undefined) caller.signal?.throwIfAborted()
  const timer = abortAfter(warning, afterMs)
  for (const signal of [given, caller.signal]) signal?.addEventListener('abort', onAbort)
  watchProcess(end)
  try {
    return await work({ signal: end.signal, warning: warning.signal })
  } finally {
    clearTimeout(timer)
    for (const signal of [given, caller.signal]) signal?.removeEventListener('abort', onAbort)
    unwatchProcess(end)
  }
}
