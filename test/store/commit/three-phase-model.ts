/**
 * All that can happen to the sites of a three-phase commit. Links are as the protocol wants them: a site notices at once, and for certain, whom it does not
 * reach any more, but only when all that those had sent has arrived or is lost.
 */

import type { Model, Move } from '../../../src/distributed/campaign/explore.ts'
import * as threePhase from '../../../src/distributed/lecture/commit/three-phase.ts'
import {
  allSites,
  type Envelope,
  has,
  type SiteSet,
  type SiteStep,
  setOf,
  sitesOf,
} from '../../../src/distributed/store/commit/sites.ts'
import { nameOf, problemOf, setName } from './commit-problems.ts'

export interface ThreePhaseWorld {
  readonly sites: readonly threePhase.ThreePhaseSite[]
  readonly alive: SiteSet
  /** One of two sides of a partition; all if there is none. */
  readonly side: SiteSet
  readonly flying: readonly Envelope<threePhase.ThreePhaseMessage>[]
  readonly crashes: number
  readonly restarts: number
  readonly partitions: number
}

export interface Faults {
  readonly crashes?: number
  readonly restarts?: number
  readonly partitions?: number
}

/** @param votes - of each site */
export function threePhaseModel(
  votes: readonly boolean[],
  { crashes = 0, restarts = 0, partitions = 0 }: Faults,
): Model<ThreePhaseWorld> {
  const count = votes.length
  const all = allSites(count)
  const sites = votes.map((votesYes, self) => threePhase.startSite(self, count, votesYes))
  const idle = { sites, alive: all, side: all, flying: [], crashes, restarts, partitions }
  const initial = after(idle, 0, threePhase.begin(sites[0]!))
  return {
    initial,
    keyOf: ({ sites, alive, side, flying, crashes, restarts, partitions }) => {
      const states = sites.map(
        ({ kept, wasDead, reached, coordinator, task }) =>
          `${kept}${wasDead} ${reached} ${coordinator} ${task?.wants} ${task?.answered} ${task?.isPrepared}`,
      )
      const messages = flying.map(({ from, to, message }) => `${from}${to}${message}`).sort()
      return [...states, alive, side, crashes, restarts, partitions, ...messages].join()
    },
    moves,
    problemOf: (now, before) => problemOf(({ kept }) => kept, now.sites, before.sites),
  }
}

function after(
  world: ThreePhaseWorld,
  at: number,
  { site, sendAfterSync }: SiteStep<threePhase.ThreePhaseSite, threePhase.ThreePhaseMessage>,
): ThreePhaseWorld {
  // What goes to a dead site, or over a cut link, is gone.
  const sent = sendAfterSync.filter(({ to }) => has(reachOf(world, at), to))
  return { ...world, sites: world.sites.with(at, site), flying: [...world.flying, ...sent] }
}

const reachOf = ({ alive, side, sites }: ThreePhaseWorld, at: number): SiteSet =>
  alive & (has(side, at) ? side : allSites(sites.length) & ~side)

function* moves(world: ThreePhaseWorld): Generator<Move<ThreePhaseWorld>> {
  const { sites, alive, side, flying } = world
  for (const [at, envelope] of flying.entries()) {
    const { from, to, message } = envelope
    const rest = { ...world, flying: flying.toSpliced(at, 1) }
    yield [
      () => `${nameOf(to)} hears from ${nameOf(from)}: ${message}`,
      after(rest, to, threePhase.receive(sites[to]!, envelope)),
    ]
    if (!has(reachOf(world, to), from))
      yield [() => `lost: ${message} from ${nameOf(from)} to ${nameOf(to)}`, rest]
  }
  for (const at of sitesOf(alive)) {
    const reached = reachOf(world, at)
    const site = sites[at]!
    const isComing = flying.some(({ from, to }) => to === at && !has(reached, from))
    // A site that was dead is not counted on any more, but may ask.
    const counted = (reached & ~deadOnce(world) & ~setOf(at)) | setOf(at)
    const seen = site.wasDead ? reached : counted
    if (
      !isComing &&
      (seen !== site.reached || (site.wasDead && !threePhase.isDecided(site) && !isAsking(world, at)))
    )
      yield [
        () => `${nameOf(at)} notices that it reaches ${setName(seen)}`,
        after(world, at, threePhase.updateReachable(site, seen)),
      ]
    if (world.crashes > 0) {
      const there = { ...world, alive: alive & ~setOf(at), crashes: world.crashes - 1 }
      yield [() => `${nameOf(at)} dies`, { ...there, flying: flying.filter(({ to }) => to !== at) }]
    }
  }
  if (world.restarts > 0)
    for (const at of sitesOf(allSites(sites.length) & ~alive)) {
      const there = { ...world, alive: alive | setOf(at), restarts: world.restarts - 1 }
      yield [() => `${nameOf(at)} starts again`, after(there, at, threePhase.restart(sites[at]!))]
    }
  if (world.partitions > 0 && side === allSites(sites.length))
    for (let one = 1; one < allSites(sites.length); one += 2) {
      const isCut = ({ from, to }: Envelope<unknown>): boolean => has(one, from) !== has(one, to)
      const next = {
        ...{ ...world, side: one, partitions: world.partitions - 1 },
        flying: flying.filter(envelope => !isCut(envelope)),
      }
      yield [() => `a partition: ${setName(one)} and ${setName(allSites(sites.length) & ~one)}`, next]
    }
}

const deadOnce = ({ sites }: ThreePhaseWorld): SiteSet =>
  setOf(...sites.filter(({ wasDead }) => wasDead).map(({ self }) => self))

const isAsking = ({ flying, sites }: ThreePhaseWorld, at: number): boolean =>
  flying.some(({ from, to, message }) => (from === at && message === 'what happened?') || to === at) ||
  !sites.some(threePhase.isDecided)

/** Somebody who never died waits, and nothing will ever end that but another fault. */
export function isStuck(world: ThreePhaseWorld): boolean {
  const quiet = moves({ ...world, crashes: 0, restarts: 0, partitions: 0 }).next().done === true
  return (
    quiet &&
    world.sites.some(site => has(world.alive, site.self) && !site.wasDead && !threePhase.isDecided(site))
  )
}
