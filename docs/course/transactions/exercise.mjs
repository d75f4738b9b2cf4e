// Transactions: move money between two banks, each with a store of its own.
// Check it with: putnext course check transactions
import { transactTogether } from 'putnext/commit'

export const KEY = 'balance'

/** Returns the number in a stored value. */
export const numberOf = bytes => Number(Buffer.from(bytes).toString())

/**
 * Moves `amount` from the balance in the store `payer` to that in the store `payee`, and returns true.
 * If the payer has too little, it changes nothing and returns false.
 * Other transfers run at the same time, and any machine may lose its power at any moment.
 *
 *   await transactTogether([a, b], async (inA, inB) => …)   commits both transactions by two-phase commit, and returns
 *                                                           your result. It calls again if a value that you read has changed
 *   await inA.get(key)                                      returns the bytes of a value
 *   inA.put(key, text)                                      changes it, at the commit
 */
export async function transfer(payer, payee, amount) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
