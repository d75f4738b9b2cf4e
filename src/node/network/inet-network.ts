/** The Internet protocols as the network of a node. */

import { isDeepStrictEqual } from 'node:util'
import { seedOf } from '../../stack/base/prng.ts'
import { milliseconds } from '../../stack/base/time.ts'
import type { RuleFilter } from '../../stack/inet/filter/filter.ts'
import { fragmentMemory } from '../../stack/inet/ip/fragments/reassembly.ts'
import type { IpOptions } from '../../stack/inet/ip/ip.ts'
import type { RouteOptions } from '../../stack/inet/ip/routing/route-options.ts'
import { InetStack, type StackView } from '../../stack/inet/stack.ts'
import type { ConnectionMirror } from '../../stack/inet/tcp/tables/demux.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { checkForwarding } from '../../stack/transport/rpc-transport.ts'
import { limitsForBuffers, TCP_SETTINGS, type TcpSettings } from '../../stack/transport/settings.ts'
import type { AddressLink } from '../base/address-link.ts'
import type { PacketBalancer } from '../base/packet-balancer.ts'
import type { NodeConfig, RouteConfig } from '../config/config.ts'
import { prefixOf } from '../config/network.ts'
import type { ListenOptions, StreamListener, StreamSocket } from '../services/declaration.ts'
import { openDatagramEndpoint } from './datagram-endpoint.ts'
import { EchoClient } from './echo-client.ts'
import type { FrameSwitch } from './frame-switch.ts'
import type {
  AttachOptions,
  DatagramEndpoint,
  DatagramOptions,
  EchoRequest,
  EchoResult,
  Network,
  NetworkFactory,
  PartCounters,
  StreamOptions,
} from './network.ts'

const tcpSettings = ({ tcp }: NodeConfig): NodeConfig['tcp'] => ({ ...tcp, ...limitsForBuffers(tcp) })

export const inetNetwork: NetworkFactory = (runtime, config) => new InetNetwork(runtime, config)

/** Loads the network of a switch, which most nodes never need. */
export async function loadSwitchNetwork(): Promise<NetworkFactory> {
  const loaded = await import('./frame-switch.ts')
  return (runtime, config) => new InetNetwork(runtime, config, loaded.FrameSwitch)
}

export class InetNetwork implements Network {
  readonly stack: InetStack
  private readonly runtime: Runtime
  private echo: EchoClient | null = null
  /** The switch that owns the links, if this node is a switch. */
  private readonly ports: FrameSwitch | null
  private readonly endpoints = new Set<DatagramEndpoint>()
  private readonly listeners = new Set<StreamListener>()

  constructor(runtime: Runtime, config: NodeConfig, Switch?: typeof FrameSwitch) {
    this.runtime = runtime
    // The node chooses the congestion control after it has loaded its files.
    const { congestion: _, ...tcp } = tcpSettings(config)
    this.stack = new InetStack(runtime, { ip: ipOptions(config.limits), tcp, replace: config.replace })
    this.stack.setForwarding(config.forwarding)
    if (config.multipath) this.stack.useMultipath(seedOf(config.seed ?? 0, config.name))
    this.ports = Switch === undefined ? null : new Switch(runtime)
    const { ttl, icmpErrorsPerSecond: perSecond } = config.limits
    if (ttl !== undefined) this.stack.setHopLimit(ttl)
    if (perSecond !== undefined) this.stack.setErrorLimit({ perSecond })
  }

  configure(before: NodeConfig, config: NodeConfig): void {
    const { stack } = this
    const { forwarding, limits } = config
    const [earlier, tcp] = [tcpSettings(before), tcpSettings(config)]
    if (forwarding && !before.forwarding) checkForwarding(stack.runtime)
    if (forwarding !== before.forwarding) stack.setForwarding(forwarding)
    if (!isDeepStrictEqual(limits, before.limits))
      stack.setLimits(limits.ttl, limits.icmpErrorsPerSecond, ipOptions(limits))
    const changed = (Object.keys({ ...earlier, ...tcp }) as (keyof TcpSettings)[])
      .filter(name => tcp[name] !== earlier[name])
      .map(name => [name, tcp[name] ?? TCP_SETTINGS[name]])
    if (changed.length > 0) stack.setTcp(Object.fromEntries(changed))
  }

  attach(stream: Stream, options: AttachOptions): void {
    const { silent = [], ...link } = options
    if (this.ports !== null) return this.ports.attach(stream, link.name)
    this.stack.attachLink(stream, link)
    try {
      for (const address of silent) this.stack.addAddress(link.name, address, 'silent')
    } catch (error) {
      this.stack.detachLink(link.name)
      throw error
    }
  }

  detach(name: string): void {
    if (this.ports === null) this.stack.detachLink(name)
    else this.ports.detach(name)
  }

  addRoute(route: RouteConfig): void {
    this.stack.addRoute(routeOptions(route))
  }

  describeRoutes(to?: string): Record<string, unknown>[] {
    return this.stack.describeRoutes(to)
  }

  removeRoute(route: RouteConfig): void {
    this.stack.removeRoute(routeOptions(route))
  }

  /** @internal */
  setCut(link: string, isCut: boolean): void {
    this.stack.setCut(link, isCut)
  }

  describe(): unknown {
    const description = this.stack.describe()
    return this.ports === null ? description : { ...description, switch: this.ports.describe() }
  }

  counters(): PartCounters {
    const { reassembly } = this.stack.describe() as { reassembly: Record<string, number> }
    const ports = this.ports?.counters
    return {
      ...(ports === undefined ? {} : { switch: ports }),
      ...this.stack.counters(),
      reassembly,
    }
  }

  holdAddress(address: string): void {
    this.stack.holdAddress(address)
  }

  releaseAddress(address: string): void {
    this.stack.releaseAddress(address)
  }

  /** @internal */
  linkOf(address: string): AddressLink | null {
    return this.stack.linkOf(address)
  }

  /** @internal */
  describeInterfaces(): ReturnType<InetStack['describeInterfaces']> {
    return this.stack.describeInterfaces()
  }

  makeLan(link: string, length: number): void {
    this.stack.makeLan(link, length)
  }

  mirrorTo(mirror: ConnectionMirror, onChange: () => void): () => StackView {
    return this.stack.mirrorTo(mirror, onChange)
  }

  readonly share: InetStack['share'] = (memory, index) => this.stack.share(memory, index)

  balance(): Promise<PacketBalancer> {
    return this.stack.balance()
  }

  filter(connections?: number): Promise<RuleFilter> {
    return this.stack.filter(connections)
  }

  ping(request: EchoRequest): Promise<EchoResult> {
    this.echo ??= new EchoClient(this.runtime)
    return this.echo.ping(request)
  }

  openDatagrams(options: DatagramOptions): DatagramEndpoint {
    const endpoint = openDatagramEndpoint(this.runtime, options, () => this.endpoints.delete(endpoint))
    this.endpoints.add(endpoint)
    return endpoint
  }

  async openStream(options: StreamOptions, signal?: AbortSignal): Promise<StreamSocket> {
    const { openStreamSocket } = await import('./stream-sockets.ts')
    return openStreamSocket(this.runtime, options, signal)
  }

  async listenStreams(options: ListenOptions): Promise<StreamListener> {
    const { listenForStreams } = await import('./stream-sockets.ts')
    const listener = await listenForStreams(this.runtime, options, () => this.listeners.delete(listener))
    this.listeners.add(listener)
    return listener
  }

  isDelivering(): boolean {
    if (this.stack.customPendingBytes('closed') > 0) return true
    return (this.stack.describe()['tcp'] as { delivering: number }).delivering > 0
  }

  get unacknowledged(): number {
    return this.stack.unacknowledged
  }

  get unfinished(): number {
    return this.stack.unfinished
  }

  close(): void {
    this.echo?.close()
    for (const endpoint of this.endpoints) endpoint.close()
    for (const listener of this.listeners) listener.close()
    this.ports?.close()
    this.stack.close()
  }
}

function ipOptions({
  reassemblyBytes,
  reassemblyDatagrams,
  reassemblyTimeout,
}: NodeConfig['limits']): IpOptions {
  return {
    reassembly: {
      ...(reassemblyBytes === undefined ? {} : fragmentMemory(reassemblyBytes)),
      ...(reassemblyDatagrams === undefined ? {} : { datagrams: reassemblyDatagrams }),
      ...(reassemblyTimeout === undefined ? {} : { timeout: milliseconds(reassemblyTimeout) }),
    },
  }
}

function routeOptions({ to, via, link, metric, type }: RouteConfig): RouteOptions {
  return {
    // Without a next hop, `default` means both families, as it does in the stack.
    prefix: via === undefined ? to : prefixOf(to, via),
    ...(via === undefined ? {} : { gateway: via }),
    ...(link === undefined ? {} : { interface: link }),
    ...(metric === undefined ? {} : { metric }),
    ...(type === undefined ? {} : { type }),
  }
}
