// Remote procedure calls: make a server run each call at most once, however often it arrives.
// Check it with: putnext course check rpc

/**
 * Returns the server's handler of calls. The handler returns a promise of the answer.
 *
 * A call is `{ client, number, amount }`. Each client numbers its calls 1, 2, 3, and may have several under way.
 * If it gets no answer in time, it sends the call again with the same number.
 *
 * `await pay(amount)` takes money from an account and returns the balance. It takes some time. It rejects if the
 * account has too little, and that is an answer too.
 */
export function atMostOnce(pay) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
