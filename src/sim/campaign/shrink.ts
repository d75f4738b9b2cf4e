/** Finds out which faults a failure needs. */

/**
 * Removes ever smaller parts until the rest is minimal: it still fails, but not without any one of its items.
 * @param isBad - whether the run still fails with these items, which keep their order
 * @param isOver - checked before each attempt; if true, the result so far is returned
 */
export async function shrink<T>(
  all: readonly T[],
  isBad: (some: readonly T[]) => Promise<boolean>,
  isOver: () => boolean = () => false,
): Promise<readonly T[]> {
  let left = all
  for (let size = Math.ceil(left.length / 2); size >= 1; ) {
    let isSmaller = false
    for (let at = 0; at < left.length && !isOver(); ) {
      const rest = [...left.slice(0, at), ...left.slice(at + size)]
      if (await isBad(rest)) {
        left = rest
        isSmaller = true
      } else at += size
    }
    if (isOver()) break
    // A fault may have been needed only because of another one, so single faults are retried until all are needed.
    if (size > 1) size = Math.ceil(size / 2)
    else if (!isSmaller) break
  }
  return left
}
