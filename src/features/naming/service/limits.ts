/** How long an instance stays registered after its program has died, in ms. */
export const TTL_MS = 10_000
export const TTL_MS_MIN = 100
export const TTL_MS_MAX = 3_600_000

const LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/
/** Maximum length of a service name. One less than a DNS label, because `web` also appears as `_web`. */
export const SERVICE_LETTERS_MAX = 62

export const isLabel = (text: unknown): text is string => typeof text === 'string' && LABEL.test(text)

/** Returns true if a service can be registered under this name. */
export const isServiceName = (text: string): boolean => isLabel(text) && text.length <= SERVICE_LETTERS_MAX
