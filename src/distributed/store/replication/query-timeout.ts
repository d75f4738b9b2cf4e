/** How long one member waits for another's answer to a question. */

/** In ms; and in election timeouts, if that is longer: with TLS, a new connection takes four round trips. */
const QUERY_MS = 3_000
const QUERY_TIMEOUTS = 2

export const queryTimeoutMs = (electionMs: number): number => Math.max(QUERY_MS, QUERY_TIMEOUTS * electionMs)
