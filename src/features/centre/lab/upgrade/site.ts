/**
 * The site of the campaign: a store of three members, two centres and many nodes, each with its own link. All of them are
 * managed and run the shop. The desk sends the commands, and calls each shop.
 */

import type { Survivor } from '../../../../distributed/campaign/recovery.ts'
import { RpcClient } from '../../../../distributed/rpc/client/client.ts'
import { foundGroup } from '../../../../distributed/store/client/group.ts'
import { connectToStore, type StoreConnection } from '../../../../distributed/store/client/remote.ts'
import { STORE_PORT } from '../../../../distributed/store/protocol/port.ts'
import { publicKeyWord, type SigningKey } from '../../../../distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../../../distributed/trust/signatures/secret-key.ts'
import { parseLab } from '../../../../lab/file/lab-file.ts'
import type { DiskImage } from '../../../../lab/sim/disk-image.ts'
import { Simulation } from '../../../../lab/sim/lab.ts'
import { World } from '../../../../lab/sim/world.ts'
import { cidrAddress } from '../../../../lab/topology/addressing.ts'
import { nodeOf } from '../../../../lab/topology/topology.ts'
import type { NodeEvent } from '../../../../node/base/event-log.ts'
import type { Features } from '../../../../node/features.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { ProductNode, ProductTopology } from '../../../shared/product-types.ts'
import { sendCommand } from '../../service/client/command.ts'
import type { CentreOverview } from '../../service/protocol/overview.ts'
import { CENTRE_PORT } from '../../service/protocol/settings.ts'
import { sendPackage, type UpgradeRequest } from '../../service/upgrade/send-package.ts'
import { SHOP, SHOP_PORT, type ShopFlaw, shopPackage } from './shop.ts'

export const MEMBERS = ['s1', 's2', 's3']
export const CENTRES = ['c1', 'c2']
export const [OLD, NEW] = ['1.0.0', '2.0.0']
const OPERATOR_NODE = 'desk'
/** A large fleet has more nodes than one node can have neighbours. */
const NODES_PER_HUB = 50
/** Interval between the calls to each shop, and between the tests of a condition, in ms. */
const CALL_MS = 1_000
const TEST_MS = 500
/** Only the first nodes get calls that often, because calls take most of the time of a run. */
const BUSY_NODES = 10
const QUIET_CALL_MS = 4_000
/** Longest wait for a condition, in ms. */
const WAIT_MS = 600_000

function siteLab(
  features: Features,
  names: readonly string[],
  seed: number,
  key: SigningKey,
): ProductTopology {
  const fileOf = (name: string): object => {
    if (MEMBERS.includes(name))
      return { services: { store: { directory: '/store', replicated: true, electionMs: 400 } } }
    return CENTRES.includes(name) ? { centre: true, services: { centre: true } } : {}
  }
  const hubOf = (at: number): string => `hub${Math.floor(at / NODES_PER_HUB)}`
  const hubs = [...new Set(names.map((_, at) => hubOf(at)))]
  const lab = {
    version: 1,
    name: 'upgrade',
    mode: 'sim',
    seed,
    cluster: { store: MEMBERS },
    centre: { nodes: CENTRES, trusted: [publicKeyWord(key)] },
    nodes: Object.fromEntries([
      ...[OPERATOR_NODE, ...hubs].map(name => [name, { centre: false }]),
      ...names.map(name => [name, fileOf(name)]),
    ]),
    links: [
      ...hubs.map(hub => `${hub} -- ${OPERATOR_NODE}`),
      ...names.map((name, at) => `${name} -- ${hubOf(at)}`),
    ],
  }
  return parseLab(features, 'upgrade.yaml', JSON.stringify(lab))
}

interface InstalledSite {
  readonly count: number
  readonly key: SigningKey
  readonly disks: ReadonlyMap<string, DiskImage>
}

/** The disks from which every run starts. Making them costs more than a run. */
let installed: InstalledSite | null = null

export class UpgradeSite {
  readonly world: World
  readonly topology: ProductTopology
  /** The managed nodes. */
  readonly names: readonly string[]
  /** The nodes on which the new version has ever begun to start. */
  readonly touched = new Set<string>()
  /** The version in each shop's last answer; null if its last call was not answered. */
  readonly answers = new Map<string, string | null>()
  simulation!: Simulation
  private readonly key: SigningKey
  /** The client of each shop, by the name of its node. */
  private readonly clients = new Map<string, RpcClient>()
  private store: StoreConnection | null = null
  private readonly crashing = new Set<string>()
  private readonly log: (text: string) => void
  private isCalling = true

  private constructor(
    features: Features,
    count: number,
    seed: number,
    key: SigningKey,
    log: (text: string) => void,
  ) {
    this.key = key
    const others = Array.from({ length: count - MEMBERS.length - CENTRES.length }, (_, at) => at + 1)
    this.names = [...MEMBERS, ...CENTRES, ...others.map(number => `n${String(number).padStart(3, '0')}`)]
    this.topology = siteLab(features, this.names, seed, this.key)
    this.log = log
    this.world = new World(features, { seed, onEvent: (name, event) => this.onEvent(name, event) })
  }

  /** Resolves when all nodes serve the old version. @param count - number of nodes, with members and centres */
  static async open(
    features: Features,
    count: number,
    seed: number,
    log: (text: string) => void,
  ): Promise<UpgradeSite> {
    if (installed?.count !== count)
      installed = await new UpgradeSite(features, count, 0, newSigningKey(), () => {}).install()
    const site = new UpgradeSite(features, count, seed, installed.key, log)
    for (const [name, image] of installed.disks) site.world.machine(name).disk.platter.restore(image)
    await site.boot()
    await site.until('all nodes serve the old version', () => site.notSettledOn(OLD).length === 0)
    const address = site.addressOf(MEMBERS[0]!)
    site.store = await site.world.until(connectToStore(site.world.node(OPERATOR_NODE), { address }))
    return site
  }

  private async boot(): Promise<void> {
    const { world, topology, names, log } = this
    this.simulation = await Simulation.start(world.features, topology, { world, log, isSilent: true })
    for (const [at, name] of names.entries())
      await this.callRepeatedly(
        name,
        (at * CALL_MS) / names.length,
        at < BUSY_NODES ? CALL_MS : QUIET_CALL_MS,
      )
  }

  /** Founds the store, and brings the old version to all nodes. */
  private async install(): Promise<InstalledSite> {
    const { world, names, key } = this
    await this.boot()
    await this.bootstrapStore()
    await this.start(OLD, null)
    const values = [['services.own.shop', 'package:shop']]
    const { proposal } = await this.command<{ proposal: string }>('config.set', { target: 'all', values })
    await this.command('config.approve', { id: proposal }, 'bob')
    await this.until('all nodes serve the old version', () => this.notSettledOn(OLD).length === 0)
    // A centre that stops in order gives its lease back.
    for (const name of CENTRES) await this.simulation.lab.stopNode(name)
    await this.end()
    return {
      count: names.length,
      key,
      disks: new Map(names.map(name => [name, world.machine(name).disk.platter.copy()])),
    }
  }

  private onEvent(node: string, { name, text }: NodeEvent): void {
    this.log(`${(this.world.nowMs / 1_000).toFixed(3)} s: ${node}: ${name}: ${text}`)
    if (name === 'shop.starts' && text === NEW) this.touched.add(node)
    if (name === 'shop.crashes') this.crashing.add(node)
  }

  private addressOf(name: string): string {
    return cidrAddress(nodeOf(this.topology, name).addresses[0]!)
  }

  private bootstrapStore(): Promise<unknown> {
    const [first, ...others] = MEMBERS.map(name => ({ address: this.addressOf(name), port: STORE_PORT }))
    return this.world.until(foundGroup(this.world.node(OPERATOR_NODE), [first!, ...others]))
  }

  private connect(name: string, port: number, transport: 'tcp' | 'udp'): Promise<RpcClient> {
    const options = { address: this.addressOf(name), port, transport, lazy: true, persistent: false }
    return RpcClient.connect(this.world.node(OPERATOR_NODE), options)
  }

  private async callRepeatedly(name: string, delayMs: number, everyMs: number): Promise<void> {
    const { world } = this
    const client = await world.until(this.connect(name, SHOP_PORT, 'udp'))
    this.clients.set(name, client)
    const call = (): void => {
      if (!this.isCalling) return
      world.at(world.nowMs + everyMs, call)
      void client
        .call(SHOP.version, undefined, { timeoutMs: CALL_MS / 2 })
        .catch(() => null)
        .then(version => this.answers.set(name, version))
    }
    world.at(world.nowMs + delayMs, call)
  }

  /** Sends a command to the active centre. @throws StackError if there is none */
  private async send<Answer>(command: string, request: unknown, user: string): Promise<Answer> {
    let failure: unknown
    for (const centre of CENTRES) {
      const client = await this.connect(centre, CENTRE_PORT, 'tcp')
      try {
        return await sendCommand<Answer>(client, command, request, user)
      } catch (error) {
        failure = error
      } finally {
        void client.close()
      }
    }
    throw failure
  }

  /** Repeats a command until a centre has run it. */
  async command<Answer>(command: string, request?: unknown, user = 'alice'): Promise<Answer> {
    for (const endMs = this.world.nowMs + WAIT_MS; ; await this.run(TEST_MS))
      try {
        return await this.world.until(this.send<Answer>(command, request, user))
      } catch (error) {
        if (!(error instanceof StackError) || this.world.nowMs > endMs) throw error
      }
  }

  async start(version: string, flaw: ShopFlaw | null, options: UpgradeRequest = {}): Promise<void> {
    const signed = await this.world.still(shopPackage(version, flaw, this.key))
    await sendPackage((command, request) => this.command(command, request), signed, options)
  }

  /** Lets time pass, with the faults that are due and the crashes of the shop. */
  async run(ms: number): Promise<void> {
    for (const endMs = this.world.nowMs + ms; this.world.nowMs < endMs - 1;) {
      await this.simulation.runTo(Math.min(endMs, this.world.nowMs + TEST_MS))
      for (const name of this.crashing)
        if (this.simulation.lab.names.includes(name)) await this.world.crash(name)
      this.crashing.clear()
    }
  }

  /** @throws Error if the condition is not met in time */
  async until(condition: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
    for (const endMs = this.world.nowMs + WAIT_MS; !(await isMet()); await this.run(TEST_MS))
      if (this.world.nowMs > endMs) throw new Error(`not within ${WAIT_MS / 1_000} s: ${condition}`)
  }

  /** Lists the nodes that do not answer with this version, or whose follower is not at rest with it. */
  notSettledOn(version: string): string[] {
    const running = new Map<string, ProductNode>(this.world.nodes.map(node => [node.name, node]))
    return this.names.filter(name => {
      if (this.answers.get(name) !== version) return true
      const status = running.get(name)?.status().centre
      return (
        status?.packages['shop'] !== version ||
        status.isOnTrial ||
        status.refused !== null ||
        status.unreachable !== null
      )
    })
  }

  /** The clients from before the upgrade, and the nodes, members and centres as the active centre sees them. */
  survivors(version: string): Survivor[] {
    const callShop = async (client: RpcClient): Promise<void> => {
      const answer = await client.call(SHOP.version, undefined, { timeoutMs: CALL_MS })
      if (answer !== version) throw new Error(`it answers with ${answer}`)
    }
    const askCentre = async (): Promise<void> => {
      const { troubles, standbys } = await this.send<CentreOverview>('centre.status', {}, 'alice')
      // A crash is shown for an hour.
      const found = troubles.find(({ trouble }) => trouble !== 'crashed')
      if (found !== undefined) throw new Error(`${found.nodes.join(', ')}: ${found.trouble} ${found.reason}`)
      if (standbys !== CENTRES.length - 1) throw new Error(`the centre has ${standbys} standbys`)
    }
    return [
      { name: 'the client of the store', use: () => this.store!.client.put('desk', version) },
      { name: 'the fleet', use: askCentre },
      ...[...this.clients].map(([name, client]) => ({
        name: `the client of ${name}`,
        use: () => callShop(client),
      })),
    ]
  }

  /** Kills the managed nodes; the hubs stay. */
  async killAll(): Promise<void> {
    const { lab } = this.simulation
    for (const name of lab.names) if (this.names.includes(name)) await lab.killNode(name)
  }

  /** @throws Error if a node has leaked memory */
  async end(): Promise<void> {
    this.isCalling = false
    this.store?.abandon()
    await this.world.until(Promise.all([...this.clients.values()].map(client => client.close())))
    await this.killAll()
    await this.simulation.lab.close()
    await this.world.end()
  }
}
