/**
 * Measures a farm's throughput by number of servers. It runs in virtual time, so that each server gets its own
 * processor, which one real machine could not provide. Stacks, balancer and calls are the real code. Clients always
 * saturate the farm.
 */

import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { RpcServer } from '../../../distributed/rpc/server/server.ts'
import { rpcHandler } from '../../../distributed/rpc/stub-types.ts'
import { XdrOpaque } from '../../../distributed/rpc/xdr/index.ts'
import type { Features } from '../../../node/features.ts'
import { BLOB_CALL, PORT_RPC } from '../../rpc/bench/rpc-program.ts'
import { balancer } from '../service/declaration.ts'
import { FarmWorld, serverAddress, VIRTUAL } from './farm-world.ts'

export interface FarmCosts {
  /** Processor time of a server per request. */
  readonly requestUs: number
  /** Processor time of the balancer per packet. */
  readonly packetUs: number
  /** Rate of the balancer's link in each direction, in bits per second. */
  readonly linkBits: number
  /** Reply size in bytes. Must fit in one packet. */
  readonly replyBytes: number
}

/** On Linux Ethernet interfaces a packet costs a node about 3 µs, 2 of them in the kernel. */
export const FARM_COSTS: FarmCosts = {
  requestUs: 400,
  packetUs: 3,
  linkBits: 1_000_000_000,
  replyBytes: 1_200,
}

/** Possible bottlenecks of a farm. */
export const RESOURCES = ['servers', 'link', 'balancer'] as const
type Resource = (typeof RESOURCES)[number]

export interface Capacity {
  readonly servers: number
  readonly requestsPerSecond: number
  /** Utilization of each part, from 0 to 1. For the servers it is the mean. */
  readonly utilization: Readonly<Record<Resource, number>>
  /** The busiest part. */
  readonly bottleneck: Resource
}

export type FarmMode = 'direct' | 'nat'

/** Enough connections that every server gets some. */
const CONNECTIONS_PER_SERVER = 12
/** Calls kept in flight per connection. */
const CALLS = 2
/** Lengths of the three phases in ms: clients start, queues fill up, replies are counted. */
const START_MS = 30
const FILL_MS = 120
const COUNT_MS = 40
/** Queue limit in packets. Larger than the number that can be in flight. */
const QUEUE_PACKETS = 20_000

/**
 * @param sizes - server counts, ascending, up to 100
 * @throws the signal's abort reason
 */
export async function farmCapacity(
  features: Features,
  mode: FarmMode,
  sizes: readonly number[],
  costs: FarmCosts = FARM_COSTS,
  signal?: AbortSignal,
): Promise<Capacity[]> {
  const farm = new CapacityFarm(features, mode, costs)
  const found: Capacity[] = []
  await farm.begin()
  for (const servers of sizes) {
    signal?.throwIfAborted()
    await farm.grow(servers)
    found.push(await farm.measure())
  }
  await farm.end()
  return found
}

class CapacityFarm {
  private readonly farm: FarmWorld
  private readonly mode: FarmMode
  private readonly costs: FarmCosts
  private readonly servers: RpcServer[] = []

  constructor(features: Features, mode: FarmMode, costs: FarmCosts) {
    this.farm = new FarmWorld(features)
    this.mode = mode
    this.costs = costs
  }

  async begin(): Promise<void> {
    const { costs, farm, mode } = this
    await farm.begin()
    const line = { rate: costs.linkBits, limit: QUEUE_PACKETS }
    const backends = [] as const
    await farm.add('front', '10.0.0.201', {
      link: { modules: [{ impair: line }] },
      forwarding: true,
      services: { balancer: { address: VIRTUAL, port: PORT_RPC, mode, backends, slowStartMs: 0 } },
    } as object)
    await farm.add('clients', '10.0.0.202', { arena: { size: '64MiB' } } as object)
    farm.world.machine('front').processor.packetUs = costs.packetUs
  }

  /** Grows the farm to `servers` servers. */
  async grow(servers: number): Promise<void> {
    const { farm, mode } = this
    const { world } = farm
    while (this.servers.length < servers) {
      const number = this.servers.length + 1
      const address = serverAddress(number)
      const link = mode === 'direct' ? { silent: [`${VIRTUAL}/32`] } : {}
      const node = await farm.add(`s${number}`, address, { link })
      const server = new RpcServer(node)
      const { replyBytes, requestUs } = this.costs
      const reply = XdrOpaque.of(new Uint8Array(replyBytes))
      const { processor } = world.machine(node.name)
      const { program, version } = BLOB_CALL
      const handler = rpcHandler(BLOB_CALL, async () => {
        await processor.work(requestUs)
        return reply
      })
      server.add({ name: 'FARM', program, version, handlers: [handler] })
      await world.until(server.listen({ port: PORT_RPC, transports: ['tcp'] }))
      this.servers.push(server)
      const backend = { address, port: 0, weight: 1, priority: 0, isLeaving: false }
      world.node('front').services.find(balancer)!.running.service.farm(null, null).add(backend)
    }
    await world.run(2_000)
  }

  async measure(): Promise<Capacity> {
    const { world } = this.farm
    const host = world.node('clients')
    // Ping first to resolve the address, because only a few packets are queued while resolution is pending.
    await world.until(host.network.ping({ address: VIRTUAL, sequence: 1, bytes: 8, timeoutMs: 1_000 }))
    let replies = 0
    let isStopped = false
    const ask = async (client: RpcClient): Promise<void> => {
      while (!isStopped) {
        const reply = await client.call(BLOB_CALL, this.costs.replyBytes)
        reply.free()
        replies++
      }
    }
    const connections = CONNECTIONS_PER_SERVER * this.servers.length
    const clientLoops = Array.from({ length: connections }, async (_, i) => {
      // Stagger the connections: starting all at once would overflow the switches.
      await world.delay((i * START_MS) / connections)
      const client = await RpcClient.connect(host, { address: VIRTUAL, port: PORT_RPC, transport: 'tcp' })
      await Promise.all(Array.from({ length: CALLS }, () => ask(client)))
      client.close()
    })
    await world.run(START_MS + FILL_MS)
    const before = { answers: replies, ...this.busyUs() }
    await world.run(COUNT_MS)
    const after = { answers: replies, ...this.busyUs() }
    isStopped = true
    await world.until(Promise.all(clientLoops))
    const share = (part: Resource): number => (after[part] - before[part]) / (1_000 * COUNT_MS)
    const utilization = { servers: share('servers'), link: share('link'), balancer: share('balancer') }
    const bottleneck = RESOURCES.reduce((most, part) => (utilization[part] > utilization[most] ? part : most))
    const requestsPerSecond = ((after.answers - before.answers) * 1_000) / COUNT_MS
    return { servers: this.servers.length, requestsPerSecond, utilization, bottleneck }
  }

  /** Busy time of each part, in microseconds. */
  private busyUs(): Record<Resource, number> {
    const { world } = this.farm
    const { length } = this.servers
    const each = this.servers.map((_, i) => world.machine(`s${i + 1}`).processor.busyUs)
    const line = world.node('front').links.get('eth0')!.stream.find('impair')
    const counters = line.info.counters!(line.state)
    const bytes = Math.max(counters['in-bytes']!, counters['out-bytes']!)
    return {
      servers: each.reduce((sum, us) => sum + us, 0) / length,
      link: (bytes * 8_000_000) / this.costs.linkBits,
      balancer: world.machine('front').processor.busyUs,
    }
  }

  async end(): Promise<void> {
    const { world } = this.farm
    await world.until(Promise.all(this.servers.map(server => server.close({ graceMs: 0 }))))
    await world.end()
  }
}
