/** Waits that end with a signal. None leaves a listener behind. */

/** @returns the result of the work, which goes on in any case. @throws the reason of a signal that is aborted first */
export async function unlessAborted<T>(
  work: T | PromiseLike<T>,
  ...signals: readonly (AbortSignal | undefined)[]
): Promise<T> {
  let onAbort = (): void => {}
  const aborted = new Promise<never>((_, reject) => {
    onAbort = () => reject(signals.find(signal => signal?.aborted)?.reason)
  })
  for (const signal of signals)
    if (signal?.aborted) onAbort()
    else signal?.addEventListener('abort', onAbort)
  try {
    return await Promise.race([aborted, work])
  } finally {
    for (const signal of signals) signal?.removeEventListener('abort', onAbort)
  }
}

/** @returns once any of the signals is aborted */
export async function anyAborted(...signals: readonly AbortSignal[]): Promise<void> {
  const done = new AbortController()
  await new Promise<void>(resolve => {
    for (const signal of signals) {
      if (signal.aborted) resolve()
      signal.addEventListener('abort', () => resolve(), { signal: done.signal })
    }
  })
  done.abort()
}
