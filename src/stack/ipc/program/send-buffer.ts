/**
 * The send buffer of a program's UDP socket. Each datagram goes to the relay at once, since the program may block or
 * exit next. While the buffer is full, the callbacks wait. A program that sends on regardless is blocked.
 */
import { FlushDeadline } from '../exit-flush.ts'
import type { RelayLink } from './link.ts'
import { warn } from './log.ts'
import { queuedCost, REFUSED, UNSENT } from './messages.ts'

/** How far a program may run ahead of its send buffer before `send` blocks, in bytes. */
const AHEAD_BYTES_MAX = 8 * 1024 * 1024
const POLL_MS = 1

export class SendBuffer {
  limitBytes: number
  private readonly link: RelayLink
  private readonly id: number
  private readonly queue: Int32Array
  /** Number of callbacks that wait, and the promise of the last one. */
  private heldCount = 0
  private lastHeld: Promise<void> = Promise.resolve()
  /** The open question for room. */
  private spaceRequest: Promise<number> | null = null
  /** The node has stopped taking datagrams, so `send` does not block for it again. */
  private isStalled = false
  private hasWarned = false

  /** @param queue - see {@link UNSENT} */
  constructor(link: RelayLink, id: number, queue: Int32Array, limitBytes: number) {
    this.link = link
    this.id = id
    this.queue = queue
    this.limitBytes = limitBytes
  }

  private get excessBytes(): number {
    return Atomics.load(this.queue, UNSENT) - this.limitBytes
  }

  /** Whether the callback of the next datagram must wait, for room or for earlier callbacks. */
  get isFull(): boolean {
    return this.heldCount > 0 || this.excessBytes >= 0
  }

  /** Charges a datagram that goes to the relay next. @returns false if it must be dropped, which is then counted */
  admit(data: Uint8Array): boolean {
    if (!this.isStalled && this.excessBytes > AHEAD_BYTES_MAX) this.block()
    this.isStalled = this.excessBytes > AHEAD_BYTES_MAX
    if (!this.isStalled) {
      Atomics.add(this.queue, UNSENT, queuedCost(data))
      return true
    }
    Atomics.add(this.queue, REFUSED, 1)
    if (!this.hasWarned) warn('a UDP socket drops datagrams (ENOBUFS), because the node takes no more')
    this.hasWarned = true
    return false
  }

  private block(): void {
    for (const deadline = new FlushDeadline(); deadline.shouldWait(this.excessBytes - AHEAD_BYTES_MAX);)
      Atomics.wait(this.queue, UNSENT, Atomics.load(this.queue, UNSENT), POLL_MS)
  }

  /** Resolves to a status when the relay has caught up. One question serves all who ask meanwhile. */
  room(): Promise<number> {
    this.spaceRequest ??= this.link.request({ kind: 'room', id: this.id }).then(({ status }) => {
      this.spaceRequest = null
      return status
    })
    return this.spaceRequest
  }

  /** Calls `done` with the status, after the callbacks that already wait. */
  hold(status: Promise<number>, done: (status: number) => void): void {
    this.heldCount++
    this.lastHeld = this.lastHeld.then(async () => {
      process.nextTick(done, await status)
      this.heldCount--
    })
  }
}
