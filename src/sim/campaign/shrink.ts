/** Finds out which faults a failure needs. */

/**
 * Takes away ever smaller parts, until it fails with what is left and without any one of it no more.
 * @param isBad - whether it still fails with these, which are in their order
 * @param isOver - asked before each attempt: gives what there is so far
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
