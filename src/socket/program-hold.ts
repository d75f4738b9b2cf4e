/**
 * Decides whether a stack keeps a program running, as Node does for its own sockets: while something is open that waits
 * for a peer, and no longer. Devices, ports and deadlines of a stack do not keep it running.
 */
import type { Keepalive } from '../streams/runtime.ts'

/** As long as a timer may be. */
const FOREVER_MS = 2 ** 31 - 1
/** Between two looks at what a program that has ended has still to deliver. */
const DELIVERY_MS = 5

export class ProgramHold {
  /** For sockets that say themselves when they wait: `net`, `dgram`, remote procedure calls. */
  readonly sockets: Keepalive = { ref: () => this.count(1, 0), unref: () => this.count(-1, 0) }
  /** For streams that a program opened below them. */
  readonly streams: Keepalive = { ref: () => this.count(0, 1), unref: () => this.count(0, -1) }
  private openSockets = 0
  private openStreams = 0
  private streamsCount = true
  private ended = false
  private holder: NodeJS.Timeout | null = null
  private readonly onChange: ((holds: boolean) => void) | null

  /**
   * @param onChange - holds the program in a way of its own; by default a timer does
   * @param may - false for a stack that never keeps the program running, as a simulated one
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

  /** Whether open streams count. They do at first; sockets do in any case. */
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

  /** The stack is closed: of it there is nothing to wait for. */
  end(): void {
    this.ended = true
    this.apply()
  }
}

const deliveries = new Set<() => boolean>()

/** Node's event loop is empty: the program would end now. */
function beforeExit(): void {
  for (const isDelivering of deliveries)
    if (isDelivering()) {
      // When it is over the loop is empty again, and Node asks again.
      setTimeout(() => {}, DELIVERY_MS)
      return
    }
}

/**
 * A program's end waits for what its closed connections have still to deliver: there is no kernel that would go on with it.
 * @param isDelivering - asked when the program would end, every few milliseconds; must come to an end by itself
 * @returns forgets it
 */
export function deliverBeforeExit(isDelivering: () => boolean): () => void {
  if (deliveries.size === 0) process.on('beforeExit', beforeExit)
  deliveries.add(isDelivering)
  return () => {
    deliveries.delete(isDelivering)
    if (deliveries.size === 0) process.off('beforeExit', beforeExit)
  }
}
