/**
 * The campaign of planned operations, in virtual time. Jobs, MapReduce, a movable service and pieces of work go on while
 * an operator moves, cancels, drains, stops, fills disks, and changes services through the centre.
 */
import { pick } from '../../src/lab/sim/fault-kinds.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { changesOf, OF_SUNDRY, OF_WORKERS } from './planned-changes.ts'
import { PlannedCounts } from './planned-counts.ts'
import { PlannedJobs } from './planned-jobs.ts'
import { judged, type PlannedRun } from './planned-judge.ts'
import { OPERATIONS, PlannedOperator, type Shop } from './planned-operations.ts'
import { PlannedOwners } from './planned-owners.ts'
import { settle } from './planned-settling.ts'
import { PlannedSite, SUNDRY, WORKERS } from './planned-site.ts'

export function runPlanned(seed: number): Promise<PlannedRun> {
  return judged(['sale', 'write', 'job'], async record => {
    const random = new Prng(seed)
    const fork = (): Prng => new Prng(random.below(2 ** 30))
    const site = new PlannedSite()
    const owners = new PlannedOwners(site, record)
    const jobs = new PlannedJobs(site, record, fork())
    const counts = new PlannedCounts(site, record, fork())
    const restore = site.imitate({
      runner: ({ name }) => jobs.runner(name),
      workplace: context => counts.workplace(context),
      tickets: owners.tickets,
    })
    try {
      await site.open(seed)
      await play({ site, record, owners, jobs, counts }, seed, random).catch(error =>
        record.problems.push(error.stack),
      )
      await site.end()
    } finally {
      restore()
    }
  })
}

async function play(shop: Shop, seed: number, random: Prng): Promise<void> {
  const { site, owners, jobs, counts } = shop
  const work = Promise.all([owners.run(new Prng(random.below(2 ** 30))), jobs.run(), counts.run()])
  await operate(shop, seed, random)
  site.isBusy = false
  await site.wait('a caller never gets its answer', work)
  await jobs.judge()
  await owners.judge()
  const isHealthy = (name: string): boolean => site.centre.status(name)!.problems.length === 0
  await site.until('a node stays unhealthy', () => site.centre.names.every(isHealthy))
  await site.until('a worker is not in the cluster', () =>
    site.members.every(({ view }) => `${view?.members.map(({ name }) => name).sort()}` === `${WORKERS}`),
  )
  await settle(shop, random)
  counts.judge()
  await owners.close()
}

async function operate(shop: Shop, seed: number, random: Prng): Promise<void> {
  const operator = new PlannedOperator(shop, random)
  const steps = [
    ...[...changesOf(OPERATIONS, seed, 2), pick(random, OPERATIONS)].map(name => () => operator[name]()),
    ...changesOf(OF_WORKERS, seed, 2).map(change => () => operator.change(pick(random, WORKERS), change)),
    ...changesOf(OF_SUNDRY, seed, 3).map(change => () => operator.change(SUNDRY, change)),
  ]
  await shop.site.until('the service does not start', () => shop.owners.nodeOf('tickets') !== null)
  while (steps.length > 0) {
    await operator.pause(2_000)
    await steps.splice(random.below(steps.length), 1)[0]!()
  }
}
