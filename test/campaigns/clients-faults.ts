/** The faults of the clients' campaign. After each one a majority is up, but one member may stay dead. */

import { StoreClient } from '../../src/distributed/store/index.ts'
import type { StoreServer } from '../../src/distributed/store/server/server.ts'
import { store } from '../../src/features/store/service/store/declaration.ts'
import { chance, logUniform, pick } from '../../src/lab/sim/fault-kinds.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { type CallRecord, type Moment, ttlMsIn, WORK_MS } from './clients-programs.ts'
import { BANK, type ClientSite, DOOMED, PROGRAMS, SPARE } from './clients-site.ts'

/** Longest wait for the moment at which a fault is aimed, in ms. */
const MOMENT_MS = 4_000
const OUTAGE_MS = [100, 4_000] as const

export class ClientFaults {
  /** One line for each fault so far. */
  readonly log: string[] = []
  private readonly site: ClientSite
  private readonly record: CallRecord
  private readonly random: Random

  constructor(site: ClientSite, record: CallRecord, random: Random) {
    this.site = site
    this.record = record
    this.random = random
  }

  async next(): Promise<void> {
    const { site, random } = this
    const faults = [
      this.outage,
      this.outage,
      this.killLeader,
      this.killLeader,
      this.stopHolder,
      this.touchLease,
    ]
    // After two replacements, a program that was cut off might know no living member.
    if (!site.members.includes(SPARE)) faults.push(this.replace, this.replace)
    if (site.lost.length === 0) faults.push(this.restore)
    const isDoomedDue = site.layout.hasDoomed && site.isUp(DOOMED) && chance(random, 0.6)
    await (isDoomedDue && !site.members.includes(SPARE) ? this.replaceTwice : pick(random, faults)).call(this)
    await site.world.run(random.below(1_000))
  }

  note(text: string): void {
    this.log.push(`${Math.round(this.site.world.nowMs)} ms: ${text}`)
  }

  /** Lets time pass until a program reaches a moment. @returns that program; any, if none does in time */
  private async reach(wanted: Moment): Promise<string> {
    const { world } = this.site
    const reached = new Promise<string>(resolve => {
      this.record.onMoment = (moment, by) => moment === wanted && resolve(by)
    })
    return world.until(Promise.race([reached, world.delay(MOMENT_MS).then(() => PROGRAMS[0])]))
  }

  private async interrupt(how: 'kill' | 'pause' | 'cut off', name: string, ms: number): Promise<void> {
    const { site } = this
    const { lab, world } = site
    if (!site.isUp(name)) return
    this.note(`${how} ${name} for ${ms} ms`)
    if (how === 'kill') await site.kill(name)
    else await lab.happen(`${how === 'pause' ? 'pause' : 'partition'} ${name}`)
    await world.run(ms)
    if (how === 'kill') await site.revive(name)
    else await lab.happen(how === 'pause' ? `continue ${name}` : 'heal')
  }

  private async outage(): Promise<void> {
    const { site, random } = this
    if (chance(random, 0.5)) await this.reachCommit()
    const name = pick(random, [site.leader, site.leader, pick(random, site.members), BANK])
    const how = pick(random, ['kill', 'pause', 'cut off'] as const)
    await this.interrupt(how, name, logUniform(random, ...OUTAGE_MS))
  }

  /** Lets time pass until a commit is somewhere between its program and its last store. */
  private async reachCommit(): Promise<void> {
    const { roundTripMs } = this.site.layout
    const by = await this.reach('commit')
    await this.site.world.run(roundTripMs[by]! / 2 + this.random.below(10 + 2 * roundTripMs[BANK]!))
  }

  /** Lets time pass until the bank has voted yes, and its vote is still on the way. */
  private async reachDoubt(): Promise<void> {
    const { lab, world, layout } = this.site
    const server = lab.node(BANK).services.find(store)!.running.server as StoreServer
    const endMs = world.nowMs + MOMENT_MS
    while (server.own().joint.prepared.length === 0 && world.nowMs < endMs)
      await world.run(layout.roundTripMs[BANK]! / 3)
  }

  /** The leader stays dead, so the programs and the bank have to find another member. */
  private async killLeader(): Promise<void> {
    const { site } = this
    for (const name of site.members) await site.revive(name)
    await (chance(this.random, 0.5) ? this.reachCommit() : this.reachDoubt())
    this.note(`kill the leader ${site.leader}`)
    await site.kill(site.leader)
    // A restart ends the bank's connections, and leaves it only the addresses on its disk.
    if (chance(this.random, 0.3)) await this.interrupt('kill', BANK, OUTAGE_MS[0])
  }

  private async stopHolder(): Promise<void> {
    const { site, random } = this
    const by = await this.reach('holding')
    await site.world.run(random.below(2 * (WORK_MS + site.layout.roundTripMs[by]!)))
    const ms = Math.round(ttlMsIn(site) * (0.5 + random.unit()))
    await this.interrupt(pick(random, ['pause', 'cut off'] as const), by, ms)
  }

  /** Removes or overwrites keys in the queue of the lease, as a program does that clears or edits a store. */
  private async touchLease(): Promise<void> {
    const { site, random } = this
    await this.reach('holding')
    const [overwrites, limit] = [chance(random, 0.4), BigInt(random.below(2))]
    this.note(`${overwrites ? 'overwrite' : 'remove'} ${limit === 0n ? 'all keys' : 'a key'} of the lease`)
    await site.ask('the keys of a lease cannot be changed', null, async api => {
      const client = new StoreClient(api)
      for (const { key } of (await client.list('lease/', { limit })).values) {
        if (overwrites) await client.put(key, 'edited').then(() => site.world.delay(WORK_MS))
        await client.remove(key)
      }
    })
  }

  /** Replaces a member. An unrelated store may get its address, before or after its removal. */
  private async replace(): Promise<void> {
    const { site, random } = this
    const dead = site.members.find(name => !site.isUp(name))
    const name = dead ?? pick(random, [site.leader, ...site.members])
    const when = pick(random, ['before', 'after', 'after', 'never'] as const)
    const takeOver = async (): Promise<void> => {
      this.note(`another store takes the address of ${name}`)
      await site.takeOver(name, chance(random, 0.3))
    }
    if (when === 'before') await takeOver()
    this.note(`replace ${name} by ${SPARE}`)
    await site.add(SPARE)
    await site.remove(name)
    if (when === 'after') await takeOver()
  }

  /** The first replacement dies during its join. The operator may remove it, before or after the second one joins. */
  private async replaceTwice(): Promise<void> {
    const { site, random } = this
    const removal = pick(random, ['before', 'after', 'never', 'never'] as const)
    this.note(`${DOOMED} dies while it joins; its removal: ${removal}`)
    await site.addDying(DOOMED)
    if (removal === 'before') await site.remove(DOOMED)
    await this.replace()
    if (removal === 'after') await site.remove(DOOMED)
  }

  private async restore(): Promise<void> {
    const { site, random } = this
    // Fencing numbers grow across a restore only if the clocks are correct.
    for (const { name } of site.lab.topology.nodes) site.world.machine(name).wallErrorMs = 0
    this.note('save a backup')
    const backup = await site.save()
    await site.world.run(random.below(1_000))
    // For the programs the store dies here, amid their calls. It lives on until its history has been read.
    this.note('lose the store')
    site.lab.setPartition([[...PROGRAMS]])
    await site.world.run(site.layout.roundTripMs['ben']!)
    await site.settle()
    site.lost.push(await site.history(null))
    await site.destroy()
    site.lab.setPartition(null)
    await site.restore(backup)
    this.note('the backup is loaded')
  }
}
