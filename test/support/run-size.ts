/**
 * How much of its seeds and sizes a test takes. `scripts/test` says which run this is; vitest alone runs as `--all` does.
 * Every case runs in CI. A release check only repeats it, makes it larger, plants more mistakes, or boots a machine.
 */
import { parseSeeds } from '../../src/lab/sim/seeds.ts'
import { RUN_SEED } from './seed.ts'

const IS_RELEASE = process.env['PUTNEXT_TEST_SIZE'] === 'release'

const range = (first: number, length: number): number[] => Array.from({ length }, (_, at) => first + at)

/** @param count - number of repetitions in a release check @returns that of this run */
export const repeats = (count: number): number => (IS_RELEASE ? count : Math.ceil(count / 4))

/** @returns the size for this run: of a lab, a model or a transfer */
export const sized = (usual: number, atRelease: number): number => (IS_RELEASE ? atRelease : usual)

/**
 * `PUTNEXT_CAMPAIGN_SEEDS=1-300` replaces the seeds.
 * @param count - number of fixed seeds in a release check, which adds a tenth of new ones
 * @returns the seeds of this run, from 1 on
 */
export function seedsOf(count: number): number[] {
  const chosen = process.env['PUTNEXT_CAMPAIGN_SEEDS']
  if (chosen) return [...parseSeeds(chosen, 'PUTNEXT_CAMPAIGN_SEEDS=')]
  const fixed = range(1, repeats(count))
  return IS_RELEASE ? [...fixed, ...range(count + RUN_SEED, Math.ceil(count / 10))] : fixed
}

/** The reason to skip a whole boot in QEMU, or a repetition at a larger size; '' in a release check. */
export const releaseOnly = (): string => (IS_RELEASE ? '' : 'only with --release')
