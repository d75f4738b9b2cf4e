// The ratios of one row of the summary, and their agreement with those of another run.

/**
 * @typedef {import('./marks.mjs').Bench} Bench
 * @typedef {import('./marks.mjs').Run} Run
 * @typedef {import('./summary.mjs').Row} Row
 * @typedef {{ value: number, interval: readonly [number, number] | null }} Estimate a median, with its 95 % interval
 * @typedef {'agree' | 'overlap' | 'differ' | 'too few rounds'} Agreement
 */

/** Rounds differ too much for more. @param {number} value */
export const twoDigits = value =>
  value.toLocaleString('en', { minimumSignificantDigits: 2, maximumSignificantDigits: 2 })

/** @param {readonly number[]} interval */
export const intervalText = interval => `(${interval.map(twoDigits).join('–')})`

/**
 * @param {Bench} bench @param {Run | undefined} run @param {Row} row @param {string} [rival] an arm
 * @returns {Estimate | null} Putnext's speed divided by the rival's, or without a rival Putnext's own figure
 */
export function estimateOf(bench, run, [, path], rival) {
  const [, scenario = '', arm = '', figure = ''] = path.split(' / ')
  const roundsOf = (/** @type {string} */ of) =>
    bench.roundsOf(run?.figures ?? [], scenario, of, figure) ?? []
  const [own, other] = [roundsOf(arm), roundsOf(rival ?? arm)]
  if (!other.some((value, round) => Number.isFinite(value) && Number.isFinite(own[round]))) return null
  if (rival === undefined) return { value: bench.median(own), interval: bench.intervalOf(own) }
  const isRate = bench.figureInfo(figure).better === 'more'
  const ratio = isRate ? bench.compareCommon(own, other) : bench.compareCommon(other, own)
  return { value: ratio.medianOfRatios, interval: ratio.interval ?? null }
}

/** Two runs agree only if each median lies in the other's interval. @param {Estimate} one @param {Estimate} other @returns {Agreement} */
export function agreementOf(one, other) {
  if (one.interval === null || other.interval === null) return 'too few rounds'
  const [[low, high], [otherLow, otherHigh]] = [one.interval, other.interval]
  if (low > otherHigh || otherLow > high) return 'differ'
  const isInside =
    low <= other.value && other.value <= high && otherLow <= one.value && one.value <= otherHigh
  return isInside ? 'agree' : 'overlap'
}

/** Two speeds are called level if the lower is at least this share of the higher. */
const LEVEL = 0.9

/**
 * An interval that includes 1 shows that two speeds are alike only if it is narrow.
 * @param {Estimate} ratio @returns {'faster' | 'level' | 'slower' | 'unclear'}
 */
export function orderOf({ interval }) {
  if (interval === null) return 'unclear'
  const [low, high] = interval
  if (low > 1) return 'faster'
  if (high < 1) return 'slower'
  return low >= LEVEL && high <= 1 / LEVEL ? 'level' : 'unclear'
}

/**
 * @param {Bench} bench @param {Row} row @param {Run | undefined} first @param {Run | undefined} second
 * @returns {{ cells: string[], agreement: Agreement }[]} a line for each ratio that both runs have
 */
export function compareRow(bench, row, first, second) {
  const [title, , unit, rivals] = row
  const against = Object.keys(rivals).length > 0 ? Object.keys(rivals) : [undefined]
  return against.flatMap(rival => {
    const [one, other] = [first, second].map(run => estimateOf(bench, run, row, rival))
    if (!one || !other) return []
    const texts = [one, other].map(
      ({ value, interval }) =>
        `${twoDigits(value)}${rival ? '×' : unit}${interval ? ` ${intervalText(interval)}` : ''}`,
    )
    const agreement = agreementOf(one, other)
    return [{ cells: [title, rivals[rival ?? ''] ?? '', ...texts, agreement], agreement }]
  })
}
