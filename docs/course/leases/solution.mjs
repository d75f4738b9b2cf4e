// Leases and lock breaking: a lock for a printer that a dead holder cannot keep, and a former holder cannot use.
// Check it with: putnext course check leases

/** A lease ends this long after its holder last asked for it. */
export const TERM_MS = 10_000

/**
 * Returns the keeper of one lock. `nowMs` is the time on the keeper's own clock.
 *
 * `acquire(client, nowMs)` returns the number of the client's lease, or 0 while another client has one.
 * The holder renews its lease by asking again in time, and keeps its number. Each new lease has a larger number.
 *
 * `admits(number, nowMs)` returns true if the lease with this number may print now.
 */
export function makeKeeper() {
  // The hole begins.
  let lease = { client: null, number: 0, endMs: 0 }
  return {
    acquire(client, nowMs) {
      if (nowMs >= lease.endMs) lease = { client, number: lease.number + 1 }
      if (lease.client !== client) return 0
      lease.endMs = nowMs + TERM_MS
      return lease.number
    },
    admits: (number, nowMs) => number === lease.number && nowMs < lease.endMs,
  }
  // The hole ends.
}
