/**
 * The lab of the clients' campaign, and its operator. A replicated store and a single-node one, the bank, serve two
 * programs at any distance. The operator calls leaders directly, so its view does not depend on the client under test.
 */

import { RpcClient, RpcError } from '../../src/distributed/rpc/index.ts'
import { STORE_PORT, StoreClient, StoreRefusal } from '../../src/distributed/store/index.ts'
import { MemberAction, MemberStage, StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import type { InprocLab } from '../../src/entry/lab.ts'
import { startLab, type World } from '../../src/entry/sim.ts'
import type { Backup } from '../../src/features/store/backup/backup.ts'
import { loadBackup, sourceOf } from '../../src/features/store/backup/copy.ts'
import type { SavedKey } from '../../src/features/store/backup/keys.ts'
import { chance, logUniform, pick } from '../../src/lab/sim/fault-kinds.ts'
import { cidrAddress } from '../../src/lab/topology/addressing.ts'
import { nodeOf } from '../../src/lab/topology/topology.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import type { StoreChange, StoreHistory } from './clients-judge.ts'

export const PROGRAMS = ['anna', 'ben'] as const
export const BANK = 'bank'
export const SPARE = 'n4'
/** A newcomer that dies while it joins. */
export const DOOMED = 'n5'
const FOUNDERS = ['n1', 'n2', 'n3']
/** The router between all nodes, on which the operator works. */
export const DESK = 'desk'
export const ROUND_TRIP_MS_MAX = 600
/** Longest time for anything that must succeed while a majority is up, in ms. */
export const PATIENCE_MS = 60_000
const RETRY_MS = 200
const ALL_KEYS = { key: '', end: '\0' }

const ignore = (): void => {}
const SILENT = {
  note: ignore,
  warn: ignore,
  progress: ignore,
  progressDone: ignore,
  waitFor: <T>(_: string, work: Promise<T>): Promise<T> => work,
}

export interface Layout {
  readonly hasTrust: boolean
  readonly electionMs: number
  /** Longest round trip from the members to each program and to the bank, in ms. */
  readonly roundTripMs: Readonly<Record<string, number>>
  /** Longest round trip between members, in ms. It begins at 0. If this is 0 too, no delay changes. */
  readonly memberRoundTripMs: number
  /** Whether the lab has the node {@link DOOMED}. */
  readonly hasDoomed: boolean
}

/** @param lasting - decides what concerns the faults that last */
export function drawLayout(random: Random, lasting: Random): Layout {
  // TLS makes a run five times as costly. Its handshakes matter most at a distance.
  const hasTrust = chance(random, 0.06)
  const far = (): number =>
    chance(random, 0.2) ? ROUND_TRIP_MS_MAX : logUniform(random, hasTrust ? 150 : 20, ROUND_TRIP_MS_MAX)
  // Heartbeats take most of a run's CPU time, and their interval follows from this.
  const electionMs = pick(random, [1_500, 3_000, 3_000])
  return {
    hasTrust,
    electionMs,
    roundTripMs: { anna: logUniform(random, 16, 150), ben: far(), bank: chance(random, 0.3) ? far() : 30 },
    memberRoundTripMs: chance(lasting, 0.25) ? electionMs / 5 : 0,
    hasDoomed: chance(lasting, 0.2),
  }
}

const machinesIn = ({ hasDoomed }: Layout): string[] => [...FOUNDERS, SPARE, ...(hasDoomed ? [DOOMED] : [])]

const storeIn = (directory: string, electionMs: number | null): object => ({
  directory,
  snapshotBytes: 4_096,
  segmentBytes: 16_384,
  ...(electionMs !== null && { replicated: true, electionMs }),
})

function labFile(seed: number, layout: Layout): object {
  const { hasTrust, electionMs, roundTripMs } = layout
  const machines = machinesIn(layout)
  const link = (one: string, other: string, ms = 0): object => ({
    endpoints: [one, other],
    ...(ms > 0 && { impair: { delay: `${ms / 2}ms` } }),
  })
  return {
    seed,
    ...(hasTrust && { trust: true }),
    nodes: Object.fromEntries([
      ...machines.map(name => [name, { services: { store: storeIn('/store', electionMs) } }]),
      [BANK, { services: { store: storeIn('/store', null) } }],
      ...[...PROGRAMS, DESK].map(name => [name, {}]),
    ]),
    links: [
      ...machines.flatMap((one, at) => machines.slice(at + 1).map(other => link(one, other))),
      ...machines.map(name => link(DESK, name)),
      ...[BANK, ...PROGRAMS].map(name => link(DESK, name, roundTripMs[name])),
    ],
  }
}

export class ClientSite {
  readonly world: World
  readonly lab: InprocLab
  readonly layout: Layout
  members: readonly string[] = FOUNDERS
  /** The member that became leader last. */
  leader = FOUNDERS[0]!
  /** The node that runs an unrelated store at a former member's address. */
  stranger: string | null = null
  /** Histories of the replicated stores that are lost. */
  readonly lost: StoreHistory[] = []
  /** Revision at which the replicated store's history begins. */
  private firstRevision = 1n
  private directories = 0
  /** The operator's connections, by node. */
  private readonly connections = new Map<string, RpcClient>()

  private constructor(world: World, lab: InprocLab, layout: Layout) {
    this.world = world
    this.lab = lab
    this.layout = layout
  }

  /** @param faults - happen before the store is founded */
  static async start(
    seed: number,
    layout: Layout,
    faults: (lab: InprocLab) => readonly string[] = () => [],
  ): Promise<ClientSite> {
    const { world, lab } = await startLab(labFile(seed, layout))
    const site = new ClientSite(world, lab, layout)
    for (const name of machinesIn(layout)) site.noteLeaders(name)
    for (const fault of faults(lab)) await lab.happen(fault)
    await site.found(FOUNDERS)
    return site
  }

  address(name: string): string {
    return cidrAddress(nodeOf(this.lab.topology, name).addresses[0]!)
  }

  private place(name: string): { address: string; port: number } {
    return { address: this.address(name), port: STORE_PORT }
  }

  isUp(name: string): boolean {
    return this.lab.names.includes(name)
  }

  async kill(name: string): Promise<void> {
    this.disconnect(name)
    if (this.isUp(name)) await this.lab.killNode(name)
  }

  async revive(name: string): Promise<void> {
    if (this.isUp(name)) return
    await this.lab.startNode(name)
    this.noteLeaders(name)
  }

  private noteLeaders(name: string): void {
    this.lab.node(name).events.listen(event => {
      if (event.name === 'store.leads' && name !== this.stranger) this.leader = name
    })
  }

  /** Starts a node again with a new directory. */
  private async reinstall(name: string, isReplicated: boolean): Promise<void> {
    const { lab, layout } = this
    await this.kill(name)
    const store = storeIn(`/store${++this.directories}`, isReplicated ? layout.electionMs : null)
    const nodes = lab.topology.nodes.map(node =>
      node.name === name ? { ...node, services: { ...node.services, store } } : node,
    )
    lab.topology = { ...lab.topology, nodes: nodes as typeof lab.topology.nodes }
    await this.revive(name)
  }

  private async found([first, ...others]: readonly string[]): Promise<void> {
    await this.ask('a store is not founded', first!, async api => {
      const { stage } = await api.members()
      if (stage !== MemberStage.LEADING)
        throw new Error(stage === MemberStage.WAITING ? await api.found() : 'no leader')
    })
    for (const name of others) await this.add(name)
  }

  /** Lets time pass until `work` is done. @throws Error with `failure` if it fails, or takes too long */
  async wait<T>(failure: string, work: Promise<T>): Promise<T> {
    try {
      return await this.world.until(work, 2 * PATIENCE_MS)
    } catch (cause) {
      throw new Error(`${failure}: ${(cause as Error).message}`, { cause })
    }
  }

  /** Repeats `act` until it succeeds. @throws its last error after {@link PATIENCE_MS} */
  async persist<T>(act: () => Promise<T>): Promise<T> {
    for (const endMs = this.world.nowMs + PATIENCE_MS; ; await this.world.delay(RETRY_MS))
      try {
        return await act()
      } catch (error) {
        if (this.world.nowMs > endMs) throw error
      }
  }

  /** Calls the store of a node, or of the leader, until that succeeds. */
  ask<T>(failure: string, node: string | null, act: (api: StoreV1Client) => Promise<T>): Promise<T> {
    const once = async (): Promise<T> => {
      const name = node ?? this.leader
      if (!this.isUp(name) || (node === null && name === this.stranger)) throw new Error(`${name} is down`)
      const timeoutMs = 1_000 + 8 * ((this.layout.roundTripMs[name] ?? 0) + this.layout.memberRoundTripMs)
      const options = { ...this.place(name), transport: 'tcp', timeoutMs } as const
      const client = this.connections.get(name) ?? (await RpcClient.connect(this.lab.node(DESK), options))
      this.connections.set(name, client)
      return act(new StoreV1Client(client)).catch(error => {
        if (error instanceof RpcError) this.disconnect(name)
        throw error
      })
    }
    return this.wait(failure, this.persist(once))
  }

  private disconnect(name: string): void {
    this.connections.get(name)?.close()
    this.connections.delete(name)
  }

  private changeMembers(wish: MemberAction, name: string, needsVote = true): Promise<void> {
    const adds = wish === MemberAction.ADD_MEMBER
    const request = adds ? { wish, name: '', ...this.place(name) } : { wish, name, address: '', port: 0 }
    return this.ask(`${name} is not ${adds ? 'added' : 'removed'}`, null, async api => {
      const { stage, members } = await api.members()
      const member = members.find(one => one.name === name)
      const isIn = member !== undefined && (member.votes || !needsVote)
      if (stage === MemberStage.LEADING && (adds ? isIn : member === undefined)) return
      throw new Error((await api.changeMembers(request)) || 'the change was accepted, but is not complete')
    })
  }

  async add(name: string): Promise<void> {
    await this.changeMembers(MemberAction.ADD_MEMBER, name)
    this.members = [...new Set([...this.members, name])]
  }

  /** Adds a node whose disk hangs, so that it cannot catch up, and then kills it. */
  async addDying(name: string): Promise<void> {
    this.world.machine(name).disk.settings.fault = () => ({ kind: 'stall', ms: PATIENCE_MS })
    await this.changeMembers(MemberAction.ADD_MEMBER, name, false)
    await this.kill(name)
  }

  async remove(name: string): Promise<void> {
    await this.changeMembers(MemberAction.REMOVE_MEMBER, name)
    this.members = this.members.filter(member => member !== name)
  }

  /** Gives a node's address to an unrelated store. */
  async takeOver(name: string, isReplicated: boolean): Promise<void> {
    this.stranger = name
    await this.reinstall(name, isReplicated)
    if (isReplicated) await this.found([name])
  }

  /** Does what `putnext kv save` does, in memory. */
  save(): Promise<Backup> {
    return this.ask('no backup is made', null, async api => {
      const source = await sourceOf(api, SILENT)
      const keys: SavedKey[] = []
      for await (const key of source.keys) keys.push(key)
      const { revision } = await api.status()
      const { stores } = source
      return {
        stores,
        revision,
        people: null,
        hasEtcdUsers: false,
        leased: [],
        keys: () => keys,
        close: ignore,
      }
    })
  }

  /** Kills the members, and a former one that still runs. */
  async destroy(): Promise<void> {
    for (const name of new Set([...FOUNDERS, ...this.members]))
      if (name !== this.stranger) await this.kill(name)
  }

  /** Loads the backup into a new store at the members' addresses. */
  async restore(backup: Backup): Promise<void> {
    for (const name of this.members) await this.reinstall(name, true)
    await this.found(this.members)
    const { signal } = new AbortController()
    const { revision } = await this.ask('the backup is not loaded', null, api =>
      // The lost store was settled, so no lease has a holder.
      loadBackup(backup, api, { replaces: false, succeeds: [], leaseTtlMs: 0 }, SILENT, signal),
    )
    this.firstRevision = revision
  }

  /** Waits until no key is locked and no lease is held: then no past call can change a store any more. */
  async settle(): Promise<void> {
    for (const name of [null, BANK, null])
      await this.ask(`${name ?? 'the replicated store'} keeps keys locked`, name, async api => {
        // A member that does not lead refuses this read, but might list nothing below.
        await new StoreClient(api).get('any')
        const [{ leases }, txns] = await Promise.all([api.leases(), api.openTxns()])
        const reasons = [
          ...leases.map(({ keys }) => `a lease has ${keys}`),
          ...txns.filter(({ keyCount }) => keyCount > 0).map(({ keys, evidence }) => `${keys}: ${evidence}`),
        ]
        if (reasons.length > 0) throw new Error(reasons.join('; '))
      })
  }

  /** Reads all that a store has done, with keys in the wire's form. @param name - null for the replicated store */
  history(name: string | null): Promise<StoreHistory> {
    const first = name === null ? this.firstRevision : 1n
    return this.ask(`${name ?? 'the replicated store'} cannot be read`, name, async api => {
      const { revision: last, range } = await new StoreClient(api).look({ ...ALL_KEYS, revision: first })
      const start = range.values.map(({ keyBytes, value }) => [latin1(keyBytes), latin1(value)] as const)
      const changes: StoreChange[] = []
      for (let place = { since: first + 1n, skip: 0 }; place.since <= last;) {
        const reply = await api.changes({ ...ALL_KEYS, ...place, waitMs: 0 })
        if (!reply.isTold) throw new StoreRefusal(reply.refusal)
        for (const { revision, changes: made } of reply.told.revisions)
          for (const { now } of made)
            changes.push({ revision, key: now.key, value: now.changes === 0n ? null : latin1(now.value) })
        place = { since: reply.told.next, skip: reply.told.skip }
      }
      return { first, start: new Map(start), changes }
    })
  }

  /** @throws Error if a node has leaked memory */
  async end(): Promise<void> {
    for (const name of this.lab.names) await this.kill(name)
    await this.lab.close()
    await this.world.end()
  }
}

export const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1')
