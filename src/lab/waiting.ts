/** A command that waits for seconds says what it waits for; a quick one says nothing. */

const PATIENCE_MS = 1_500

/**
 * @param what - as `n1 to answer`
 * @param work - what takes the time
 */
export async function reportIfSlow<T>(
  say: ((text: string) => void) | undefined,
  what: string,
  work: Promise<T>,
): Promise<T> {
  const timer = setTimeout(() => say?.(`waiting for ${what}`), PATIENCE_MS)
  try {
    return await work
  } finally {
    clearTimeout(timer)
  }
}
