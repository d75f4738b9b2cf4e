/**
 * Number of parts of `each` that hold `total`: the quotient, rounded up. Both are integers below 2^30. With `Math.ceil`,
 * V8 throws its code away at the first division that leaves a remainder.
 */
export const ceilDiv = (total: number, each: number): number => ((total + each - 1) / each) | 0
