/** Moves the estimate of a median, in whole µs, one step towards a sample. */
export const towardsMedian = (estimate: number, sample: number, most: number): number =>
  Math.max(1, Math.min(most, estimate + (sample > estimate ? 1 : -1) * (1 + (estimate >> 4))))
