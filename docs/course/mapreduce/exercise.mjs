// MapReduce: find the mean temperature of each city, and send little over the network.
// Check it with: putnext course check mapreduce

/** Workers load this file by themselves. */
export const url = import.meta.url

/*
 * Write three functions. Keys and values are texts; `values` can be read once, with `for (const value of values)`.
 *
 *   map(line, emit)              gets each line, as "Oslo,-3", and calls emit(key, value)
 *   combine(key, values, emit)   gets the values of a key from one map task, and emits fewer in their place.
 *                                It may run once, several times, or not at all
 *   reduce(key, values, emit)    gets all values of a key, and emits the city with its mean
 */
// The hole begins.
export function map(line, emit) {
  throw new Error('the hole is not filled yet')
}

export function combine(city, values, emit) {
  throw new Error('the hole is not filled yet')
}

export function reduce(city, values, emit) {
  throw new Error('the hole is not filled yet')
}
// The hole ends.
