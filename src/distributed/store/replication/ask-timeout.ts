/** How long one member waits for another's answer to a question. */

/** In ms; and in election timeouts, if that is longer: with TLS, a new connection takes four round trips. */
const ASK_MS = 3_000
const ASK_TIMEOUTS = 2

export const askTimeoutMs = (electionMs: number): number => Math.max(ASK_MS, ASK_TIMEOUTS * electionMs)
