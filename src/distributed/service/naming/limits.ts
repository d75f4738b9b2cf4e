/** How long an instance stays registered after its program has died, in ms. */
export const TTL_MS = 10_000
export const TTL_MS_MIN = 100
export const TTL_MS_MAX = 3_600_000
