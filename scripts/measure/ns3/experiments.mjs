// The five experiments of scripts/measure/compare-ns3, the figures that it compares, and its verdict on each.

/**
 * @typedef {{ meanMs: number | null, p50Ms: number | null, p99Ms: number | null, maxMs: number | null }} Times
 *
 * @typedef {object} Outcome the results of one run, in the form that play.cc prints
 * @property {number} bitsPerSecond of the TCP flows together
 * @property {number | null} jainIndex
 * @property {Times | null} completion
 * @property {Times | null} probeDelay one way
 * @property {Times | null} queueDelay at the bottleneck, like the next two
 * @property {number} packets
 * @property {number} drops
 *
 * @typedef {object} Experiment
 * @property {string} name of its lab file too
 * @property {number} gapUs time between the flows' starts in the first run; 0 if the seed decides the starts
 * @property {Readonly<Record<string, (outcome: Outcome) => number | null | undefined>>} figures by their titles
 * @property {Experiment['figures']} [withLinuxGrowth] figures that Putnext gives in another run, with linux-growth.mjs
 * @property {Readonly<Record<string, string>>} [forLinux] variables of the lab file in the run with kernel hosts
 */

/** Largest relative difference at which two figures agree. */
export const TOLERANCE = 0.15
/** The delay of the link in fq-codel.yaml, in ms. It would hide a difference in the probes' waiting times. */
const PROPAGATION_MS = 20

/** @type {Experiment['figures']} */
const SUM = { 'sum, Mbit/s': ({ bitsPerSecond }) => bitsPerSecond / 1e6 }
/** @type {Experiment['figures']} */
const QUEUE = { 'mean queueing delay, ms': ({ queueDelay }) => queueDelay?.meanMs }
const dropsOf = (/** @type {Outcome} */ { drops, packets }) => (100 * drops) / (drops + packets)
const DROPS = { 'drops, %': dropsOf }
/** @type {Experiment['figures']} */
const MEDIAN = { 'median completion, ms': ({ completion }) => completion?.p50Ms }

/** @type {readonly Experiment[]} */
export const EXPERIMENTS = [
  {
    name: 'dumbbell',
    gapUs: 100_000,
    figures: { ...SUM, "Jain's index": ({ jainIndex }) => jainIndex, ...QUEUE, ...DROPS },
  },
  {
    name: 'step',
    gapUs: 100_000,
    figures: { ...SUM, ...QUEUE, 'p99 queueing delay, ms': ({ queueDelay }) => queueDelay?.p99Ms, ...DROPS },
  },
  {
    name: 'incast',
    gapUs: 100,
    figures: { ...MEDIAN, 'last completion, ms': ({ completion }) => completion?.maxMs, ...DROPS },
  },
  {
    name: 'short-flows',
    gapUs: 0,
    figures: { ...MEDIAN, 'p99 completion, ms': ({ completion }) => completion?.p99Ms, ...QUEUE, ...DROPS },
  },
  {
    name: 'fq-codel',
    gapUs: 100_000,
    figures: {
      ...SUM,
      ...QUEUE,
      ...DROPS,
      "probes' mean wait, ms": ({ probeDelay }) => (probeDelay?.meanMs ?? Number.NaN) - PROPAGATION_MS,
    },
    withLinuxGrowth: { "drops with Linux's growth, %": dropsOf },
    // Frames of 1,500 bytes, as in the simulators. A frame of 1,514 uses up a whole quantum, and changes the turns.
    forLinux: { mtu: '1486' },
  },
]

/**
 * @param {number} putnext @param {number} ns3 @param {number | null} linux null if it was not measured
 * @returns {'as ns-3' | 'ask Linux' | 'as Linux' | 'between' | 'differs'}
 */
export function verdictOf(putnext, ns3, linux) {
  const isNear = (/** @type {number} */ other) => Math.abs(putnext - other) <= TOLERANCE * other
  if (isNear(ns3)) return 'as ns-3'
  if (linux === null) return 'ask Linux'
  if (isNear(linux)) return 'as Linux'
  return (putnext - ns3) * (putnext - linux) < 0 ? 'between' : 'differs'
}

/** Figures that are known to exceed Linux's. docs/benchmarks.md gives the reason. */
const KNOWN = ['dumbbell: drops, %', 'step: drops, %', 'fq-codel: drops, %']
/** Largest ratio to Linux's figure that this reason covers. */
const KNOWN_RATIO_MAX = 2

/** @param {string} experiment @param {string} figure @param {number} ratio of Putnext's figure to Linux's */
export const isKnown = (experiment, figure, ratio) =>
  KNOWN.includes(`${experiment}: ${figure}`) && ratio > 1 && ratio <= KNOWN_RATIO_MAX
