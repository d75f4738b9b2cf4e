/**
 * The run queue: queues whose service procedure is to run. It has three levels: modules and programs, then flushes,
 * then devices. Within a level, queues run in the order in which they were enabled. It has no timers and no thread: the
 * host's loop, or a simulation, calls {@link Scheduler.run}. See docs/internals/turn.md.
 */
import { freemsg } from './mblk/alloc.ts'
import type { Mblk } from './mblk/mblk.ts'
import type { AnyQueue } from './module.ts'
import { deliver, deliverSingly, fault, put } from './putnext.ts'

/** Maximum service procedures run before control returns to the caller. */
export const RUN_BUDGET = 4_096
/**
 * The budget once a program is waiting for the host's event loop: enough for one segment going up and its reply going
 * down.
 */
const HURRIED_BUDGET = 16

/**
 * Maximum procedures that may overtake a waiting flush or device. After that, waiting flushes and devices move to the
 * first level, so that no level starves.
 */
const OVERTAKES_MAX = 8

/**
 * Maximum consecutive program events before their replies are sent. The replies share one device exchange, yet no peer
 * waits long.
 */
const EVENTS_TOGETHER = 32

/** An event that the host's event loop delivers to a program. */
export interface ProgramEvent {
  /** Delivers the event. */
  step(): void
}

/** One level of the run queue: a list of enabled queues, linked by `runNext`. */
export class RunLevel {
  first: AnyQueue | null = null
  private last: AnyQueue | null = null

  push(q: AnyQueue): void {
    if (this.last === null) this.first = q
    else this.last.runNext = q
    this.last = q
  }

  shift(): AnyQueue | null {
    const q = this.first
    if (q === null) return null
    this.first = q.runNext
    if (this.first === null) this.last = null
    q.runNext = null
    return q
  }

  /** Appends all queues to another level, in order. */
  moveTo(level: RunLevel): void {
    for (let q = this.shift(); q !== null; q = this.shift()) level.push(q)
  }
}

/**
 * Runs the service procedures of enabled queues when the host's loop calls {@link Scheduler.run}. It runs modules and
 * programs first, then the output of transports, then devices. Within each level, queues run in the order in which they
 * were enabled.
 */
export class Scheduler {
  /** The first level, and the default of `Queue.level`: modules and programs. */
  readonly modules = new RunLevel()
  /** The second level: transports, which send the output that the first level has queued. */
  readonly flushes = new RunLevel()
  /** The last level: devices, which write all output at once and read the next input. */
  readonly devices = new RunLevel()
  /** Procedures that have overtaken the later levels; see {@link OVERTAKES_MAX}. */
  private overtakes = 0
  /** While the run queue runs, new work needs no wake-up. */
  private running = false
  /** Called when work appears while the run queue is not running, so that the host can come back. */
  private readonly wake: () => void
  /** Procedures run since the start. */
  runs = 0
  /**
   * Number of pending events that the host's event loop, not the run queue, delivers to a program. While there are any,
   * the run queue and its driver yield to the event loop soon.
   */
  programEvents = 0
  /**
   * Number of those events for which datagrams wait in a socket. Meanwhile a device is read once for each poll.
   * @internal
   */
  waitingReaders = 0
  /**
   * Drivers that have put off a read for such a socket. The value is true once the driver may read again.
   * @internal
   */
  readonly heldReads = new Map<AnyQueue, boolean>()
  /**
   * Whether the loop is about to call {@link deliverEvent}. If so, the first pending event may be stored in
   * {@link event} instead of scheduled with `setImmediate`.
   */
  takesEvent = false
  /** The event that the loop is about to deliver directly, or is delivering. */
  event: ProgramEvent | null = null

  /** One of Node's sockets has had an event or a write since the loop last cleared this. */
  socketsUsed = false
  /** The write in progress is probably followed by another from an immediate, and may wait for it. */
  expectsMore = false

  /** An event is being delivered. Its replies may share one exchange with the device with those of the next events. */
  private reporting = false
  /** Number of events delivered since replies were last sent. */
  private reported = 0

  constructor(wake: () => void) {
    this.wake = wake
  }

  /**
   * Whether more events follow the one being delivered, so that its reply can be sent together with theirs.
   * @internal
   */
  get gathersAnswers(): boolean {
    return this.reporting && this.programEvents > 0
  }

  /** Call when delivering one of {@link programEvents}, if the caller cannot call {@link endEvent} afterwards. */
  eventDue(): void {
    this.programEvents--
    if (this.programEvents === 0 && !this.idle && !this.running) this.wake()
  }

  /** Call when starting to deliver one of {@link programEvents}; call {@link endEvent} afterwards. */
  beginEvent(): void {
    this.programEvents--
    this.reporting = true
    this.socketsUsed = true
  }

  endEvent(): void {
    this.reporting = false
    if (this.idle || this.running) return
    if (this.programEvents > 0 && ++this.reported < EVENTS_TOGETHER) return
    this.reported = 0
    this.wake()
  }

  /** Delivers {@link event}, if there is one. */
  deliverEvent(): void {
    this.takesEvent = false
    try {
      this.event?.step()
    } finally {
      this.event = null
    }
  }

  get idle(): boolean {
    return this.modules.first === null && this.flushes.first === null && this.devices.first === null
  }

  /** Whether {@link run} is on the call stack. */
  get busy(): boolean {
    return this.running
  }

  /** Puts a queue on the run queue, unless it is already there. */
  enable(q: AnyQueue): void {
    if (q.enabled) return
    q.enabled = true
    q.level.push(q)
    if (!this.running) this.wake()
  }

  /** Defers a message because `putnext` calls are nested too deeply. Deferred messages are delivered in order. */
  defer(q: AnyQueue, mp: Mblk): void {
    mp.next = null
    if (q.deferredLast === null) q.deferredFirst = mp
    else q.deferredLast.next = mp
    q.deferredLast = mp
    mp.queued = true
    this.enable(q)
  }

  /**
   * Runs service procedures until none is left or the budget is used up.
   * @param budget - how many at the most
   * @returns how many ran; if {@link idle} is false afterwards, call again
   */
  run(budget = RUN_BUDGET): number {
    if (this.running) return 0
    this.running = true
    let count = 0
    let end = budget
    try {
      while (count < end) {
        const q = this.next()
        if (q === null) break
        q.enabled = false
        count++
        this.runOne(q)
        if (this.programEvents > 0 && end > count + HURRIED_BUDGET) end = count + HURRIED_BUDGET
      }
    } finally {
      this.running = false
    }
    this.runs += count
    return count
  }

  /** Takes the first queue of the first level that has one. */
  private next(): AnyQueue | null {
    const { modules, flushes, devices } = this
    const q = modules.shift() ?? flushes.shift()
    if (q === null || (flushes.first === null && devices.first === null)) this.overtakes = 0
    else if (++this.overtakes === OVERTAKES_MAX) {
      this.overtakes = 0
      flushes.moveTo(modules)
      devices.moveTo(modules)
    }
    return q ?? devices.shift()
  }

  private runOne(q: AnyQueue): void {
    if (q.deferredFirst !== null) deliverDeferred(q)
    if (q.service === null || q.removed) return
    try {
      if (q.keeper === null) q.service(q)
      else q.stream.runtime.supervisor.run(q, 'service', q.service, q, q)
    } catch (error) {
      fault(q, null, error)
    }
  }
}

/**
 * Delivers a queue's deferred messages one by one, so that messages sent meanwhile queue up behind the rest. Delivers
 * only those present now, so that two modules that answer each other forever cannot block the run queue.
 */
function deliverDeferred(q: AnyQueue): void {
  const stop = q.deferredLast
  for (let mp = q.deferredFirst; mp !== null; mp = q.deferredFirst) {
    q.deferredFirst = mp.next
    if (q.deferredFirst === null) q.deferredLast = null
    mp.next = null
    mp.queued = false
    const to = successor(q)
    if (to.removed) freemsg(mp)
    else if (to !== q) put(to, mp)
    else if (q.splits) deliverSingly(q, mp)
    else deliver(q, mp)
    if (mp === stop) break
  }
  if (q.deferredFirst !== null) q.scheduler.enable(q)
}

/**
 * Returns the queue that gets a removed queue's messages: the next one still on the stream. On a closed stream they are
 * lost.
 */
function successor(q: AnyQueue): AnyQueue {
  while (q.removed && q.next !== null) q = q.next
  return q
}
