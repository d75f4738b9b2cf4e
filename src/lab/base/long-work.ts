/** Synchronous work for each node of a large lab. It can be interrupted, and reports how far it has come. */

/** Longest time without any output, in ms. */
const PROGRESS_MS = 2_000

export interface LongWork {
  readonly say?: ((text: string) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

/** Yields, so that an interrupt is noticed. @throws the signal's reason */
export async function yieldToLoop(signal: AbortSignal | undefined): Promise<void> {
  await new Promise(resolve => setImmediate(resolve))
  signal?.throwIfAborted()
}

/**
 * Calls `act` for each item in turn.
 * @param label - the words after "3 of 10"
 * @param now - returns the time in ms
 * @throws the signal's reason
 */
export async function stepThrough<T>(
  items: readonly T[],
  label: string,
  { say, signal }: LongWork,
  act: (item: T) => void,
  now: () => number = () => performance.now(),
): Promise<void> {
  let reportedAt = now()
  for (const [done, item] of items.entries()) {
    await yieldToLoop(signal)
    if (now() - reportedAt >= PROGRESS_MS) {
      reportedAt = now()
      say?.(`${done} of ${items.length} ${label}`)
    }
    act(item)
  }
}
