/** Waiting in tests for what another part of the process does when it has its turn. */

/** Limit for what hangs, far above what a busy machine needs. Below that of a test, so that it can say what is missing. */
export const HANG_MS = 120_000

/** Polls until `condition` holds; throws after {@link HANG_MS} by default. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  what = 'the condition',
  limitMs = HANG_MS,
): Promise<void> {
  for (const end = performance.now() + limitMs; !(await condition()); ) {
    if (performance.now() > end) throw new Error(`${what} did not come true in ${limitMs} ms`)
    await new Promise(resolve => setTimeout(resolve, 2))
  }
}
