/**
 * How much of its seeds and sizes a test takes. `scripts/test` says which run this is; vitest alone runs as `--all` does.
 * Every case runs in CI. A release check only repeats it, makes it larger, plants more mistakes, or boots a machine.
 */
const SIZE = process.env['PUTNEXT_TEST_SIZE'] ?? 'all'
const IS_RELEASE = SIZE === 'release'

/** In CI, plain `scripts/test` takes the seeds of `--all`, so that its files need not run again. */
const HAS_FEW_SEEDS = SIZE === 'short' && process.env['PUTNEXT_TEST_ONCE'] !== '1'

/** Number of seeds of a campaign in plain `scripts/test`. */
const FEW_SEEDS = 2

/** First of the seeds that no earlier release check had. `scripts/test --release` draws and prints it. */
const NEW_SEED = Number(process.env['PUTNEXT_TEST_NEW_SEED'] ?? Number.NaN)

const range = (first: number, length: number): number[] => Array.from({ length }, (_, at) => first + at)

/** @param count - number of repetitions in a release check @returns that of this run */
export const repeats = (count: number): number => (IS_RELEASE ? count : Math.ceil(count / 4))

/** @returns the size for this run: of a lab, a model or a transfer */
export const sized = (usual: number, atRelease: number): number => (IS_RELEASE ? atRelease : usual)

/**
 * @param count - number of fixed seeds in a release check, which adds a tenth of new ones
 * @param few - most seeds in plain `scripts/test`
 * @returns the seeds of this run, from 1 on
 */
export function seedsOf(count: number, few = FEW_SEEDS): number[] {
  const fixed = range(1, HAS_FEW_SEEDS ? Math.min(few, repeats(count)) : repeats(count))
  return IS_RELEASE && NEW_SEED > 0 ? [...fixed, ...range(NEW_SEED, Math.ceil(count / 10))] : fixed
}

/** The reason to skip a whole boot in QEMU, or a repetition at a larger size; '' in a release check. */
export const releaseOnly = (): string => (IS_RELEASE ? '' : 'only with --release')
