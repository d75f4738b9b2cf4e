/** Lets Node's own code run with one of its functions replaced, for the length of a call. */

/**
 * @param replacement - makes the function that stands in, from the one that is there
 * @returns the result of `work`
 */
export function whileReplaced<F, T>(
  object: object,
  key: string,
  replacement: (original: F) => F,
  work: () => T,
): T {
  const owner = object as Record<string, F>
  const original = owner[key]!
  const substitute = replacement(original)
  owner[key] = substitute
  try {
    return work()
  } finally {
    // The program may have replaced it too meanwhile.
    if (owner[key] === substitute) owner[key] = original
  }
}
