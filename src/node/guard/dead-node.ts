/** A guard's work for one dead node: it answers on the node's devices, and holds them until the node is back. */
import { existsSync, writevSync } from 'node:fs'
import { createServer, type Server, type Socket } from 'node:net'
import { returnDevice } from '../../stack/host/device-loan.ts'
import type { PortId, Shim } from '../../stack/host/shim.ts'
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
export interface NodeRemains {
  readonly plan: GuardPlan
  readonly connections: readonly GuardedConnection[]
  readonly memoryFd: number
  /** The devices of the plan's links, and then the listeners of the claims. */
  readonly descriptors: readonly number[]
}

export class DeadNode {
  private readonly io: GuardPorts
  private readonly shim: Shim
  private readonly plan: GuardPlan
  private readonly memoryFd: number
  private readonly devices: readonly number[]
  /** Ports by link index, for devices that still exist. */
  private readonly ports = new Map<number, PortId>()
  /** Node polls the claims, because the addon's 1,024 ports may be enough only for the devices. */
  private readonly claims: readonly Server[]
  private readonly responder: Responder
  private readonly timers: readonly NodeJS.Timeout[]
  private readonly onEnd: () => void
  private isLeaving = false
  /** Whether a node has taken the devices, and with them the duty to return those that are borrowed. */
  private hasSuccessor = false
  private isGraceOver = false
  private isScheduled = false
  private hasEnded = false

  /** Owns the descriptors from now on. @param onEnd - called in a later turn, when all of them are closed */
  constructor(io: GuardPorts, { plan, connections, memoryFd, descriptors }: NodeRemains, onEnd: () => void) {
    this.io = io
    this.shim = io.shim
    this.plan = plan
    this.memoryFd = memoryFd
    this.onEnd = onEnd
    this.devices = descriptors.slice(0, plan.links.length)
    this.responder = new Responder(plan, connections, (link, bytes) => this.write(link, bytes))
    for (const [link, fd] of this.devices.entries()) {
      const port = io.watch(fd, () => this.look(link))
      if (port >= 0) this.ports.set(link, port)
      else this.shim.fdClose(fd)
    }
    for (const link of this.ports.keys()) this.read(link)
    this.claims = descriptors.slice(plan.links.length).map(fd =>
      createServer({ pauseOnConnect: true }, socket => this.asked(socket))
        .on('error', () => {})
        .listen({ fd, exclusive: true }),
    )
    const after = (ms: number, step: () => void): NodeJS.Timeout =>
      setTimeout(() => {
        step()
        this.advance()
      }, ms)
    this.timers = [
      ...ROUNDS_MS.map(ms => after(ms, () => this.responder.beginRound())),
      after(GRACE_MS, () => (this.isGraceOver = true)),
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

  private look(link: number): void {
    this.read(link)
    this.advance()
  }

  /**
   * Hands the plan and all devices to a starting node that claims a device or address. Ignores other users' processes.
   */
  private asked(socket: Socket): void {
    const { shim } = this
    const { fd } = (socket as unknown as { _handle: { fd: number } })._handle
    const peer = new Int32Array(2)
    const obeys = shim.unixPeer(fd, peer) === 0 && (peer[1] === 0 || peer[1] === process.geteuid!())
    // A node accepts devices only from a guard of its own user.
    if (obeys && peer[1] === process.geteuid!()) {
      this.hasSuccessor = true
      shim.sendDescriptor(fd, this.memoryFd)
      for (const [link, device] of this.devices.entries())
        shim.sendDescriptor(fd, this.ports.has(link) ? device : -1)
    }
    socket.destroy()
    if (obeys) this.leave()
  }

  /** Call it once a second. */
  tick(): void {
    this.responder.refill()
    for (const [link, port] of this.ports) {
      const { namespace } = this.plan.links[link]!
      // An open device would keep a deleted namespace alive.
      if (namespace !== '' && !existsSync(namespace)) this.close(link)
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
    this.shim.detach(this.ports.get(link)!)
    this.ports.delete(link)
    const { loan } = this.plan.links[link]!
    if (loan !== undefined && !this.hasSuccessor) returnDevice(this.shim, loan)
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
    const isDone = (this.isLeaving || responder.replaced) && (responder.hasResetAll || this.isGraceOver)
    if (isDone || this.ports.size === 0) this.end()
  }

  private end(): void {
    this.hasEnded = true
    for (const timer of this.timers) clearTimeout(timer)
    // Close the devices before the claims, so that a node that gets a claim finds the device's name free.
    for (const link of this.ports.keys()) this.close(link)
    for (const server of this.claims) server.close()
    this.shim.fdClose(this.memoryFd)
    this.onEnd()
  }
}
