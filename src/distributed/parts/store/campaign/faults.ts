/**
 * Draws the faults of a run from its seed. Each fault is temporary, and is an event of a lab file. So a run can be
 * repeated without some faults, and a user can read, change and replay them.
 */

import type { LabAction, LabEvent, LabNode, Topology } from '../../../../lab/file/topology.ts'
import { Prng, type Random } from '../../../../stack/base/prng.ts'

const FAULTS_MIN = 6
const FAULTS_MAX = 24
const FAULT_MS_MIN = 10
const FAULT_MS_MAX = 5_000
const DAY_MIN = 1_440
/** Minimum members for a majority to remain when one is damaged. */
const MEMBERS_MIN = 3
/**
 * Maximum rate error of one clock. Leases tolerate a 1% difference between clocks, so each may be off by half of that.
 */
const CLOCK_ERROR = 0.005

type Fault = Pick<LabEvent, 'action' | 'targets' | 'options'>

const chance = (random: Random, probability: number): boolean => random.unit() < probability
const pick = <T>(random: Random, from: readonly T[]): T => from[random.below(from.length)]!
const percent = (random: Random, most: number): string => `${1 + random.below(most)}%`
/** Draws a log-uniform value, so that small and large values are equally likely. */
const logarithmic = (random: Random, least: number, most: number): number =>
  Math.round(least * (most / least) ** random.unit())

function drawImpairment(random: Random): LabEvent['options'] {
  const some = (text: string): string | null => (chance(random, 0.5) ? text : null)
  const options = {
    delay: some(`${chance(random, 0.1) ? 1_000 + random.below(4_000) : 1 + random.below(100)}ms`),
    loss: some(percent(random, 30)),
    duplicate: some(percent(random, 50)),
    reorder: some(percent(random, 50)),
    corrupt: chance(random, 0.2) ? percent(random, 3) : null,
  }
  const drawn = Object.entries(options).filter((pair): pair is [string, string] => pair[1] !== null)
  return drawn.length === 0 ? { loss: '10%' } : Object.fromEntries(drawn)
}

function drawDisk(random: Random): LabEvent['options'] {
  const kind = random.below(3)
  if (kind === 0) return { error: percent(random, 10) }
  return kind === 1 ? { stall: `${logarithmic(random, 1, 1_000)}ms` } : { full: 'yes' }
}

function drawClock(random: Random): LabEvent['options'] {
  const speed = 1 + (random.unit() * 2 - 1) * CLOCK_ERROR
  return { speed: speed.toFixed(4), wall: `${random.below(2 * DAY_MIN + 1) - DAY_MIN}min` }
}

/** Fault generators by kind. Each picks a part of the lab and what happens to it. */
const KINDS: Readonly<Record<string, (random: Random, topology: Topology) => Fault>> = {
  impair: (random, { links }) => onOne('impair', random, links, drawImpairment(random)),
  cut: (random, { links }) => onOne('cut', random, links, {}),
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
  kill: (random, { nodes }) => onOne('kill', random, nodes, {}),
  'power-off': (random, { nodes }) => onOne('power-off', random, nodes, {}),
  pause: (random, { nodes }) => onOne('pause', random, nodes, {}),
  clock: (random, { nodes }) => onOne('clock', random, nodes, drawClock(random)),
  disk: (random, { nodes }) => onOne('disk', random, nodes, drawDisk(random)),
  // Always damage the same member, so that the others remain a majority.
  rot: (_, topology) => ({ action: 'rot', targets: [membersOf(topology)[0]!.name], options: {} }),
}

const onOne = (
  action: LabAction,
  random: Random,
  of: readonly { readonly name: string }[],
  options: LabEvent['options'],
): Fault => ({ action, targets: [pick(random, of).name], options })

/** @returns faults in time order, all of which are over by `ms` */
export function drawFaults(topology: Topology, seed: number, ms: number): LabEvent[] {
  const random = new Prng(seed)
  // Use only some kinds per run: a bug that one kind masks shows up in another run.
  const possible = Object.keys(KINDS).filter(kind => isPossible(kind, topology))
  const kinds = possible.filter(() => chance(random, 0.5))
  if (kinds.length === 0) kinds.push(pick(random, possible))
  const faults = Array.from({ length: logarithmic(random, FAULTS_MIN, FAULTS_MAX) }, () => {
    const atMs = random.below(ms)
    const forMs = Math.min(ms - atMs, logarithmic(random, FAULT_MS_MIN, FAULT_MS_MAX))
    const fault = KINDS[pick(random, kinds)]!(random, topology)
    // A clock fault lasts until the end of the run.
    return { ...fault, atMs, forMs: fault.action === 'clock' ? ms - atMs : forMs }
  })
  return faults.sort((a, b) => a.atMs - b.atMs)
}

function isPossible(kind: string, topology: Topology): boolean {
  const { nodes, links } = topology
  if (kind === 'impair' || kind.startsWith('cut')) return links.length > 0
  if (kind === 'rot') return membersOf(topology).length >= MEMBERS_MIN
  return kind !== 'partition' || nodes.length > 1
}

/** The members of the one replicated store. */
const membersOf = ({ nodes }: Topology): LabNode[] =>
  nodes.filter(({ services: { store } }) => typeof store === 'object' && store['replicated'] === true)
