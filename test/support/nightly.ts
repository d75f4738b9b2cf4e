/** Tests that repeat one guarantee with many seeds. `scripts/test --nightly` runs all of them, any other run the first quarter. */
const IS_NIGHTLY = process.env['PUTNEXT_NIGHTLY'] === '1'

/** @param nightly - number of repetitions in a nightly run @returns that of this run */
export const repeats = (nightly: number): number => (IS_NIGHTLY ? nightly : Math.ceil(nightly / 4))

/** @param nightly - number of seeds in a nightly run @returns the seeds of this run */
export const seedsOf = (nightly: number, first = 1): number[] =>
  Array.from({ length: repeats(nightly) }, (_, at) => first + at)
