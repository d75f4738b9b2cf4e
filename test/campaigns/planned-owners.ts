/** A movable service and pieces of work whose programs are careless: they write on after they were told to stop. */
import type { Member, Piece } from '../../src/distributed/cluster/index.ts'
import type { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { rpcHandler } from '../../src/distributed/rpc/stub-types.ts'
import { xdrInt } from '../../src/distributed/rpc/xdr/index.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { callByName } from '../../src/features/cluster/service/moving/follow.ts'
import type { ServiceContext, ServiceModule } from '../../src/features/cluster/service/moving/service.ts'
import { Names } from '../../src/features/naming/service/names.ts'
import { anyAborted, delay } from '../../src/stack/base/delay.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import type { Runtime } from '../../src/stack/streams/runtime.ts'
import type { PlannedRecord } from './planned-judge.ts'
import type { PlannedSite } from './planned-site.ts'

export const SHARDS = 'shards'
const PIECES = ['a', 'b', 'c']
const PROGRAM = { program: 0x2000_0207, version: 1 }
const SELL = {
  ...{ ...PROGRAM, name: 'SELL', procedure: 1, isIdempotent: false },
  ...{ argument: xdrInt, result: xdrInt },
}
const WRITE_MS = 2_000
/** Pauses before the writes of an owner that was told to stop, in ms. */
const LATE_MS = [0, 5, 300, 1_500]

interface Owner {
  /** `tickets`, or the name of a piece. */
  readonly of: string
  readonly runtime: Runtime
  readonly number: bigint
  readonly signal: AbortSignal
  readonly store: StoreClient
}

export class PlannedOwners {
  readonly tickets: ServiceModule = { start: context => this.startTickets(context) }
  private readonly site: PlannedSite
  private readonly record: PlannedRecord
  private readonly latest = new Map<string, Owner>()
  private readonly known = new WeakSet<Member>()
  private readonly sold = new Set<number>()
  private writes = 0
  private calls = 0
  private names!: Names
  private office!: RpcClient

  constructor(site: PlannedSite, record: PlannedRecord) {
    this.site = site
    this.record = record
  }

  /** The node whose program owns the service or piece; null if none does. */
  nodeOf(name: string): string | null {
    const owner = this.latest.get(name)
    const node = this.site.world.nodes.find(({ runtime }) => runtime === owner?.runtime)
    return node === undefined || owner!.signal.aborted ? null : node.name
  }

  /** The nodes that own pieces, one for each piece. */
  get pieceNodes(): (string | null)[] {
    return PIECES.map(name => this.nodeOf(name))
  }

  /** @returns once the callers have ended */
  async run(random: Random): Promise<void> {
    const { site } = this
    this.names = new Names(site.store, site.desk.runtime)
    this.office = callByName(site.desk, this.names, 'tickets', { ...PROGRAM, atMostOnce: 'required' })
    await site.members[0]!.add(SHARDS, PIECES)
    const greet = (): void => {
      for (const member of site.members) if (!this.known.has(member)) this.work(member, 1)
    }
    await Promise.all([
      site.repeat(greet, () => 250),
      site.repeat(
        () => this.buy(),
        () => random.below(800),
      ),
    ])
  }

  /** Lets a member take pieces, as a program does that embeds its node. */
  work(member: Member, weight: number): void {
    const { runtime } = this.site.world.node(member.name)
    const program = (piece: Piece): Promise<unknown> => {
      const { name, number, signal, store } = piece
      void this.own({ of: name, runtime, number, signal, store })
      return anyAborted(signal)
    }
    this.known.add(member)
    member.work(SHARDS, program, { weight }).catch(() => {})
  }

  private startTickets({ host: { runtime }, state, number, signal, store }: ServiceContext) {
    let count = state === null ? 0 : Number(Buffer.from(state))
    // An instance whose lease has ended in an outage of the store could not save its state.
    const last = this.site.centre?.log.findLast(line => / service\.(lost|begun):/.test(line))
    if (last?.includes('service.lost') && this.site.hadOutage(0)) this.sold.clear()
    void this.own({ of: 'tickets', runtime, number, signal, store })
    const sell = rpcHandler(SELL, call => {
      this.record.happened(`sale ${call}`)
      return ++count
    })
    return {
      services: [{ ...PROGRAM, name: 'TICKETS', handlers: [sell] }],
      save: () => Buffer.from(`${count}`),
    }
  }

  private async buy(): Promise<void> {
    const call = ++this.calls
    const sale = await this.record.call(`sale ${call}`, () => this.office.call(SELL, call))
    if (sale === null) return
    this.record.require(!this.sold.has(sale.result), `the ticket ${sale.result} was sold twice`)
    this.sold.add(sale.result)
  }

  private async own(owner: Owner): Promise<void> {
    const { of, runtime, number, signal, store } = owner
    const former = this.latest.get(of)
    this.record.require(former?.signal.aborted ?? true, `the former owner of ${of} was not told to stop`)
    this.latest.set(of, owner)
    const write = (): void => {
      const key = `write/${of}/${number}/${++this.writes}`
      if (this.site.isBusy) void this.record.call(key, () => store.put(key, ''))
    }
    while (!signal.aborted && this.site.isBusy) {
      write()
      await Promise.race([delay(runtime, WRITE_MS), anyAborted(signal)])
    }
    for (const ms of LATE_MS) await delay(runtime, ms).then(write)
  }

  /** Call it once the callers have ended. */
  async judge(): Promise<void> {
    const { site, record } = this
    const isOwned = (): boolean => ![this.nodeOf('tickets'), ...this.pieceNodes].includes(null)
    await site.until('the service or a piece has no owner', isOwned)
    const { values } = await site.wait('the store cannot be read', site.store.list('write/'))
    const highest = new Map<string, bigint>()
    for (const { key } of values.toSorted((a, b) => Number(a.modRevision - b.modRevision))) {
      const [, of, number] = key.split('/') as [string, string, string]
      record.happened(key)
      if (BigInt(number) >= (highest.get(of) ?? 0n)) highest.set(of, BigInt(number))
      else record.problems.push(`a former owner of ${of} has written after its successor: ${key}`)
    }
  }

  /** Calls the service with the client that has lived through the operations. */
  sell(): Promise<number> {
    return this.office.call(SELL, ++this.calls)
  }

  async close(): Promise<void> {
    this.office.close()
    await this.site.wait('the names do not close', this.names.close())
  }
}
