/** Lets a signal end the wait for a call, with an error that says whether the call may still take effect. */
import { StackError } from '../../../stack/base/errors.ts'
import { requireArgument } from './arguments.ts'

/** Options that each call of a store takes. */
export interface StoreCallOptions {
  /**
   * Ends the wait, and the retries. The call then fails with `ERR_CONN_ABORTED`, whose `cause` is the signal's reason.
   * If its `mayHaveRun` is true, the change may have been done, or may still be done.
   */
  readonly signal?: AbortSignal | undefined
}

/** A request that carries its caller's signal through queues and wrappers. The encoder skips that field. */
export type WithSignal<T> = T & StoreCallOptions

/** The calls that wait under each signal. They share one listener, since Node warns above ten. */
const waiting = new WeakMap<AbortSignal, Waiters>()

class Waiters extends Set<() => void> {
  handleEvent(): void {
    for (const onAbort of this) onAbort()
  }
}

/**
 * Runs `start`, unless the signal is aborted already.
 * @param mayHaveRun - whether the call can take effect once it has started
 * @param discard - frees a result that arrives after the abort
 */
export function abortable<T>(
  signal: AbortSignal | undefined,
  mayHaveRun: boolean,
  start: () => T | Promise<T>,
  discard?: (result: T) => unknown,
): Promise<T> {
  if (signal === undefined) return Promise.resolve(start())
  return new Promise((resolve, reject) => {
    refuseIfAborted(signal)
    const stop = listen(signal, () => reject(aborted(signal, mayHaveRun)))
    const run = async (): Promise<void> => {
      try {
        const result = await start()
        if (signal.aborted) await discard?.(result)
        else resolve(result)
      } finally {
        stop()
      }
    }
    run().catch(reject)
  })
}

/** @throws StackError `ERR_CONN_ABORTED`, for a call that has changed nothing so far */
export function refuseIfAborted(signal: AbortSignal | undefined): void {
  if (signal === undefined) return
  requireArgument(
    typeof signal?.addEventListener === 'function',
    '"signal" is no AbortSignal',
    'pass controller.signal',
  )
  if (signal.aborted) throw aborted(signal, false)
}

/** @returns a function that stops listening */
function listen(signal: AbortSignal, onAbort: () => void): () => void {
  const waiters = waiting.get(signal) ?? new Waiters()
  if (waiters.size === 0) {
    waiting.set(signal, waiters)
    signal.addEventListener('abort', waiters, { once: true })
  }
  waiters.add(onAbort)
  return () => {
    waiters.delete(onAbort)
    if (waiters.size === 0) signal.removeEventListener('abort', waiters)
  }
}

export const aborted = ({ reason }: AbortSignal, mayHaveRun: boolean): StackError =>
  new StackError('ERR_CONN_ABORTED', 'the caller cancelled the call', {
    cause: reason,
    mayHaveRun,
    hint: mayHaveRun
      ? 'it may have been done, or may still be: read what it changes to find out'
      : 'nothing was changed',
  })

/** Ends the retries of a call that {@link abortable} has rejected. No loop takes a plain `Error` for temporary. */
export function stopIfAborted({ signal }: WithSignal<object>): void {
  if (signal?.aborted) throw new Error('the caller no longer waits for this call')
}

/** The options that let an RPC call follow a request's signal. */
export const signalOptions = ({ signal }: WithSignal<object>): { signal: AbortSignal } | undefined =>
  signal && { signal }
