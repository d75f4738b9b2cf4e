/** Parsing of JSON from users and peers. */

/** Maximum nesting depth. `JSON.stringify` and option validation recurse, and would overflow the stack. */
export const JSON_DEPTH_MAX = 256

/** The text is JSON, but deeper than {@link JSON_DEPTH_MAX}. */
export class JsonTooDeep extends SyntaxError {
  constructor() {
    super(`nested too deeply: at most ${JSON_DEPTH_MAX} levels`)
  }
}

function isDeeper(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false
  const inner: unknown[] = Array.isArray(value) ? value : Object.values(value)
  return levels === 0 || inner.some(one => isDeeper(one, levels - 1))
}

/** `JSON.parse` with a bound on the depth. @throws SyntaxError */
export function parseJson(text: string): unknown {
  const value: unknown = JSON.parse(text)
  if (isDeeper(value, JSON_DEPTH_MAX)) throw new JsonTooDeep()
  return value
}

/**
 * Reads the value of a `key=value` word: JSON if possible, otherwise text. A number that would not come back as it was
 * written, such as 1.10, stays text.
 * @throws JsonTooDeep
 */
export function readWord(text: string): unknown {
  try {
    const value = parseJson(text)
    return typeof value === 'number' && String(value) !== text ? text : value
  } catch (error) {
    if (error instanceof JsonTooDeep) throw error
    return text
  }
}

/** Describes why {@link parseJson} rejected a text. The result completes the sentence "... is". */
export const jsonProblem = (error: unknown): string =>
  error instanceof JsonTooDeep ? error.message : 'not JSON'
