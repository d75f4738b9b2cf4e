/**
 * A lab in virtual time: its nodes run in one process, the events of its file are played, and pings and other requests
 * show the effects. It runs as fast as possible, or paced by real time so that other commands can interact with it.
 */

import { declaredServices } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import type { Node } from '../../node/node.ts'
import { StackError } from '../../stack/base/errors.ts'
import { Prng, type Random, seedOf } from '../../stack/base/prng.ts'
import { unplayedEvent } from '../../stack/base/unplayed-event.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { checkVerdict, VerdictError, type VerdictRules } from '../../stack/base/verdict-rules.ts'
import { START_WALL_MS } from '../../stack/machine/machine.ts'
import { arenaBytes } from '../file/arena-sizes.ts'
import { rulesOf } from '../file/events/actions.ts'
import type { FaultState } from '../file/events/differences.ts'
import { eventText, optionTexts, readEvent } from '../file/events/events.ts'
import { undoEvents } from '../file/events/plain-events.ts'
import { numberDuplicate, planWorkload, workloadMs } from '../file/events/workload-plan.ts'
import { OVERTIME_MS } from '../flows/iperf-plan.ts'
import type { RunReports } from '../flows/played-workloads.ts'
import type { LabSite } from '../inproc/inproc-foreground.ts'
import { InprocLab } from '../inproc/inproc-lab.ts'
import type { LiveLab } from '../inproc/lab-port.ts'
import { LabWatch } from '../inproc/lab-watch.ts'
import type { InprocPlace } from '../inproc/node-runner.ts'
import type { WireStatus } from '../inproc/wire-faults.ts'
import { type InprocCertifier, labHooks } from '../lab-feature.ts'
import { FlowNames } from '../player/flow-names.ts'
import { type Player, type StoredFiles, timed } from '../player/player.ts'
import { refuseIgnored } from '../topology/ignored.ts'
import type { LabEvent, LabNode, Topology } from '../topology/topology.ts'
import { reserveArenas } from './arenas.ts'
import type { CoreStage } from './core-stage.ts'
import { LabFindings } from './lab-findings.ts'
import { LabFlows } from './lab-flows.ts'
import { LabLinks } from './lab-links.ts'
import { diskOfKilled, LabMachines } from './lab-machines.ts'
import { keepPace } from './lab-pace.ts'
import { LabTraffic } from './lab-traffic.ts'
import { World } from './world.ts'

export interface SimulationOptions {
  /**
   * Seconds of virtual time to run. Default: until five seconds after the last event, and on until its workloads
   * end; with `pace`, until `pace.signal` aborts.
   */
  readonly seconds?: number
  /** Called with one line of text for each event. */
  readonly say?: (text: string) => void
  /** Called after the end with each line of the players' results. */
  readonly onResult?: (text: string) => void
  /** Runs at a pace tied to real time, instead of as fast as possible. */
  readonly pace?: SimPace
  /** By default, those of a measurement. @internal */
  readonly rules?: VerdictRules
}

export interface SimPace {
  /** Virtual seconds per real second, if this machine is fast enough. */
  readonly secondsPerSecond: number
  /** Aborted when the lab is to end. */
  readonly signal: AbortSignal
  /** Where other commands find the lab. */
  readonly site: LabSite
}

export interface SimulationReport extends RunReports {
  readonly seed: number
  /** Duration in seconds of virtual time. */
  readonly seconds: number
  readonly packets: number
  /** A hash over every packet and event: the same for the same lab and seed. */
  readonly trace: string
  /** The events that commands caused. Put them in a lab file's `events` to repeat the run. */
  readonly commands: readonly string[]
  /** The ways in which the run deviated from the lab's settings, without failing. */
  readonly verdict: Verdict
}

/** Time that a run goes on after its last event, in ms. */
const AFTER_LAST_MS = 5_000
/** Step by which a run is lengthened while a workload is busy, in ms. */
const EXTENSION_MS = 1_000
/**
 * Services left out of simulations. They need the host's files and Node's streams, whose ordering differs between
 * versions.
 */
export const notSimulated = (features: Features): string[] =>
  declaredServices(features)
    .filter(([, service]) => service.needsRealTime)
    .map(([name]) => name)

/**
 * Runs a lab from start to end.
 * @typeParam Own - the fields that a feature's player adds to the report
 * @throws StackError if a node cannot be started, or the run fails its verdict; Error if memory was leaked
 */
export async function simulateLab<Own = unknown>(
  features: Features,
  topology: Topology,
  options: SimulationOptions = {},
): Promise<SimulationReport & Own> {
  const { say: log = () => {}, pace, rules, seconds } = options
  const simulation = await Simulation.start(features, topology, {
    log,
    ...(rules && { rules }),
    ...(pace === undefined ? {} : { sockets: pace.site.sockets }),
  })
  const endMs = seconds === undefined ? null : seconds * 1_000
  if (pace === undefined) await (endMs === null ? simulation.runToEnd() : simulation.runTo(endMs))
  else {
    await pace.site.up(simulation)
    await simulation.runAt(pace, endMs ?? Number.POSITIVE_INFINITY)
  }
  const report = await simulation.end<Own>()
  for (const { text } of simulation.players.flatMap(player => player.lines?.() ?? []))
    options.onResult?.(text)
  return report
}

/** Adapts a node for simulation. */
function adaptForSimulation(features: Features, node: LabNode): LabNode {
  if (node.kind === 'switch') return node
  const services = { ...node.services }
  for (const name of notSimulated(features)) delete services[name]
  const everywhere = labHooks(features).map(({ simServices }) => simServices)
  return { ...node, ipc: false, services: Object.assign({}, ...everywhere, services) }
}

/** Creates a world that prints the events of nodes' logs that the features name. */
function loggingWorld(features: Features, seed: number, report: (text: string) => void): World {
  const printed = labHooks(features).flatMap(({ simLog = [] }) => simLog)
  const world: World = new World(features, {
    seed,
    onEvent: (node, { name, text }) => {
      const [, verb] = printed.find(([event]) => event.test(name)) ?? []
      // A node that is stopping logs such events too: do not print those.
      if (verb !== undefined && world.nodes.some(one => one.name === node))
        report(timed(world, `${node} ${verb}: ${text}`))
    },
  })
  return world
}

export interface SimulatedLabContext {
  /** The world to run in. Default: a new one with the lab's seed. */
  readonly world?: World
  /** The subclass of which the lab is made, if a program gets it. @internal */
  readonly labClass?: Pick<typeof InprocLab, 'open'>
  readonly log: (text: string) => void
  readonly sockets?: LabSite['sockets']
  /** Called each time a node starts. */
  readonly onStarted?: (node: Node) => void
  /** Decides whether a due event of the file is played. Default: all are. */
  readonly mayPlay?: (event: LabEvent) => boolean
  /** If true, nodes send each other no requests unless the file says so. */
  readonly isSilent?: boolean
  /** If true, no event is played and no request is sent before {@link Simulation.release}. */
  readonly isPaused?: boolean
  /** A watch that is followed from the lab's start. */
  readonly watch?: LabWatch | undefined
  /** Decide which deviations fail the run. Default: those for a lab's measurement. */
  readonly rules?: VerdictRules
}

/** A started lab, initially at time zero. */
export class Simulation implements LiveLab, CoreStage {
  readonly features: Features
  topology: Topology
  readonly world: World
  lab!: InprocLab
  /** Virtual seconds per real second; null unless {@link runAt} runs the lab. */
  pace: number | null = null
  private findings!: LabFindings
  readonly log: (text: string) => void
  readonly traffic: LabTraffic
  readonly links: LabLinks
  readonly flowNames = new FlowNames()
  /** In the order of their results. */
  readonly players: readonly Player[]
  /** The file's events, in the order of their times. */
  private readonly events: LabEvent[]
  /** Queued commands, which run once the world is idle. */
  private readonly commandQueue: (() => Promise<void>)[] = []
  private readonly commands: string[] = []
  /** The events `flows` among the commands. */
  private readonly commandFlows: LabEvent[] = []
  /** The time at which the last `timeout=` of the flows played so far is over, in ms. */
  private timeoutsEndMs = 0
  private ending = false
  private wasFrozen = false
  readonly random: Random
  private readonly mayPlay: (event: LabEvent) => boolean
  private readonly rules: VerdictRules

  /** @throws StackError of a node that cannot be started */
  static async start(
    features: Features,
    topology: Topology,
    options: SimulatedLabContext,
  ): Promise<Simulation> {
    refuseIgnored(topology, topology.events !== undefined && !options.isPaused)
    const brought = await Promise.all(labHooks(features).map(feature => feature.players?.() ?? []))
    const simulation = new Simulation(features, topology, options, [LabFlows, LabMachines, ...brought.flat()])
    for (const player of simulation.players) await player.prepare?.()
    await simulation.startNodes(options)
    if (options.isPaused) simulation.events.length = 0
    else if (!options.isSilent) simulation.beginTraffic()
    return simulation
  }

  private beginTraffic(): void {
    if (!this.events.some(({ action }) => rulesOf(this.features, action).isProgram))
      this.traffic.startBetweenNeighbours()
  }

  private constructor(
    features: Features,
    topology: Topology,
    { world, log, mayPlay = () => true, rules }: SimulatedLabContext,
    players: readonly (new (stage: CoreStage) => Player)[],
  ) {
    this.features = features
    this.mayPlay = mayPlay
    this.rules = rules ?? { measures: 'virtual', expect: topology.expect }
    this.log = log
    // At the end all nodes are stopped one after the other: what they log then is not worth reporting.
    this.world = world ?? loggingWorld(features, topology.seed, text => void (this.ending || log(text)))
    this.topology = { ...topology, nodes: topology.nodes.map(node => adaptForSimulation(features, node)) }
    this.addMachines()
    this.random = new Prng(~this.world.seed)
    this.events = [...(topology.events ?? [])].sort((a, b) => a.atMs - b.atMs)
    this.traffic = new LabTraffic(this)
    this.links = new LabLinks(this)
    const all = [this.traffic, this.links, ...players.map(Kind => new Kind(this))]
    this.players = all.sort((a, b) => a.order - b.order)
  }

  private async startNodes(options: SimulatedLabContext): Promise<void> {
    const { world, log, topology, players } = this
    const { sockets, onStarted, watch = new LabWatch(topology) } = options
    const context: InprocPlace = {
      start: async (config, onCreated, onIncarnation) => {
        let isGreeted = false
        const greet = (node: Node): void => {
          isGreeted = true
          for (const player of players) player.started?.(node)
          onStarted?.(node)
        }
        const greetIncarnation: typeof onIncarnation = incarnation => {
          greet(incarnation)
          return onIncarnation?.(incarnation)
        }
        const node = await world.start(config, greetIncarnation, onCreated)
        if (!isGreeted) greet(node)
        return node
      },
      stop: name => world.stop(name),
      kill: name => world.kill(name),
      setPaused: (name, isPaused) => {
        world.machine(name).isPaused = isPaused
      },
      playerFor: action => this.playOf(action),
      after: (ms, callback) => world.at(world.nowMs + ms, callback),
      virtualMs: () => START_WALL_MS + world.nowMs,
      verdicts: world.verdicts,
    }
    watch.nowUs = () => Math.round(world.nowMs * 1_000)
    reserveArenas(topology.nodes.map(({ name }) => arenaBytes(topology, name)))
    this.lab = await (options.labClass ?? InprocLab).open(this.features, topology, {
      say: log,
      place: context,
      watch,
      ...(sockets && { sockets }),
    })
    this.findings = new LabFindings(watch, players, () => world.verdict(), this.rules)
    world.onIdle = () => {
      this.findings.poll()
      watch.report()
    }
  }

  /** The time at which the file's last event ends, in ms. */
  get lastMs(): number {
    const lasts = (event: LabEvent): number =>
      event.action === 'flows'
        ? workloadMs(planWorkload(event, this.topology))
        : (event.forMs ?? rulesOf(this.features, event.action).lastsMs ?? 0)
    return Math.max(0, ...this.events.map(event => event.atMs + lasts(event)))
  }

  get certifier(): InprocCertifier | undefined {
    return this.lab.certifier
  }

  async filesOfKilled(name: string): Promise<StoredFiles> {
    return (await diskOfKilled(this, name)).platter
  }

  get watch(): LabWatch {
    return this.lab.watch
  }

  verdict(): Verdict {
    return this.world.verdict()
  }

  linkStatus(): WireStatus {
    return this.lab.linkStatus()
  }

  faultState(): FaultState {
    return this.lab.faultState()
  }

  happen(text: string): Promise<void> {
    if (this.ending || this.wasFrozen)
      throw new StackError('ERR_BUSY', `the lab ${this.topology.name} is ending`)
    return new Promise((resolve, reject) => {
      this.commandQueue.push(() => this.command(text).then(resolve, reject))
    })
  }

  private async command(text: string): Promise<void> {
    // Round up to a whole millisecond, as in a lab file: the previous command may have advanced the clock.
    await this.runTo(Math.ceil(this.world.nowMs))
    const when = `at ${this.world.nowMs}ms`
    const earlier = [...(this.topology.events ?? []), ...this.commandFlows]
    const event = numberDuplicate(readEvent(this.features, when, text, this.topology), earlier)
    await this.play(event)
    if (event.action === 'flows') this.commandFlows.push(event)
    this.commands.push(`${when}: ${text.replace(/ traceData=\S+/, '')}`)
  }

  /** Plays all events of the file up to `ms`. */
  async runTo(ms: number): Promise<void> {
    while (this.events.length > 0 && this.events[0]!.atMs <= ms) {
      const event = this.events.shift()!
      await this.world.run(Math.max(0, event.atMs - this.world.nowMs))
      if (!this.mayPlay(event)) continue
      // An event may fail because a command already did the same thing, or removed something that the event needs.
      await this.play(event).catch(error => {
        if (!(error instanceof StackError)) throw error
        this.world.deviations.note(unplayedEvent(eventText(event), error.message))
        this.log(error.message)
      })
    }
    await this.world.run(Math.max(0, ms - this.world.nowMs))
  }

  /**
   * Plays all events, and goes on until the workloads have ended, for {@link OVERTIME_MS} past their time at most.
   * @param runTo - advances the time
   */
  async runToEnd(runTo = (ms: number): Promise<void> => this.runTo(ms)): Promise<void> {
    const { lastMs } = this
    let ms = lastMs + AFTER_LAST_MS
    await runTo(ms)
    while (this.continuesAt(ms, lastMs)) {
      ms += EXTENSION_MS
      await runTo(ms)
    }
  }

  /** Goes on until the workloads have ended, for {@link OVERTIME_MS} past their time at most. */
  async runWorkloads(): Promise<void> {
    const { world } = this
    const startMs = world.nowMs
    while (this.continuesAt(world.nowMs, startMs)) await world.run(EXTENSION_MS)
  }

  /** Decides if a run goes on at `ms`. It reports if it gives up on a workload. */
  private continuesAt(ms: number, lastMs: number): boolean {
    if (!this.players.some(player => player.isBusy())) return false
    if (ms < Math.max(lastMs, this.timeoutsEndMs) + OVERTIME_MS) return true
    this.world.deviations.note({
      kind: 'skipped',
      place: 'workloads',
      count: 1,
      unit: 'wait',
      text: 'given up while a workload was still running',
      remedy: 'let the lab run longer (--seconds)',
    })
    this.log(timed(this.world, 'a workload is still running, and the run waits no longer; see --seconds'))
    return false
  }

  /**
   * Advances virtual time in step with real time, in whole milliseconds, and runs commands in between. Ends on a whole
   * second.
   */
  async runAt({ secondsPerSecond, signal }: Omit<SimPace, 'site'>, endMs: number): Promise<void> {
    this.pace = secondsPerSecond
    await keepPace(this, endMs, signal, () => this.runCommands())
    this.ending = true
    await this.runCommands()
    await this.runTo(Math.ceil(this.world.nowMs / 1_000) * 1_000)
  }

  /** Runs commands without advancing the time, until the signal aborts. Later commands are refused. */
  async runFrozen(signal: AbortSignal): Promise<void> {
    this.pace = 0
    await keepPace(this, Number.POSITIVE_INFINITY, signal, () => this.runCommands())
    this.pace = null
    this.wasFrozen = true
    await this.runCommands()
  }

  /** Gives a lab that was started with `isPaused` its events, in place of the file's. Their times count from now. */
  async release(events: readonly LabEvent[]): Promise<void> {
    const nowMs = Math.ceil(this.world.nowMs)
    const due = events.map(event => ({ ...event, atMs: nowMs + event.atMs }))
    this.topology = { ...this.topology, events: due }
    for (const player of this.players) await player.prepare?.()
    for (const event of due) this.plan(event)
    this.beginTraffic()
  }

  private async runCommands(): Promise<void> {
    for (const act of this.commandQueue.splice(0)) await act()
  }

  private async play(event: LabEvent): Promise<void> {
    const { action, targets, options } = event
    const values = Object.entries(optionTexts(options)).map(pair => pair.join('='))
    // A clock or disk event without options restores normal operation.
    const end =
      (action === 'clock' || action === 'disk') && values.length === 0 ? ['is healthy again'] : values
    this.log(timed(this.world, [action, ...targets, ...end].join(' ')))
    if (action === 'flows') {
      const plan = planWorkload(event, this.topology)
      this.timeoutsEndMs = Math.max(this.timeoutsEndMs, event.atMs + workloadMs(plan) + plan.timeoutMs)
    }
    await this.lab.perform(event, plain => this.playPlain(plain))
    for (const ending of undoEvents(this.features, event, this.topology)) this.plan(ending)
  }

  playPlain(event: LabEvent): unknown {
    // The lab plays the actions that are the same in real time.
    const play = this.playOf(event.action)
    return play === undefined ? this.lab.play(event) : play(event)
  }

  private playOf(action: string): ((event: LabEvent) => unknown) | undefined {
    return this.players.find(({ plays }) => Object.hasOwn(plays, action))?.plays[action]
  }

  /** As {@link InprocLab.grow}. */
  grow(topology: Topology): Promise<void> {
    this.topology = topology
    this.addMachines()
    return this.lab.grow(topology)
  }

  /** Their seeds follow from their names, so that other nodes of the lab have no effect on them. */
  private addMachines(): void {
    const { world, topology } = this
    for (const { name } of topology.nodes) world.machine(name, seedOf(world.seed, `machine ${name}`))
  }

  /** Adds an event to those of the file. */
  plan(event: LabEvent): void {
    const nextIndex = this.events.findIndex(({ atMs }) => atMs > event.atMs)
    this.events.splice(nextIndex === -1 ? this.events.length : nextIndex, 0, event)
  }

  /** Undoes all faults that do not end by themselves. @throws StackError if a node fails to start */
  async repair(): Promise<void> {
    const { lab, world, topology } = this
    lab.setPartition(null)
    for (const link of lab.linkStatus().down) lab.setLink(link, 'up')
    for (const { name } of topology.nodes) {
      const machine = world.machine(name)
      machine.isPaused = false
      machine.disk.settings.fault = null
      machine.disk.settings.sizeBytes = Number.POSITIVE_INFINITY
      if (!lab.names.includes(name)) await lab.happen(`start ${name}`)
    }
  }

  /** Sums up the run on the timeline when {@link runToEnd} would end it, while it goes on. */
  concludeAtEnd(): void {
    const { lastMs } = this
    const concludeAt = (ms: number): void =>
      this.world.at(ms, () => {
        if (this.continuesAt(ms, lastMs)) concludeAt(ms + EXTENSION_MS)
        else void this.collect().then(() => this.findings.conclude())
      })
    concludeAt(lastMs + AFTER_LAST_MS)
  }

  private collect(): Promise<unknown> {
    return Promise.all(this.players.map(player => player.collect?.()))
  }

  /** @throws VerdictError `ERR_MODULE_FAULT` if a user's code has failed, `ERR_DEVIATION` for other failures */
  async end<Own = unknown>(): Promise<SimulationReport & Own> {
    const { world, players, commands } = this
    // A paused machine could not shut down.
    for (const { name } of this.topology.nodes) world.machine(name).isPaused = false
    for (const player of players) await world.until(Promise.resolve(player.finish?.()))
    const seconds = Math.round(world.nowMs) / 1_000
    await world.until(this.collect())
    for (const player of players.toSorted((a, b) => a.endOrder - b.endOrder)) {
      const ended = player.end?.()
      if (ended !== undefined) await world.until(ended)
    }
    this.findings.conclude()
    this.ending = true
    await this.lab.close()
    const trace = await world.end()
    const verdict = world.verdict()
    // A failed queue has a message of its own, which programs may match.
    const [fault] = this.rules.expect?.includes('code') ? [] : world.queueFaults
    if (fault !== undefined) throw new VerdictError(verdict, 'ERR_MODULE_FAULT', fault)
    checkVerdict(verdict, this.rules)
    const reports: RunReports & Own = Object.assign({}, ...players.map(player => player.report?.()))
    return {
      seed: this.topology.seed,
      seconds,
      ...reports,
      packets: world.trace.packets,
      trace,
      commands,
      verdict,
    }
  }
}
