/** Waiting in tests for what another part of the process does when it has its turn. */

/**
 * Length of every real deadline or lease that must not expire, in ms. It is far above what a busy machine needs, and
 * below the limit of a test, so that the test can report what it waited for.
 */
export const HANG_MS = 120_000
/** The same in seconds, for command lines. */
export const HANG_S = HANG_MS / 1_000
/** The same for `ControlClient.reach`, which accepts at most a minute. */
export const REACH_MS = Math.min(HANG_MS, 60_000)

/** Shortest and longest pause after a quick poll, in ms. */
const [PAUSE_MIN_MS, PAUSE_MAX_MS] = [2, 20]
/** Longest pause after a slow poll, such as one that starts a command, in ms. */
const SLOW_PAUSE_MAX_MS = 1_000

/** The pauses grow with the time that has passed, so that a long wait leaves the processor to what is waited for. */
function pauseMs(waitedMs: number, pollMs: number): number {
  const afterQuick = Math.min(Math.max(waitedMs / 10, PAUSE_MIN_MS), PAUSE_MAX_MS)
  return Math.max(afterQuick, Math.min(waitedMs / 2, 3 * pollMs, SLOW_PAUSE_MAX_MS))
}

/** Polls until `condition` holds; throws after {@link HANG_MS} by default. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  what = 'the condition',
  limitMs = HANG_MS,
): Promise<void> {
  const began = performance.now()
  for (let polledAt = began; !(await condition()); polledAt = performance.now()) {
    const now = performance.now()
    if (now - began > limitMs) throw new Error(`${what} did not come true in ${limitMs} ms`)
    await new Promise(resolve => setTimeout(resolve, pauseMs(now - began, now - polledAt)))
  }
}
