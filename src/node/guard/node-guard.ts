/**
 * A node's side of its guard, the process that resets the node's connections if the node is killed.
 *
 * The devices' descriptors are parked for the guard in a mailbox, a Unix socket pair held by the node. They keep the
 * devices alive if the node dies. A live node can take them back at once, without involving the guard.
 */
import { openSync } from 'node:fs'
import { resolve } from 'node:path'
import { zoneNumber } from '../../stack/base/address/zone.ts'
import type { Tun } from '../../stack/driver/tun.ts'
import { inheritLoan } from '../../stack/host/device-loan.ts'
import { orThrow } from '../../stack/host/host-error.ts'
import { WaitingGuard } from '../../stack/host/process/waiting-guard.ts'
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
import { claim, type GuardClaim } from './claims.ts'
import { addressAt, type GuardPlan, MEMORY_BYTES, type PlannedLink, writePlan } from './plan.ts'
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
  /** The mailbox's sending and receiving descriptors. */
  readonly mailbox: Int32Array
  readonly connections: SharedConnections
  readonly view: () => StackView
  readonly guard: WaitingGuard
}

/** Guards of this process's nodes. */
const active = new Set<NodeGuard>()
function atExit(): void {
  for (const guard of active) guard.exits()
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
  /** Descriptors in the mailbox. */
  private parked: readonly number[] = []
  private pending: NodeJS.Immediate | null = null
  private isOver = false

  constructor(node: GuardedNode, shim: Shim) {
    this.node = node
    this.shim = shim
    this.stopListening = node.events.listen(({ name }) => {
      if (name === 'plumbing.changed' || name === 'node.changed') this.updateSoon()
    })
  }

  /**
   * Ends any dead node's guard that holds a link's device or address. Call it before opening the link.
   * @returns the descriptor of the link's device if a guard had it; the caller owns it
   */
  claim(link: LinkConfig): number | undefined {
    const { shim, node, inherited } = this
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
    this.claims.set(
      link.name,
      names.flatMap(name => claim(shim, namespace, name, adoptFd) ?? []),
    )
    const setup = deviceSetup(link, multiQueue) ?? ''
    const descriptor = inherited.get(setup)
    inherited.delete(setup)
    return descriptor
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
    if (this.isOver || lingerMs === false || this.node.config.kind === 'switch') return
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
      this.resources ??= this.begin()
      const listeners = [...this.claims.values()].flat().map(({ listener }) => listener)
      this.parkFds(
        this.resources,
        isIdle ? [] : [...links.map(link => deviceOf(link).device.fd), ...listeners],
      )
      const plan = { ...planOf(links, this.resources.view(), lingerMs), otherLoans }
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

  private begin(): Resources {
    const { shim, node } = this
    const memory = makeSharedMemory(shim, MEMORY_BYTES)
    const mailbox = new Int32Array(2)
    const result = shim.unixPair(mailbox)
    if (result < 0) shim.fdClose(memory.fd)
    orThrow(result, 'make a socket for the guard')
    const connections = new SharedConnections(memory.bytes, crypto.getRandomValues(new Int32Array(1))[0]!)
    const view = node.network.mirrorTo!(connections, () => this.updateSoon())
    const guard = new WaitingGuard(node.config.name, [mailbox[1]!, memory.fd], error => this.warn(error))
    // First, because it decides whether this process or the guard returns the borrowed devices.
    if (active.size === 0) process.prependListener('exit', atExit)
    active.add(this)
    return { memory, mailbox, connections, view, guard }
  }

  private parkFds({ mailbox }: Resources, descriptors: readonly number[]): void {
    const { shim } = this
    if (String(descriptors) === String(this.parked)) return
    for (const _ of this.parked) shim.fdClose(shim.receiveDescriptor(mailbox[1]!))
    this.parked = descriptors
    for (const fd of descriptors) orThrow(shim.sendDescriptor(mailbox[0]!, fd), 'hand a device to the guard')
  }

  /** Handles a program that exits without closing the node. The guard resets open connections and then exits. */
  exits(): void {
    if (this.resources?.connections.size === 0 && !this.node.processors) void this.dismiss()
    else this.update(0)
    if (this.isActive) for (const { stream } of this.claimedLinks()) forgetLoan(stream)
  }

  private async dismiss(): Promise<void> {
    const { resources, shim } = this
    this.isOver = true
    this.resources = null
    if (resources === null) return
    active.delete(this)
    if (active.size === 0) process.off('exit', atExit)
    this.parkFds(resources, [])
    for (const fd of [...resources.mailbox, resources.memory.fd]) shim.fdClose(fd)
    await resources.guard.dismiss()
  }

  /**
   * Ends the guard on a clean shutdown. On return, only the node holds the devices. Resolves once the guard has exited.
   */
  close(): Promise<void> {
    const gone = this.dismiss()
    this.stopListening()
    for (const link of [...this.claims.keys()]) this.release(link)
    for (const fd of this.inherited.values()) this.discard(fd)
    this.inherited.clear()
    return gone
  }
}

function planOf(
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
