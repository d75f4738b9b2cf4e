/**
 * Decides whether a stack keeps a program running. As with Node's sockets, it does so only while an open socket or
 * stream waits for a peer. The stack's devices, ports and timers do not count.
 */
import type { Keepalive } from '../streams/runtime.ts'

/** The longest possible timer, in ms. */
const FOREVER_MS = 2 ** 31 - 1
/** Interval between checks for undelivered data after the program has ended, in ms. */
const DELIVERY_MS = 5

export class ProgramHold {
  /** Keepalive for sockets that call `ref` and `unref` themselves while they wait: `net`, `dgram` and RPC. */
  readonly sockets: Keepalive = { ref: () => this.count(1, 0), unref: () => this.count(-1, 0) }
  /** Keepalive for lower-level streams that a program opened directly. */
  readonly streams: Keepalive = { ref: () => this.count(0, 1), unref: () => this.count(0, -1) }
  private openSockets = 0
  private openStreams = 0
  private streamsCount = true
  private ended = false
  private holder: NodeJS.Timeout | null = null
  private readonly onChange: ((holds: boolean) => void) | null

  /**
   * @param onChange - custom way to keep the process alive; a timer is used by default
   * @param may - false for a stack that never keeps the process alive, such as a simulated one
   */
  constructor(onChange: ((holds: boolean) => void) | null = null, may = true) {
    this.onChange = onChange
    this.ended = !may
  }

  private count(sockets: number, streams: number): void {
    this.openSockets += sockets
    this.openStreams += streams
    this.apply()
  }

  /** Sets whether open streams keep the process alive. They do initially; sockets always do. */
  countStreams(on: boolean): void {
    this.streamsCount = on
    this.apply()
  }

  private apply(): void {
    const holds = !this.ended && (this.openSockets > 0 || (this.streamsCount && this.openStreams > 0))
    if (holds === (this.holder !== null)) return
    if (holds) this.holder = setInterval(() => {}, FOREVER_MS)
    else {
      clearInterval(this.holder!)
      this.holder = null
    }
    this.onChange?.(holds)
  }

  /** Releases the hold permanently, because the stack is closed. */
  end(): void {
    this.ended = true
    this.apply()
  }
}

const deliveries = new Set<() => boolean>()

/** Called when Node's event loop is empty and the process would exit. */
function beforeExit(): void {
  for (const isDelivering of deliveries)
    if (isDelivering()) {
      // After this timer the loop is empty again, and Node emits `beforeExit` again.
      setTimeout(() => {}, DELIVERY_MS)
      return
    }
}

/**
 * Delays the process's exit until closed connections have delivered their data, since the stack dies with the process.
 * @param isDelivering - polled every few milliseconds when the process would exit; must eventually return false
 * @returns a function that removes the check
 */
export function deliverBeforeExit(isDelivering: () => boolean): () => void {
  if (deliveries.size === 0) process.on('beforeExit', beforeExit)
  deliveries.add(isDelivering)
  return () => {
    deliveries.delete(isDelivering)
    if (deliveries.size === 0) process.off('beforeExit', beforeExit)
  }
}
