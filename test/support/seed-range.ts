/** Lets a developer choose the seeds of a campaign. */

/**
 * @param variable - an environment variable, whose value is like `1-300`
 * @returns those seeds; null if it is not set
 */
export function seedRange(variable: string): number[] | null {
  const text = process.env[variable]
  if (text === undefined) return null
  const [, first, last] = /^(\d+)-(\d+)$/.exec(text) ?? []
  if (!(Number(first) <= Number(last))) throw new Error(`${variable} is a range like 1-300, not "${text}"`)
  return Array.from({ length: Number(last) - Number(first) + 1 }, (_, at) => Number(first) + at)
}
