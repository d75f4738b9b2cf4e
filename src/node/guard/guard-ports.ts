/** Polls and reads the descriptors of a guard process, without the stack's arena or driver. */
import {
  DESC_HEAD_CAPACITY,
  DESC_RX_BASE,
  DESC_RX_ERRNO,
  DESC_SOCKET,
  DESC_SPILL_BASE,
  DESC_TAG_BASE,
  DESC_TX_BASE,
  DESC_WORDS,
  POLL_DISCONNECT,
  POLL_READABLE,
  type PortId,
  type Shim,
} from '../../stack/host/shim.ts'
import type { PlannedLink } from './plan.ts'

/** Packets read per poll. */
const READS = 256
/** The errno that a removed TUN device returns. Node has no name for it. */
const EBADFD = 77
const VLAN_ID = 0xfff
const [SIZE, TAG] = [DESC_WORDS, DESC_WORDS + 1]

export class GuardPorts {
  readonly shim: Shim
  /** Room for the largest GSO packet and its headers. */
  private readonly buffer = Buffer.alloc(66 * 1024)
  /** All ports share one descriptor array: each exchange reads one packet into the start of the buffer. */
  private readonly desc = new Int32Array(DESC_WORDS + 2)
  private readonly arena: number

  constructor(shim: Shim) {
    this.shim = shim
    this.arena = shim.bindArena(this.buffer)
    for (const base of [DESC_TX_BASE, DESC_RX_BASE, DESC_SPILL_BASE]) this.desc[base] = SIZE
    this.desc[DESC_TAG_BASE] = TAG
    this.desc[DESC_HEAD_CAPACITY] = this.buffer.length
  }

  /** Calls back while `fd` is readable, and once when it fails. @returns the port, which owns `fd` */
  watch(fd: number, ready: (isClosed: boolean) => void): PortId {
    const port = this.shim.attach(fd, this.arena, this.desc, new Float64Array(1), (_, events) =>
      ready((events & POLL_DISCONNECT) !== 0),
    )
    this.resume(port)
    return port
  }

  /** Restarts polling, which stops when an interface goes down. */
  resume(port: PortId): void {
    this.shim.pollStart(port, POLL_READABLE | POLL_DISCONNECT)
  }

  /** @param input - borrows each packet @returns false if the device was removed */
  read(port: PortId, { headerBytes, isSocket }: PlannedLink, input: (packet: Buffer) => void): boolean {
    const { desc } = this
    desc[DESC_SOCKET] = Number(isSocket)
    for (let i = 0; i < READS; i++) {
      desc.fill(0, SIZE)
      if (this.shim.exchange(port, 0, 1, 0) !== 1) return desc[DESC_RX_ERRNO] !== EBADFD
      // Ignore frames from other VLANs, where a host may have the same address.
      if ((desc[TAG]! & VLAN_ID) === 0) input(this.buffer.subarray(headerBytes, desc[SIZE]))
    }
    return true
  }
}
