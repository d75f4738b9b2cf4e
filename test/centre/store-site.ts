/** A replicated store whose members get a firewall from a centre, with a client that writes all the time. */
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { queryMember } from '../../src/distributed/store/client/query-member.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { MemberAction } from '../../src/distributed/store/protocol/store-types.ts'
import { publicKeyWord } from '../../src/distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { World } from '../../src/entry/sim.ts'
import { sendCommand } from '../../src/features/centre/service/client/command.ts'
import { makePackage } from '../../src/features/centre/service/package/release.ts'
import { CENTRE_PORT } from '../../src/features/centre/service/protocol/settings.ts'
import type { UpgradeSummary } from '../../src/features/centre/service/upgrade/answers.ts'
import { sendPackage, type UpgradeRequest } from '../../src/features/centre/service/upgrade/send-package.ts'
import { cidrAddress } from '../../src/lab/topology/addressing.ts'
import { nodeOf, type Topology } from '../../src/lab/topology/topology.ts'
import { StackError } from '../../src/stack/base/errors.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'

const key = newSigningKey()
const DESK = 'desk'
/** Members restart often, and read their whole segment each time. */
const SEGMENT_BYTES = 1024 * 1024

export interface StoreSiteOptions {
  /** The simulation's seed, which decides who wins an election. Default: 1. */
  readonly seed?: number
  /** Number of members, called s1, s2, … (3). */
  readonly members?: number
  /** Number of other nodes with the firewall, called n1, n2, … (0). They get an upgrade first. */
  readonly others?: number
  /** The nodes with a centre (c1). */
  readonly centres?: readonly string[]
  readonly hasDevice?: boolean
  /** Round trip between any two nodes, in ms (8). */
  readonly roundTripMs?: number
  /** Of the members (2,000). */
  readonly electionMs?: number
  /** Of the centres (their default). */
  readonly leaseMs?: number
  /** Turns `trust` on. Commands come from the node `desk` then. {@link StoreSite.install} bars the members from using their store. */
  readonly hasTrust?: boolean
}

/** The mistake in a version of the firewall. */
export interface Flaw {
  /** The nodes on which it shows (all). */
  readonly on?: readonly string[]
  /** `inbound` and `outbound` are connections of the store; `clients` are those that come from no member. */
  readonly drops: 'both' | 'inbound' | 'outbound' | 'clients' | 'all but members'
  /** Time from the node's start until it shows, in ms (0). */
  readonly afterMs?: number
}

const wallSource = (flaw: Flaw | null, on: readonly string[], members: readonly string[]): string => `
import { definePacketModule } from 'putnext/packet'
const [{ drops, afterMs = 0 }, on, members] = ${JSON.stringify([flaw ?? {}, on, members])}
const wall = definePacketModule({
  name: 'wall',
  open: () => ({}),
  up(p, { clock, since }) {
    if (clock.now() < since || !on.some(address => p.destinationIs(address))) return
    const [inbound, outbound] = [p.destinationPort === ${STORE_PORT}, p.sourcePort === ${STORE_PORT}]
    const isStranger = !members.some(address => p.sourceIs(address))
    const rules = { inbound, outbound, both: inbound || outbound, clients: inbound && isStranger, 'all but members': isStranger }
    if (rules[drops]) p.drop('closed')
  },
})
export default {
  ...wall,
  open(q, ...more) {
    const [made, { clock }] = [wall.open(q, ...more), q.stream.runtime]
    Object.assign(made.state, { clock, since: clock.now() + afterMs * 1000 })
    return made
  },
}`

const numbered = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, at) => `${prefix}${at + 1}`)

export class StoreSite {
  readonly log: string[] = []
  readonly world: World
  readonly members: readonly string[]
  /** The nodes with the firewall. */
  readonly walled: readonly string[]
  /** The errors that the client has seen, and its slowest write. */
  readonly writes = { failures: [] as string[], longestMs: 0 }
  simulation!: Simulation
  /** The centre that last became active. */
  activeCentre = ''
  /** All addresses of each node: a connection that a node opens comes from that of its link. */
  private readonly addresses = new Map<string, string[]>()
  private readonly centres: readonly string[]
  private readonly topology: Topology
  private stopWriting = async (): Promise<void> => {}
  /** The callers that the access rules admit; null without `trust`. */
  private readonly admitted: readonly string[] | null

  private constructor(options: StoreSiteOptions) {
    const { members = 3, others = 0, centres = ['c1'], hasDevice = false, hasTrust = false } = options
    const { roundTripMs = 8, electionMs = 2_000, leaseMs } = options
    this.world = new World({
      seed: options.seed ?? 1,
      onEvent: (node, { name, text }) => {
        if (name === 'centre.active') this.activeCentre = node
        this.log.push(`${Math.round(this.world.nowMs)} ${node} ${name}: ${text}`)
      },
    })
    this.members = numbered('s', members)
    this.walled = [...this.members, ...numbered('n', others)]
    this.centres = centres
    const names = [...new Set([...this.walled, ...centres, ...(hasDevice ? ['device'] : [])])]
    const fileOf = (name: string): object => ({
      ...(centres.includes(name) && { centre: true }),
      services: {
        ...(this.members.includes(name) && {
          store: { directory: '/store', replicated: true, electionMs, segmentBytes: SEGMENT_BYTES },
        }),
        ...(centres.includes(name) && { centre: { leaseMs } }),
        ...(name === 'device' && { witness: { directory: '/device' } }),
      },
    })
    const admitted = [DESK, ...centres].map(name => `node:${name}`)
    this.admitted = hasTrust ? admitted : null
    const lab = {
      ...{ version: 1, name: 'stores', mode: 'sim', cluster: { store: this.members } },
      ...(hasTrust && { trust: { allow: { centre: admitted, 'centre-keys': admitted } } }),
      centre: { nodes: centres, trusted: [publicKeyWord(key)] },
      nodes: { [DESK]: { centre: false }, ...Object.fromEntries(names.map(name => [name, fileOf(name)])) },
      links: names.map(name => ({
        name,
        endpoints: [name, DESK],
        impair: { delay: `${roundTripMs / 4}ms` },
      })),
    }
    this.topology = parseLab('stores.yaml', JSON.stringify(lab))
  }

  /** Resolves when the store is founded. */
  static async open(options: StoreSiteOptions = {}): Promise<StoreSite> {
    const site = new StoreSite(options)
    const { world, members, topology } = site
    site.simulation = await startSimulation(topology, { world, log: () => {}, isSilent: true })
    for (const node of world.nodes)
      site.addresses.set(node.name, [
        site.placeOf(node.name).address,
        ...node.status().links.flatMap(link => link.addresses.map(cidrAddress)),
      ])
    const [first, ...others] = members.map(name => site.placeOf(name))
    await world.until(foundGroup(world.node(DESK), [first!, ...others]))
    if (options.hasDevice === true) await site.change(MemberAction.SET_WITNESS, 'device')
    return site
  }

  private placeOf(name: string) {
    return { address: cidrAddress(nodeOf(this.topology, name).addresses[0]!), port: STORE_PORT }
  }

  /** Changes the members, at whichever of them leads. */
  async change(wish: MemberAction, name: string): Promise<void> {
    const request = { wish, name, ...this.placeOf(name) }
    const ask = (at: string) =>
      queryMember(this.world.node(DESK), this.placeOf(at), api => api.changeMembers(request)).catch(String)
    await this.until(async () => {
      for (const at of this.members) if ((await this.world.until(ask(at))) === '') return true
      return false
    })
  }

  /** Gives all nodes version 1 of the firewall, makes `leader` lead, and starts the client. */
  async install(leader = 's1'): Promise<void> {
    await this.upgrade('1', null)
    const values = [['links.eth0.modules', ['package:wall']]]
    for (const target of this.walled) await this.command('config.set', { target, values })
    if (this.admitted !== null)
      for (const target of this.members)
        await this.command('config.set', { target, values: [['trust.allow.store', this.admitted]] })
    await this.settleOn('1')
    await this.change(MemberAction.TRANSFER_LEADERSHIP, leader)
    const { world, writes } = this
    const store = await world.until(connectStore(world.node(DESK), this.placeOf(leader)))
    let isWriting = true
    const writing = (async () => {
      for (let count = 0; isWriting; count++) {
        const sinceMs = world.nowMs
        await store.put('count', `${count}`).catch((error: Error) => writes.failures.push(error.message))
        writes.longestMs = Math.max(writes.longestMs, world.nowMs - sinceMs)
        await world.delay(250)
      }
      await store.close()
    })()
    this.stopWriting = () => {
      isWriting = false
      return world.until(writing)
    }
    this.log.length = 0
  }

  /** Repeats a command until a centre is active. */
  async command<Answer>(name: string, request?: unknown): Promise<Answer> {
    const send = async (centre: string): Promise<Answer> => {
      const place = { ...this.placeOf(centre), port: CENTRE_PORT, lazy: true, persistent: false }
      const client = await RpcClient.connect(this.world.node(DESK), { ...place, transport: 'tcp' })
      return sendCommand<Answer>(client, name, request, 'alice').finally(() => client.close())
    }
    for (let attempt = 0; ; attempt++, await this.world.run(1_000))
      try {
        return await this.world.until(send(this.centres[attempt % this.centres.length]!))
      } catch (error) {
        if (!(error instanceof StackError) || attempt === 90) throw this.failure(`${name}: ${error}`)
      }
  }

  async upgrade(version: string, flaw: Flaw | null, options: UpgradeRequest = {}): Promise<void> {
    const addresses = (names: readonly string[]) => names.flatMap(name => this.addresses.get(name)!)
    const source = wallSource(
      flaw,
      addresses(flaw === null ? [] : (flaw.on ?? this.members)),
      addresses(this.members),
    )
    const made = makePackage({ kind: 'module', name: 'wall', version, files: { 'wall.mjs': source } }, key)
    const send = (name: string, request: unknown) => this.command(name, request)
    await sendPackage(send, await this.world.still(made), { watchMs: 1_000, ...options })
  }

  async last(): Promise<UpgradeSummary> {
    return (await this.command<UpgradeSummary[]>('upgrade.history')).at(-1)!
  }

  async ended(): Promise<UpgradeSummary> {
    await this.until(async () => (await this.last()).endedMs !== null, 2_000)
    return this.last()
  }

  /** @param fault - as for `putnext lab fault` */
  async happen(fault: string): Promise<void> {
    await this.simulation.lab.happen(fault)
  }

  /** Undefined while the node does not run. */
  status(name: string) {
    return this.world.nodes.find(node => node.name === name)?.status()
  }

  /** The nodes that have restarted since the installation, in order. */
  get restarts(): string[] {
    return this.log.filter(line => line.includes(' keeper.restart')).map(line => line.split(' ')[1]!)
  }

  /** Waits until the nodes run a version, have confirmed it, and have nothing to report. */
  settleOn(version: string, names = this.walled): Promise<void> {
    return this.until(() =>
      names.every(name => {
        const centre = this.status(name)?.centre
        const isQuiet = centre?.isOnTrial === false && (centre.refused ?? centre.unreachable) === null
        return isQuiet && centre.packages['wall'] === version && centre.problems.length === 0
      }),
    )
  }

  async until(isMet: () => boolean | Promise<boolean>, stepMs = 500): Promise<void> {
    for (const endMs = this.world.nowMs + 300_000; !(await isMet()); await this.world.run(stepMs))
      if (this.world.nowMs > endMs) throw this.failure('the condition is not met')
  }

  private failure(text: string): Error {
    return new Error(`${text}:\n${this.log.slice(-40).join('\n')}`)
  }

  /** @throws Error if the client has seen a failure, or a node has leaked memory */
  async end(): Promise<void> {
    await this.stopWriting()
    if (this.writes.failures.length > 0) throw this.failure(`a write failed: ${this.writes.failures[0]}`)
    await this.close()
  }

  /** Like {@link end}, for a test in which writes may fail. */
  async close(): Promise<void> {
    await this.stopWriting()
    const { lab } = this.simulation
    for (const name of lab.names) await lab.killNode(name)
    await lab.close()
    await this.world.end()
  }
}
