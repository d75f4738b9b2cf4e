/** The words that commands print for the health of a backend or of a service's instance. */

const WORDS: Readonly<Record<string, string>> = { well: 'healthy', ill: 'unhealthy' }

/** Translates a state for display. JSON output and the API keep the released values `well` and `ill`. */
export const healthText = (state: string): string => WORDS[state] ?? state
