/**
 * Whole nodes in virtual time, joined by wires. Nothing waits: the clock jumps to the next deadline once all due work
 * has run, promises and ticks too. A seed determines the run packet for packet, provided that programs use only the nodes
 * and their machines, and not Node's timers, streams or files.
 */

import { AsyncResource } from 'node:async_hooks'
import { EventLog, type NodeEvent } from '../../node/base/event-log.ts'
import type { NodeConfig } from '../../node/config/config.ts'
import type { Features } from '../../node/features.ts'
import { type CloseReport, type CreationListener, Node } from '../../node/node.ts'
import { StackError } from '../../stack/base/errors.ts'
import { requireNode } from '../../stack/base/other-runtime.ts'
import { type Clock, type Instant, instant, requireTime } from '../../stack/base/time.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import type { WireOptions } from '../../stack/driver/wire.ts'
import type { Disk } from '../../stack/machine/disk.ts'
import { letRequestsPass } from '../../stack/machine/host.ts'
import { START_WALL_MS } from '../../stack/machine/machine.ts'
import { M_DATA } from '../../stack/streams/mblk/types.ts'
import { type AnyDriver, type AnyQueue, builtIn, type DriverInfo } from '../../stack/streams/module.ts'
import { supervisorOf } from '../file/feature-settings.ts'
import { LARGE_SEGMENT_WIRE } from '../file/inproc-wiring.ts'
import { LabWires } from '../inproc/in-flight.ts'
import { LabVerdicts } from '../inproc/lab-verdicts.ts'
import type { LifeListener, LoadSupervisor, Supervisor } from '../lab-feature.ts'
import { recycleArena, takeArena } from './arenas.ts'
import { VirtualMachine, VirtualTime } from './machine.ts'
import type { VirtualProcessor } from './processor.ts'
import { type PacketListener, Trace } from './trace.ts'

/** Options of `new World()`. */
export interface WorldOptions {
  /** Seed of everything random. */
  readonly seed?: number
  /** Called for each packet that a node puts on a wire. */
  readonly onPacket?: PacketListener
  /** Called for each event in a node's log. */
  readonly onEvent?: (node: string, event: NodeEvent) => void
}

/** A loop that steps a world in place of the world's own. */
export interface WorldDriver {
  /** Waits for a promise, as the world's method of that name does. */
  follow<T>(call: 'still' | 'until', promise: Promise<T>): Promise<T>
}

/** Maximum steps at one instant before a livelock is assumed. */
const STEPS_MAX = 10_000_000

/** Programs get the subclass in `src/entry/world.ts`. @typeParam Made - the class of which `features` make nodes */
export class World<Made extends Node = Node> {
  /** The seed from which all chance in this world is derived. */
  readonly seed: number
  /** A hash over every packet and every event of a node, with their times. */
  readonly trace = new Trace(Number.POSITIVE_INFINITY)
  /** @internal */
  readonly features: Features
  /** Steps between yields to the host's event loop, which delivers signals. @internal */
  stepsPerTurn = 4_096
  /** Called whenever time has passed, and all due work has run. It must not change the world. @internal */
  onIdle: (() => void) | null = null
  /** The reasons for which users' queues have failed. @internal */
  readonly queueFaults = new Set<string>()
  /** @internal */
  readonly verdicts = new LabVerdicts(() => START_WALL_MS + this.nowMs)
  /** The deviations of the lab as a whole. Each node has its own. */
  readonly deviations = this.verdicts.own
  private readonly time = new VirtualTime()
  private readonly machines = new Map<string, VirtualMachine>()
  private readonly processors = new Map<Clock, VirtualProcessor>()
  private readonly wires = new TracedWires(
    this.trace,
    q => this.processors.get(q.stream.runtime.clock)?.takes(q) ?? true,
  )
  private readonly running = new Map<string, Node>()
  /** The supervised nodes, each with its supervisor's mount of the disk. */
  private readonly supervised = new Map<string, { readonly supervisor: Supervisor; readonly disk: Disk }>()
  private readonly leaks: string[] = []
  /** The calls of {@link still} in progress. Another loop that moved the clock meanwhile would race with the host. */
  private readonly freezes = new Set<Promise<void>>()
  private readonly onEvent: WorldOptions['onEvent']
  private steps = 0
  private foreignIds = 0
  private driver: WorldDriver | null = null

  constructor(features: Features, options: WorldOptions = {}) {
    // `rest` depends on how Node numbers its ticks.
    requireNode('virtual time', process.versions)
    this.features = features
    this.seed = options.seed ?? 1
    this.trace.listener = options.onPacket ?? null
    this.onEvent = options.onEvent
  }

  /** Milliseconds since the start. */
  get nowMs(): number {
    return this.time.elapsed / 1_000
  }

  /** Returns the deviations of the world and of all its nodes, including those that have ended. */
  verdict(): Verdict {
    return this.verdicts.read()
  }

  /**
   * Returns the machine with this name, creating it on first use.
   * @param seed - for a new machine; by default it follows from the order of creation
   */
  machine(name: string, seed = this.seed * 1_000 + this.machines.size): VirtualMachine {
    return this.machines.getOrInsertComputed(name, () => {
      const machine = new VirtualMachine(this.time, seed)
      this.processors.set(machine.clock, machine.processor)
      return machine
    })
  }

  /**
   * Starts a node on the machine of its name. Nodes whose links name the same wire are joined; a wire stays when a node
   * ends, and packets sent to an unattached end are lost. A feature may give a node a supervisor, which restarts it:
   * {@link node} returns its current incarnation.
   * @param onLife - called for each incarnation of such a node
   * @throws StackError as `Node.start`, and `ERR_ALREADY` if it is running
   */
  start(
    config: Made['config'],
    onLife?: LifeListener<Made>,
    onCreated?: (node: Made) => void,
  ): Promise<Made> {
    return this.startNode(config, onLife as LifeListener, onCreated as CreationListener) as Promise<Made>
  }

  private async startNode(
    config: NodeConfig,
    onIncarnation?: LifeListener,
    onCreated?: CreationListener,
  ): Promise<Node> {
    const { name } = config
    if (this.running.has(name) || this.supervised.has(name))
      throw new StackError('ERR_ALREADY', `the node ${name} runs already`)
    const machine = this.machine(name)
    const events = new EventLog(() => machine.wallMs())
    const noteIncarnation: CreationListener = node => {
      this.verdicts.created(node)
      onCreated?.(node)
    }
    // Leave out the event's text: error texts differ between Node versions.
    events.listen(event => {
      this.trace.event(`${this.time.now()} ${name} ${event.level} ${event.name}`)
      if (event.name === 'impair.queue-fault') this.queueFaults.add(`${name}: ${event.text}`)
      this.onEvent?.(name, event)
    })
    const load = supervisorOf(this.features, config)
    if (load !== undefined) return this.startSupervised(load, config, events, onIncarnation, noteIncarnation)
    machine.disk.isInstant = true
    const arena = takeArena(config.arena.size)
    const node = await this.still(
      Node.open(this.features, config, {
        machine,
        events,
        wires: this.wires,
        arena,
        onCreated: noteIncarnation,
      }),
    ).finally(() => {
      machine.disk.isInstant = false
    })
    this.running.set(name, node)
    return node
  }

  private async startSupervised(
    load: LoadSupervisor,
    config: NodeConfig,
    events: EventLog,
    onIncarnation?: LifeListener,
    onCreated?: CreationListener,
  ): Promise<Node> {
    const Supervisor = await load()
    const { wires } = this
    const machine = this.machine(config.name)
    const disk = machine.disk.share()
    machine.disk.isInstant = true
    const supervisor = new Supervisor({
      features: this.features,
      machine,
      disk,
      events,
      config,
      directory: '.',
      // A lab opens and closes control ports there, which takes real time.
      onIncarnation: async node => {
        const detach = await machine.still(async () => onIncarnation?.(node))
        return detach && (() => machine.still(detach))
      },
      start: (fullConfig, options) =>
        Node.open(this.features, fullConfig, {
          ...options,
          machine,
          wires,
          onCreated,
          arena: takeArena(fullConfig.arena.size),
        }),
      onEnded: (node, report) => this.onNodeEnded(node, report),
    })
    this.supervised.set(config.name, { supervisor, disk })
    return this.until(supervisor.first).catch(error => {
      machine.disk.isInstant = false
      this.supervised.delete(config.name)
      throw error
    })
  }

  /**
   * Returns the running node with this name.
   * @throws StackError `ERR_NOT_FOUND`, also while a supervisor restarts the node
   */
  node(name: string): Made {
    const node = this.running.get(name) ?? this.supervised.get(name)?.supervisor.node ?? undefined
    if (node === undefined) throw new StackError('ERR_NOT_FOUND', `no node ${name} runs`)
    return node as Made
  }

  /** The running nodes. */
  get nodes(): readonly Made[] {
    return [
      ...this.running.values(),
      ...[...this.supervised.values()].flatMap(({ supervisor }) => supervisor.node ?? []),
    ] as Made[]
  }

  /** Stops a node gracefully. Virtual time passes while its peers receive the remaining data. */
  async stop(name: string): Promise<void> {
    const supervised = this.supervised.get(name)
    if (supervised !== undefined) {
      this.supervised.delete(name)
      this.machine(name).isPaused = false
      return this.until(supervised.supervisor.stop())
    }
    const node = this.node(name)
    this.running.delete(name)
    this.machine(name).isPaused = false
    this.onNodeEnded(node, await this.until(node.close()))
  }

  /** Ends a node, and its supervisor if it has one, as `kill -9` does. */
  async kill(name: string): Promise<void> {
    const supervised = this.supervised.get(name)
    if (supervised !== undefined) {
      this.supervised.delete(name)
      this.machine(name).disk.unshare(supervised.disk)
      await this.endSupervised(name, supervised.supervisor, () => supervised.supervisor.kill())
      return this.machine(name).disk.unmount()
    }
    const node = this.node(name)
    const machine = this.machine(name)
    this.running.delete(name)
    machine.disk.unmount()
    const ended = node.kill()
    // Unpausing is safe: the killed node's remaining tasks do nothing.
    machine.isPaused = false
    this.onNodeEnded(node, await this.still(ended))
  }

  /** Ends a supervised node as a crash does: its supervisor stays, and starts it again. @throws StackError `ERR_NOT_FOUND` */
  async crash(name: string): Promise<void> {
    const supervisor = this.supervised.get(name)?.supervisor
    if (supervisor === undefined)
      throw new StackError('ERR_NOT_FOUND', `the node ${name} has no running supervisor`)
    return this.endSupervised(name, supervisor, () => supervisor.crash('the node crashed'))
  }

  private async endSupervised(name: string, supervisor: Supervisor, end: () => Promise<void>): Promise<void> {
    const machine = this.machine(name)
    // A start takes no time, and needs the disk to finish.
    if (supervisor.node !== null) machine.disk.unmount()
    const ended = end()
    machine.isPaused = false
    await this.still(ended)
  }

  /** Stops a node as a power loss does: its disk keeps an arbitrary part of the unsynced data. */
  async losePower(name: string): Promise<void> {
    await this.kill(name)
    this.machine(name).disk.losePower()
  }

  private onNodeEnded(node: Node, { arenaWhole, arena }: CloseReport): void {
    const { name, runtime } = node
    this.verdicts.ended(node)
    if (arenaWhole) recycleArena(runtime.arena)
    else this.leaks.push(`${name}: ${JSON.stringify(arena)}`)
  }

  /** Returns the instant `ms` from now, rounded to whole microseconds so that it does not depend on earlier steps. */
  private in(ms: number): Instant {
    return instant(Math.round(this.time.now() + ms * 1_000))
  }

  /** Resolves after `ms` of virtual time. */
  delay(ms: number): Promise<void> {
    requireTime('delay', ms, 'ms')
    return new Promise(resolve => this.at(this.nowMs + ms, () => resolve()))
  }

  /** Calls `callback` at a virtual time. @param ms - time since the world's start */
  at(ms: number, callback: () => void): void {
    requireTime('at', ms, 'ms')
    this.time.setAlarm(this.in(Math.max(0, ms - this.nowMs)), callback)
  }

  /** Leaves the steps to `driver`; null takes them back. For `putnext/simulate` only. @internal */
  setDriver(driver: WorldDriver | null): VirtualTime {
    this.driver = driver
    return this.time
  }

  /** Lets time pass. */
  async run(ms: number): Promise<void> {
    requireTime('run', ms, 'ms')
    if (this.driver !== null) return this.until(this.delay(ms))
    const end = this.in(ms)
    const goal = { end, settled: false }
    beginLoop()
    try {
      await this.runUntilIdle()
      while (await this.next(goal));
    } finally {
      loops--
    }
    this.time.moveTo(end)
    this.onIdle?.()
  }

  /**
   * Advances time until a promise settles.
   * @returns the promise's value
   * @throws Error if no pending event could settle it, or it takes more than `limitMs`
   */
  async until<T>(promise: Promise<T>, limitMs = 3_600_000): Promise<T> {
    requireTime('until', limitMs, 'ms')
    if (this.driver !== null) return this.driver.follow('until', promise)
    const goal = watch(promise, this.in(limitMs))
    beginLoop()
    try {
      await this.runUntilIdle()
      while (!goal.settled)
        if (!(await this.next(goal))) throw new Error(`after ${this.nowMs} ms the condition is still not met`)
    } finally {
      loops--
    }
    return promise
  }

  /** Waits for a host operation, such as loading a module, while virtual time stands still. */
  async still<T>(promise: Promise<T>): Promise<T> {
    if (this.driver !== null) return this.driver.follow('still', promise)
    const goal = watch(promise, this.time.now())
    const { promise: ended, resolve: end } = Promise.withResolvers<void>()
    this.freezes.add(ended)
    beginLoop()
    try {
      await this.runUntilIdle()
      while (!goal.settled) {
        await new Promise(resolve => setImmediate(resolve))
        await this.runUntilIdle()
      }
    } finally {
      loops--
      this.freezes.delete(ended)
      end()
    }
    return promise
  }

  /** Advances by one deadline or more, and runs the work due. @returns false if no deadline falls by the goal's end */
  private async next(goal: StopCondition): Promise<boolean> {
    if (this.freezes.size > 0) {
      await Promise.all(this.freezes)
      await this.runUntilIdle()
      return true
    }
    if (!this.jump(goal.end)) return false
    const isReported = await this.runUntilIdle(goal)
    if (!isReported) this.onIdle?.()
    return true
  }

  /**
   * Runs all due work. After each step, runs the callbacks of the promises that the step settled.
   * @param goal - lets it go on to later deadlines, which saves the waits of a return and a new call
   * @returns whether it has called {@link onIdle} for its last rest
   */
  private async runUntilIdle(goal?: StopCondition): Promise<boolean> {
    // The waits stay: Node's private way to run ticks at once changes their order, and reports rejections too early.
    // Loops that overlap take turns at their waits, so each of those decides the order of events.
    const soleLoopId = loops === 1 ? loopsStarted : null
    await settled()
    for (let left = STEPS_MAX; ;) {
      if (!this.time.step()) {
        if (!this.time.isHeld && this.foreignIds === countForeignIds()) {
          if (goal === undefined || soleLoopId !== loopsStarted) return false
          // The listener may settle the goal's promise.
          if (this.onIdle !== null) await Promise.resolve(void this.onIdle())
          if (soleLoopId !== loopsStarted || goal.settled || !this.jump(goal.end)) return true
          left = STEPS_MAX
          continue
        }
        // A turn of the event loop ends every chain of ticks, but is too slow to take before each jump.
        await new Promise(resolve => setImmediate(resolve))
        this.foreignIds = countForeignIds()
        continue
      }
      if (left-- === 0) throw new Error(`the world does not come to rest at ${this.nowMs} ms`)
      await (++this.steps % this.stepsPerTurn === 0 ? letRequestsPass() : settled())
    }
  }

  /** Moves the clock to the next deadline. @returns false if none falls by `end` */
  private jump(end: Instant): boolean {
    const at = this.time.pollAt()
    if (at === null || at > end) return false
    this.time.moveTo(at)
    return true
  }

  /**
   * Stops all nodes gracefully.
   * @returns the trace of the whole run, which is the same for the same seed
   * @throws Error if any memory was leaked, including by nodes that stopped earlier
   */
  async end(): Promise<string> {
    for (const name of [...this.supervised.keys(), ...this.running.keys()]) await this.stop(name)
    if (this.leaks.length > 0) throw new Error(`memory was not freed: ${this.leaks.join('; ')}`)
    return this.trace.text
  }
}

/** Where a loop of steps stops: at an instant, or as soon as a promise has settled. */
interface StopCondition {
  readonly end: Instant
  settled: boolean
}

/** The calls of `run`, `until` and `still` in all worlds: those in progress, and all so far. */
let loops = 0
let loopsStarted = 0

function beginLoop(): void {
  loops++
  loopsStarted++
}

/** Number of Node's async ids that this file has used. */
let ownIds = 0

/** Counts the async ids of all other code. Each tick takes one, so an unchanged count means that none was queued. */
function countForeignIds(): number {
  return new AsyncResource('World', { requireManualDestroy: true }).asyncId() - ++ownIds
}

/** Resolves once no microtask is left. */
function settled(): Promise<void> {
  ownIds++
  return new Promise(resolve => process.nextTick(resolve))
}

function watch(promise: Promise<unknown>, end: Instant): StopCondition {
  const goal = { end, settled: false }
  const settle = (): void => {
    goal.settled = true
  }
  promise.then(settle, settle)
  return goal
}

/** Wires whose ends can be attached and detached, and which add every packet to the trace. */
class TracedWires extends LabWires {
  private readonly trace: Trace
  private count = 0

  constructor(trace: Trace, accepts: (q: AnyQueue) => boolean) {
    super({ alwaysUp: true, takes: accepts })
    this.trace = trace
  }

  protected override make(options: WireOptions, name = ''): readonly AnyDriver[] {
    // The wires of a large segment are made in the order of their use, which a command can change.
    const planned = name.startsWith(LARGE_SEGMENT_WIRE)
      ? ~Number(name.slice(LARGE_SEGMENT_WIRE.length))
      : null
    return super.make(options).map(end => this.traced(end as DriverInfo<object>, planned ?? this.count++))
  }

  private traced(end: DriverInfo<object>, number: number): AnyDriver {
    const { trace } = this
    const { write } = end
    return builtIn({
      ...end,
      write: {
        ...write,
        put(q, mp) {
          if (mp.type === M_DATA) {
            trace.word(number)
            trace.packet(mp, q.stream.runtime, false)
          }
          write.put(q, mp)
        },
      },
    } as AnyDriver)
  }
}
