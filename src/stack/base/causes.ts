/** Finds out why something failed, although callers have wrapped the error in their own words. */

/** Returns true if `test` accepts the error, or any error in its chain of `cause`s. */
export function hasCause(error: unknown, test: (cause: Error) => boolean): boolean {
  const seen = new Set<Error>()
  for (let one = error; one instanceof Error && !seen.has(one); one = one.cause) {
    if (test(one)) return true
    seen.add(one)
  }
  return false
}
