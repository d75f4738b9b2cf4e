/**
 * The guard process. When its node dies, it takes the node's devices from the mailbox (a Unix socket pair) and answers
 * on them until the node is back.
 */
import { existsSync, writevSync } from 'node:fs'
import { returnDevice } from '../../stack/host/device-loan.ts'
import {
  DESC_HEAD_CAPACITY,
  DESC_RX_BASE,
  DESC_RX_ERRNO,
  DESC_SOCKET,
  DESC_SPILL_BASE,
  DESC_TAG_BASE,
  DESC_TX_BASE,
  DESC_WORDS,
  loadShim,
  POLL_READABLE,
} from '../../stack/host/shim.ts'
import { type GuardPlan, MAILBOX_FD, MEMORY_BYTES, MEMORY_FD, readConnections, readPlan } from './plan.ts'
import { Responder } from './responder.ts'

/** Times at which SYNs are sent, in ms from the start. Linux answers only one per connection every 500 ms. */
const ROUNDS_MS = [0, 600, 1_800, 4_200, 9_000, 18_600]
/** SYNs sent between two polls of the devices, and packets read per poll. */
const PROBES = 64
const READS = 256
/** A guard that is asked to exit still waits for unanswered SYNs until this many ms after its start. */
const GRACE_MS = 1_000
const TICK_MS = 1_000

/** The errno that a removed TUN device returns. Node has no name for it. */
const EBADFD = 77
const VLAN_ID = 0xfff

const shim = loadShim()
/** Room for the largest super-packet and its headers. */
const buffer = Buffer.alloc(66 * 1024)
const arena = shim.bindArena(buffer)

// All ports share one descriptor array: each exchange reads one packet into the start of the buffer.
const [SIZE, TAG] = [DESC_WORDS, DESC_WORDS + 1]
const desc = new Int32Array(DESC_WORDS + 2)
for (const base of [DESC_TX_BASE, DESC_RX_BASE, DESC_SPILL_BASE]) desc[base] = SIZE
desc[DESC_TAG_BASE] = TAG
desc[DESC_HEAD_CAPACITY] = buffer.length

/** Calls back while `fd` is readable, and once when it fails. @returns the port, which owns `fd` */
function poll(fd: number, ready: () => void): number {
  const port = shim.attach(fd, arena, desc, new Float64Array(1), ready)
  shim.pollStart(port, POLL_READABLE)
  return port
}

class Guard {
  private readonly plan: GuardPlan
  private readonly devices: readonly number[]
  /** Ports by link index, for devices that still exist. */
  private readonly ports = new Map<number, number>()
  private readonly responder: Responder
  private isLeaving = false
  /** Whether a node has taken the devices, and with them the duty to return those that are borrowed. */
  private hasSuccessor = false
  private isGraceOver = false
  private isScheduled = false

  constructor(plan: GuardPlan, memory: Uint8Array, descriptors: readonly number[]) {
    this.plan = plan
    this.devices = descriptors.slice(0, plan.links.length)
    this.responder = new Responder(plan, readConnections(memory), (link, bytes) => this.write(link, bytes))
    for (const [link, fd] of this.devices.entries())
      this.ports.set(
        link,
        poll(fd, () => this.look(link)),
      )
    for (const fd of descriptors.slice(plan.links.length)) poll(fd, () => this.asked(fd))
  }

  start(): void {
    for (const link of this.ports.keys()) this.read(link)
    for (const ms of ROUNDS_MS)
      setTimeout(() => {
        this.responder.beginRound()
        this.advance()
      }, ms)
    setTimeout(() => {
      this.isGraceOver = true
      this.advance()
    }, GRACE_MS)
    setTimeout(() => this.leave(), this.plan.stayMs)
    setInterval(() => this.tick(), TICK_MS)
    process.on('SIGTERM', () => this.leave())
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
    const { headerBytes, isSocket } = this.plan.links[link]!
    desc[DESC_SOCKET] = Number(isSocket)
    for (let i = 0; i < READS; i++) {
      desc.fill(0, SIZE)
      if (shim.exchange(this.ports.get(link)!, 0, 1, 0) !== 1) {
        if (desc[DESC_RX_ERRNO] === EBADFD) this.close(link)
        return
      }
      // Ignore frames from other VLANs, where a host may have the same address.
      if ((desc[TAG]! & VLAN_ID) === 0) this.responder.input(link, buffer.subarray(headerBytes, desc[SIZE]))
    }
  }

  private look(link: number): void {
    this.read(link)
    this.advance()
  }

  /**
   * Hands the plan and all devices to a starting node that claims a device or address. Ignores other users' processes.
   */
  private asked(listener: number): void {
    const fd = shim.unixAccept(listener)
    if (fd < 0) return
    const peer = new Int32Array(2)
    const obeys = shim.unixPeer(fd, peer) === 0 && (peer[1] === 0 || peer[1] === process.geteuid!())
    // A node accepts devices only from a guard of its own user.
    if (obeys && peer[1] === process.geteuid!()) {
      this.hasSuccessor = true
      shim.sendDescriptor(fd, MEMORY_FD)
      for (const [link, device] of this.devices.entries())
        shim.sendDescriptor(fd, this.ports.has(link) ? device : -1)
    }
    shim.fdClose(fd)
    if (obeys) this.leave()
  }

  private tick(): void {
    this.responder.refill()
    for (const [link, port] of this.ports) {
      const { namespace } = this.plan.links[link]!
      // An open device would keep a deleted namespace alive.
      if (namespace !== '' && !existsSync(namespace)) this.close(link)
      // Restart polling, which stops when an interface goes down.
      else shim.pollStart(port, POLL_READABLE)
    }
    this.advance()
  }

  private leave(): void {
    this.isLeaving = true
    this.advance()
  }

  private close(link: number): void {
    shim.detach(this.ports.get(link)!)
    this.ports.delete(link)
    const { loan } = this.plan.links[link]!
    if (loan !== undefined && !this.hasSuccessor) returnDevice(shim, loan)
  }

  /** Sends the next SYNs, or ends the process when its work is done. */
  private advance(): void {
    const { responder } = this
    if (this.isScheduled) return
    if (responder.probe(PROBES)) {
      this.isScheduled = true
      setImmediate(() => {
        this.isScheduled = false
        this.advance()
      })
      return
    }
    const isDone = (this.isLeaving || responder.replaced) && (responder.hasResetAll || this.isGraceOver)
    if (!isDone && this.ports.size > 0) return
    // Close the devices before the claims, so that a node that gets a claim finds the device's name free.
    for (const link of this.ports.keys()) this.close(link)
    process.exit(0)
  }
}

const descriptors: number[] = []
for (let fd = shim.receiveDescriptor(MAILBOX_FD); fd >= 0; fd = shim.receiveDescriptor(MAILBOX_FD))
  descriptors.push(fd)
const mapped = shim.memoryMap(MEMORY_FD, MEMORY_BYTES)
if (typeof mapped !== 'number') {
  const memory = new Uint8Array(mapped)
  const plan = readPlan(memory)
  for (const loan of plan?.otherLoans ?? []) returnDevice(shim, loan)
  if (plan !== null && plan.links.length > 0) new Guard(plan, memory, descriptors).start()
}
