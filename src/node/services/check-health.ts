/** Calls the `health()` of a service. A user's may throw, or return anything. @returns the problem, or null */
export function checkHealth(health: () => unknown): string | null {
  try {
    const problem = health() ?? null
    return problem === null || typeof problem === 'string'
      ? problem
      : 'health() must return a sentence or null, at once'
  } catch (error) {
    return `health() threw: ${error instanceof Error ? error.message : error}`
  }
}
