/** Tests that repeat one guarantee with many seeds. `scripts/test --nightly` runs all of them, any other run the first quarter. */
const IS_NIGHTLY = process.env['PUTNEXT_NIGHTLY'] === '1'

/** @param count - number of repetitions in a nightly run @returns that of this run */
export const repeats = (count: number): number => (IS_NIGHTLY ? count : Math.ceil(count / 4))

/** @param count - number of seeds in a nightly run @returns the seeds of this run */
export const seedsOf = (count: number, first = 1): number[] =>
  Array.from({ length: repeats(count) }, (_, at) => first + at)

/** Further cases of a guarantee that other cases show on every run. @returns them in a nightly run, else none */
export const nightly = <const T>(...cases: T[]): T[] => (IS_NIGHTLY ? cases : [])
