// The eight fallacies: ask a distant shop for many prices, and believe none of the first three.
// Check it with: putnext course check fallacies

/** The link has room for this many questions at a time. */
export const AT_ONCE_MAX = 20
/** A shop that has not answered one question after this many tries counts as down. */
export const TRIES_MAX = 10

/**
 * Returns the prices of `items`, in their order. Rejects if the shop is down.
 *
 * `await ask(item)` sends one question and returns the price. It takes 400 ms. If the question or its answer is lost,
 * it rejects after a second. Asking twice does no harm. Time is virtual here, so do not use `setTimeout`.
 */
export async function pricesOf(items, ask) {
  // The hole begins.
  const askPatiently = async item => {
    for (let tries = 1; ; tries++)
      try {
        return await ask(item)
      } catch (error) {
        if (tries === TRIES_MAX) throw error
      }
  }
  const prices = []
  let next = 0
  const work = async () => {
    while (next < items.length) {
      const index = next++
      prices[index] = await askPatiently(items[index])
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE_MAX }, work))
  return prices
  // The hole ends.
}
