/**
 * A centre with managed nodes in a `World`. Each node has a wire of its own to a router; the routers meet at `core`,
 * from which commands are sent.
 */

import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { publicKeyWord } from '../../src/distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { enableTrust } from '../../src/distributed/trust/tls/enable.ts'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import type { FollowerStatus } from '../../src/features/centre/managed/follower-status.ts'
import type {} from '../../src/features/centre/managed/node-parts.ts'
import { sendCommand } from '../../src/features/centre/service/client/command.ts'
import type { NodeFile } from '../../src/features/centre/service/protocol/messages.ts'
import { CENTRE_PORT } from '../../src/features/centre/service/protocol/settings.ts'
import type { NodeEvent } from '../../src/node/base/event-log.ts'
import { TestAuthority } from './trust.ts'

const NODES_PER_ROUTER = 60

export interface SiteOptions {
  readonly seed?: number
  /** Managed nodes, called n1, n2, … (1; at most 3,000). */
  readonly nodes?: number
  /** Centres, called c1, c2, … (1). Their store is the node `store`. */
  readonly centres?: number
  /** Gives each node a certificate. Commands then come from the person alice, who is in the group root. */
  readonly trust?: boolean
  /** Options of `services.centre`. */
  readonly centre?: object
  /** Further keys for the files of the centres. */
  readonly centreFile?: NodeFile
  /** Keys for a node's own file. Those under `centre` are added to the address and the trusted key. */
  readonly own?: (name: string, number: number) => NodeFile
}

const wire = (name: string, link: string, address: string) => ({
  ...{ name: link, driver: 'wire', wire: name },
  addresses: [`${address}/30`],
})

export class CentreSite {
  readonly world: World
  /** The nodes trust packages that this key has signed. */
  readonly key = newSigningKey()
  readonly names: readonly string[]
  readonly centres: readonly string[]
  /** The log of all nodes, each line as `NODE EVENT: TEXT`. */
  readonly log: string[] = []
  private readonly options: SiteOptions
  private readonly authority: TestAuthority | null

  private constructor(options: SiteOptions) {
    const { seed = 1, nodes = 1, centres = 1 } = options
    const onEvent = (node: string, { name, text }: NodeEvent) =>
      void this.log.push(`${node} ${name}: ${text}`)
    this.options = options
    this.world = new World({ seed, onEvent })
    this.names = Array.from({ length: nodes }, (_, i) => `n${i + 1}`)
    this.centres = Array.from({ length: centres }, (_, i) => `c${i + 1}`)
    const machine = this.world.machine('core')
    this.authority = options.trust === true ? new TestAuthority(() => machine.wallMs()) : null
  }

  /** Resolves when all nodes serve, and have confirmed their first assignment. */
  static async open(options: SiteOptions = {}): Promise<CentreSite> {
    const site = new CentreSite(options)
    await site.startRouters()
    for (const name of ['store', ...site.centres]) await site.start(name)
    await site.world.run(100)
    for (const name of site.names) await site.start(name)
    await site.until(() => site.names.every(name => site.isSettled(name)))
    return site
  }

  /** Returns the first three bytes of a node's address, and the offset of its subnet. Router 0 is `core`. */
  private subnetOf(name: string): [router: number, offset: number] {
    if (name === 'store') return [0, 0]
    const number = Number(name.slice(1))
    if (name.startsWith('c')) return [0, 4 * number]
    return [1 + Math.floor((number - 1) / NODES_PER_ROUTER), 4 * ((number - 1) % NODES_PER_ROUTER)]
  }

  /** @param end - 1 for the router's end of the node's wire */
  addressOf(name: string, end = 2): string {
    const [router, offset] = this.subnetOf(name)
    return `10.0.${router}.${offset + end}`
  }

  private async startRouters(): Promise<void> {
    const linksOf = (router: number) =>
      ['store', ...this.centres, ...this.names]
        .filter(name => this.subnetOf(name)[0] === router)
        .map(name => wire(name, name, this.addressOf(name, 1)))
    const start = (name: string, links: object[], routes: object[]) =>
      this.world.start(
        checkNodeConfig({
          version: 1,
          name,
          arena: { size: '8MiB' },
          forwarding: true,
          links,
          routes,
        }),
      )
    const routers = Array.from({ length: Math.ceil(this.names.length / NODES_PER_ROUTER) }, (_, i) => i + 1)
    const core = await start(
      'core',
      [...linksOf(0), ...routers.map(i => wire(`r${i}`, `r${i}`, `10.1.${i}.1`))],
      routers.map(i => ({ to: `10.0.${i}.0/24`, via: `10.1.${i}.2` })),
    )
    if (this.authority !== null)
      enableTrust(core.runtime, this.authority.credentials('person:alice', { groups: ['root'] }))
    for (const i of routers)
      await start(
        `r${i}`,
        [wire(`r${i}`, 'up', `10.1.${i}.2`), ...linksOf(i)],
        [{ to: 'default', via: `10.1.${i}.1` }],
      )
  }

  /** Starts a node, a centre or the store; also again, after `world.stop`, `kill` or `losePower`. */
  start(name: string, more: NodeFile = {}): Promise<Node> {
    const address = this.addressOf(name)
    const allow = { 'centre-keys': this.centres.map(centre => `node:${centre}`) }
    const base = {
      ...{ version: 1, from: 'anyone', name, control: false, arena: { size: '8MiB' } },
      links: [wire(name, 'eth0', address)],
      routes: [{ to: 'default', via: this.addressOf(name, 1) }],
      ...(this.authority && {
        trust: { ...this.authority.config(name, { names: [address] }), ...(name === 'store' && { allow }) },
      }),
    }
    return this.world.start(checkNodeConfig({ ...base, ...this.roleOf(name), ...more }))
  }

  private roleOf(name: string): NodeFile {
    if (name === 'store') return { services: { store: { directory: '/store' } } }
    if (this.centres.includes(name))
      return {
        ...this.options.centreFile,
        cluster: { store: this.addressOf('store') },
        services: { centre: this.options.centre ?? true },
      }
    const own = this.options.own?.(name, Number(name.slice(1))) ?? {}
    const address = this.centres.map(centre => this.addressOf(centre))
    const centre = { address, trusted: [publicKeyWord(this.key)], ...(own['centre'] as object) }
    return { arena: { size: '1MiB' }, ...own, centre }
  }

  /** Sends a command, as `config.set`, to a centre, and lets time pass until it has answered. */
  async command<Answer>(
    name: string,
    request?: unknown,
    { centre = 'c1', user = 'alice' } = {},
  ): Promise<Answer> {
    const place = {
      address: this.addressOf(centre),
      port: CENTRE_PORT,
      transport: 'tcp',
      lazy: true,
    } as const
    const client = await this.world.until(RpcClient.connect(this.world.node('core'), place))
    return this.world.until(sendCommand<Answer>(client, name, request, user)).finally(() => client.close())
  }

  /** As `putnext config set TARGET KEY=VALUE…`; then waits until the node has applied or refused the values. */
  async set(name: string, values: NodeFile): Promise<void> {
    const logged = this.log.length
    await this.command('config.set', { target: name, values: Object.entries(values) })
    const isAnswer = (line: string) =>
      new RegExp(`^${name} (centre.applied|centre.refused|keeper.restart)`).test(line)
    await this.until(() => this.log.slice(logged).some(isAnswer) && this.isSettled(name))
  }

  /** The part `centre` of a node's status; null while the node does not run. */
  status(name: string): FollowerStatus | null {
    try {
      return this.world.node(name).status().centre ?? null
    } catch {
      return null
    }
  }

  /** Whether a node serves, reaches its centre, and has no change on trial. */
  isSettled(name: string): boolean {
    const status = this.status(name)
    return status?.serving === true && !status.isOnTrial && status.unreachable === null
  }

  /** Lets time pass, in growing steps, until a condition holds. @throws Error with the end of the log */
  async until(condition: () => boolean, limitMs = 300_000): Promise<void> {
    for (let waitedMs = 0; !condition();) {
      if (waitedMs > limitMs) throw new Error(`the condition is not met:\n${this.log.slice(-20).join('\n')}`)
      const stepMs = Math.min(500, 5 + Math.floor(waitedMs / 4))
      await this.world.run(stepMs)
      waitedMs += stepMs
    }
  }

  /** @throws Error if a node has leaked memory */
  end(): Promise<string> {
    return this.world.end()
  }
}
