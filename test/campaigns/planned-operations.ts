/** The operator of the campaign of planned operations. Each operation is undone before the next one begins. */
import { isDeepStrictEqual } from 'node:util'
import type { ChangeAnswer } from '../../src/features/centre/service/config/part.ts'
import { moveService } from '../../src/features/cluster/service/moving/move.ts'
import { pick } from '../../src/lab/sim/fault-kinds.ts'
import { setDiskFault } from '../../src/lab/sim/lab-machines.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { judgeChange, type ServiceChange } from './planned-changes.ts'
import type { PlannedCounts } from './planned-counts.ts'
import type { PlannedJobs } from './planned-jobs.ts'
import { type PlannedRecord, toldBy } from './planned-judge.ts'
import { type PlannedOwners, SHARDS } from './planned-owners.ts'
import { type PlannedSite, WORKERS } from './planned-site.ts'

export const OPERATIONS = [
  'moveService',
  'movePieces',
  'cancel',
  'stopWorker',
  'fillDisk',
  'stopStore',
  'fillStore',
] as const

export interface Shop {
  readonly site: PlannedSite
  readonly record: PlannedRecord
  readonly owners: PlannedOwners
  readonly jobs: PlannedJobs
  readonly counts: PlannedCounts
}

export class PlannedOperator {
  private readonly shop: Shop
  private readonly random: Random

  constructor(shop: Shop, random: Random) {
    this.shop = shop
    this.random = random
  }

  private note(text: string): string {
    const { site, record } = this.shop
    record.log.push(`${Math.round(site.world.nowMs)} ms: ${text}`)
    return `${text} (step ${record.log.length})`
  }

  /** Lets the work go on for up to `ms`. */
  pause(ms: number): Promise<void> {
    return this.shop.site.world.run(this.random.below(ms))
  }

  async moveService(): Promise<void> {
    const { site, record, owners } = this.shop
    const others = WORKERS.filter(name => name !== owners.nodeOf('tickets'))
    const to = pick(this.random, others)
    const name = this.note(`move to ${to}`)
    await site.wait(
      `${name} never ends`,
      record.call(name, () => moveService(site.store, 'tickets', to)),
    )
    if (owners.nodeOf('tickets') === to) record.happened(name)
  }

  async movePieces(): Promise<void> {
    const { site, owners } = this.shop
    const member = pick(this.random, site.members)
    const name = this.note(`take the pieces from ${member.name}`)
    if (this.random.below(2) === 0) owners.work(member, 0)
    else await site.wait(`${name} never ends`, member.stopWork(SHARDS))
    const haveMoved = (): boolean => owners.pieceNodes.every(node => node !== null && node !== member.name)
    await site.until(`${name} leaves pieces behind`, haveMoved)
    await this.pause(2_000)
    owners.work(member, 1)
  }

  async cancel(): Promise<void> {
    const { site, jobs, counts } = this.shop
    await site.wait(`${this.note('cancel')} never ends`, Promise.all([jobs.cancel(), counts.cancel()]))
  }

  async stopWorker(): Promise<void> {
    const { site } = this.shop
    const node = pick(this.random, WORKERS)
    const name = this.note(`stop ${node}`)
    await site.world.stop(node)
    await this.pause(3_000)
    await site.centre.start(node)
    await site.until(`after ${name}, it does not serve`, () => site.centre.isSettled(node))
  }

  async fillDisk(): Promise<void> {
    const { site } = this.shop
    const node = pick(this.random, WORKERS)
    const name = this.note(`fill the disk of ${node}`)
    site.full.add(node)
    await site.until(
      `after ${name}, it counts as healthy`,
      () => site.centre.status(node)!.problems.length > 0,
    )
    await this.pause(4_000)
    site.full.delete(node)
  }

  async stopStore(): Promise<void> {
    const { site } = this.shop
    this.note('stop the store')
    await this.withoutStore(
      () => site.world.stop('store'),
      () => site.centre.start('store'),
    )
  }

  async fillStore(): Promise<void> {
    const machine = this.shop.site.world.machine('store')
    this.note("fill the store's disk")
    await this.withoutStore(
      () => setDiskFault(machine, { full: 'yes' }, this.random),
      () => setDiskFault(machine, {}, this.random),
    )
  }

  /** Leases outlast most of these outages. After the longest, TCP's next SYN comes too late for them. */
  private async withoutStore(begin: () => unknown, end: () => unknown): Promise<void> {
    const { site } = this.shop
    site.storeBackMs = Number.POSITIVE_INFINITY
    await begin()
    await this.pause(4_000)
    await end()
    site.storeBackMs = site.world.nowMs
    await site.world.run(1_000)
    await this.ask('config.history', {})
  }

  /** Repeats a command while it is refused as not done: after an outage, the centre may have to regain its lease. */
  private async ask<T>(command: string, request: object): Promise<T> {
    const { site } = this.shop
    for (let left = 60; ; left--)
      try {
        return await site.centre.command<T>(command, request)
      } catch (error) {
        const mayRepeat = toldBy(error) === 'not done' || command === 'config.history'
        if (left === 0 || !mayRepeat || !site.hadOutage(0)) throw error
        await site.world.run(1_000)
      }
  }

  /** Changes a service through the centre, and undoes that. */
  async change(node: string, [key, value]: ServiceChange): Promise<void> {
    const { site, record } = this.shop
    const { services } = site.world.node(node).config
    const setting = `${key}=${JSON.stringify(value)} on ${node}`
    await this.command(node, `set ${setting}`, 'config.set', { values: [[`services.${key}`, value]] })
    record.require(
      !isDeepStrictEqual(site.world.node(node).config.services, services),
      `${setting} is ignored`,
    )
    await this.pause(WORKERS.includes(node) ? 3_000 : 100)
    await this.command(node, `undo ${setting}`, 'config.undo', {})
    record.require(isDeepStrictEqual(site.world.node(node).config.services, services), `${setting} stays`)
  }

  private command(node: string, text: string, command: string, request: object): Promise<void> {
    const { site, record } = this.shop
    const { centre } = site
    const name = this.note(text)
    return judgeChange(record, site.world.node(node), name, async () => {
      const logged = centre.log.length
      const { effects } = await this.ask<ChangeAnswer>(command, { target: node, ...request })
      const isApplied = (): boolean =>
        centre.log.slice(logged).some(line => line.startsWith(`${node} centre.applied`)) &&
        centre.isSettled(node)
      await site.until(`${name} is not applied`, isApplied)
      return effects.flatMap(({ services = [] }) => services)
    })
  }
}
