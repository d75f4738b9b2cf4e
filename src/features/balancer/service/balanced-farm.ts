/**
 * One balanced service of a node: checks the health of its backends, and passes the usable ones to the packet
 * forwarder.
 */

import type { PacketService } from '../../../node/base/packet-balancer.ts'
import type {
  BackendView,
  BalancedMode,
  BalancedProtocol,
  FarmView,
} from '../../../node/control/farm-messages.ts'
import { joinHostPort } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { type Check, type CheckResult, runHealthCheck } from './checks.ts'
import {
  activeMembers,
  applyCheckResult,
  type Backend,
  type BackendConfig,
  canOthersCarryLoad,
  type HealthLimits,
  hasSlowStart,
  sameBackend,
  withConfigs,
} from './farm.ts'
import type { NamedInstance, NameWatcher } from './named.ts'

/**
 * The complete configuration of a backend pool behind one virtual address. `makeFarm` fills in the defaults.
 *
 * With the protocols `tcp` and `udp`, the balancer reassembles IP fragments, and forwards ICMP errors to the client or
 * backend that they concern.
 *
 * With `http`, an ambiguous request, such as one with two different lengths or an invalid `Host`, gets status 400, and
 * its connection is closed. Header lines may all end with LF. A forwarded request has CRLF line endings, one length,
 * and a path as its target. The host of an absolute URL replaces the `Host` header.
 *
 * In responses, the balancer repairs folded header lines, stray spaces, repeated lengths and the transfer encoding
 * `identity`. If it cannot tell where a response ends, the client gets status 502. If a response has neither a length
 * nor chunks, the backend's FIN counts as its end, even if the backend had not finished.
 * @sealed
 */
export interface FarmConfig {
  readonly address: string
  readonly ports: readonly number[]
  readonly protocol: BalancedProtocol
  readonly mode: BalancedMode
  /** The backends from the configuration; null if they come from naming. */
  readonly backends: readonly BackendConfig[] | null
  /** Service name under which the backends register. */
  readonly service: string | null
  readonly check: Check
  readonly checkMs: number
  /**
   * Time over which a recovered backend's share grows, in ms. It gets its full share at once if most other backends
   * are unavailable or have only just recovered.
   */
  readonly slowStartMs: number
  /** In `requests` mode: how long a backend may take to respond, in ms. */
  readonly answerMs: number
  /** How long a body, an upgraded connection or a half-closed connection may be idle; an hour if left out. */
  readonly idleMs?: number
  /** With the protocol `rpc`: procedures that may run twice. */
  readonly idempotent: readonly number[]
}

const LIMITS: HealthLimits = { fall: 2, rise: 2 }
/** Timeout for probing a backend that seems unresponsive, in ms, unless its health checks take half as long. */
const PROBE_TIMEOUT_MS = 80
/** Number of steps in which a starting backend ramps up to its full share. */
const SLOW_START_STEPS = 10

export class BalancedFarm {
  readonly config: FarmConfig
  private readonly host: SocketHost
  private readonly packets: PacketService
  private backends: readonly Backend[] = []
  /** Backends drained by hand; naming has no record of that. */
  private readonly drained = new Set<string>()
  /**
   * Backends that are no longer registered and are finishing their work. They may return if the cause was only a store
   * outage.
   */
  private readonly deregistered = new Set<string>()
  private readonly checking = new Set<string>()
  /** Backends being checked because they seem unresponsive. */
  private readonly suspected = new Set<string>()
  /** Duration of each backend's successful health checks, in ms. One slow check at most doubles it. */
  private readonly checkedMs = new Map<string, number>()
  /** Backends whose certificate was refused. Until one is accepted, a check by TCP includes the costly handshake. */
  private readonly refused = new Set<string>()
  private readonly nextCheck = new Timer(() => this.checkAll())
  private readonly nextStep = new Timer(() => this.apply())
  private readonly endWatch: () => void
  private isClosed = false

  /** @param names - null if the node has no naming service @throws StackError */
  constructor(host: SocketHost, packets: PacketService, config: FarmConfig, names: NameWatcher | null) {
    this.host = host
    this.packets = packets
    this.config = config
    const { backends, service } = config
    if (service !== null && names === null)
      throw new StackError(
        'ERR_BAD_CONFIG',
        `balancer: the backends of "${service}" come from naming, which this node does not have`,
        {
          hint: 'add services: {names: true}, or list the backends',
        },
      )
    packets.onSilent = (address, port, isRefused) => {
      if (!isRefused) void this.suspect(address, port)
      else if (config.check.kind === 'tcp') this.refused.add(keyOf({ address, port }))
    }
    this.endWatch =
      service === null || names === null ? () => {} : names.watch(service, found => this.onInstances(found))
    if (backends !== null) this.setBackends(backends)
    this.checkAll()
  }

  private get now(): number {
    return this.host.runtime.clock.now() / 1_000
  }

  private onInstances(instances: readonly NamedInstance[]): void {
    const { address, mode, ports, protocol } = this.config
    const isV6 = address.includes(':')
    const found = instances.flatMap((instance): BackendConfig[] => {
      // When requests are forwarded, the backend may use another address family than the client.
      const same = instance.addresses.find(each => each.includes(':') === isV6)
      const own = same ?? (mode === 'requests' ? instance.addresses[0] : undefined)
      // In direct mode ports are not translated, so a backend must listen on the farm's own port.
      if (own === undefined || instance.protocol !== (protocol === 'udp' ? 'udp' : 'tcp')) return []
      if (mode === 'direct' && !ports.includes(instance.port)) return []
      const { health, priority, weight } = instance
      return [
        {
          address: own,
          port: mode === 'direct' ? 0 : instance.port,
          weight,
          priority,
          isLeaving: health !== 'well',
        },
      ]
    })
    this.deregistered.clear()
    const left = this.backends.filter(each => !found.some(one => sameBackend(one, each)) && this.isBusy(each))
    for (const each of left) this.deregistered.add(keyOf(each))
    try {
      this.setBackends([...found, ...left])
    } catch (error) {
      this.host.runtime.event('warn', 'farm.names', `${this.text}: ${(error as Error).message}`)
    }
    if (this.deregistered.size > 0 && !this.nextCheck.armed) this.checkAll()
  }

  /** True if a backend has connections. UDP flows count only with health checks, or they could stay on a dead backend. */
  private isBusy(backend: Backend): boolean {
    const view = this.packets.describe().find(each => sameBackend(each, backend))
    const { check, protocol } = this.config
    return (check.kind !== 'none' || protocol !== 'udp') && (view?.connections ?? 0) > 0
  }

  private dropDeregistered(): void {
    const finished = this.backends.filter(each => this.deregistered.has(keyOf(each)) && !this.isBusy(each))
    if (finished.length === 0) return
    for (const each of finished) this.deregistered.delete(keyOf(each))
    this.setBackends(this.backends.filter(each => !finished.includes(each)))
  }

  get text(): string {
    return `${this.config.address} port ${this.config.ports.join(', ')}`
  }

  get backendAddresses(): string[] {
    return this.backends.map(({ address }) => address)
  }

  private setBackends(configs: readonly BackendConfig[]): void {
    const before = this.backends
    this.backends = withConfigs(
      before,
      configs.map(config => {
        const key = keyOf(config)
        return this.drained.has(key) || this.deregistered.has(key) ? { ...config, isLeaving: true } : config
      }),
      this.config.check.kind !== 'none',
    )
    try {
      this.apply()
    } catch (error) {
      this.backends = before
      throw error
    }
    if (this.backends.some(({ health }) => health === 'checking')) this.checkAll()
  }

  private apply(): void {
    if (this.isClosed) return
    const { now } = this
    const { slowStartMs } = this.config
    this.packets.set(activeMembers(this.backends, now, slowStartMs))
    const { clock, timers } = this.host.runtime
    if (hasSlowStart(this.backends, now, slowStartMs))
      timers.arm(this.nextStep, after(clock.now(), milliseconds(slowStartMs / SLOW_START_STEPS)))
  }

  private checkAll(): void {
    const { check, checkMs } = this.config
    if (this.isClosed) return
    if (this.deregistered.size > 0) this.dropDeregistered()
    // A registration also ends if its instance dies. Only a check separates that from a drain, even with `check: none`.
    const due = this.backends.filter(
      each => check.kind !== 'none' || this.deregistered.has(keyOf(each)) || each.health === 'ill',
    )
    if (check.kind === 'none' && due.length === 0) return
    const { clock, timers } = this.host.runtime
    timers.arm(this.nextCheck, after(clock.now(), milliseconds(checkMs)))
    const keys = new Set(this.backends.map(keyOf))
    for (const table of [this.refused, this.checkedMs])
      for (const key of table.keys()) if (!keys.has(key)) table.delete(key)
    for (const backend of due) if (!this.checking.has(keyOf(backend))) void this.checkBackend(backend)
  }

  private async checkBackend(backend: Backend): Promise<void> {
    const { checkMs, ports } = this.config
    const key = keyOf(backend)
    const isProbed = this.config.check.kind === 'none' && this.deregistered.has(key)
    const check: Check = isProbed ? { kind: 'tcp' } : this.config.check
    const endpoint = { address: backend.address, port: backend.port || ports[0]! }
    this.checking.add(key)
    const effectiveCheck: Check = this.refused.has(key) ? { kind: 'tcp', isSealed: true } : check
    const startedAt = this.host.runtime.clock.now()
    const finding = await runHealthCheck(this.host, effectiveCheck, endpoint, checkMs).catch(
      (): CheckResult => 'silent',
    )
    this.checking.delete(key)
    const ms = (this.host.runtime.clock.now() - startedAt) / 1_000
    if (finding === 'well') this.checkedMs.set(key, Math.min(ms, 2 * (this.checkedMs.get(key) ?? ms) + 1))
    if (finding === 'well' && effectiveCheck !== check) this.refused.delete(key)
    if (!this.isClosed) this.onCheckResult(backend, finding)
  }

  /**
   * Probes a backend that seems to be down, without waiting for the next health check. If the probe is not answered
   * promptly, the backend gets no new traffic until that check. Existing traffic stays, since the backend may only be
   * slow.
   */
  private async suspect(address: string, port: number): Promise<void> {
    const { check, ports, protocol } = this.config
    const backend = this.backends.find(each => sameBackend(each, { address, port }))
    if (backend?.health !== 'well' || backend.isSuspect || check.kind === 'none') return
    const key = keyOf(backend)
    if (this.suspected.has(key)) return
    this.suspected.add(key)
    const quick: Check = protocol === 'udp' ? check : { kind: 'tcp' }
    const endpoint = { address, port: port || ports[0]! }
    const timeoutMs = Math.max(PROBE_TIMEOUT_MS, 2 * (this.checkedMs.get(key) ?? 0))
    const finding = await runHealthCheck(this.host, quick, endpoint, timeoutMs).catch(
      (): CheckResult => 'silent',
    )
    this.suspected.delete(key)
    const index = this.backends.findIndex(each => sameBackend(each, backend))
    if (finding === 'well' || this.isClosed || index < 0) return
    this.backends = this.backends.with(index, { ...this.backends[index]!, isSuspect: true })
    this.apply()
  }

  private onCheckResult(asked: Backend, finding: CheckResult): void {
    const index = this.backends.findIndex(each => sameBackend(each, asked))
    const before = this.backends[index]
    if (before === undefined) return
    const usesSlowStart =
      before.health === 'ill' && canOthersCarryLoad(this.backends, before, this.now, this.config.slowStartMs)
    const backend = applyCheckResult(before, finding, this.now, LIMITS, usesSlowStart)
    this.backends = this.backends.with(index, backend)
    const isLost = backend.health === 'ill' && backend.hasTimedOut && !before.hasTimedOut
    if (backend.health === before.health && backend.isSuspect === before.isSuspect && !isLost) return
    this.apply()
    if (backend.health === before.health) return
    const serving = this.backends.filter(({ health, isLeaving }) => health === 'well' && !isLeaving).length
    const isGood = finding === 'well'
    if (backend.health !== 'ill' && before.health !== 'ill') return
    const { runtime } = this.host
    const left = `${serving} of ${this.backends.length} serve`
    const change = isGood ? 'answers again' : 'does not answer'
    runtime.event(
      isGood ? 'info' : 'warn',
      isGood ? 'farm.well' : 'farm.ill',
      `${this.text}: ${keyOf(backend)} ${change}; ${left}`,
    )
    runtime.watcher?.mark({
      kind: 'service',
      text: `finds that the backend ${backend.address} ${change}; ${left}`,
      key: this.text,
      ...(finding === 'silent' && { misses: backend.address }),
    })
  }

  // ---- by hand

  /** @param isLeaving - false cancels the drain @throws StackError `ERR_NOT_FOUND` */
  drain(address: string, port: number | null, isLeaving: boolean): void {
    const matches = this.matching(address, port)
    for (const backend of matches)
      if (isLeaving) this.drained.add(keyOf(backend))
      else this.drained.delete(keyOf(backend))
    this.setBackends(
      this.backends.map(backend => (matches.includes(backend) ? { ...backend, isLeaving } : backend)),
    )
  }

  /**
   * @throws StackError `ERR_ALREADY`, `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`; `ERR_NOT_SUPPORTED` if the backends come
   * from the naming service
   */
  add(backend: BackendConfig): void {
    this.refuseNamed()
    const { address } = this.config
    if (backend.address === address)
      throw new StackError('ERR_BAD_ARGUMENT', `${address} is the address of the farm, not of a server`)
    const port = this.portOf(backend)
    if (this.backends.some(each => each.address === backend.address && this.portOf(each) === port))
      throw new StackError('ERR_ALREADY', `${keyOf(backend)} serves ${this.text} already`)
    if (this.config.mode === 'direct' && backend.port !== 0)
      throw new StackError(
        'ERR_BAD_ARGUMENT',
        'with direct return a backend has the port that clients ask for',
        {
          hint: 'leave the port out',
        },
      )
    this.setBackends([...this.backends, backend])
  }

  /** Removes a backend and ends its connections. @throws StackError `ERR_NOT_FOUND`, `ERR_NOT_SUPPORTED` */
  remove(address: string, port: number | null): void {
    this.refuseNamed()
    const matches = this.matching(address, port)
    for (const backend of matches) this.drained.delete(keyOf(backend))
    this.setBackends(this.backends.filter(backend => !matches.includes(backend)))
  }

  private refuseNamed(): void {
    if (this.config.service === null) return
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `the backends of ${this.text} register as "${this.config.service}"`,
      {
        hint: 'register there, or end the registration',
      },
    )
  }

  /** Returns a backend's port, which defaults to the farm's; 0 if the farm has several ports. */
  private portOf({ port }: BackendConfig): number {
    const { ports } = this.config
    return port || (ports.length === 1 ? ports[0]! : 0)
  }

  private matching(address: string, port: number | null): readonly Backend[] {
    const found = this.backends.filter(
      each => each.address === address && (port === null || this.portOf(each) === port),
    )
    if (found.length > 0) return found
    const known = this.backends.map(keyOf).join(', ') || 'none'
    throw new StackError(
      'ERR_NOT_FOUND',
      `${keyOf({ address, port: port ?? 0 })} is not a backend of ${this.text}`,
      {
        hint: `backends: ${known}`,
      },
    )
  }

  describe(): FarmView {
    const { address, mode, ports, protocol, service } = this.config
    const views = this.packets.describe()
    const backends = this.backends.map((backend): BackendView => {
      const {
        share = 0,
        connections = 0,
        unanswered = 0,
        isMute = false,
        requests = null,
      } = views.find(each => sameBackend(each, backend)) ?? {}
      const { health, isSuspect, isLeaving, weight } = backend
      const state = health === 'ill' ? 'ill' : isLeaving ? 'leaving' : isSuspect ? 'silent' : health
      return {
        address: backend.address,
        port: backend.port,
        state,
        weight,
        share,
        connections,
        unanswered,
        isMute,
        requests,
      }
    })
    return { address, ports, protocol, mode, service, backends }
  }

  /** Closes the farm, and removes its backends, which resets their connections. */
  cut(): void {
    this.close()
    this.packets.set([])
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.endWatch()
    for (const timer of [this.nextCheck, this.nextStep]) this.host.runtime.timers.cancel(timer)
  }
}

const keyOf = ({ address, port }: Pick<BackendConfig, 'address' | 'port'>): string =>
  port === 0 ? address : joinHostPort(address, port)
