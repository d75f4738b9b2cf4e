// Decides from pairs of runs, one of the last release and one of the checkout, if a figure has fallen.

/**
 * @typedef {import('./marks.mjs').Bench} Bench
 * @typedef {import('./marks.mjs').Run} Run
 * @typedef {{ readonly before: Run, readonly now: Run }} RunPair
 * @typedef {{ name: string, before: number, now: number, share: number, shares: number[] }} FigureChange
 *   A share is the checkout's speed as a part of the release's: below 1 is worse, for a time as for a rate.
 * @typedef {FigureChange & { verdict: 'holds' | 'fell' | 'unclear' }} FigureVerdict
 */

/** A figure has fallen if it keeps this share or less. */
const SHARE_MAX = 0.9
/** Pairs for every figure. If its median then comes near a fall, new pairs decide. */
const FIRST_PAIRS = 5
const SUSPECT_SHARE = 0.93
const DECIDING_PAIRS = 10
/** Deciding pairs that must be worse. Noise alone gives so many in one case of a hundred. */
const WORSE_PAIRS = 9

/**
 * Our own figures that have a limit or a ratio, by name. The cost of a module and the packet rate of a link have
 * neither, and are guarded too.
 * @param {Bench} bench @param {Run} run
 */
function guardedFigures(bench, { kind, figures, ratios, requirements }) {
  const ours = figures.filter(({ arm }) => arm !== 'ceiling')
  const guarded = ours.filter(
    ({ scenario, arm, figure }) =>
      ratios.some(one => one.scenario === scenario && one.arm === arm && one.figure === figure) ||
      requirements.some(({ name }) => name === `${scenario}: ${arm}, ${figure}`) ||
      arm === 'each module' ||
      (kind === 'link' && figure === 'packets/s'),
  )
  return new Map(
    guarded.map(one => [`${kind} ${one.scenario}: ${one.arm}, ${bench.figureName(one.figure)}`, one]),
  )
}

/** A checkout that starves has fallen. Beside a release that starves, it holds. @param {number} before @param {number} now @param {boolean} isRate */
function shareOf(before, now, isRate) {
  if (!(now > 0)) return 0
  if (!(before > 0)) return 1
  return isRate ? now / before : before / now
}

/**
 * Leaves out figures that the release lacks, and counts that reach 0: their own limits decide. A figure that only the
 * checkout lacks has fallen.
 * @param {Bench} bench @param {readonly RunPair[]} pairs @returns {FigureChange[]}
 */
function changesOf(bench, pairs) {
  const first = /** @type {RunPair} */ (pairs[0])
  const lost = [...guardedFigures(bench, first.before)].filter(
    ([, { scenario, arm, figure }]) => bench.roundsOf(first.now.figures, scenario, arm, figure) === undefined,
  )
  return [...guardedFigures(bench, first.now), ...lost].flatMap(([name, { scenario, arm, figure }]) => {
    const valuesOf = (/** @type {keyof RunPair} */ side, /** @type {number} */ absent) =>
      pairs.map(pair => bench.median(bench.roundsOf(pair[side].figures, scenario, arm, figure) ?? [absent]))
    const [before, now] = [valuesOf('before', 0), valuesOf('now', Number.NaN)]
    const { better } = bench.figureInfo(figure)
    const isRate = better === 'more'
    const isLeftOut = isRate
      ? before.every(value => value === 0)
      : [...before, ...now].some(value => value <= 0)
    if (better === null || isLeftOut) return []
    const shares = now.map((value, at) => shareOf(before[at] ?? 0, value, isRate))
    return [
      {
        name,
        before: bench.median(before),
        now: bench.median(now),
        share: bench.median(shares),
        shares,
      },
    ]
  })
}

/** True if the rest of the first pairs cannot move the median across the line. @param {FigureChange} change */
function hasMajority({ shares }) {
  const low = shares.filter(share => share <= SUSPECT_SHARE).length
  return Math.max(low, shares.length - low) > FIRST_PAIRS / 2
}

/** @param {FigureChange} change */
const cannotFall = ({ shares }) => shares.filter(share => share >= 1).length > DECIDING_PAIRS - WORSE_PAIRS

/**
 * The deciding pairs are new ones, because the first ones may have been chosen for their bad luck. Pairs that could not
 * change whether a figure fell are left out.
 * @param {Bench} bench
 * @param {() => Promise<RunPair>} takePair
 * @returns {Promise<FigureVerdict[]>}
 */
export async function judgeFigures(bench, takePair) {
  /** @param {number} most @param {(change: FigureChange) => boolean} isSettled */
  const measure = async (most, isSettled) => {
    const pairs = [await takePair(), await takePair()]
    while (pairs.length < most && !changesOf(bench, pairs).every(isSettled)) pairs.push(await takePair())
    return changesOf(bench, pairs)
  }
  const first = await measure(FIRST_PAIRS, hasMajority)
  const suspects = first.filter(({ share }) => share <= SUSPECT_SHARE)
  const isSuspect = (/** @type {FigureChange} */ { name }) => suspects.some(one => one.name === name)
  const deciding =
    suspects.length > 0 ? await measure(DECIDING_PAIRS, one => !isSuspect(one) || cannotFall(one)) : []
  return first.map(change => {
    if (!isSuspect(change)) return { ...change, verdict: 'holds' }
    const again = deciding.find(({ name }) => name === change.name)
    if (again === undefined) return { ...change, verdict: 'unclear' }
    const worse = again.shares.filter(share => share < 1).length
    return {
      ...again,
      verdict: again.share > SHARE_MAX ? 'holds' : worse >= WORSE_PAIRS ? 'fell' : 'unclear',
    }
  })
}

/**
 * @param {string} version of the release @param {readonly FigureVerdict[]} figures
 * @param {readonly string[]} unjudged scenarios without any verdict
 */
export function closingLine(version, figures, unjudged) {
  const namesOf = (/** @type {FigureVerdict['verdict']} */ wanted) =>
    figures.filter(({ verdict }) => verdict === wanted).map(({ name }) => `"${name}"`)
  const listed = (/** @type {readonly string[]} */ names) => names.join(', ') || 'none'
  const open = [...namesOf('unclear'), ...unjudged]
  return `figures compared with ${version}: ${figures.length}; fallen by a tenth: ${listed(namesOf('fell'))}; could not judge: ${listed(open)}`
}
