/**
 * A mailbox is a Unix socket pair in which descriptors are parked. They stay open as long as any process holds the
 * receiving end, or that end is itself parked in such a mailbox. With Linux's default buffer, about 270 fit,
 * and twice as many with the largest that any user may ask for.
 */
import { constants } from 'node:os'
import { orThrow } from '../../stack/host/host-error.ts'
import type { Shim } from '../../stack/host/shim.ts'
import type { SocketCalls } from '../../stack/host/socket-calls.ts'

const PARK = 'hand a device to the guard'
/** Node has no name for ETOOMANYREFS. */
const ADVICE = { 'errno 109': { meaning: 'the parked descriptors of this user exceed "ulimit -Hn"' } }

const DEFAULT_BUFFER_FDS = 256
const [SOL_SOCKET, SO_SNDBUF] = [1, 7]
/** The kernel reduces it to `net.core.wmem_max`. */
const LARGE_BUFFER = new Uint8Array(Int32Array.of(1 << 20).buffer)

/** Takes all descriptors out of a mailbox. The caller owns them. */
export function receiveAll(shim: Shim, receiver: number): number[] {
  const descriptors: number[] = []
  for (let fd = shim.receiveDescriptor(receiver); fd >= 0; fd = shim.receiveDescriptor(receiver))
    descriptors.push(fd)
  return descriptors
}

export class Mailbox {
  readonly receiver: number
  private readonly sender: number
  private readonly shim: Shim

  /** @throws StackError */
  constructor(shim: Shim) {
    const ends = new Int32Array(2)
    orThrow(shim.unixPair(ends), 'make a socket for the guard')
    this.sender = ends[0]!
    this.receiver = ends[1]!
    this.shim = shim
  }

  /** Parks a copy of a descriptor. @returns false if the mailbox is full @throws StackError */
  offer(fd: number): boolean {
    const result = this.shim.sendDescriptor(this.sender, fd)
    return result !== -constants.errno.EAGAIN && orThrow(result, PARK, ADVICE) === 0
  }

  /** Replaces the contents with copies of `descriptors`. @throws StackError */
  hold(descriptors: readonly number[]): void {
    const { shim } = this
    // Without a free descriptor, the kernel drops the parked one, and only its byte arrives.
    for (let fd = 0; fd >= 0 || fd === -constants.errno.EBADMSG;) {
      fd = shim.receiveDescriptor(this.receiver)
      if (fd >= 0) shim.fdClose(fd)
    }
    if (descriptors.length > DEFAULT_BUFFER_FDS)
      (shim as Shim & SocketCalls).socketOption(this.sender, SOL_SOCKET, SO_SNDBUF, LARGE_BUFFER, 1)
    for (const fd of descriptors) orThrow(shim.sendDescriptor(this.sender, fd), PARK, ADVICE)
  }

  close(): void {
    this.shim.fdClose(this.sender)
    this.shim.fdClose(this.receiver)
  }

  [Symbol.dispose](): void {
    this.close()
  }
}
