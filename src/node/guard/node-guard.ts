/**
 * A node's side of its guard, the process that resets the node's connections if the node is killed.
 *
 * The devices' descriptors are parked for the guard in the node's mailbox. They keep the
 * devices alive if the node dies. A live node can take them back at once, without involving the guard.
 *
 * After a graceful shutdown no guard remains. If a program exits without closing its node, the guard resets the open
 * connections and exits.
 */
import { openSync } from 'node:fs'
import { resolve } from 'node:path'
import { zoneNumber } from '../../stack/base/address/zone.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Tun } from '../../stack/driver/tun.ts'
import { inheritLoan } from '../../stack/host/device-loan.ts'
import { makeSharedMemory, type SharedMemory } from '../../stack/host/shared-memory.ts'
import type { Shim } from '../../stack/host/shim.ts'
import type { StackView } from '../../stack/inet/stack.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { EventLog } from '../base/event-log.ts'
import type { DeviceLinkConfig, LinkConfig, NodeConfig } from '../config/config.ts'
import { upperOf } from '../config/own-link.ts'
import { claimedNames, deviceSetup } from '../links/device-links.ts'
import type { NodeLink } from '../links/link.ts'
import { endLoan, forgetLoan, inheritedLoans, loanOf } from '../links/loans.ts'
import type { Network } from '../network/network.ts'
import { type ClaimSteps, claim, type GuardClaim, waitAsync, waitBlocking } from './claims.ts'
import { acquireGuardSlot, type GuardClient, type GuardSlot, respondFor } from './guard-processes.ts'
import { Mailbox } from './mailbox.ts'
import { addressAt, copyState, type GuardPlan, MEMORY_BYTES, type PlannedLink, writePlan } from './plan.ts'
import { SharedConnections } from './shared-connections.ts'

/** Default time for which a guard answers for a dead node, in ms. */
const LINGER_MS = 15 * 60_000

/** Modules that the guard's packets may safely bypass. Any other module could be a cipher or a filter. */
const TRANSPARENT = ['ether', 'bypass', 'impair', 'capture', 'null']

interface GuardedNode {
  readonly config: NodeConfig
  readonly runtime: Runtime
  readonly events: EventLog
  readonly network: Pick<Network, 'mirrorTo'>
  readonly links: ReadonlyMap<string, NodeLink>
  readonly processors?: object | null
}

/** Resources that a node holds once one of its links is guarded. */
interface Resources {
  readonly memory: SharedMemory
  readonly slot: GuardSlot
  readonly connections: SharedConnections
  readonly view: () => StackView
}

/** Guards of this process's nodes. */
const active = new Set<NodeGuard>()
function atExit(): void {
  for (const guard of active) guard.onExit()
}

const deviceOf = ({ stream }: NodeLink): Tun => stream.bottom.state as Tun

export class NodeGuard {
  private readonly node: GuardedNode
  private readonly shim: Shim
  /** Claims by link name. */
  private readonly claims = new Map<string, GuardClaim[]>()
  /** Devices handed back by a guard for links not yet opened, keyed by `deviceSetup`. */
  private readonly inherited = new Map<string, number>()
  private readonly stopListening: () => void
  private resources: Resources | null = null
  /** Devices and claims in the mailbox. */
  private parked: readonly number[] = []
  private pending: NodeJS.Immediate | null = null
  private isDismissed = false
  private closing: Promise<void> | null = null

  constructor(node: GuardedNode, shim: Shim) {
    this.node = node
    this.shim = shim
    this.stopListening = node.events.listen(({ name }) => {
      if (name === 'plumbing.changed' || name === 'node.changed') this.updateSoon()
    })
  }

  /**
   * Claims the links of a starting node ahead of {@link claim}, which would block the other nodes of the process.
   * @throws StackError if the node is closed meanwhile
   */
  async claimAhead(links: readonly LinkConfig[]): Promise<void> {
    const check = (): void => {
      if (this.closing !== null)
        throw new StackError('ERR_STREAM_CLOSED', 'the node was closed during its start')
    }
    for (const link of links) {
      check()
      await waitAsync(this.takeClaims(link), check)
    }
  }

  /**
   * Takes a link's device and address from any dead node's guard that holds them. Call it before opening the link.
   * @returns the descriptor of the link's device if a guard had it; the caller owns it
   */
  claim(link: LinkConfig): number | undefined {
    waitBlocking(this.takeClaims(link))
    const setup = deviceSetup(link, Boolean(this.node.processors)) ?? ''
    const descriptor = this.inherited.get(setup)
    this.inherited.delete(setup)
    return descriptor
  }

  private *takeClaims(link: LinkConfig): ClaimSteps<void> {
    const { shim, node, inherited } = this
    if (this.claims.has(link.name)) return
    const { namespace, names } = claimedNames(link, node.config.name)
    const multiQueue = Boolean(node.processors)
    const adoptFd = ({ setup, loan }: PlannedLink, fd: number): void => {
      // The device may have been renamed since.
      const fits = (one: LinkConfig): boolean =>
        deviceSetup(one, multiQueue) === setup &&
        shim.tunName(fd) === ((one as DeviceLinkConfig).device ?? one.name)
      if (loan !== undefined) inheritedLoans.set(fd, inheritLoan(loan, namespace))
      if (setup !== null && [link, ...node.config.links].some(fits) && !inherited.has(setup))
        inherited.set(setup, fd)
      else this.discard(fd)
    }
    const claims: GuardClaim[] = []
    this.claims.set(link.name, claims)
    for (const name of names) {
      const one = yield* claim(shim, namespace, name, adoptFd)
      if (one !== null) claims.push(one)
    }
  }

  /** Closes a device of a dead node that this node does not use. */
  private discard(fd: number): void {
    const loan = inheritedLoans.get(fd)
    inheritedLoans.delete(fd)
    this.shim.fdClose(fd)
    if (loan !== undefined) endLoan(this.node.runtime, this.shim, loan)
  }

  /** Releases a link's claims. Call it after the node has removed the link from its list, and before closing it. */
  release(link: string): void {
    const claims = this.claims.get(link) ?? []
    this.claims.delete(link)
    this.update()
    for (const each of claims) each.release()
  }

  /** True once a link is guarded. */
  get isActive(): boolean {
    return this.resources !== null
  }

  /** @returns a new descriptor of the memory with the table of connections, for another processor */
  openMemory(): number {
    return openSync(`/proc/self/fd/${this.resources!.memory.fd}`, 'r+')
  }

  private updateSoon(): void {
    this.pending ??= setImmediate(() => {
      this.pending = null
      this.update()
    }).unref()
  }

  /**
   * Sends the node's current links, addresses and routes to the guard. If no guard is possible, the node runs without
   * one.
   */
  update(lingerMs = this.node.config.guard ?? LINGER_MS): void {
    if (this.isDismissed || lingerMs === false || this.node.config.kind === 'switch') return
    // Guard only claimed links, because without a claim the next node could not end the guard.
    const claimed = this.claimedLinks()
    const links = claimed.filter(
      link =>
        upperOf(link.config) === undefined && link.stream.modules.every(name => TRANSPARENT.includes(name)),
    )
    const otherLoans = claimed.flatMap(link => (links.includes(link) ? [] : (loanOf(link.stream) ?? [])))
    const isIdle = links.length + otherLoans.length === 0
    if (this.resources === null && isIdle) return
    try {
      this.resources ??= this.acquireResources()
      const listeners = [...this.claims.values()].flat().map(({ listener }) => listener)
      this.parkFds(
        this.resources,
        isIdle ? [] : [...links.map(link => deviceOf(link).device.fd), ...listeners],
      )
      const plan = { ...buildPlan(links, this.resources.view(), lingerMs), otherLoans }
      if (!writePlan(this.resources.memory.bytes, plan))
        throw new Error('the node has too many addresses and routes')
    } catch (error) {
      this.warn(error as Error)
      void this.dismiss()
    }
  }

  private claimedLinks(): NodeLink[] {
    return [...this.node.links.values()].filter(link => this.claims.get(link.config.name)?.length)
  }

  private warn({ message }: Error): void {
    const text = `if this node is killed, its connections are not reset: ${message}; set "guard: false" to turn this feature off`
    this.node.events.add('warn', 'node.no-guard', text)
  }

  private client(): GuardClient {
    return { shim: this.shim, name: this.node.config.name, warn: error => this.warn(error) }
  }

  private acquireResources(): Resources {
    const { shim, node } = this
    const memory = makeSharedMemory(shim, MEMORY_BYTES)
    let seat: GuardSlot
    try {
      seat = acquireGuardSlot(this.client())
    } catch (error) {
      shim.fdClose(memory.fd)
      throw error
    }
    const connections = new SharedConnections(memory.bytes, crypto.getRandomValues(new Int32Array(1))[0]!)
    const view = node.network.mirrorTo!(connections, () => this.updateSoon())
    // First, because it decides whether this process or the guard returns the borrowed devices.
    if (active.size === 0) process.prependListener('exit', atExit)
    active.add(this)
    return { memory, slot: seat, connections, view }
  }

  private parkFds({ slot: seat, memory }: Resources, descriptors: readonly number[]): void {
    if (String(descriptors) === String(this.parked)) return
    this.parked = descriptors
    seat.mailbox.hold(descriptors.length === 0 ? [] : [memory.fd, ...descriptors])
  }

  /**
   * Has a guard answer from now on, as if the node's process had been killed. The caller must close the links in the
   * same turn of the event loop.
   */
  abandon(): void {
    if (this.isActive) this.update()
    try {
      if (this.resources !== null && this.parked.length > 0) this.handOver(this.resources)
    } catch (error) {
      this.warn(error as Error)
    }
    void this.close()
  }

  private handOver({ memory }: Resources): void {
    const { shim } = this
    using mailbox = new Mailbox(shim)
    // The guard gets a copy, because the node empties its table as it ends.
    const copy = makeSharedMemory(shim, MEMORY_BYTES)
    try {
      copyState(memory.bytes, copy.bytes)
      mailbox.hold([copy.fd, ...this.parked])
    } finally {
      shim.fdClose(copy.fd)
    }
    respondFor(this.client(), mailbox.receiver)
    this.leaveLoans()
  }

  private leaveLoans(): void {
    for (const { stream } of this.claimedLinks()) forgetLoan(stream)
  }

  /** Handles a program that exits without closing the node. The guard resets open connections and then exits. */
  onExit(): void {
    if (this.resources?.connections.size === 0 && !this.node.processors) void this.dismiss()
    else this.update(0)
    if (this.isActive) this.leaveLoans()
  }

  private async dismiss(): Promise<void> {
    const { resources, shim } = this
    this.isDismissed = true
    this.resources = null
    if (resources === null) return
    active.delete(this)
    if (active.size === 0) process.off('exit', atExit)
    shim.fdClose(resources.memory.fd)
    await resources.slot.leave()
  }

  /**
   * Leaves the guard on a clean shutdown. On return, only the node holds the devices. If the guard has no other node,
   * resolves once it has exited.
   */
  close(): Promise<void> {
    this.closing ??= this.dismiss()
    this.stopListening()
    for (const link of [...this.claims.keys()]) this.release(link)
    for (const fd of this.inherited.values()) this.discard(fd)
    this.inherited.clear()
    return this.closing
  }
}

function buildPlan(
  links: readonly NodeLink[],
  { addresses, routes, macs }: StackView,
  lingerMs: number,
): GuardPlan {
  const names = links.map(({ config }) => config.name)
  const planned = (link: NodeLink): PlannedLink => ({
    mac: macs.get(link.config.name)?.replaceAll(':', '') ?? null,
    headerBytes: deviceOf(link).device.vnetHeaderBytes,
    isSocket: link.config.driver === 'ethernet',
    setup:
      deviceOf(link).device.vnetHeaderBytes === 0
        ? null
        : deviceSetup(link.config, deviceOf(link).options.multiQueue === true),
    namespace: absolute(deviceOf(link).options.namespace ?? ''),
    zone: zoneNumber(link.config.name),
    loan: loanOf(link.stream),
  })
  return {
    links: links.map(planned),
    addresses: addresses.map(({ prefix, interface: { name }, role }) => ({
      address: addressAt(prefix.address.words),
      link: names.indexOf(name),
      shared: role === 'virtual' || role === 'silent',
    })),
    routes: routes.map(({ prefix: { address, length }, interface: { name }, gateway }) => ({
      prefix: addressAt(address.words),
      length: address.family === 4 ? 96 + length : length,
      link: names.indexOf(name),
      via: gateway === null ? null : addressAt(gateway.words),
    })),
    stayMs: lingerMs,
  }
}

/** Makes a path absolute, because the guard has a different working directory. */
const absolute = (path: string): string => (path === '' ? '' : resolve(path))
