/**
 * The fairness index of Jain, Chiu and Hawe (1984): 1 if all rates are equal, and 1/n if one flow has everything.
 * @returns null if all are 0
 */
export function jainIndex(rates: readonly number[]): number | null {
  const sum = rates.reduce((all, rate) => all + rate, 0)
  const squares = rates.reduce((all, rate) => all + rate * rate, 0)
  return squares === 0 ? null : Math.min(1, (sum * sum) / (rates.length * squares))
}
