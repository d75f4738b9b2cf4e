/**
 * All farms that a node balances, and whether this node is the active balancer.
 *
 * As an HTTP proxy, the balancer departs from the RFCs on purpose in these ways:
 *
 * - RFC 9112 §6.3: a response with a length and a transfer coding may be forwarded. In Putnext, the client gets status
 *   502. Such a response is ambiguous. A server that sends both headers must be fixed.
 * - RFC 9110 §9.2.2: one automatic retry. In Putnext, a request that is safe to repeat is tried on up to five servers.
 *   Clients should not notice even two failed servers. A request that crashes its server can crash five.
 */

import { XdrBytes } from '../../../distributed/rpc/xdr/bytes.ts'
import { firstAddressProblem, ServedAddress } from '../../../distributed/serving/served-address.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import {
  lazyStore,
  logUnreachableStore,
  storeConnectOptions,
} from '../../../distributed/store/client/lazy-store.ts'
import { IDLE_MS, type PacketBalancer, type PacketService } from '../../../node/base/packet-balancer.ts'
import type { BalancerStatus } from '../../../node/control/farm-messages.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds, requireTime } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { BalancedFarm, type FarmConfig } from './balanced-farm.ts'
import { HandOver } from './hand-over.ts'
import { fixedRoutes, noLinkToBackends } from './links.ts'
import type { NameWatcher } from './named.ts'
import { httpFrontend } from './requests/http-frontend.ts'
import type { RequestFrontend } from './requests/request-frontend.ts'
import { rpcFrontend } from './requests/rpc-frontend.ts'

/** The backend pools of a {@link BalancerService}, and the store that it uses for failover. */
export interface BalancerConfig {
  readonly farms: readonly FarmConfig[]
  /** The store with the lease that selects the active balancer; null if this is the only balancer. */
  readonly store: {
    readonly addresses: readonly string[]
    readonly port: number
    readonly ttlMs: number
  } | null
}

const TICK_MS = 250
/** Routes are examined once in this many rounds, since backends and links may come later. */
const ROUTE_ROUNDS = 20

/**
 * The load balancer of one node. It serves the configured backend pools (farms). If several balancers share a store, a
 * lease selects the balancer that is active.
 *
 * On a node with `services.balancer`, use the existing balancer in `node.balancer`. For the protocols `tcp` and `udp`,
 * the node needs `forwarding: true`.
 *
 * A service can have 512 backends, and a node 1,024. The connection table has 131,072 entries, and a connection with
 * NAT needs two. When the table is full, the balancer drops connections that have long been idle, and counts them as
 * `evicted`.
 *
 * An idle TCP connection expires after 124 minutes, or after 1 minute if it is half-closed. A longer `idleMs` extends
 * both. An idle UDP flow expires after 2 minutes. An HTTP client has 20 s to send its headers, and 1 minute between
 * two requests.
 *
 * To show an error page while no backend is healthy, run a server on the balancer's node, on the port that is being
 * balanced. In JSON, a healthy backend is `well` and an unhealthy one is `ill`.
 *
 * The balancer resets a connection that it cuts, so that half a response does not look complete:
 * - If a balancer without a store stops, it still delivers complete HTTP and RPC responses.
 * - If the active balancer of a pair stops or loses its lease, HTTP and RPC connections are reset. Other connections
 *   continue once a balancer has their virtual address. If it stops and no standby has that address, they are reset.
 * - At a timeout, `nat` resets both ends. With `direct`, a connection that has timed out or was evicted continues
 *   unless the backends have changed.
 * - With `direct`, recording a full connection table in the store takes up to 30 s. After a failover, an idle
 *   connection that was not recorded cannot be reset when its backend dies.
 *
 * Each balancer queues for the lease `farm/ADDRESSES`, which is named after its sorted virtual addresses. It also waits
 * for every balancer that queued earlier and has one of these addresses.
 * @example
 * ```js
 * import { BalancerService, makeFarm } from 'putnext/balancer'
 * import { Node, checkNodeConfig } from 'putnext/node'
 *
 * const links = [{ name: 'w0', driver: 'wire', wire: 'between', addresses: ['10.0.0.1/24'] }]
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'front', links }))
 * const farm = makeFarm({
 *   address: '10.0.0.100',
 *   ports: [80],
 *   protocol: 'http',
 *   check: { kind: 'none' },
 *   backends: ['10.0.0.2', { address: '10.0.0.3', weight: 3 }],
 * })
 * const balancer = new BalancerService(node, await node.network.balance(), { farms: [farm], store: null }, null)
 * const show = () => console.log(balancer.status().farms[0].backends.map(({ state, share }) => `${state} ${share}`))
 * show()
 * balancer.farm('10.0.0.100', 80).drain('10.0.0.3', null, true)
 * show()
 * await balancer.close()
 * await node.close()
 * ```
 * Output:
 * ```text
 * [ 'well 0.25', 'well 0.75' ]
 * [ 'well 1', 'leaving 0' ]
 * ```
 */
export class BalancerService {
  private readonly packets: PacketBalancer
  private readonly host: SocketHost
  private readonly farms: BalancedFarm[] = []
  /** The fronts of the farms whose requests are balanced, by their virtual addresses. */
  private readonly frontends: { readonly address: string; readonly front: RequestFrontend }[] = []
  private readonly addresses: readonly string[]
  private readonly served: readonly ServedAddress[]
  /** The client of the store, if this service made it. */
  private readonly ownStore: StoreClient | null = null
  private readonly handOver: HandOver | null = null
  private readonly ticker = new Timer(() => this.tick())
  private rounds = 0
  /** The warnings about routes that have been logged, and still apply. */
  private warned: readonly string[] = []
  private closing: Promise<void> | null = null

  /**
   * @param names - a `Names` client, needed only for farms that name a `service` instead of listing `backends`
   * @param store - a client of the store in `config`; if omitted, the balancer creates its own
   * @throws StackError if a farm cannot be created; nothing is left running then
   */
  constructor(
    host: SocketHost,
    packets: PacketBalancer,
    config: BalancerConfig,
    names: NameWatcher | null,
    store: StoreClient | null = null,
  ) {
    this.host = host
    this.packets = packets
    const addresses = [...new Set(config.farms.map(({ address }) => address))].toSorted()
    this.addresses = addresses
    this.served = addresses.map(address => new ServedAddress(packets, address))
    try {
      for (const farm of config.farms) {
        checkTimes(farm)
        this.farms.push(new BalancedFarm(host, this.createService(farm), farm, names))
      }
      if (config.store === null) for (const address of addresses) this.hold(address)
      else {
        const { port, ttlMs } = config.store
        const { runtime } = host
        if (store === null)
          this.ownStore = lazyStore(
            host,
            storeConnectOptions(config.store.addresses, port),
            logUnreachableStore(runtime, 'farm.no-store'),
          )
        const onEvent: ConstructorParameters<typeof HandOver>[4]['onEvent'] = (level, event, text) =>
          runtime.event(level, event, text)
        this.handOver = new HandOver(packets, store ?? this.ownStore!, runtime, new XdrBytes(), {
          addresses,
          ttlMs,
          onEvent,
          hold: each => this.hold(each),
          release: each => this.release(each),
          reacquire: () => this.reacquire(),
          problem: () => this.problem(),
        })
      }
    } catch (error) {
      for (const farm of this.farms) farm.close()
      for (const address of addresses) this.release(address)
      throw error
    }
    this.tick()
  }

  private createService(farm: FarmConfig): PacketService {
    const { address, answerMs, idleMs = IDLE_MS, mode, ports, protocol } = farm
    if (mode !== 'requests') {
      const transport = protocol === 'udp' ? 'udp' : 'tcp'
      return this.packets.add({ address, ports, protocol: transport, translates: mode === 'nat', idleMs })
    }
    const endpoint = { address, ports }
    const frontend =
      protocol === 'rpc'
        ? rpcFrontend(this.host, endpoint, farm.idempotent)
        : httpFrontend(this.host, endpoint, { answerMs, idleMs })
    this.frontends.push({ address, front: frontend })
    return frontend.targets
  }

  /** Takes over a virtual address. @throws StackError */
  private hold(address: string): void {
    this.packets.hold(address)
    for (const each of this.frontends) if (each.address === address) each.front.listen()
  }

  private release(address: string): void {
    for (const each of this.frontends) if (each.address === address) each.front.stop(false)
    this.packets.release(address)
  }

  private reacquire(): void {
    for (const { address } of this.served.filter(each => each.isMisplaced)) {
      this.release(address)
      this.hold(address)
    }
  }

  private problem(): string | null {
    return firstAddressProblem(this.served) ?? noLinkToBackends(this.packets, this.farms)
  }

  /** Returns a sentence while this balancer cannot serve, or could not take over. @internal */
  health(): string | null {
    return this.handOver === null ? this.problem() : this.handOver.health()
  }

  private tick(): void {
    const { clock, timers } = this.host.runtime
    this.packets.tick()
    if (this.handOver === null && this.problem() === null) this.reacquire()
    if (this.rounds++ % ROUTE_ROUNDS === 0) this.warnOfRoutes()
    timers.arm(this.ticker, after(clock.now(), milliseconds(TICK_MS)))
  }

  private get routeWarnings(): string[] {
    return this.handOver === null ? [] : fixedRoutes(this.packets, this.farms, this.addresses)
  }

  private warnOfRoutes(): void {
    const { routeWarnings, warned } = this
    for (const text of routeWarnings)
      if (!warned.includes(text)) this.host.runtime.event('warn', 'farm.misconfigured', text)
    this.warned = routeWarnings
  }

  /** The counters of connections that are balanced by packets, and those of requests. */
  get counters(): Readonly<Record<string, number>> {
    const sum = (name: 'answered' | 'failed'): number =>
      this.frontends.reduce((all, { front }) => all + front.targets.requests[name], 0)
    return {
      ...this.packets.counters,
      'requests-answered': sum('answered'),
      'requests-failed': sum('failed'),
    }
  }

  /** Returns the state of each pool and of its backends. */
  status(): BalancerStatus {
    const problem = this.health()
    const warnings = [...(problem === null ? [] : [problem]), ...this.routeWarnings]
    return {
      serves: this.handOver?.isActive ?? true,
      farms: this.farms.map(farm => farm.describe()),
      counters: this.counters,
      ...(warnings.length > 0 && { warnings }),
    }
  }

  /**
   * Returns the backend pool with this virtual address and port.
   * @param address - the farm's virtual address, with or without a port; optional if there is only one farm
   * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_ARGUMENT`
   */
  farm(address: string | null, port: number | null): BalancedFarm {
    const found = this.farms.filter(
      ({ config }) =>
        (address === null || config.address === address) && (port === null || config.ports.includes(port)),
    )
    const hint = `farms: ${this.farms.map(({ text }) => text).join('; ')}`
    if (found.length === 0)
      throw new StackError('ERR_NOT_FOUND', 'this node balances no such address', { hint })
    if (found.length > 1) {
      const reason =
        port === null
          ? `which farm is meant? Say --of with its address${address === null ? '' : ' and port'}`
          : 'a farm for TCP and one for UDP share this address and port: change their backends in the node file'
      throw new StackError('ERR_BAD_ARGUMENT', reason, { hint })
    }
    return found[0]!
  }

  /**
   * Resets the connections that no other balancer can continue. Then it releases the addresses, so that another
   * balancer can take over immediately.
   */
  close(): Promise<void> {
    this.closing ??= this.end()
    return this.closing
  }

  private async end(): Promise<void> {
    const { handOver: turn } = this
    this.host.runtime.timers.cancel(this.ticker)
    const orphans = turn?.unbackedAddresses ?? this.addresses
    if (turn === null) for (const { front } of this.frontends) front.stop(true)
    const cut = this.farms.filter(
      ({ config }) => config.mode !== 'requests' && orphans.includes(config.address),
    )
    for (const farm of cut) farm.cut()
    if (cut.length > 0) await this.packets.finishResets?.()
    await turn?.close()
    for (const farm of this.farms) farm.close()
    await this.ownStore?.close()
  }
}

/** A node file's schema has checked these already, but a program's farm has none. */
function checkTimes({ checkMs, slowStartMs, answerMs, idleMs = IDLE_MS }: FarmConfig): void {
  for (const [name, ms] of Object.entries({ checkMs, slowStartMs, answerMs, idleMs }))
    requireTime(`balancer: ${name}`, ms, 'ms')
}
