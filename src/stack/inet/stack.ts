/**
 * Assembles the Internet protocols of one runtime: IP with its loopback, TCP, UDP and ICMP echo above it, and links
 * below. Its methods serve configuration and plumbing commands, not the data path.
 */

import type { IpAddress } from '../base/address/address.ts'
import { formatMac } from '../base/address/mac.ts'
import type { Counters } from '../base/counters.ts'
import { StackError } from '../base/errors.ts'
import { IPPROTO_ICMP, IPPROTO_ICMPV6, IPPROTO_TCP, IPPROTO_UDP } from '../base/wire.ts'
import type { AnyDriver } from '../streams/module.ts'
import type { Runtime } from '../streams/runtime.ts'
import { Stream } from '../streams/stream.ts'
import { integer } from '../transport/arguments.ts'
import { congestionControlsOf } from '../transport/congestion/controls.ts'
import {
  type InstalledProtocol,
  protocolHosts,
  type Replaceable,
  type Replacements,
  requireBuiltIn,
  type UndeliveredScope,
} from '../transport/custom.ts'
import { EPHEMERAL_FIRST, EPHEMERAL_LAST } from '../transport/ephemeral-ports.ts'
import type { LinkAddresses } from '../transport/link-addresses.ts'
import type { NewFlow } from '../transport/new-flow.ts'
import { readTcpSettings } from '../transport/setting-ranges.ts'
import type { TcpSettings } from '../transport/settings.ts'
import type { Balancer } from './balancer/balancer.ts'
import { makeEtherModule } from './ether/module.ts'
import type { RuleFilter } from './filter/filter.ts'
import { makeIcmpDriver } from './icmp/module.ts'
import { RATE_LIMIT_DEFAULTS, type RateLimitOptions } from './icmp/rate-limit.ts'
import type { AddressRole, OwnAddress } from './ip/addresses/addresses.ts'
import { groupsOf } from './ip/addresses/group-choice.ts'
import { makeLan } from './ip/addresses/lan.ts'
import {
  heldAddress,
  holdAddress,
  type LinkOfAddress,
  linkOf,
  releaseAddress,
} from './ip/addresses/virtual-address.ts'
import {
  addAddress,
  addRoute,
  clearPathMtu,
  describeIp,
  describeRoutes,
  hasRoute,
  interfaceAddresses,
  isBroadcast,
  isOwnAddress,
  linkAddresses,
  linkMtu,
  negativeAdvice,
  pathMtu,
  removeAddress,
  removeRoute,
  resetHopLimit,
  setErrorLimit,
  setForwarding,
  setHopLimit,
  sourceFor,
  withZone,
} from './ip/control.ts'
import { IpFastPath } from './ip/fast-path.ts'
import type { Ip, IpOptions } from './ip/ip.ts'
import { plumbIp } from './ip/plumb.ts'
import { lowerPathMtu } from './ip/routing/lower-path-mtu.ts'
import { Multipath } from './ip/routing/multipath.ts'
import { OwnedRoutes } from './ip/routing/owned-routes.ts'
import type { RouteOptions } from './ip/routing/route-options.ts'
import type { InstalledRoute } from './ip/routing/routes.ts'
import type { MailMemory } from './share/mail.ts'
import type { StackShare } from './share/share.ts'
import { unacknowledged, unfinished } from './tcp/close/unfinished.ts'
import { TcpControl, tcpDriver } from './tcp/stream/module.ts'
import type { ConnectionMirror } from './tcp/tables/demux.ts'
import { type UdpControl, type UdpLinkOptions, udpDriver } from './udp/module.ts'

const REGISTERED = ['ip', 'loop', 'ether', 'tcp', 'udp', 'icmp']

/** A link to be put below IP. */
export interface LinkOptions {
  /** Name of the interface, unique in the stack: `tun0`. */
  readonly name: string
  /** Addresses with prefix lengths, both families: `10.77.1.2/24`. */
  readonly addresses: readonly string[]
  /** MTU in bytes. The link's own MTU applies if it is smaller, or if this is omitted. */
  readonly mtu?: number
}

/** Options of `new InetStack()`. */
export interface InetStackOptions {
  readonly ip?: IpOptions
  readonly tcp?: Partial<TcpSettings>
  /** Leaves out built-in protocols, for the users' protocols of these names. @internal */
  readonly replace?: Replacements | undefined
}

/** Every counter, by part and name. */
export type StackCounters = Readonly<Record<string, Readonly<Counters>>>

/** A stack's addresses, routes and MAC addresses. @sealed */
export interface StackView {
  readonly addresses: readonly OwnAddress[]
  /** Routes through links that are up, best first. */
  readonly routes: readonly InstalledRoute[]
  /** Hardware addresses by the name of the link; null for a link without frames. */
  readonly macs: ReadonlyMap<string, string | null>
}

/**
 * The Internet protocols of one runtime: IPv4 and IPv6 with a loopback link, TCP, UDP and ICMP echo. Its methods attach
 * links and configure addresses, routes and limits. A runtime can have only one such stack.
 * @example
 * This example uses a test runtime.
 * ```js
 * import { makeWire } from 'putnext/driver'
 * import { InetStack, parseAddress } from 'putnext/inet'
 * import { Stream } from 'putnext/streams'
 * import { makeTestRuntime } from 'putnext/testing'
 *
 * const { runtime, settle } = makeTestRuntime()
 * const stack = new InetStack(runtime)
 * const [end] = makeWire()
 * stack.attachLink(Stream.open(runtime, end), { name: 'w0', addresses: ['10.0.0.1/24'] })
 * settle()
 * console.log(stack.isLocal(parseAddress('10.0.0.1')))
 * stack.close()
 * ```
 * Output:
 * ```text
 * true
 * ```
 */
export class InetStack {
  /** The runtime on which the protocols run. */
  readonly runtime: Runtime
  private readonly ip: Ip
  private readonly ipControl: Stream
  /** Control streams of the built-in protocols that are not replaced. */
  private readonly controls: { tcp?: Stream; udp?: Stream } = {}
  private readonly replace: Replacements
  private readonly icmpControl: Stream
  /** Control streams of the transports. They close while the links still work, so that peers get their resets. */
  private readonly above: readonly Stream[]
  /** Streams of IP and the loopback link. They close in this order, after the links are detached. */
  private readonly below: readonly Stream[]
  /** Number of each link below IP, by its name. */
  private readonly links = new Map<string, number>()
  private readonly custom = new Map<string, InstalledProtocol>()
  private balancer: Balancer | null = null
  private packetFilter: RuleFilter | null = null
  private shared: StackShare | null = null
  private closed = false

  /**
   * Creates the protocols and the loopback link on a runtime.
   * @throws StackError `ERR_ADDR_IN_USE` if the runtime has a stack already, `ERR_BAD_CONFIG` for a wrong setting
   */
  constructor(runtime: Runtime, options: InetStackOptions = {}) {
    this.runtime = runtime
    const tcp = readTcpSettings(options.tcp ?? {}, undefined, congestionControlsOf(runtime))
    const { ip, control, loopback } = plumbIp(runtime, options.ip)
    this.ip = ip
    this.ipControl = control
    runtime.registry.register(makeEtherModule(ip))
    runtime.registry.register(makeIcmpDriver(runtime))
    const below = (name: string, ...protocols: number[]): Stream =>
      Stream.open(runtime, 'ip', { name, options: { protocols, quotes: protocols[0] === IPPROTO_UDP } })
    const sources = {
      isLocal: (address: IpAddress) => isOwnAddress(ip, address),
      isBroadcast: (address: IpAddress) => isBroadcast(ip, address),
      sourceFor: (remote: IpAddress, flow?: NewFlow) => sourceFor(ip, remote, flow),
      withZone: (address: IpAddress) => withZone(ip, address),
    }
    const links = (): LinkAddresses[] => linkAddresses(ip)
    const paths = {
      ...sources,
      hasRoute: (remote: IpAddress) => hasRoute(ip, remote),
      pathMtu: this.pathMtu.bind(this),
      linkMtu: (family: number, w0: number, w1: number, w2: number, w3: number) =>
        linkMtu(ip, family, w0, w1, w2, w3),
      lowerPathMtu: (family: number, w0: number, w1: number, w2: number, w3: number, mtu: number) =>
        lowerPathMtu(ip, family, w0, w1, w2, w3, mtu),
      negativeAdvice: (w0: number, w1: number, w2: number, w3: number) => negativeAdvice(ip, w0, w1, w2, w3),
    }
    const { replace = {} } = options
    this.replace = replace
    protocolHosts.set(runtime, {
      ...paths,
      replace,
      hasChosen: options.replace !== undefined,
      ip,
      addresses: this,
      ownRoutes: (origin, name) => new OwnedRoutes(ip, origin, name),
      installed: this.custom,
      withPorts: new Set(),
      ports: { first: EPHEMERAL_FIRST, last: EPHEMERAL_LAST },
    })
    const ipStreams: Stream[] = []
    const plumb = (
      driver: AnyDriver,
      name: string,
      protocol: number,
      linkOptions?: () => UdpLinkOptions,
    ): Stream => {
      runtime.registry.register(driver)
      const upper = Stream.open(runtime, driver.name, { name })
      ipStreams.push(below(`ip-${driver.name}`, protocol))
      upper.link(ipStreams.at(-1)!, linkOptions?.())
      return upper
    }
    if (replace.tcp === undefined) {
      const driver = tcpDriver(tcp, { paths, makeFastPath: () => new IpFastPath(ip, IPPROTO_TCP) })
      this.controls.tcp = plumb(driver, 'tcp', IPPROTO_TCP)
    }
    if (replace.udp === undefined) {
      this.controls.udp = plumb(udpDriver(), 'udp-control', IPPROTO_UDP, () => ({
        sources: { ...sources, links },
        groups: groupsOf(ip),
        straight: new IpFastPath(ip, IPPROTO_UDP),
      }))
    }
    this.icmpControl = Stream.open(runtime, 'icmp', { name: 'icmp-control', options: { control: true } })
    const ipForIcmp = below('ip-icmp', IPPROTO_ICMP, IPPROTO_ICMPV6)
    this.icmpControl.link(ipForIcmp)
    this.above = [...Object.values(this.controls), this.icmpControl]
    this.below = [...ipStreams, ipForIcmp, control, loopback]
  }

  /** @param feature - the feature that needs it @throws StackError `ERR_NOT_SUPPORTED` if it is replaced */
  private builtIn(protocol: Replaceable, feature: string): Stream {
    requireBuiltIn(this.runtime, protocol, feature)
    return this.controls[protocol]!
  }

  /**
   * Links a stream below IP. The caller must still close the stream after detaching it.
   * @param stream - a stream whose driver sends and receives IP packets as M_DATA
   * @throws StackError `ERR_ADDR_IN_USE` if the name or an address is in use, `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`;
   * the state is unchanged then
   */
  attachLink(stream: Stream, options: LinkOptions): void {
    this.links.set(options.name, this.ipControl.link(stream, options))
  }

  /** Unlinks a link from IP and removes its addresses and routes. @throws StackError `ERR_NOT_FOUND` */
  detachLink(name: string): void {
    const id = this.links.get(name)
    if (id === undefined) {
      const hint = `links: ${[...this.links.keys()].join(', ') || 'none'}`
      throw new StackError('ERR_NOT_FOUND', `there is no link named ${name}`, { hint })
    }
    this.links.delete(name)
    this.ipControl.unlink(id)
  }

  /** For simulated tests: makes a link stand for a whole LAN with this prefix length. Call it before any broadcast. */
  makeLan(link: string, length: number): void {
    makeLan(this.ip, link, length)
  }

  /** Adds an address with its prefix length, such as `10.0.0.1/24`, to a link. */
  addAddress(link: string, prefix: string, role?: AddressRole): void {
    addAddress(this.ip, link, prefix, role)
  }

  /** Removes an address, given as for {@link addAddress}. */
  removeAddress(link: string, prefix: string): void {
    removeAddress(this.ip, link, prefix)
  }

  /**
   * Takes over an address that other stacks may have used, until {@link releaseAddress}. @throws StackError as
   * `holdAddress` does
   */
  holdAddress(address: string, link?: string): void {
    holdAddress(this.ip, address, link)
  }

  /** Gives up an address that {@link holdAddress} took over. */
  releaseAddress(address: string): void {
    releaseAddress(this.ip, address)
  }

  /** Whether {@link holdAddress} has added an address that is still there. @internal */
  holds(address: string): boolean {
    return heldAddress(this.ip, address) !== undefined
  }

  /** Returns the link that has an address or leads to it, even if that link is down. @internal */
  linkOf(address: string): LinkOfAddress | null {
    return linkOf(this.ip, address)
  }

  /** The part of {@link describe} that is cheap enough to ask for regularly. @internal */
  describeInterfaces(): { readonly name: string; readonly addresses: readonly string[] }[] {
    return interfaceAddresses(this.ip)
  }

  /** Adds a route to the routing table. */
  addRoute(route: RouteOptions): void {
    addRoute(this.ip, route)
  }

  /** Describes all routes, or the one that an address takes. */
  describeRoutes(to?: string): Record<string, unknown>[] {
    return describeRoutes(this.ip, to)
  }

  /** Removes a route, given as for {@link addRoute}. */
  removeRoute(route: RouteOptions): void {
    removeRoute(this.ip, route)
  }

  /** A link that a lab has cut keeps its routes, but they give way to others with the same prefix. @internal */
  setCut(link: string, isCut: boolean): void {
    if (this.ip.routes.setCut(link, isCut)) this.ip.destinations.invalidate()
  }

  /** Makes static routes with the same prefix and metric share flows. @internal */
  useMultipath(salt: number): void {
    this.ip.multipath = new Multipath(salt, this.ip.addresses, protocolHosts.get(this.runtime)?.withPorts)
    this.ip.destinations.invalidate()
  }

  /** Enables or disables IP forwarding. Off by default. */
  setForwarding(on: boolean): void {
    setForwarding(this.ip, on)
  }

  /**
   * Makes this stack a load balancer for several backends.
   * @param flows - capacity of the connection table, a power of two
   * @throws StackError `ERR_ALREADY`
   * @internal
   */
  async balance(flows?: number): Promise<Balancer> {
    const { Balancer } = await import('./balancer/balancer.ts')
    if (this.balancer !== null) throw new StackError('ERR_ALREADY', 'the stack has a balancer')
    this.balancer = new Balancer(this.ip, flows)
    this.ip.frontEnd = this.balancer
    return this.balancer
  }

  /**
   * The packet filter for all links. The first call creates it, without rules.
   * @param connections - capacity of its connection table; counts only in the first call
   */
  async filter(connections?: number): Promise<RuleFilter> {
    const { IpFilter } = await import('./filter/ip-hooks.ts')
    if (this.closed) throw new StackError('ERR_STREAM_CLOSED', 'the stack is closed')
    if (this.packetFilter !== null) return this.packetFilter
    const hooks = new IpFilter(this.ip, connections)
    this.ip.filter = hooks
    this.packetFilter = hooks.filter
    return hooks.filter
  }

  /** Makes this the stack of one of a node's processors. Call it before it has links or sockets. @internal */
  async share(memory: MailMemory, index: number): Promise<StackShare> {
    const { StackShare } = await import('./share/share.ts')
    const { tcp } = (this.builtIn('tcp', 'a processor').bottom.state as TcpControl).transport
    this.shared = new StackShare(
      this.ip,
      tcp,
      (this.builtIn('udp', 'a processor').bottom.state as UdpControl).udp,
      memory,
      index,
    )
    return this.shared
  }

  /** The protocols' state, for `foreign.ts` and simulated hosts. @internal */
  get cores(): { ip: Ip; transport: TcpControl['transport']; udp: UdpControl['udp'] } {
    const of = (protocol: Replaceable) => this.builtIn(protocol, 'a gateway').bottom.state
    return {
      ip: this.ip,
      get transport() {
        return (of('tcp') as TcpControl).transport
      },
      get udp() {
        return (of('udp') as UdpControl).udp
      },
    }
  }

  /** Sets the default TTL and hop limit, 1 to 255. */
  setHopLimit(hopLimit: number): void {
    setHopLimit(this.ip, hopLimit)
  }

  /** Sets the rate limits for outgoing ICMP errors. */
  setErrorLimit(limits: Partial<RateLimitOptions>): void {
    setErrorLimit(this.ip, limits)
  }

  /** Sets the limits of IP. Those that are left out get their defaults again. @throws StackError */
  setLimits(hopLimit?: number, errorsPerSecond?: number, { reassembly }: IpOptions = {}): void {
    this.ip.reassembly.setLimits(reassembly)
    if (hopLimit === undefined) resetHopLimit(this.ip)
    else this.setHopLimit(hopLimit)
    this.setErrorLimit({ perSecond: errorsPerSecond ?? RATE_LIMIT_DEFAULTS.perSecond })
    this.ip.errorLimit.isDefault = errorsPerSecond === undefined
  }

  /** Sets the ephemeral port range. */
  async setPortRange(first: number, last: number): Promise<void> {
    integer('setPortRange', 'last', last, integer('setPortRange', 'first', first, 1, 65_535), 65_535)
    const { udp, tcp } = this.replace
    if (udp === undefined) await this.builtIn('udp', 'a port range').ioctl('udp.ports', { first, last })
    if (tcp === undefined) this.setTcp({ portFirst: first, portLast: last })
    Object.assign(protocolHosts.get(this.runtime)!.ports, { first, last })
  }

  /** Changes TCP settings atomically. @throws StackError `ERR_BAD_CONFIG` */
  setTcp(settings: Partial<TcpSettings>): void {
    const { bottom } = this.builtIn('tcp', 'a setting of TCP')
    bottom.info.configure!(bottom, settings)
  }

  /** Forgets every path MTU that was learnt. */
  clearPathMtu(): void {
    clearPathMtu(this.ip)
  }

  /** Whether a program may bind to the address. */
  isLocal(address: IpAddress): boolean {
    return isOwnAddress(this.ip, address)
  }

  /** The source address for packets to `remote`. Null if there is no route. */
  sourceFor(remote: IpAddress): IpAddress | null {
    return sourceFor(this.ip, remote)
  }

  /** The current path MTU to an address given as four int32 words. @internal */
  pathMtu(family: number, w0: number, w1: number, w2: number, w3: number): number {
    return pathMtu(this.ip, family, w0, w1, w2, w3)
  }

  /**
   * Amount of data not yet acknowledged on connections that their programs closed gracefully. See
   * `tcp/close/unfinished.ts`.
   * @internal
   */
  get unfinished(): number {
    const state = this.controls.tcp?.bottom.state
    return (
      this.customPendingBytes('shut') + (state instanceof TcpControl ? unfinished(state.transport.tcp) : 0)
    )
  }

  /** Bytes written by programs and not yet acknowledged, including on open connections. @internal */
  get unacknowledged(): number {
    const state = this.controls.tcp?.bottom.state
    return (
      this.customPendingBytes('all') + (state instanceof TcpControl ? unacknowledged(state.transport.tcp) : 0)
    )
  }

  /** Bytes that users' transports have yet to deliver. @internal */
  customPendingBytes(by: UndeliveredScope): number {
    return [...this.custom.values()].reduce((sum, each) => sum + (each.owed?.(by) ?? 0), 0)
  }

  /**
   * Starts mirroring the TCP connection table.
   * @param onChange - called when addresses or routes may have changed
   * @returns a function that returns the current addresses and routes
   * @internal
   */
  mirrorTo(mirror: ConnectionMirror, onChange: () => void): () => StackView {
    const { ip } = this
    const { connections } = (this.builtIn('tcp', 'the guard').bottom.state as TcpControl).transport.tcp
    connections.each(tcb => mirror.add(tcb))
    connections.mirror = mirror
    ip.destinations.watchers.push(onChange)
    return () => ({
      addresses: ip.addresses.all.filter(own => !own.interface.loopback),
      routes: ip.routes.all.filter(route => route.interface.up),
      macs: new Map(
        ip.interfaces.flatMap(link =>
          link === null
            ? []
            : [[link.name, link.announcer && formatMac(link.announcer.mac.high, link.announcer.mac.low)]],
        ),
      ),
    })
  }

  /** Describes interfaces, addresses, routes, path MTUs, connections and endpoints as a JSON value, for display. */
  describe(): Record<string, unknown> {
    const of = (protocol: Replaceable): unknown => {
      const bottom = this.controls[protocol]?.bottom
      return bottom ? bottom.info.describe?.(bottom.state) : { replacedBy: this.replace[protocol] }
    }
    return { ...describeIp(this.ip), tcp: of('tcp'), udp: of('udp') }
  }

  /** Returns the counters of each protocol. */
  counters(): StackCounters {
    const of = ({ bottom }: Stream): Readonly<Counters> => bottom.info.counters!(bottom.state)
    const ofEither = (protocol: Replaceable): Readonly<Counters> =>
      this.controls[protocol]
        ? of(this.controls[protocol])
        : (this.custom.get(this.replace[protocol]!)?.counters ?? {})
    const { reassembly } = this.ip
    return {
      ip: of(this.ipControl),
      reassembly: reassembly.counters,
      tcp: ofEither('tcp'),
      udp: ofEither('udp'),
      icmp: of(this.icmpControl),
      ...(this.packetFilter === null ? {} : { filter: this.packetFilter.counters }),
      ...(this.balancer === null ? {} : { balancer: this.balancer.counters }),
      ...(this.shared === null ? {} : { share: this.shared.counters }),
    }
  }

  /**
   * Closes the stack: resets connections, and sends a hangup to endpoints and listeners. The links' streams stay open
   * and belong to the caller. Calling it twice is harmless.
   */
  close(): void {
    if (this.closed) return
    this.closed = true
    for (const protocol of this.custom.values()) protocol.stop()
    protocolHosts.delete(this.runtime)
    this.balancer?.close()
    this.shared?.close()
    for (const stream of this.above) stream.close()
    for (const id of [...this.ipControl.linked.keys()]) this.ipControl.unlink(id)
    this.links.clear()
    this.packetFilter?.close()
    for (const stream of this.below) stream.close()
    for (const name of REGISTERED) this.runtime.registry.unregister(name)
  }
}
