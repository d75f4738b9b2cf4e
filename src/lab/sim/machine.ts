/** Virtual machines: their time is just a number, and they share one event loop, which a {@link World} drives. */
import { Prng } from '../../stack/base/prng.ts'
import { type Clock, type Duration, type Instant, instant, ManualClock } from '../../stack/base/time.ts'
import { Timer, Timers } from '../../stack/base/timers.ts'
import { type Incarnation, type Machine, START_WALL_MS } from '../../stack/machine/machine.ts'
import { VirtualDisk } from './disk.ts'
import { VirtualProcessor } from './processor.ts'

/** Not 0, to expose code that treats 0 as "never". */
const START_US = 1_000_000
/** A prime, which spreads neighbouring seeds. */
const SEED_STRIDE = 0x9e37_79b1

/**
 * The event loop of all machines of a world. Tasks due at the same time run in the order in which they were scheduled.
 */
export class VirtualTime implements Clock {
  private readonly clock = new ManualClock(START_US)
  private readonly alarms = new Timers(() => {})
  /** Those from `done` to `queued` wait. The array keeps its length, since V8 frees the memory of an emptied one. */
  private readonly tasks: ((() => void) | null)[] = []
  private readonly idleWaiters: (() => void)[] = []
  /** Work that waits for its turn to hold the time. */
  private readonly holds: (() => void)[] = []
  /** The machine whose work on the host keeps time from passing. */
  holder: { isHolding(): boolean } | null = null
  private done = 0
  private queued = 0
  private incarnations = 0

  now(): Instant {
    return this.clock.now()
  }

  /** Microseconds since the start. */
  get elapsed(): Duration {
    return (this.now() - START_US) as Duration
  }

  /** Returns the incarnation number for the next start of a node. */
  nextIncarnation(): number {
    return ++this.incarnations
  }

  push(task: () => void): void {
    this.tasks[this.queued++] = task
  }

  setAlarm(at: Instant, callback: () => void): Timer {
    const alarm = new Timer(callback)
    this.arm(alarm, at)
    return alarm
  }

  /** Arms an alarm, rounded up to whole microseconds like a host's clock. */
  arm(alarm: Timer, at: Instant): void {
    this.alarms.arm(alarm, instant(Math.ceil(at)))
  }

  whenIdle(): Promise<void> {
    return new Promise(resolve => this.idleWaiters.push(resolve))
  }

  get isHeld(): boolean {
    return this.holder?.isHolding() === true
  }

  /** Calls back when nothing else is due, and no other machine holds the time. */
  whenFree(callback: () => void): void {
    this.holds.push(callback)
  }

  /** Runs the next task that is due. @returns whether there was one */
  step(): boolean {
    if (this.done === this.queued) {
      this.done = this.queued = 0
      const now = this.now()
      if (this.alarms.isDue(now)) this.alarms.expire(now)
      else if (this.idleWaiters.length > 0) this.idleWaiters.shift()!()
      else if (this.holds.length > 0 && !this.isHeld) this.holds.shift()!()
      else return false
      return true
    }
    const task = this.tasks[this.done]!
    this.tasks[this.done++] = null
    task()
    return true
  }

  /** Returns the time of the next alarm; null if there is none. */
  pollAt(): Instant | null {
    return this.alarms.pollAt()
  }

  /** Advances the clock to `at`. Never moves it back. */
  moveTo(at: Instant): void {
    if (at > this.now()) this.clock.advance((at - this.now()) as Duration)
  }
}

/**
 * The time of one machine, which may run faster or slower than the world's, and its event loop, which may be paused.
 * Tasks that fall due during a pause run when it resumes.
 */
class MachineTime implements Clock {
  private readonly world: VirtualTime
  private readonly alarms = new Timers(() => this.scheduleWakeUp())
  private readonly next = new Timer(() => {
    if (this.held !== null) return
    this.alarms.expire(this.now())
    this.scheduleWakeUp()
  })
  /** When the clock's speed was last set, in world time and in the machine's own time. */
  private baseWorldTime: Instant
  private baseLocalTime: Instant
  private rate = 1
  private held: (() => void)[] | null = null

  constructor(world: VirtualTime) {
    this.world = world
    this.baseWorldTime = this.baseLocalTime = world.now()
  }

  now(): Instant {
    const { baseWorldTime: since, baseLocalTime: own, rate } = this
    return instant(own + Math.floor((this.world.now() - since) * rate))
  }

  get speed(): number {
    return this.rate
  }

  set speed(rate: number) {
    this.baseLocalTime = this.now()
    this.baseWorldTime = this.world.now()
    this.rate = rate
    this.scheduleWakeUp()
  }

  get isPaused(): boolean {
    return this.held !== null
  }

  set isPaused(isPaused: boolean) {
    if (isPaused === this.isPaused) return
    const { held } = this
    this.held = isPaused ? [] : null
    for (const task of held ?? []) this.world.push(task)
    this.scheduleWakeUp()
  }

  get hasHeldWork(): boolean {
    return this.held !== null && (this.held.length > 0 || (this.alarms.pollAt() ?? Infinity) <= this.now())
  }

  push(task: () => void): void {
    if (this.held === null) this.world.push(task)
    else this.held.push(task)
  }

  setAlarm(at: Instant, callback: () => void): Timer {
    const alarm = new Timer(callback)
    this.alarms.arm(alarm, instant(Math.ceil(at)))
    return alarm
  }

  cancelAlarm(alarm: Timer): void {
    this.alarms.cancel(alarm)
  }

  /** Schedules a wake-up for the earliest alarm. A cancelled alarm causes a harmless extra wake-up. */
  private scheduleWakeUp(): void {
    const due = this.alarms.pollAt()
    if (due === null || this.held !== null) return
    const inUs = Math.ceil((due - this.baseLocalTime) / this.rate)
    // Advance by at least 1 µs, so that rounding cannot keep the wake-up early forever.
    const at =
      this.now() >= due ? this.world.now() : Math.max(this.baseWorldTime + inUs, this.world.now() + 1)
    this.world.arm(this.next, instant(at))
  }
}

/** One machine of a world. It outlives its nodes; each start of a node is a new incarnation. */
export class VirtualMachine implements Machine {
  /** The machine's monotonic clock, which runs at {@link clockSpeed}. */
  readonly clock: Clock
  /** Always null: a simulated machine has no devices. */
  readonly shim = null
  /** Always false: its sockets do not keep the program running. */
  readonly keepsProgram = false
  /** Always null. To give computing a cost, use {@link processor}. */
  readonly processorUsage = null
  /** Error of the machine's wall clock, in ms. May be changed at any time. */
  wallErrorMs = 0
  /** Number of readings of the wall clock. @internal */
  wallReads = 0
  /** The machine's disk, which outlives its nodes. */
  readonly disk: VirtualDisk
  /** The cost of computing: zero by default. */
  readonly processor: VirtualProcessor
  private readonly world: VirtualTime
  private readonly time: MachineTime
  private readonly seed: number
  private readonly holds = new Set<object>()
  /** The disk's count when the holds began. */
  private deaths = 0
  /** Number of starts. The world's count would make a node's ports depend on the other nodes. */
  private incarnations = 0

  /** @internal */
  constructor(world: VirtualTime, seed: number) {
    this.world = world
    this.time = new MachineTime(world)
    this.clock = this.time
    this.seed = seed
    this.disk = new VirtualDisk(this.time, new Prng(~seed))
    this.processor = new VirtualProcessor(this)
  }

  /** Clock rate relative to the world's: 1.01 is 1% too fast. May be changed at any time. */
  get clockSpeed(): number {
    return this.time.speed
  }

  set clockSpeed(speed: number) {
    this.time.speed = speed
  }

  /** Nothing runs on a paused machine, while time goes on. Tasks that fell due meanwhile run after the pause. */
  get isPaused(): boolean {
    return this.time.isPaused
  }

  set isPaused(isPaused: boolean) {
    this.time.isPaused = isPaused
  }

  /** True if a task or an alarm waits for the end of a pause. @internal */
  get hasHeldWork(): boolean {
    return this.time.hasHeldWork
  }

  /** Returns the machine's wall-clock time, in ms since 1970. It includes {@link wallErrorMs}. */
  wallMs(): number {
    this.wallReads++
    return START_WALL_MS + Math.floor((this.time.now() - START_US) / 1_000) + this.wallErrorMs
  }

  /** A node calls this when it starts on the machine, to get its randomness. */
  beginLife(): Incarnation {
    return {
      number: this.world.nextIncarnation(),
      identity: new Prng(Math.imul(++this.incarnations, SEED_STRIDE) ^ this.seed),
      random: new Prng(this.seed),
      disk: this.disk.mount(),
    }
  }

  /** Calls back after the machine's tasks that are already due. */
  soon<T>(callback: (of: T) => void, of: T): void {
    this.time.push(() => callback(of))
  }

  /** Does nothing: the world runs as long as its creator wants. */
  hold(): () => void {
    return () => {}
  }

  /** The same as {@link soon}, since a simulated machine has no microtasks of its own. */
  nextTurn<T>(callback: (of: T) => void, of: T): void {
    this.time.push(() => callback(of))
  }

  /** @internal */
  atRest(): Promise<void> {
    return this.world.whenIdle()
  }

  /** @internal */
  still<T>(work: () => Promise<T>): Promise<T> {
    const { world, disk } = this
    const run = async (): Promise<T> => {
      const hold = {}
      this.holds.add(hold)
      world.holder = this
      this.deaths = disk.deaths
      disk.isInstant = true
      try {
        return await work()
      } finally {
        if (this.holds.delete(hold)) disk.isInstant = this.holds.size > 0
      }
    }
    if (this.isHolding()) return run()
    return new Promise((resolve, reject) => {
      const begin = (): void => {
        if (this.isPaused) this.time.push(() => world.whenFree(begin))
        else run().then(resolve, reject)
      }
      world.whenFree(begin)
    })
  }

  /** Whether work of {@link still} is in progress. Work on a paused or dead machine may never end. @internal */
  isHolding(): boolean {
    if (this.holds.size > 0 && (this.isPaused || this.disk.deaths !== this.deaths)) {
      this.holds.clear()
      this.disk.isInstant = false
    }
    return this.holds.size > 0
  }

  /** Calls back when {@link clock} reaches `at`. */
  setAlarm(at: Instant, callback: () => void): Timer {
    return this.time.setAlarm(at, callback)
  }

  /** Cancels an alarm of {@link setAlarm}. */
  cancelAlarm(alarm: Timer): void {
    this.time.cancelAlarm(alarm)
  }
}
