/** Reports what a command is waiting for, but only if the wait takes seconds. */

const TIMEOUT_MS = 1_500

/**
 * @param step - the awaited step, such as `n1 to answer`
 * @param work - the promise to wait for
 */
export async function reportIfSlow<T>(
  report: ((text: string) => void) | undefined,
  step: string,
  work: Promise<T>,
): Promise<T> {
  const timer = setTimeout(() => report?.(`waiting for ${step}`), TIMEOUT_MS)
  try {
    return await work
  } finally {
    clearTimeout(timer)
  }
}
