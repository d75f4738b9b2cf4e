/** The kinds of faults that a seed can draw, as events of a lab, and what a campaign must know of the network to choose. */
import type { Random } from '../../stack/base/prng.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { impairOf } from '../file/impairments.ts'
import { ShortestPaths } from '../file/routes/paths.ts'
import { hasCable } from '../topology/stacked-links.ts'
import type { LabAction, LabEvent, LabLink, Topology } from '../topology/topology.ts'

const MINUTES_PER_DAY = 1_440
/**
 * Maximum rate error of one clock. Leases tolerate a 1% difference between clocks, so each may be off by half of that.
 */
const CLOCK_ERROR = 0.005

export type Fault = Pick<LabEvent, 'action' | 'targets' | 'options'>

export const chance = (random: Random, probability: number): boolean => random.unit() < probability
export const pick = <T>(random: Random, from: readonly T[]): T => from[random.below(from.length)]!
const percent = (random: Random, most: number): string => `${1 + random.below(most)}%`
/** Draws a log-uniform value, so that small and large values are equally likely. */
export function logUniform(random: Random, least: number, most: number): number {
  let [value, root] = [least, most / least]
  // One square root for each bit of the exponent: Node's versions round those alike, and powers differently.
  for (let bits = random.unit(); bits > 0; bits = (2 * bits) % 1) {
    root = Math.sqrt(root)
    if (bits >= 0.5) value *= root
  }
  return Math.round(value)
}

function randomImpairment(random: Random): LabEvent['options'] {
  const maybe = (text: string): string | null => (chance(random, 0.5) ? text : null)
  const options = {
    delay: maybe(`${chance(random, 0.1) ? 1_000 + random.below(4_000) : 1 + random.below(100)}ms`),
    loss: maybe(percent(random, 30)),
    duplicate: maybe(percent(random, 50)),
    reorder: maybe(percent(random, 50)),
    corrupt: chance(random, 0.2) ? percent(random, 3) : null,
  }
  const chosen = Object.entries(options).filter((pair): pair is [string, string] => pair[1] !== null)
  return chosen.length === 0 ? { loss: '10%' } : Object.fromEntries(chosen)
}

function randomDiskFault(random: Random): LabEvent['options'] {
  const kind = random.below(3)
  if (kind === 0) return { error: percent(random, 10) }
  return kind === 1 ? { stall: `${logUniform(random, 1, 1_000)}ms` } : { full: 'yes' }
}

function randomClockFault(random: Random): LabEvent['options'] {
  const speed = 1 + (random.unit() * 2 - 1) * CLOCK_ERROR
  return { speed: speed.toFixed(4), wall: `${random.below(2 * MINUTES_PER_DAY + 1) - MINUTES_PER_DAY}min` }
}

/** Fault generators by kind. Each picks a part of the lab and what happens to it. */
export const FAULT_KINDS: Readonly<Record<string, (random: Random, topology: Topology) => Fault>> = {
  impair: (random, { links }) => onRandomTarget('impair', random, links, randomImpairment(random)),
  cut: (random, { links }) => onRandomTarget('cut', random, links, {}),
  'cut one way': (random, { links }) => {
    const link = pick(random, links)
    return { action: 'cut', targets: [link.name], options: { from: pick(random, link.ends).node } }
  },
  partition: (random, { nodes }) => {
    const names = nodes.map(({ name }) => name)
    const apart = names.filter(() => chance(random, 0.5))
    const isParted = apart.length > 0 && apart.length < names.length
    return { action: 'partition', targets: [isParted ? apart.join(',') : pick(random, names)], options: {} }
  },
  kill: (random, { nodes }) => onRandomTarget('kill', random, nodes, {}),
  'power-off': (random, { nodes }) => onRandomTarget('power-off', random, nodes, {}),
  pause: (random, { nodes }) => onRandomTarget('pause', random, nodes, {}),
  clock: (random, { nodes }) => onRandomTarget('clock', random, nodes, randomClockFault(random)),
  disk: (random, { nodes }) => onRandomTarget('disk', random, nodes, randomDiskFault(random)),
}

const onRandomTarget = (
  action: LabAction,
  random: Random,
  of: readonly { readonly name: string }[],
  options: LabEvent['options'],
): Fault => ({ action, targets: [pick(random, of).name], options })

/** Returns a fault in the words that `lab.happen` accepts. */
export const formatFault = ({ action, targets, options }: Fault): string =>
  [action, ...targets, ...Object.entries(options).map(pair => pair.join('='))].join(' ')

// The faults below have no end: the world settles in the state that they leave.

/** Whether packets take the paths with the fewest links, and only a fixed delay holds them up. */
export function isPlainNetwork({ nodes, links, routing, routes, events = [] }: Topology): boolean {
  const onlyDelays = (link: LabLink): boolean =>
    link.ends.every(({ node }) => Object.keys(impairOf(link, node) ?? {}).every(key => key === 'delay'))
  return (
    routing === undefined &&
    routes === undefined &&
    nodes.every(({ kind }) => kind !== 'switch') &&
    links.every(link => hasCable(link) && link.cost === undefined && onlyDelays(link)) &&
    events.every(({ action }) => action !== 'impair')
  )
}

/** The longer of the delays of a link's directions, in µs. */
export const longestDelayUs = (link: LabLink): number =>
  Math.max(...link.ends.map(({ node }) => parseImpairOptions(impairOf(link, node)).out.delay))

/** By node index: the number of links on the path from a node, in a plain network. */
export const hopsFrom = (topology: Topology, node: string): Float64Array =>
  new ShortestPaths(topology, node).costs

/**
 * Draws a new delay for a link, which may be longer or shorter than its present one. Its other impairments stay.
 * Limits break at the extremes, so half of the draws are `mostMs`.
 * @param mostMs - longest one-way delay
 */
export function permanentDelay(random: Random, { name, ends }: LabLink, mostMs: number): Fault {
  const delay = `${chance(random, 0.5) ? mostMs : logUniform(random, 1, mostMs)}ms`
  const from = chance(random, 0.2) && { from: pick(random, ends).node }
  return { action: 'impair', targets: [name], options: { delay, keep: 'yes', ...from } }
}

/**
 * Draws the loss of one link, in both directions or in one.
 * @param spare - links of which the system can do without any one. A lab's default routes do not avoid a lost link.
 */
export function permanentCut(random: Random, spare: readonly LabLink[]): Fault {
  const { name, ends } = pick(random, spare)
  return {
    action: 'cut',
    targets: [name],
    options: chance(random, 0.3) ? { from: pick(random, ends).node } : {},
  }
}

/**
 * Draws a step of a node's wall clock, forwards or back, and its correction. To leave the clock wrong, play only the
 * step.
 * @param mostMs - largest step; at least a second
 */
export function clockStep(random: Random, node: string, mostMs: number): { step: Fault; correction: Fault } {
  const wall = `${pick(random, ['', '-'])}${logUniform(random, 1, Math.floor(mostMs / 1_000))}s`
  const correction: Fault = { action: 'clock', targets: [node], options: {} }
  return { step: { ...correction, options: { wall } }, correction }
}
