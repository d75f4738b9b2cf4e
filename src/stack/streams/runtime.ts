/**
 * Resources shared by all streams of one stack: memory, time, randomness, the run queue, the modules, and the event
 * listener.
 */

import { type Counters, declareCounters, plainCounters, REQUESTED, TALLY } from '../base/counters.ts'
import type { StackError } from '../base/errors.ts'
import { HostRandom } from '../base/host-random.ts'
import { LinkedSet } from '../base/linked-set.ts'
import type { Mark } from '../base/mark.ts'
import type { PayloadCounts } from '../base/payload.ts'
import type { Random } from '../base/prng.ts'
import { callGuarded } from '../base/rethrow.ts'
import type { SharedNumber } from '../base/shared-number.ts'
import type { Clock, Instant } from '../base/time.ts'
import { Timer, Timers } from '../base/timers.ts'
import type { DeferredLinks } from './deferred-links.ts'
import { Deviations } from './health/deviations.ts'
import { UnintendedDrops } from './health/drops.ts'
import { ModuleFailures } from './health/failures.ts'
import { MemoryWatch } from './health/memory-watch.ts'
import type { Pace } from './health/pace.ts'
import type { Arena } from './mblk/arena.ts'
import type { Holder, Mblk } from './mblk/mblk.ts'
import { INSPECT } from './mblk/print.ts'
import type { AnyQueue } from './module.ts'
import { makePayloadCounts } from './payload.ts'
import { fault } from './putnext.ts'
import { Registry } from './registry.ts'
import { Scheduler } from './scheduler.ts'
import type { Stream } from './stream.ts'
import type { StreamSupervisor } from './supervisor.ts'

const COUNTERS = declareCounters({
  'module-faults': TALLY,
  'messages-flushed-by-pop': REQUESTED,
  'messages-reclaimed': TALLY,
})

/** The data behind an event about a user's code: a thrown value, or a hook and its problem. */
export type EventCause = { readonly error: unknown } | { readonly hook: string; readonly problem: string }

/** An event for the log, with its values. */
export interface StackEvent {
  readonly at: Instant
  readonly level: 'info' | 'warn' | 'error'
  /** Dotted name, stable: `stream.module-fault`. */
  readonly name: string
  readonly text: string
  /** Not enumerable, so that it stays behind when the event is printed or sent to another thread. @internal */
  readonly cause?: EventCause
}

const EVENT_LEVELS: readonly StackEvent['level'][] = ['info', 'warn', 'error']

/** CPU time that this process has used since it started, in µs. */
export interface ProcessorUsage {
  readonly user: number
  readonly system: number
}

/** Keeps the program running while it waits for something from a stack, as a Node handle does. */
export interface Keepalive {
  /** Adds a reference that keeps the process alive. */
  ref(): void
  /** Removes a reference. */
  unref(): void
}

/**
 * The state shared by the stacks of a node that runs on several cores. Each stack has a separate instance of every
 * module.
 * @sealed
 */
export interface SiblingStacks {
  /** Number of this stack's processor, from 0. */
  readonly index: number
  /** Returns the number that all processors share under a name. It begins at 0. */
  number(name: string): SharedNumber
  /** Returns zeroed memory that the other processors get too when they ask for it. A second call gives new memory. */
  memory(name: string, bytes: number): SharedArrayBuffer
  /** Called before a module that threw is taken off. @param read - its read queue */
  onFault(read: AnyQueue, reason?: string, location?: string | null): void
}

/** Sees the packets and marks of a stack, for the timeline of `putnext view`. */
export interface StackWatcher {
  /**
   * Called for each packet that the stack sends or receives.
   * @param mp - borrowed: a packet that IP takes from the link or gives to it, or one of ARP, NDP or DHCP
   */
  packet(link: string, mp: Mblk, isSent: boolean): void
  /**
   * Called for each frame that a switch sends.
   * @param mp - borrowed: a frame that a switch gives to the link
   */
  frame(link: string, mp: Mblk): void
  /** A packet or frame was dropped, because the link was full. */
  refused(link: string): void
  /** A socket has copied bytes between its program and the head of a stream. */
  copied(stream: Stream, bytes: number): void
  mark(mark: Mark): void
}

/** Checks the packets that modules pass on, for `verify: true`. @sealed */
export interface StreamVerifier {
  /** Called when an instance has got new procedures. @param read - its read queue */
  cover(read: AnyQueue): void
  counters(read: AnyQueue): Readonly<Counters>
  /** Why the instance's latest logged packet was wrong; undefined if it has made none. @internal */
  reason(read: AnyQueue): string | undefined
}

/** Options of `new Runtime()`. */
export interface RuntimeOptions {
  readonly arena: Arena
  readonly clock: Clock
  /** Randomness that may repeat between runs, as for packet loss on a link. A configured seed makes it reproducible. */
  readonly random: Random
  /**
   * Randomness that must never repeat; see {@link Runtime.identity}. Default: the host's. Only fully reproducible runs
   * (simulations, tests) pass a generator here, a different one for each start of each stack.
   */
  readonly identity?: Random
  /** The time of day in milliseconds since 1970, UTC; the host's by default. */
  readonly wallMs?: () => number
  /** See {@link Runtime.processorUsage}; null by default. */
  readonly processorUsage?: (() => ProcessorUsage) | null
  /** Called when there is something to do while {@link Runtime.turn} is not running. May be called often. */
  readonly wake?: () => void
  readonly onEvent?: (event: StackEvent) => void
}

/**
 * The resources that all streams of one stack share: memory, clock, timers, random numbers, scheduler and module
 * registry. A module gets it as `q.stream.runtime`, and a program as `node.runtime`.
 */
export class Runtime {
  /** The memory from which this stack's messages are allocated. */
  readonly arena: Arena
  /** The stack's monotonic clock. In a simulation it shows virtual time. */
  readonly clock: Clock
  /** Random numbers that may repeat between runs, for example for packet loss. A seed makes them reproducible. */
  readonly random: Random
  /**
   * Random source for all values that identify this stack to others, or that others must not guess: client ids, epochs,
   * call numbers, secrets of sequence numbers and hash tables, ports, fragment ids. It differs for a restarted stack,
   * and for a neighbour with the same seed.
   */
  readonly identity: Random
  /** Wall-clock time in ms since 1970, UTC. It may jump, so use it only for display and certificates. */
  readonly wallMs: () => number
  /**
   * Returns CPU usage. Null in simulations: computing takes no time there, so a loop that runs until a deadline must
   * sleep for time to pass.
   * @internal
   */
  readonly processorUsage: (() => ProcessorUsage) | null
  /** @internal */
  readonly scheduler: Scheduler
  /** Arms and cancels timers. A module creates its timers with {@link timer}. */
  readonly timers: Timers
  /**
   * Timers that are checked first in a turn, so that a stalled stack notices that a right has expired before it handles
   * the input that arrived meanwhile. They do not wake the stack: arm one of {@link timers} for the same deadline.
   * @internal
   */
  readonly rights = new Timers(() => {})
  /**
   * `recent[0]` is this turn's time: the clock at the turn's start, or the time that a device driver set at its last
   * exchange. Meant for the data path, since reading it makes no call and allocates no number. It is stale between
   * turns: call {@link refresh} first.
   * @internal
   */
  readonly recent = new Float64Array(1)
  /** The modules and drivers that can be pushed or opened by name. */
  readonly registry = new Registry()
  /** Null unless some links are not open yet. @internal */
  deferred: DeferredLinks | null = null
  /** Open streams, in the order of opening. @internal */
  readonly streams: LinkedSet<Stream> = new LinkedSet(stream => stream.runtime.streams === this.streams)
  /** Counters of the STREAMS framework itself, such as `module-faults`. */
  readonly counters: Counters<'module-faults' | 'messages-flushed-by-pop' | 'messages-reclaimed'> =
    plainCounters(COUNTERS)
  /** Bytes that programs have passed through this stack's sockets. @internal */
  readonly payload: PayloadCounts = makePayloadCounts()
  /** The drops, delays and failures that no setting asked for. */
  readonly deviations = new Deviations(() => this.wallMs())
  /** The modules that have failed, and were neither replaced nor dismissed. */
  readonly failures = new ModuleFailures()
  /** Counts drops for {@link deviations}. Not for modules. @internal */
  readonly drops = new UnintendedDrops(() => this.wallMs())
  /** `isNeeded` is true if a user's module may hold messages. Only then does the supervisor look for leaks. @internal */
  readonly leaks = { isNeeded: false }
  /** Checks users' code, and handles faults. @internal */
  readonly supervisor: StreamSupervisor
  /**
   * Callbacks run when the stack has ended and its streams are closed. They release code that waits for a timer, since
   * timers no longer fire.
   * @internal
   */
  readonly ends = new Set<() => void>()
  /** The permanent error for opening anything, once this stack's node is gone; otherwise null. @internal */
  gone: StackError | null = null
  /** Keeps the program running while it has an open stream; null if the stack does not do that, as in simulations. */
  keepalive: Keepalive | null = null
  /**
   * The state shared with the node's other threads. Null unless the node runs on several cores (`processors`).
   * @internal
   */
  siblings: SiblingStacks | null = null
  /** Null unless the stack is watched. `watcher?.mark({ … })` costs nothing then. */
  watcher: StackWatcher | null = null
  /** The marks that {@link markRole} keeps, by part. A watcher begins with these. @internal */
  readonly roles = new Map<string, Mark>()
  /** @internal */
  verifier: StreamVerifier | null = null
  /** Null unless a node's loop runs the stack in real time. @internal */
  pace: Pace | null = null
  /** Queues whose module failed. The messages they were processing are freed once no procedure is running. */
  private readonly failed: Holder[] = []
  private readonly memory: MemoryWatch
  private readonly wake: () => void
  private readonly onEvent: (event: StackEvent) => void

  /** @param supervise - has no default, since users' code would then run unchecked @internal */
  constructor(options: RuntimeOptions, supervise: (runtime: Runtime) => StreamSupervisor) {
    this.arena = options.arena
    this.memory = new MemoryWatch(options.arena)
    this.clock = options.clock
    this.random = options.random
    this.identity = options.identity ?? new HostRandom()
    this.wallMs = options.wallMs ?? Date.now
    this.processorUsage = options.processorUsage ?? null
    const wake = options.wake ?? (() => {})
    this.wake = wake
    this.scheduler = new Scheduler(wake)
    this.timers = new Timers(wake)
    this.onEvent = options.onEvent ?? (() => {})
    this.supervisor = supervise(this)
    this.deviations.probes.add(() => ({
      deviations: this.drops.read((this.clock.now() - this.recent[0]!) / 1_000),
    }))
  }

  /**
   * Runs one turn of the stack: expired `rights` timers, the run queue, then due timers and the work they cause.
   * @returns whether work is left for another turn
   */
  turn(budget?: number): boolean {
    this.refresh()
    return this.nextTurn(budget)
  }

  /**
   * Runs a turn right after another, or after a device exchange. Uses the time in {@link recent} instead of reading the
   * clock.
   * @internal
   */
  nextTurn(budget?: number): boolean {
    if (this.failed.length > 0) this.reclaim()
    if (this.recent[0]! >= this.memory.checkAt) this.checkMemory()
    if (this.rights.isDue(this.recent[0]!)) this.rights.expire(this.recent[0]! as Instant)
    // Handle input first, so that no timeout fires for a reply that has already arrived.
    this.scheduler.run(budget)
    if (this.timers.isDue(this.recent[0]!)) {
      this.timers.expire(this.recent[0]! as Instant)
      this.scheduler.run(budget)
    }
    return !this.scheduler.idle
  }

  [INSPECT](): string {
    return `Runtime { ${this.clock.now()} µs, ${this.arena.blocksInUse} blocks in use }`
  }

  /** Updates {@link recent} to the current time. @internal */
  refresh(): void {
    this.recent[0] = this.clock.now()
  }

  /** Creates a timer for a queue. An exception from its callback counts as a fault of that queue's module only. */
  timer(q: AnyQueue, callback: (now: Instant) => void): Timer {
    if (typeof callback !== 'function' || q?.stream === undefined)
      throw new TypeError(
        'runtime.timer needs a queue and a function, as in runtime.timer(q, () => qenable(q))',
      )
    const timer = new Timer(now => {
      try {
        if (q.keeper === null) callback(now)
        else this.supervisor.run(q, 'timer', callback, undefined, now)
      } catch (error) {
        fault(q, null, error)
      }
    })
    timer.owner = q.keeper
    return timer
  }

  /** Schedules freeing the messages of a failed module's queues, once its callers have returned. @internal */
  reclaimLater(q: AnyQueue): void {
    this.failed.push(q, q.other)
    if (q.keeper !== null) this.failed.push(q.keeper)
    this.wake()
  }

  private checkMemory(): void {
    const text = this.memory.check(this.recent[0]!)
    if (text !== null) this.event('warn', 'memory.full', text)
    this.drops.poll()
    this.supervisor.watch(this.recent[0]!)
  }

  private reclaim(): void {
    for (const q of this.failed) this.counters['messages-reclaimed'] += this.arena.reclaim(q)
    this.failed.length = 0
  }

  /** Reports a mark that changes the node's role, and keeps it for a later watcher. */
  markRole(mark: Mark & Required<Pick<Mark, 'role'>>): void {
    const [part, role] = mark.role
    if (role === null) this.roles.delete(part)
    else this.roles.set(part, mark)
    this.watcher?.mark(mark)
  }

  /** Reports an event to the listener. Not for the data path. */
  event(level: StackEvent['level'], name: string, text: string): void
  /** @param cause - for an event about a user's code @internal */
  event(level: StackEvent['level'], name: string, text: string, cause: EventCause | undefined): void
  event(level: StackEvent['level'], name: string, text: string, cause?: EventCause): void {
    if (!EVENT_LEVELS.includes(level) || typeof name !== 'string' || typeof text !== 'string')
      throw new TypeError(
        `runtime.event needs a level (${EVENT_LEVELS.join(', ')}), a name and a text, as in runtime.event('warn', 'mine.full', 'no room')`,
      )
    const event = { at: this.clock.now(), level, name, text }
    if (cause !== undefined) Object.defineProperty(event, 'cause', { value: cause })
    callGuarded(() => this.onEvent(event))
  }
}
