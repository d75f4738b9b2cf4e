/**
 * Drives a stack on a host: the event loop calls it when a device is readable, when a program has sent something, or
 * when a deadline is due. While packets arrive in quick succession it polls for the next one for some microseconds
 * before it sleeps again: a wake-up across cores costs more than the packet. Unsuccessful polls suspend polling for a
 * while, and the event loop still gets its turn every few milliseconds.
 */
import { availableParallelism } from 'node:os'
import type { Random } from '../base/prng.ts'
import { bypassModule } from '../driver/bypass.ts'
import { shimMemory } from '../driver/shim-memory.ts'
import { type Tun, tunDriver } from '../driver/tun.ts'
import type { DeviceKind } from '../driver/tun-options.ts'
import { sharedFiles } from '../host/shared-memory.ts'
import type { Shim } from '../host/shim.ts'
import { Deadline } from '../machine/deadline.ts'
import { HostMachine } from '../machine/host.ts'
import type { Life, Machine } from '../machine/machine.ts'
import { ProgramHold } from '../socket/program-hold.ts'
import { Arena } from '../streams/mblk/arena.ts'
import { type Queue, qenable, WR } from '../streams/queue.ts'
import { Runtime, type StackEvent } from '../streams/runtime.ts'
import type { ProgramEvent } from '../streams/scheduler.ts'

export interface NodeLoopOptions {
  /** The machine whose time and event loop drive the stack; this host by default. */
  readonly machine?: Machine
  /** The stack's identity; a new life of the machine by default. */
  readonly life?: Life
  /** For this host: null to do without a device, even where the shim is there; loaded by default. */
  readonly shim?: Shim | null
  /** Shared with other stacks of this process that are joined by wires; own by default. */
  readonly arena?: Arena
  readonly random?: Random
  readonly onEvent?: (event: StackEvent) => void
  /** How long to look for the next packet before sleeping, while that pays; 0 never looks. 0 by default on one core. */
  readonly spinUs?: number
}

/**
 * Polling time in µs: as long as a wake-up across cores takes, or a little longer. Polling that long costs at most
 * twice as much as the best choice in hindsight. A peer that answers thirty-two calls at once takes some 50 µs; see
 * docs/benchmarks.md.
 */
export const SPIN_US = 100
/** A look that finds a packet earns one unit, up to the maximum; one in vain costs several. Below zero, no looking. */
const CREDIT_MAX = 32
const CREDIT_LOSS = 4
/** Readiness events after which looking is tried again. */
const REST_EVENTS = 256
/** Time after which the event loop gets its turn in any case. */
const HOLD_US = 2_000
const TURNS_MAX = 256
/**
 * Procedures between two looks at the time. One of a device moves 64 packets, which takes a fraction of a millisecond, or several on a
 * machine that is busy: a whole run queue of them would hold the event loop for seconds.
 */
const TURN_BUDGET = 16
export class NodeLoop {
  readonly runtime: Runtime
  readonly shim: Shim | null
  /** The shim's number of the runtime's arena; -1 without a shim. */
  readonly arenaId: number
  private readonly spinUs: number
  private credit = CREDIT_MAX
  private rest = 0
  /** The device's `moved` count at the last unsuccessful poll. */
  private seenMoved = 0
  private readonly machine: Machine
  /** It has its turn in the next one of the event loop. */
  private scheduled = false
  private looksLater = false
  private readonly deadline: Deadline
  private running = false
  private ticking = false
  /** The only pending event is being delivered. */
  private notifying = false
  /** That is in the phase in which the event loop looks at devices: what it puts off runs before the next look. */
  private polled = false
  /** A program may have put something off (`setImmediate`) that has not run. */
  private unsettled = false
  /** It has answered: what Node calls behind every write comes before any waiting. */
  private answered = false
  /** Until when the event loop need not have its turn. */
  private tickUntil = 0
  private closed = false
  private readonly tuns = new Set<Queue<Tun>>()
  /** The device, if there is just one: with several, looking at one would keep the others waiting. */
  private only: Queue<Tun> | null = null
  /** References that keep the program running; the device and deadlines never do. */
  readonly holds: ProgramHold
  private held = 0
  /** Asked while the loop looks for the next packet: whether something else came, which has been enabled then. */
  readonly pollers = new Set<() => boolean>()

  constructor(options: NodeLoopOptions = {}) {
    const arena = options.arena ?? new Arena()
    const machine = options.machine ?? new HostMachine(options.shim)
    const { shim } = machine
    const life = options.life ?? machine.beginLife()
    this.machine = machine
    this.shim = shim
    this.holds = new ProgramHold(null, machine.keepsProgram)
    this.spinUs = options.spinUs ?? (availableParallelism() > 1 ? SPIN_US : 0)
    this.runtime = new Runtime({
      arena,
      clock: machine.clock,
      random: options.random ?? life.random,
      identity: life.identity,
      wallMs: () => machine.wallMs(),
      processorUsage: machine.processorUsage,
      wake: () => this.wake(),
      ...(options.onEvent === undefined ? {} : { onEvent: options.onEvent }),
    })
    this.runtime.keepalive = this.holds.streams
    this.deadline = new Deadline(machine, this.runtime.timers, () => {
      // The device first: what it has may be what a deadline is about.
      for (const q of this.tuns) qenable(WR(q))
      this.run()
    })
    this.arenaId = shim === null ? -1 : shim.bindArena(arena.bytes)
    if (shim !== null) {
      arena.memory = shimMemory(shim, arena, this.arenaId)
      for (const kind of ['tun', 'tap', 'ethernet'] as const)
        this.runtime.registry.register(this.tunDriver(shim, kind))
      this.runtime.registry.register(bypassModule(sharedFiles(shim)))
    }
  }

  /** The driver for a kind of device, wrapped to notify this loop when a device opens or closes. */
  private tunDriver(shim: Shim, kind: DeviceKind): ReturnType<typeof tunDriver> {
    const info = tunDriver({ shim, arenaId: this.arenaId, onReady: () => this.runAndNotify(true) }, kind)
    return {
      ...info,
      open: (q, options) => {
        const tun = info.open(q, options)
        shim.portRef(tun.port, 0)
        this.tuns.add(q)
        this.only = soleOf(this.tuns)
        return tun
      },
      close: q => {
        this.tuns.delete(q)
        this.only = soleOf(this.tuns)
        info.close(q)
      },
    }
  }

  /** Comes back soon: there is something to do. Safe to call at any time, often. */
  wake(): void {
    if (this.running || this.ticking || this.closed) return
    if (this.runtime.scheduler.gathersAnswers) return
    if (!this.polled && !this.unsettled) {
      this.unsettled = true
      this.machine.nextTurn(settledOf, this)
    }
    if (this.notifying && this.mayGoOn) this.answered = true
    else if (this.scheduled) return
    if (this.runtime.recent[0]! >= this.tickUntil) return this.again()
    this.ticking = true
    this.machine.soon(tickOf, this)
  }

  /** Notes that the callbacks deferred at the program's last write have run. For the event loop only. */
  settled(): void {
    this.unsettled = false
  }

  /** Runs behind the microtasks that are due, without a turn of the event loop between. */
  tick(): void {
    this.ticking = false
    this.runtime.refresh()
    this.runOn(!this.answered)
  }

  /** Keeps the program running even with no socket open; `release` undoes one `hold`. */
  hold(): void {
    this.held++
    this.holds.sockets.ref()
  }

  release(): void {
    if (this.held === 0) return
    this.held--
    this.holds.sockets.unref()
  }

  /** Lets the stack go now. For callbacks of the event loop. */
  run(): void {
    this.begin()
    this.runOn(true)
  }

  /**
   * Like `run`, but as the last action of such a callback, so that an event can be delivered to a program within it.
   */
  private runAndNotify(polled: boolean): void {
    if (this.running || this.closed) return
    this.begin()
    const { scheduler } = this.runtime
    // An answer must not come before what the program put off when it wrote: as with sockets of the kernel's.
    scheduler.takesEvent = !this.unsettled
    try {
      this.runOn(true)
    } finally {
      scheduler.takesEvent = false
      const { event } = scheduler
      scheduler.event = null
      if (event !== null) this.notify(event, polled)
    }
  }

  private notify(event: ProgramEvent, polled: boolean): void {
    this.notifying = true
    this.polled = polled
    try {
      event.step()
    } finally {
      this.notifying = false
      this.polled = false
    }
  }

  private begin(): void {
    this.runtime.refresh()
    this.tickUntil = this.runtime.recent[0]! + HOLD_US
  }

  /** @param looks - for the next packet, when there is nothing else to do */
  private runOn(looks: boolean): void {
    if (this.running || this.closed) return
    this.running = true
    this.answered = false
    try {
      const { only } = this
      if (only === null) this.turns()
      else this.turnsWith(only, looks)
    } finally {
      this.running = false
    }
    this.deadline.set()
  }

  private turns(): void {
    const { runtime } = this
    let more = runtime.nextTurn(TURN_BUDGET)
    const end = runtime.recent[0]! + HOLD_US
    while (more && this.mayGoOn && runtime.recent[0]! < end) more = runtime.turn(TURN_BUDGET)
    if (more) this.again()
  }

  /** As {@link turns}, by the time that each exchange with the device leaves behind: reading it makes no number object. */
  private turnsWith(q: Queue<Tun>, looks: boolean): void {
    const { runtime } = this
    const { recent } = runtime
    let more = runtime.nextTurn(TURN_BUDGET)
    const end = recent[0]! + HOLD_US
    for (
      let left = TURNS_MAX;
      left > 0 && this.mayGoOn && (more || (looks && this.spin(q))) && recent[0]! < end;
      left--
    ) {
      const before = recent[0]!
      more = runtime.nextTurn(TURN_BUDGET)
      // No packet was exchanged, as when the stack talks to itself, so the time has to be read from the clock.
      if (more && recent[0]! === before) runtime.refresh()
    }
    // A look may have used up the run queue's budget, with no turn after it.
    if (more || !this.runtime.scheduler.idle) this.again()
    else if (!looks && this.wantsLook(q.state)) this.lookLater()
  }

  /**
   * False while a program waits for the event loop to deliver an event: its answer matters more than the next packet.
   */
  private get mayGoOn(): boolean {
    return this.runtime.scheduler.programEvents === 0
  }

  /** Whether the next packet may come soon. */
  private wantsLook(tun: Tun): boolean {
    return this.spinUs > 0 && tun.moved !== this.seenMoved && !tun.gone && !tun.waitingToWrite
  }

  /** Looks for a packet for a short while. @returns whether one came */
  private spin(q: Queue<Tun>): boolean {
    const tun = q.state
    if (!this.wantsLook(tun) || !this.maySpin()) return false
    const { scheduler, timers, recent } = this.runtime
    let end = recent[0]! + this.spinUs
    if (!timers.idle) end = Math.min(end, timers.pollAt()!)
    this.seenMoved = tun.moved
    do {
      qenable(WR(q))
      scheduler.run()
      if (this.somethingCame()) return true
      if (tun.moved !== this.seenMoved) {
        if (this.credit < CREDIT_MAX) this.credit++
        return true
      }
    } while (recent[0]! < end && !tun.gone)
    this.credit -= CREDIT_LOSS
    if (this.credit < 0) this.rest = REST_EVENTS
    return false
  }

  private somethingCame(): boolean {
    // Asked with every look at the device: an iterator over nothing is garbage all the same.
    if (this.pollers.size === 0) return false
    for (const poll of this.pollers) if (poll()) return true
    return false
  }

  private maySpin(): boolean {
    if (this.rest === 0) return true
    if (--this.rest === 0) this.credit = CREDIT_LOSS
    return false
  }

  private again(): void {
    if (this.scheduled) return
    this.scheduled = true
    this.machine.nextTurn(againOf, this)
  }

  /** The callback that {@link again} scheduled. For the event loop only. */
  turnCame(): void {
    this.scheduled = false
    this.run()
  }

  /**
   * Polls for the next packet in the turn after the next. As with kernel sockets, callbacks that a program deferred to
   * the next turn (`setImmediate`) run before it receives the effects of its last write.
   */
  private lookLater(): void {
    if (this.looksLater) return
    this.looksLater = true
    this.machine.nextTurn(() => {
      this.machine.nextTurn(() => {
        this.looksLater = false
        this.runAndNotify(false)
      }, undefined)
    }, undefined)
  }

  /**
   * Stops driving the stack. Close its streams first: what is queued stays where it is.
   * @throws StackError if a device is still open
   */
  close(): void {
    this.closed = true
    this.holds.end()
    this.deadline.close()
    this.shim?.releaseArena(this.arenaId)
  }
}

function settledOf(loop: NodeLoop): void {
  loop.settled()
}

function againOf(loop: NodeLoop): void {
  loop.turnCame()
}

function tickOf(loop: NodeLoop): void {
  loop.tick()
}

function soleOf<T>(set: ReadonlySet<T>): T | null {
  return set.size === 1 ? [...set][0]! : null
}
