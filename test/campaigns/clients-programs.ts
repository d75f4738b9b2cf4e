/** The programs of the clients' campaign. They use the public API, and note all that they are told. */

import type { Survivor } from '../../src/distributed/campaign/recovery.ts'
import { commitAmong, transactTogether } from '../../src/distributed/store/commit/index.ts'
import { connectStore, type StoreClient, type Transaction } from '../../src/distributed/store/index.ts'
import { type Lease, Leases } from '../../src/distributed/store/lease/index.ts'
import type { Node } from '../../src/entry/node.ts'
import { LongLivedWatch } from '../../src/features/store/lab/campaign/survivors.ts'
import { chance, pick } from '../../src/lab/sim/fault-kinds.ts'
import { delay } from '../../src/stack/base/delay.ts'
import { StackError } from '../../src/stack/base/errors.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import type { ToldCalls, ToldOutcome, ToldWatch, ToldWrite } from './clients-judge.ts'
import { BANK, type ClientSite, latin1 } from './clients-site.ts'

const PREFIX = 'guest/'
/** Each key as a program spells it, and its bytes. The last three are not UTF-8. */
const KEYS = new Map([
  ['guest/Ann', 'guest/Ann'],
  ['guest/Zoë', 'guest/Zo\xc3\xab'],
  ['guest/ZoÃ«', 'guest/Zo\xc3\x83\xc2\xab'],
  ['guest/日😀', 'guest/\xe6\x97\xa5\xf0\x9f\x98\x80'],
  ['guest/Zo\udceb', 'guest/Zo\xeb'],
  ['guest/\udcff\udcff', 'guest/\xff\xff'],
  ['guest/\udced\udca0\udc80', 'guest/\xed\xa0\x80'],
])
/** Longest pause between two calls of one kind, in ms. */
const THINK_MS = 2_000
/** Time that a holder works after each of its writes, in ms. */
export const WORK_MS = 200

/** The moments at which a fault can be aimed: a commit is sent, or a holder has made its first write. */
export type Moment = 'commit' | 'holding'

/** An error of a program's own function. */
class OwnError extends Error {}

/** The record of all programs of a run. */
export class CallRecord implements ToldCalls {
  readonly writes: ToldCalls['writes'] = []
  readonly reads: ToldCalls['reads'] = []
  readonly watches: ToldCalls['watches'] = []
  readonly problems: string[] = []
  readonly holders: { readonly by: string; readonly lease: Lease }[] = []
  /** Latest revision that a program was given. */
  revision = 1n
  values = 0
  onMoment: (moment: Moment, by: string) => void = () => {}
}

/** A lease lasts several round trips of the farthest program. */
export const ttlMsIn = ({ layout }: ClientSite): number =>
  1_500 + 4 * (layout.roundTripMs['ben']! + 2 * layout.memberRoundTripMs)

export class ClientProgram {
  readonly name: string
  private readonly site: ClientSite
  private readonly record: CallRecord
  private readonly random: Random
  private readonly node: Node
  /** Otherwise the bank only follows two-phase commits, and has no link to the members before it is in doubt. */
  private readonly variesCommits: boolean
  private store!: StoreClient
  private bank!: StoreClient
  private loops: Promise<void>[] = []
  private readonly standing: Survivor[] = []
  private lease: Promise<Lease> | null = null
  private isStopped = false

  constructor(name: string, site: ClientSite, record: CallRecord, random: Random) {
    this.name = name
    this.site = site
    this.record = record
    this.random = random
    this.node = site.lab.node(name)
    this.variesCommits = chance(random, 0.4)
  }

  async connect(): Promise<void> {
    const { site, random, node } = this
    const { roundTripMs, memberRoundTripMs } = site.layout
    const address = site.address(pick(random, site.members))
    const others = chance(random, 0.5) ? site.members.map(name => site.address(name)) : []
    // A short time-out ends calls during an outage, and a long one lets them outlast it.
    const timeoutMs =
      pick(random, [1_000, 20_000]) + 12 * (roundTripMs[this.name]! + roundTripMs[BANK]! + memberRoundTripMs)
    ;[this.store, this.bank] = await Promise.all([
      connectStore(node, { address, others, timeoutMs }),
      connectStore(node, { address: site.address(BANK), timeoutMs }),
    ])
  }

  begin(): void {
    const { random } = this
    const useKeys = (): Promise<void> => pick(random, [this.put, this.update, this.get, this.list]).call(this)
    this.loops = [useKeys, () => this.hold(), () => this.commit()].map(act => this.repeat(act))
    if (chance(random, 0.3)) void this.repeat(() => this.watch())
  }

  /** Begins a watch and takes a lease, which the program keeps through all faults. */
  stand(): void {
    const { name, store } = this
    const take = (): void => {
      this.lease = new Leases(store, this.node.runtime).acquire(`scanner of ${name}`, {
        ttlMs: 2 * ttlMsIn(this.site),
      })
      this.lease.catch(() => {})
    }
    take()
    let hasEnded = false
    const use = async (): Promise<void> => {
      hasEnded = true
      const lease = await this.lease!
      await lease.store.put(`scanned/${name}`, '').finally(() => {
        hasEnded = lease.signal.aborted
      })
    }
    this.standing.push(
      new LongLivedWatch(`the watch of ${name}`, Promise.resolve(store), `watched/${name}`),
      {
        name: `the lease of ${name}`,
        use,
        // Only a lease that was never granted, or whose signal has aborted, may be replaced.
        replacement: { isAskedBy: () => hasEnded, make: take },
      },
    )
  }

  /** Begins no more calls. @returns what must work again, through the same clients */
  stop(): Survivor[] {
    const { name } = this
    this.isStopped = true
    const ended = Promise.all(this.loops)
    return [
      { name: `a call in progress of ${name}`, use: () => ended },
      { name: `a write of ${name}`, use: () => this.put() },
      { name: `a read of ${name}`, use: () => this.list() },
      { name: `hold() of ${name}`, use: () => this.hold() },
      { name: `a commit of ${name}`, use: () => this.commit() },
      ...this.standing,
    ]
  }

  release(): void {
    this.lease?.then(lease => lease.abandon()).catch(() => {})
  }

  private async repeat(act: () => Promise<void>): Promise<void> {
    while (!this.isStopped) {
      await this.sleep(this.random.below(THINK_MS))
      if (this.isStopped) return
      await act().catch(error => {
        if (!(error instanceof StackError || error instanceof OwnError)) this.report(`got ${error.stack}`)
      })
    }
  }

  /** Uses the node's timers, which stand still while it is paused. */
  private sleep(ms: number): Promise<void> {
    return delay(this.node.runtime, ms)
  }

  private report(problem: string): void {
    this.record.problems.push(`${this.name} ${problem}`)
  }

  /** Makes a call that writes a new value, and notes its outcome. @param act - may return the revision */
  private async write(
    write: Pick<ToldWrite, 'kind' | 'key' | 'number'>,
    act: (value: string) => Promise<unknown>,
    value = this.newValue(),
  ): Promise<void> {
    const { record } = this
    try {
      const result = await act(value)
      const revision = typeof result === 'bigint' ? result : undefined
      record.writes.push({ ...write, value, outcome: 'done', ...(revision !== undefined && { revision }) })
      if (revision !== undefined && revision > record.revision) record.revision = revision
    } catch (error) {
      record.writes.push({ ...write, value, outcome: outcomeOf(error) })
      throw error
    }
  }

  private newValue(): string {
    return `${this.name} ${++this.record.values} at ${Math.round(this.site.world.nowMs)} ms`
  }

  private drawKey(): { given: string | Uint8Array; key: string } {
    const [text, key] = pick(this.random, [...KEYS])
    return { given: chance(this.random, 0.5) ? text : Buffer.from(key, 'latin1'), key }
  }

  /** @returns the bytes of a key in a result */
  private returned({ key, keyBytes }: { key: string; keyBytes: Uint8Array }): string {
    const bytes = latin1(keyBytes)
    if (KEYS.get(key) !== bytes)
      this.report(`got a key that no program wrote: ${JSON.stringify([key, bytes])}`)
    return bytes
  }

  put(): Promise<void> {
    const { given, key } = this.drawKey()
    return this.write({ kind: 'single', key }, value => this.store.put(given, value))
  }

  private update(): Promise<void> {
    const { given, key } = this.drawKey()
    return this.write({ kind: 'single', key }, value =>
      this.store.transact(async txn => {
        await txn.get(given)
        txn.put(given, value)
      }),
    )
  }

  private async get(): Promise<void> {
    const { given, key } = this.drawKey()
    const since = this.record.revision
    const one = await this.store.get(given)
    const found = new Map(one === null ? [] : [[this.returned(one), latin1(one.value)]])
    this.record.reads.push({ by: this.name, keys: [key], found, since })
  }

  private async list(): Promise<void> {
    const since = this.record.revision
    const { values } = await this.store.list(PREFIX)
    const found = new Map(values.map(one => [this.returned(one), latin1(one.value)]))
    this.record.reads.push({ by: this.name, keys: [...KEYS.values()], found, since })
  }

  private async watch(): Promise<void> {
    const since = this.record.revision
    const watch: ToldWatch = { by: this.name, keys: [...KEYS.values()], since, changes: [] }
    this.record.watches.push(watch)
    for await (const { revision, changes } of this.store.watch(PREFIX, since))
      for (const { now } of changes)
        watch.changes.push({ revision, key: this.returned(now), value: latin1(now.value) })
  }

  /** Writes one value to both stores. A restore sets only one of them back, so each restore begins a new key. */
  private async commit(): Promise<void> {
    const { random, site } = this
    const restores = site.lost.length
    const key = `pair/${restores}`
    const [first, second] =
      this.variesCommits && chance(random, 0.5) ? [this.bank, this.store] : [this.store, this.bank]
    const isAmong = this.variesCommits && chance(random, 0.4)
    const steps = async (txns: Transaction[], value: string): Promise<void> => {
      const found = new Set<string>()
      if (!isAmong) for (const txn of txns) found.add(latin1((await txn.get(key)) ?? new Uint8Array()))
      if (found.size > 1) throw new OwnError([...found].join('" and "'))
      for (const txn of txns) txn.put(key, value)
      this.record.onMoment('commit', this.name)
    }
    await this.write({ kind: 'joint', key }, async value => {
      if (!isAmong) return transactTogether([first, second], (...txns) => steps(txns, value))
      const [one, other] = [first.begin(), second.begin()]
      await steps([one, other], value)
      await commitAmong('e3pc', [first, one], [second, other])
    }).catch(error => {
      if (error instanceof OwnError && restores === site.lost.length)
        this.report(`got the error of reads that never were true together: "${error.message}"`)
      throw error
    })
  }

  private async hold(): Promise<void> {
    const { random, record } = this
    const savepoint = chance(random, 0.6)
    const ttlMs = ttlMsIn(this.site)
    const written: Pick<ToldWrite, 'key' | 'value'>[] = []
    let ending: { readonly error: unknown } | 'returned' | null = null
    const work = async (lease: Lease): Promise<void> => {
      this.noteHolder(lease)
      try {
        await this.work(lease, written)
        ending = 'returned'
      } catch (error) {
        ending = { error }
        throw error
      }
    }
    const failure = await new Leases(this.store, this.node.runtime)
      .hold('printer', work, { ttlMs, savepoint, waitMs: 2 * ttlMs })
      .then(
        () => null,
        error => ({ error }),
      )
    const own = ending as { readonly error: unknown } | 'returned' | null
    if (own === 'returned' ? !savepoint && failure !== null : own !== null && own.error !== failure?.error)
      this.report(`did not get its function's result from hold(), but ${failure?.error}`)
    const outcome = failure === null ? 'done' : own === 'returned' ? outcomeOf(failure.error) : 'not done'
    if (savepoint) for (const write of written) record.writes.push({ kind: 'savepoint', ...write, outcome })
    if (failure !== null) throw failure.error
  }

  /** Writes two new keys under a lease. @param written - gets each write that is done */
  private async work(lease: Lease, written: Pick<ToldWrite, 'key' | 'value'>[]): Promise<void> {
    const { random } = this
    for (const step of [1, 2]) {
      const value = this.newValue()
      const key = `printed/${value}`
      await this.write(
        { kind: 'single', key, number: lease.number },
        () => lease.store.put(key, value),
        value,
      )
      written.push({ key, value })
      if (step === 1) this.record.onMoment('holding', this.name)
      if (this.isStopped) return
      if (chance(random, 0.05)) throw new OwnError('out of paper')
      await this.sleep(WORK_MS)
    }
  }

  private noteHolder(lease: Lease): void {
    for (const { by, lease: former } of this.record.holders) {
      // The signal of a paused program aborts only when it continues.
      const { isPaused } = this.site.world.machine(by)
      if (isPaused ? former.remainingMs > 0 : !former.signal.aborted)
        this.report(`got the lease while ${by} held it, at ${this.site.world.nowMs} ms`)
      if (former.number >= lease.number) this.report(`got the number ${lease.number} after ${former.number}`)
    }
    this.record.holders.push({ by: this.name, lease })
  }
}

const outcomeOf = (error: unknown): ToldOutcome =>
  (error as { mayHaveRun?: boolean }).mayHaveRun === true ? 'unknown' : 'not done'
