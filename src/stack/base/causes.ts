/** Finds out why something failed, although callers have wrapped the error in their own words. */

/** Whether the error, or one of its causes, passes the test. */
export function hasCause(error: unknown, test: (cause: Error) => boolean): boolean {
  const seen = new Set<Error>()
  for (let one = error; one instanceof Error && !seen.has(one); one = one.cause) {
    if (test(one)) return true
    seen.add(one)
  }
  return false
}
