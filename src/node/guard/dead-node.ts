/** A guard's work for one dead node: it answers on the node's devices, and holds them until the node is back. */
import { close, statSync, writevSync } from 'node:fs'
import { returnDevice } from '../../stack/host/device-loan.ts'
import type { PortId, Shim } from '../../stack/host/shim.ts'
import { attempt } from '../base/attempt.ts'
import type { GuardPorts } from './guard-ports.ts'
import type { GuardedConnection, GuardPlan } from './plan.ts'
import { Responder } from './responder.ts'

/** Times at which SYNs are sent, in ms from the start. Linux answers only one per connection every 500 ms. */
const ROUNDS_MS = [0, 600, 1_800, 4_200, 9_000, 18_600]
/** SYNs sent between two polls of the devices. */
const PROBES = 64
/** A guard that is asked to give way still waits for unanswered SYNs until this many ms after its start. */
const GRACE_MS = 1_000

/** The contents of a dead node's mailbox. */
export interface DeadNodeState {
  readonly plan: GuardPlan
  readonly connections: readonly GuardedConnection[]
  readonly memoryFd: number
  /** The devices of the plan's links, and then the listeners of the claims. */
  readonly descriptors: readonly number[]
}

/** Distinguishes a namespace from a later one with the same path. @returns null if there is none */
const inodeOf = (path: string): number | null => attempt(() => statSync(path).ino) ?? null

export class DeadNode {
  private readonly io: GuardPorts
  private readonly shim: Shim
  private readonly plan: GuardPlan
  private readonly memoryFd: number
  private readonly devices: readonly number[]
  /** The inodes of the links' namespaces, by link index. */
  private readonly namespaces: readonly (number | null)[]
  /** Ports by link index, for devices that still exist. */
  private readonly ports = new Map<number, PortId>()
  private readonly claims: readonly PortId[]
  /** Closes of devices that have begun. */
  private readonly closes: Promise<void>[] = []
  private readonly responder: Responder
  private readonly timers: readonly NodeJS.Timeout[]
  private readonly onEnd: () => void
  private isLeaving = false
  /** True once a restarted node has taken over the devices. That node then returns the borrowed ones. */
  private hasSuccessor = false
  private hasGraceExpired = false
  private isScheduled = false
  private hasEnded = false

  /** Owns the descriptors from now on. @param onEnd - called in a later turn, when all of them are closed */
  constructor(
    io: GuardPorts,
    { plan, connections, memoryFd, descriptors }: DeadNodeState,
    onEnd: () => void,
  ) {
    this.io = io
    this.shim = io.shim
    this.plan = plan
    this.memoryFd = memoryFd
    this.onEnd = onEnd
    this.devices = descriptors.slice(0, plan.links.length)
    this.namespaces = plan.links.map(({ namespace }) => inodeOf(namespace))
    this.responder = new Responder(plan, connections, (link, bytes) => this.write(link, bytes))
    for (const [link, fd] of this.devices.entries())
      this.ports.set(
        link,
        io.watch(fd, () => this.poll(link)),
      )
    for (const link of this.ports.keys()) this.read(link)
    this.claims = descriptors.slice(plan.links.length).map(fd => io.watch(fd, () => this.onClaim(fd)))
    const after = (ms: number, step: () => void): NodeJS.Timeout =>
      setTimeout(() => {
        step()
        this.advance()
      }, ms)
    this.timers = [
      ...ROUNDS_MS.map(ms => after(ms, () => this.responder.beginRound())),
      after(GRACE_MS, () => (this.hasGraceExpired = true)),
      after(plan.stayMs, () => (this.isLeaving = true)),
    ]
  }

  private write(link: number, bytes: Buffer): void {
    if (!this.ports.has(link)) return
    try {
      writevSync(this.devices[link]!, [Buffer.alloc(this.plan.links[link]!.headerBytes), bytes])
    } catch {
      // The device is full or down: the packet is lost, as on any link.
    }
  }

  private read(link: number): void {
    const input = (packet: Buffer): void => this.responder.input(link, packet)
    if (!this.io.read(this.ports.get(link)!, this.plan.links[link]!, input)) this.close(link)
  }

  private poll(link: number): void {
    this.read(link)
    this.advance()
  }

  /**
   * Hands the plan and all devices to a starting node that claims a device or address. Ignores other users' processes.
   */
  private onClaim(listener: number): void {
    const { shim } = this
    const fd = shim.unixAccept(listener)
    if (fd < 0) return
    const peer = new Int32Array(2)
    const obeys = shim.unixPeer(fd, peer) === 0 && (peer[1] === 0 || peer[1] === process.geteuid!())
    // A node accepts devices only from a guard of its own user.
    if (obeys && peer[1] === process.geteuid!()) {
      this.hasSuccessor = true
      shim.sendDescriptor(fd, this.memoryFd)
      for (const [link, device] of this.devices.entries())
        shim.sendDescriptor(fd, this.ports.has(link) ? device : -1)
    }
    shim.fdClose(fd)
    if (obeys) this.leave()
  }

  /** Call it once a second. */
  tick(): void {
    this.responder.refill()
    for (const [link, port] of this.ports) {
      const { namespace } = this.plan.links[link]!
      const inode = inodeOf(namespace)
      // An open device would keep a deleted namespace alive.
      if (namespace !== '' && (inode === null || inode !== this.namespaces[link])) this.close(link)
      else this.io.resume(port)
    }
    this.advance()
  }

  /** Ends as soon as the peers have their resets. */
  leave(): void {
    this.isLeaving = true
    this.advance()
  }

  private close(link: number): void {
    const { shim } = this
    const loan = this.hasSuccessor ? undefined : this.plan.links[link]!.loan
    // The last close of a device waits for the kernel for many ms, so another thread does it.
    const copy = shim.fdDuplicate(this.devices[link]!)
    shim.detach(this.ports.get(link)!)
    this.ports.delete(link)
    const closed = new Promise(resolve => (copy < 0 ? resolve(null) : close(copy, resolve)))
    this.closes.push(closed.then(() => void (loan && returnDevice(shim, loan))))
  }

  /** Sends the next SYNs, or ends when the work is done. */
  private advance(): void {
    const { responder } = this
    if (this.isScheduled || this.hasEnded) return
    if (responder.probe(PROBES)) {
      this.isScheduled = true
      setImmediate(() => {
        this.isScheduled = false
        this.advance()
      })
      return
    }
    const isDone = (this.isLeaving || responder.replaced) && (responder.hasResetAll || this.hasGraceExpired)
    if (isDone || this.ports.size === 0) void this.end()
  }

  private async end(): Promise<void> {
    this.hasEnded = true
    for (const timer of this.timers) clearTimeout(timer)
    // Close the devices before the claims, so that a node that gets a claim finds the device's name free.
    for (const link of this.ports.keys()) this.close(link)
    await Promise.all(this.closes)
    for (const port of this.claims) this.shim.detach(port)
    this.shim.fdClose(this.memoryFd)
    this.onEnd()
  }
}
