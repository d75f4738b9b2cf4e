/** Finds out which faults a failure needs. */

/**
 * Removes ever smaller groups of items until the rest is minimal: it still fails, and passes if any one item is
 * removed.
 * @param isBad - whether the run still fails with these items, which keep their order
 * @param shouldStop - checked before each attempt; if true, the result so far is returned
 */
export async function shrink<T>(
  all: readonly T[],
  isBad: (some: readonly T[]) => Promise<boolean>,
  shouldStop: () => boolean = () => false,
): Promise<readonly T[]> {
  let left = all
  for (let size = Math.ceil(left.length / 2); size >= 1;) {
    let isSmaller = false
    for (let at = 0; at < left.length && !shouldStop();) {
      const rest = [...left.slice(0, at), ...left.slice(at + size)]
      if (await isBad(rest)) {
        left = rest
        isSmaller = true
      } else at += size
    }
    if (shouldStop()) break
    // Removing one fault may make another unnecessary, so retry single faults until none can be removed.
    if (size > 1) size = Math.ceil(size / 2)
    else if (!isSmaller) break
  }
  return left
}
