/**
 * The turn of a node: the order in which it works. docs/internals/turn.md has the same with a table of all flags.
 *
 * A node has one thread, which it shares with its programs and with Node's event loop. Its costs are system calls and
 * wake-ups, so it does all work of one kind before it begins the next:
 *
 *   1. Take packets from the devices. They travel up by direct calls, as far as the stream heads.
 *   2. Run the queue. Programs that use messages read and answer here.
 *   3. Flush: TCP sends what is due. An answer from step 2 carries the acknowledgment.
 *   4. Give packets to the devices. The same native call reads again, and is step 1 of the next round.
 *   5. Deliver events to the programs that use Node's sockets or promises. Their output takes steps 3 and 4 at once.
 *   6. Poll for the next packet for a moment, then sleep until a device is readable or a deadline is due. Programs on
 *      Node's sockets go on in ticks and immediates, so for them the event loop does the polling.
 *
 * The levels of the run queue keep steps 2 to 4 in order, so no module needs to know what else is waiting. Step 5 is
 * outside the run queue, because programs expect their ticks and promises to run between two events. So a turn ends
 * when an event is pending, and a program's write starts the next one from a tick. Two rules keep Node's promises:
 *
 *   - An answer never overtakes a `setImmediate` that the program called when it wrote. So a write schedules an
 *     immediate of ours, and until that has run, events queue up behind it.
 *   - Timers and other sockets never starve: after HOLD_US, work continues only from the event loop.
 */

import type { Random } from '../../stack/base/prng.ts'
import { CheckedRuntime } from '../../stack/checks/runtime.ts'
import { bypassModule } from '../../stack/driver/bypass.ts'
import { shimMemory } from '../../stack/driver/shim-memory.ts'
import { type DeviceKind, tunDriver, watchDevice } from '../../stack/driver/tun.ts'
import { availableCpus } from '../../stack/host/process/resource-limits.ts'
import { sharedFiles } from '../../stack/host/shared-memory.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { Deadline } from '../../stack/machine/deadline.ts'
import { HostMachine } from '../../stack/machine/host.ts'
import type { Incarnation, Machine } from '../../stack/machine/machine.ts'
import { ProgramHold } from '../../stack/socket/program-hold.ts'
import { Pace } from '../../stack/streams/health/pace.ts'
import { Arena } from '../../stack/streams/mblk/arena.ts'
import { type AnyQueue, builtIn } from '../../stack/streams/module.ts'
import { qenable, WR } from '../../stack/streams/queue.ts'
import type { Runtime, StackEvent } from '../../stack/streams/runtime.ts'
import { BusyPoll } from './busy-poll.ts'
import { PaceWatch } from './pace-watch.ts'

/** Options of `new NodeLoop()`. */
export interface NodeLoopOptions {
  /** The machine whose time and event loop drive the stack; this host by default. */
  readonly machine?: Machine
  /** The stack's identity; a new incarnation of the machine by default. */
  readonly life?: Incarnation
  /** The native addon, which is loaded by default. Null runs without devices, even if the addon is available. */
  readonly shim?: Shim | null
  /** An arena shared with other wired stacks in this process. Default: a new one. */
  readonly arena?: Arena
  readonly random?: Random
  readonly onEvent?: (event: StackEvent) => void
  /**
   * Time in µs to poll for the next packet before sleeping, as long as polling pays off. 0, the default on one core,
   * disables it.
   */
  readonly spinUs?: number
}

/**
 * Polling time in µs: the time of a wake-up across cores, or a little more. Polling that long costs at most twice as
 * much as the optimal choice between polling and sleeping. A peer takes about 50 µs to answer a batch of 32 calls.
 */
export const SPIN_US = 100
/** Time after which the event loop gets its turn in any case, in µs. */
const HOLD_US = 2_000
/** Passes of the event loop from the body of an HTTP/2 answer to its trailers, both included. */
const LINGER_PASSES = 3
/** Time for which Node's sockets count as in use after an event or a write, in µs. */
const SOCKETS_US = 100_000
/**
 * Procedures run between two checks of the time. One device procedure moves 64 packets, which can take milliseconds on
 * a busy machine, so running the whole queue could block the event loop for seconds.
 */
const TURN_BUDGET = 16

/**
 * Drives a stack from the Node.js event loop. Each turn reads packets from the devices, runs the queues and timers,
 * writes packets, and delivers events to programs. A node's loop is `node.loop`.
 */
export class NodeLoop {
  /** The runtime whose turns this loop runs. */
  readonly runtime: Runtime
  /** The native addon; null if the loop runs without it. @internal */
  readonly shim: Shim | null
  /** The shim's number of the runtime's arena; -1 without a shim. @internal */
  readonly arenaId: number
  /** References that keep the program running; the device and deadlines never do. @internal */
  readonly holds: ProgramHold
  /**
   * Extra pollers, called while the loop polls for the next packet. Each returns true if it found input and has enabled
   * its queue.
   * @internal
   */
  readonly pollers: Set<() => boolean>
  /** @internal */
  readonly machine: Machine
  /**
   * Whether an alarm reads every device first. A stack whose timers wait for no packet can save these calls.
   * @internal
   */
  readsBeforeTimers = true
  /** Null in virtual time. @internal */
  readonly paceWatch: PaceWatch | null
  private readonly deadline: Deadline
  private readonly busyPoll: BusyPoll
  private held = 0
  /** `due`: a turn is about to start, usually from a tick. */
  private state: 'asleep' | 'due' | 'running' | 'closed' = 'asleep'
  /**
   * An immediate is pending that will start a turn. Until it runs, the programs' own immediates may also be pending.
   */
  private scheduled = false
  /** Another immediate must follow the pending one, which may run a whole pass before those of a later write. */
  private needsReschedule = false
  /** Passes of the event loop that output still waits for the rest of its answer. */
  private lingers = 0
  /** Time until which a tick may start a turn, in µs. */
  private tickUntil = 0
  /** Time until which Node's sockets count as in use, in µs. Polling must then leave the event loop running. */
  private socketsUntil = 0

  constructor(options: NodeLoopOptions = {}) {
    const arena = options.arena ?? new Arena()
    const machine: Machine = options.machine ?? new HostMachine(options.shim)
    const { shim } = machine
    const incarnation = options.life ?? machine.beginLife()
    this.machine = machine
    this.shim = shim
    this.holds = new ProgramHold(null, machine.keepsProgram)
    // Polling would keep the other nodes of a shared process waiting.
    const maySpin = availableCpus() > 1 && machine.nodesInProcess === undefined
    this.busyPoll = new BusyPoll(options.spinUs ?? (maySpin ? SPIN_US : 0))
    this.pollers = this.busyPoll.extraPollers
    this.runtime = new CheckedRuntime({
      arena,
      clock: machine.clock,
      random: options.random ?? incarnation.random,
      identity: incarnation.identity,
      wallMs: () => machine.wallMs(),
      processorUsage: machine.processorUsage,
      wake: () => this.wake(),
      ...(options.onEvent === undefined ? {} : { onEvent: options.onEvent }),
    })
    this.runtime.keepalive = this.holds.streams
    this.deadline = new Deadline(machine, this.runtime.timers, () => {
      // Input first: the packet that a timer waits for may have arrived.
      if (this.readsBeforeTimers) for (const q of this.busyPoll.devices) qenable(WR(q))
      this.run()
    })
    this.paceWatch = this.watchPace()
    this.arenaId = shim === null ? -1 : shim.bindArena(arena.bytes)
    if (shim !== null) {
      arena.memory = shimMemory(shim, arena, this.arenaId)
      for (const kind of ['tun', 'tap', 'ethernet'] as const)
        this.runtime.registry.register(this.tunDriver(shim, kind))
      this.runtime.registry.register(bypassModule(sharedFiles(shim), watchDevice))
    }
  }

  private watchPace(): PaceWatch | null {
    const { machine, runtime, busyPoll } = this
    if (machine.threadTimes === undefined) return null
    runtime.pace = new Pace(() => machine.resumedAt?.() ?? 0)
    return new PaceWatch(runtime, runtime.pace, busyPoll.devices, () => ({
      ...machine.threadTimes!(),
      polledUs: busyPoll.polledUs + this.deadline.spunUs + (this.shim?.awakeUs?.() ?? 0),
    }))
  }

  /** The driver for a kind of device, wrapped to notify this loop when a device opens or closes. */
  private tunDriver(shim: Shim, kind: DeviceKind): ReturnType<typeof tunDriver> {
    const info = tunDriver({ shim, arenaId: this.arenaId, onReady: q => this.deviceReady(q) }, kind)
    const { devices } = this.busyPoll
    return builtIn({
      ...info,
      open: (q, options) => {
        const tun = info.open(q, options)
        shim.portRef(tun.port, 0)
        devices.push(q)
        return tun
      },
      close: q => {
        if (devices.includes(q)) devices.splice(devices.indexOf(q), 1)
        this.paceWatch?.unwatchDrops(q.state)
        info.close(q)
      },
    })
  }

  /**
   * When the event loop last called {@link run}, in µs. Negative while work is left over from that turn.
   * @internal
   */
  get wokeAt(): number {
    return this.tickUntil - HOLD_US
  }

  private turn(): void {
    if (this.state === 'running' || this.state === 'closed') return
    const { runtime, busyPoll } = this
    const { scheduler, recent } = runtime
    const end = recent[0]! + HOLD_US
    if (scheduler.socketsUsed) this.socketsUntil = recent[0]! + SOCKETS_US
    scheduler.socketsUsed = false
    const servesSockets = recent[0]! < this.socketsUntil
    this.lingers = 0
    this.state = 'running'
    try {
      let more: boolean
      do {
        const before = recent[0]!
        // Steps 1 to 4, and the timers that are due.
        more = runtime.nextTurn(TURN_BUDGET)
        // An exchange with a device updates the time. Without one, as on the loopback, the clock has to be read.
        if (more && recent[0]! === before) runtime.refresh()
        // Step 5: a pending event matters more than the next packet.
        if (scheduler.programEvents > 0) break
        // Step 6: poll...
        more ||= !servesSockets && busyPoll.poll()
      } while (more && recent[0]! < end)
    } catch (error) {
      // A timer has thrown. If the process survives that, the remaining work and the next deadline need a turn.
      this.schedule()
      throw error
    } finally {
      if (this.state === 'running') this.state = 'asleep'
    }
    // ...and sleep. Remaining work resumes after the pending events, so that their replies are sent together with it.
    if (!scheduler.idle) {
      this.tickUntil = 0
      this.schedule()
    } else if (servesSockets && scheduler.programEvents === 0) busyPoll.watch()
    this.paceWatch?.end(recent[0]!)
    this.deadline.set()
  }

  /**
   * Runs a turn now. For callbacks of the event loop. @param hasInput - a device is ready
   * @internal
   */
  run(hasInput = false): void {
    if (this.machine.isPaused === true) return this.schedule()
    const { recent } = this.runtime
    const lastUs = recent[0]!
    this.runtime.refresh()
    this.paceWatch?.begin(recent[0]!, lastUs)
    if (hasInput) this.busyPoll.endWatch(recent[0]!)
    this.tickUntil = recent[0]! + HOLD_US
    this.turn()
  }

  /**
   * Runs a turn and delivers its first event directly instead of through an immediate. Must be the last action of an
   * event loop callback.
   */
  private deviceReady(q: AnyQueue): void {
    const { scheduler } = this.runtime
    // The turn begins here. An immediate for it would be wasted, and would rule out direct delivery.
    if (this.state === 'asleep') this.state = 'due'
    qenable(q)
    scheduler.takesEvent = !this.scheduled
    try {
      this.run(true)
    } finally {
      scheduler.deliverEvent()
    }
  }

  /**
   * Takes input that is no device's, and runs a turn for it without a tick or an immediate. For the event loop.
   * @internal
   */
  runAfter(takeInput: () => void): void {
    if (this.state === 'asleep') this.state = 'due'
    this.runtime.refresh()
    takeInput()
    this.run(true)
  }

  /** Starts a turn soon: there is something to do. Safe to call at any time, often. @internal */
  wake(): void {
    const { scheduler, recent } = this.runtime
    if (this.state !== 'asleep') return
    if (scheduler.gathersAnswers) {
      // A turn follows the last event only if there is work. Without any, this call is about a timer.
      if (scheduler.idle) this.deadline.set()
      return
    }
    if (scheduler.expectsMore) this.lingers ||= LINGER_PASSES
    if (scheduler.expectsMore || recent[0]! >= this.tickUntil) return this.schedule()
    this.state = 'due'
    // After a directly delivered event, the event loop runs all immediates before it polls the devices again.
    if (scheduler.event === null) this.schedule()
    this.machine.soon(runTick, this)
  }

  /** Runs a turn after the pending microtasks. For the event loop only. @internal */
  tick(): void {
    this.runtime.refresh()
    this.turn()
  }

  private schedule(): void {
    this.needsReschedule = this.scheduled
    if (this.scheduled) return
    this.scheduled = true
    this.machine.nextTurn(runImmediate, this)
  }

  /** Called by the immediate that {@link schedule} sets. For the event loop only. @internal */
  onImmediate(): void {
    this.scheduled = false
    if (this.lingers > 0 && --this.lingers > 0) return this.schedule()
    if (this.needsReschedule) this.schedule()
    this.run()
  }

  /** Keeps the program running even with no socket open; `release` undoes one `hold`. */
  hold(): void {
    this.held++
    this.holds.sockets.ref()
  }

  /** Undoes one call of {@link hold}. */
  release(): void {
    if (this.held === 0) return
    this.held--
    this.holds.sockets.unref()
  }

  /**
   * Stops driving the stack. Close its streams first: what is queued stays where it is.
   * @throws StackError if a device is still open
   */
  close(): void {
    this.state = 'closed'
    this.holds.end()
    this.deadline.close()
    this.shim?.releaseArena(this.arenaId)
  }
}

const runTick = (loop: NodeLoop): void => loop.tick()
const runImmediate = (loop: NodeLoop): void => loop.onImmediate()
