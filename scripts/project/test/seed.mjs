// The seed of a run of tests, from the variable PUTNEXT_TEST_SEED.

export const DEFAULT_SEED = 1

const SEED_MAX = 1_000_000_000

/** @param {string | undefined} text @returns {number | string} the seed, or what is wrong */
export function readSeed(text) {
  if (!text) return DEFAULT_SEED
  const isValid = /^[1-9]\d*$/.test(text) && Number(text) <= SEED_MAX
  return isValid
    ? Number(text)
    : `PUTNEXT_TEST_SEED must be a whole number from 1 to ${SEED_MAX}, not "${text}"`
}
