/**
 * Schedules calls: those that may not run yet wait here, in order within each connection, round-robin across
 * connections. Counts and bytes are bounded for the server and for each connection; the queue's user sheds calls beyond
 * the bounds.
 *
 * Pure: it knows neither handlers nor time.
 */
import { StackError } from '../../../stack/base/errors.ts'

/**
 * How calls are scheduled:
 * - `one-at-a-time`: one call at a time across all connections.
 * - `ordered`: one call per connection, in arrival order; datagram calls are unordered.
 * - `concurrent`: up to {@link ServiceOptions.concurrency} calls, started in order within each connection.
 */
export type ServiceMode = 'one-at-a-time' | 'ordered' | 'concurrent'

/** Limits on running and queued calls. Calls beyond them get SYSTEM_ERR immediately. */
export interface ServiceOptions {
  /** `concurrent` by default. */
  readonly mode?: ServiceMode
  /** Maximum concurrent calls. Default: 256. Calls that are answered synchronously do not count. */
  readonly concurrency?: number
  /** Maximum concurrent calls per connection. Default: 64. */
  readonly concurrencyPerConnection?: number
  /**
   * Maximum queued calls. Default: 1,024. A quarter is reserved for connections with few queued calls, so that a few
   * connections cannot fill the queue.
   */
  readonly maxWaiting?: number
  /** Maximum memory held by queued calls, in bytes. Default: 8 MiB. A quarter is reserved, as for `maxWaiting`. */
  readonly maxWaitingBytes?: number
  /** Limits on queued calls per connection. Default: 256 calls and 2 MiB. */
  readonly maxWaitingPerConnection?: number
  readonly maxWaitingBytesPerConnection?: number
}

const MODES: readonly ServiceMode[] = ['one-at-a-time', 'ordered', 'concurrent']

const DEFAULTS: Required<ServiceOptions> = {
  mode: 'concurrent',
  concurrency: 256,
  concurrencyPerConnection: 64,
  maxWaiting: 1_024,
  maxWaitingBytes: 8 * 1024 * 1024,
  maxWaitingPerConnection: 256,
  maxWaitingBytesPerConnection: 2 * 1024 * 1024,
}

/** One in this many queue slots is reserved for connections that hold only a few. */
const RESERVED_DIVISOR = 4
const SMALL_LANE_DIVISOR = 64

/** @throws StackError `ERR_BAD_CONFIG` */
function checkServiceOptions(options: ServiceOptions): Required<ServiceOptions> {
  const all = { ...DEFAULTS, ...options }
  if (!MODES.includes(all.mode)) throw badOption('mode', all.mode, `one of ${MODES.join(', ')}`)
  for (const [name, value] of Object.entries(all)) {
    const least = name.startsWith('concurrency') ? 1 : 0
    if (name !== 'mode' && !(Number.isSafeInteger(value) && (value as number) >= least))
      throw badOption(name, value)
  }
  return all
}

function badOption(name: string, value: unknown, hint = 'a whole number'): StackError {
  return new StackError('ERR_BAD_CONFIG', `${JSON.stringify(value)} is not a valid ${name} of a service`, {
    hint,
  })
}

/** An entry of a queue; an object can be in only one queue at a time. */
export interface QueueEntry {
  next: QueueEntry | null
  /** Bytes that the entry holds while queued. */
  waitingBytes: number
}

/** One connection's calls in one queue. */
export class Lane<C extends QueueEntry> {
  running = 0
  waiting = 0
  waitingBytes = 0
  first: C | null = null
  last: C | null = null
  /** Whether the peer is not reading its replies. None of the lane's calls start meanwhile. */
  isBlocked = false
  readonly maxRunning: number
  /** Whether the lane is in the ring of runnable lanes. */
  inRing = false
  nextInRing: Lane<C> | null = null

  constructor(maxRunning: number) {
    this.maxRunning = maxRunning
  }
}

export class ServiceQueue<C extends QueueEntry> {
  readonly options: Required<ServiceOptions>
  running = 0
  waiting = 0
  waitingBytes = 0
  private readonly maxRunning: number
  /** Ring of lanes with runnable calls, served round-robin. */
  private ringFirst: Lane<C> | null = null
  private ringLast: Lane<C> | null = null

  /** @throws StackError `ERR_BAD_CONFIG` */
  constructor(options: ServiceOptions = {}) {
    this.options = checkServiceOptions(options)
    this.maxRunning = this.options.mode === 'one-at-a-time' ? 1 : this.options.concurrency
  }

  /** @param isStream - whether calls of this connection have an order */
  lane(isStream: boolean): Lane<C> {
    const { mode, concurrencyPerConnection, concurrency } = this.options
    if (mode === 'ordered' && isStream) return new Lane(1)
    return new Lane(isStream ? concurrencyPerConnection : concurrency)
  }

  /** Admits a new call if it can run immediately. It then counts as running until {@link ended}. */
  tryStart(lane: Lane<C>): boolean {
    if (this.running >= this.maxRunning || lane.running >= lane.maxRunning) return false
    if (lane.first !== null || lane.isBlocked || this.isAnyReady()) return false
    this.running++
    lane.running++
    return true
  }

  /** Counts a call as running, until {@link ended}, without waiting for its turn. */
  forceStart(lane: Lane<C>): void {
    this.running++
    lane.running++
  }

  /** Records that a running call has ended. */
  ended(lane: Lane<C>): void {
    this.running--
    lane.running--
    this.scheduleLane(lane)
  }

  /** @returns false if the queue is full */
  enqueue(lane: Lane<C>, call: C): boolean {
    const { options } = this
    const bytes = call.waitingBytes
    if (this.waiting >= queueLimitFor(lane.waiting, options.maxWaiting)) return false
    if (this.waitingBytes + bytes > queueLimitFor(lane.waitingBytes, options.maxWaitingBytes)) return false
    if (lane.waiting >= options.maxWaitingPerConnection) return false
    if (lane.waitingBytes + bytes > options.maxWaitingBytesPerConnection) return false
    call.next = null
    if (lane.last === null) lane.first = call
    else lane.last.next = call
    lane.last = call
    this.count(lane, 1, bytes)
    this.scheduleLane(lane)
    return true
  }

  /** @returns the call that is next to run, counted as running; null if none may */
  dequeue(): C | null {
    while (this.running < this.maxRunning) {
      const lane = this.shift()
      if (lane === null) return null
      if (!isReady(lane)) continue
      const call = this.unlink(lane)
      this.running++
      lane.running++
      this.scheduleLane(lane)
      return call
    }
    return null
  }

  /** Whether {@link dequeue} would return a call. */
  get isReady(): boolean {
    return this.ringFirst !== null && this.running < this.maxRunning
  }

  /** Removes a lane's oldest queued call without running it. */
  remove(lane: Lane<C>): C | null {
    return this.unlink(lane)
  }

  /**
   * Removes the queued calls that should no longer run.
   * @param expired - receives them, oldest first
   */
  sweep(lane: Lane<C>, isExpired: (call: C) => boolean, expired: C[]): void {
    let rest = lane.first
    lane.first = null
    lane.last = null
    while (rest !== null) {
      const call: C = rest
      rest = call.next as C | null
      call.next = null
      if (isExpired(call)) {
        this.count(lane, -1, -call.waitingBytes)
        expired.push(call)
      } else {
        if (lane.last === null) lane.first = call
        else lane.last.next = call
        lane.last = call
      }
    }
  }

  /** Pauses or resumes starting a connection's calls. */
  setPaused(lane: Lane<C>, isBlocked: boolean): void {
    lane.isBlocked = isBlocked
    this.scheduleLane(lane)
  }

  private count(lane: Lane<C>, calls: number, bytes: number): void {
    this.waiting += calls
    this.waitingBytes += bytes
    lane.waiting += calls
    lane.waitingBytes += bytes
  }

  private unlink(lane: Lane<C>): C | null {
    const call = lane.first
    if (call === null) return null
    lane.first = call.next as C | null
    if (lane.first === null) lane.last = null
    call.next = null
    this.count(lane, -1, -call.waitingBytes)
    return call
  }

  private scheduleLane(lane: Lane<C>): void {
    if (lane.inRing || !isReady(lane)) return
    lane.inRing = true
    lane.nextInRing = null
    if (this.ringLast === null) this.ringFirst = lane
    else this.ringLast.nextInRing = lane
    this.ringLast = lane
  }

  /** Whether any lane has a call that can start. Removes paused and empty lanes from the front of the ring. */
  private isAnyReady(): boolean {
    while (this.ringFirst !== null && !isReady(this.ringFirst)) this.shift()
    return this.ringFirst !== null
  }

  private shift(): Lane<C> | null {
    const lane = this.ringFirst
    if (lane === null) return null
    this.ringFirst = lane.nextInRing
    if (this.ringFirst === null) this.ringLast = null
    lane.inRing = false
    lane.nextInRing = null
    return lane
  }
}

/**
 * Returns how full the queue may get when this connection adds a call. The reserve is for connections that hold little.
 * @param held - how much of the capacity the connection already holds
 */
function queueLimitFor(held: number, all: number): number {
  return held * SMALL_LANE_DIVISOR < all ? all : all - Math.floor(all / RESERVED_DIVISOR)
}

function isReady(lane: Lane<QueueEntry>): boolean {
  return lane.first !== null && !lane.isBlocked && lane.running < lane.maxRunning
}
