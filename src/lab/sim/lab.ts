/**
 * A lab in virtual time: its nodes run in one process, the events of its file are played, and pings and calls show the
 * effects. The lab runs either as fast as possible, or paced by real time so that other commands can interact with it.
 */

import { LabOperator } from '../../distributed/parts/centre/lab-operator.ts'
import { LabMembers, WORK_PIECES } from '../../distributed/parts/cluster/lab-members.ts'
import { LabWordCount } from '../../distributed/parts/cluster/lab-wordcount.ts'
import type { AttackName } from '../../distributed/parts/lecture/events.ts'
import { type AttackReport, LabAttacks, loadAttacks } from '../../distributed/parts/lecture/lab-attacks.ts'
import { type ElectionStep, LabElections } from '../../distributed/parts/lecture/lab-elections.ts'
import { type BeliefReport, LabFallacies } from '../../distributed/parts/lecture/lab-fallacies.ts'
import {
  type CommitProtocol,
  type CommitReport,
  LabCommits,
} from '../../distributed/parts/store/lab-commits.ts'
import { type CountReport, LabGroups, loggingWorld } from '../../distributed/parts/store/lab-groups.ts'
import { rotLog } from '../../distributed/parts/store/rot.ts'
import { declaredServices } from '../../node/config/services.ts'
import type { Node } from '../../node/node.ts'
import { StackError } from '../../stack/base/errors.ts'
import { Prng, type Random } from '../../stack/base/prng.ts'
import { ACTIONS, type LabAction } from '../file/actions.ts'
import { COMMIT_PROTOCOLS, readEvent, readTimeMs } from '../file/events.ts'
import type { LabEvent, LabNode, Topology } from '../file/topology.ts'
import type { LabSite } from '../inproc/inproc-foreground.ts'
import { InprocLab } from '../inproc/inproc-lab.ts'
import type { NodePlace } from '../inproc/node-place.ts'
import type { WireStatus } from '../inproc/wire-faults.ts'
import type { LiveLab } from '../lab-port.ts'
import { LabWatch } from '../lab-watch.ts'
import { LabFindings } from './lab-findings.ts'
import { IPERF_MS, type IperfReport, LabIperf } from './lab-iperf.ts'
import { keepPace } from './lab-pace.ts'
import { LabTraffic, type TrafficReport } from './lab-traffic.ts'
import { START_WALL_MS, type VirtualMachine } from './machine.ts'
import { faultEnd, skewClock, spoilDisk } from './machine-faults.ts'
import type { Platter } from './platter.ts'
import type { World } from './world.ts'

export interface SimulationOptions {
  /**
   * Seconds of virtual time to run. Default: until five seconds after the last event; with `pace`, until `pace.signal`
   * aborts.
   */
  readonly seconds?: number
  /** Called with one line of text for each event. */
  readonly say?: (text: string) => void
  /** Runs at a pace tied to real time, instead of as fast as possible. */
  readonly pace?: SimPace
}

export interface SimPace {
  /** Virtual seconds per real second, if this machine is fast enough. */
  readonly secondsPerSecond: number
  /** Aborted when the lab is to end. */
  readonly signal: AbortSignal
  /** Where other commands find the lab. */
  readonly site: LabSite
}

export interface SimulationReport {
  readonly seed: number
  /** Duration in seconds of virtual time. */
  readonly seconds: number
  readonly traffic: readonly TrafficReport[]
  readonly iperf: readonly IperfReport[]
  readonly commits: readonly CommitReport[]
  /** The steps of election members, in order. */
  readonly elections: readonly ElectionStep[]
  /** Reports of programs that count in a store. */
  readonly counts: readonly CountReport[]
  /** Results of the fallacy demonstrations, for the naive program and for Putnext's. */
  readonly beliefs: readonly BeliefReport[]
  readonly attacks: readonly AttackReport[]
  readonly packets: number
  /** A hash over every packet and event: the same for the same lab and seed. */
  readonly trace: string
  /** The events that commands caused. Put them in a lab file's `events` to repeat the run. */
  readonly commands: readonly string[]
}

/** Time that a run goes on after its last event, in ms. */
export const AFTER_LAST_MS = 5_000
/**
 * Services left out of simulations. They need the host's files and Node's streams, whose ordering differs between
 * versions.
 */
const notSimulated = (): string[] =>
  declaredServices()
    .filter(([, service]) => service.needsRealTime)
    .map(([name]) => name)

/**
 * Runs a lab from start to end.
 * @throws StackError if a node cannot be started; Error if memory was leaked
 */
export async function simulateLab(
  topology: Topology,
  options: SimulationOptions = {},
): Promise<SimulationReport> {
  const { say = () => {}, pace, seconds } = options
  const simulation = await Simulation.start(topology, {
    say,
    ...(pace === undefined ? {} : { sockets: pace.site.sockets }),
  })
  const { lastMs } = simulation
  const endMs = seconds === undefined ? null : seconds * 1_000
  if (pace === undefined) await simulation.runTo(endMs ?? lastMs + AFTER_LAST_MS)
  else {
    await pace.site.up(simulation)
    await simulation.runAt(pace, endMs ?? Number.POSITIVE_INFINITY)
  }
  return simulation.end()
}

/** Adapts a node for simulation. Every node gets an rpcbind, so that it can be called. */
function simulated(node: LabNode, say: (text: string) => void): LabNode {
  if (node.kind === 'switch') return node
  if (node.ports !== undefined && node.ports.length > 0)
    say(`${node.name}: its "ports" are not forwarded in virtual time; --mode inproc forwards them`)
  const services = { ...node.services }
  for (const name of notSimulated()) {
    if (services[name] === undefined) continue
    say(`${node.name}: the service "${name}" is not simulated`)
    delete services[name]
  }
  return { ...node, ipc: false, services: { rpcbind: true, ...services } }
}

export interface SimulationPlace {
  /** The world to run in. Default: a new one with the lab's seed. */
  readonly world?: World
  readonly say: (text: string) => void
  readonly sockets?: LabSite['sockets']
  /** Called each time a node starts. */
  readonly onStarted?: (node: Node) => void
  /** Decides whether a due event of the file is played. Default: all are. */
  readonly mayPlay?: (event: LabEvent) => boolean
  /** If true, nodes send each other no pings or calls unless the file says so. */
  readonly isSilent?: boolean
  /** A watch that is followed from the lab's start. */
  readonly watch?: LabWatch | undefined
}

/** A started lab, initially at time zero. */
export class Simulation implements LiveLab {
  readonly topology: Topology
  readonly world: World
  readonly lab: InprocLab
  /** Virtual seconds per real second; null unless {@link runAt} runs the lab. */
  pace: number | null = null
  private readonly findings: LabFindings
  private readonly say: (text: string) => void
  readonly traffic: LabTraffic
  private readonly iperf: LabIperf
  private readonly commits: LabCommits
  private readonly elections: LabElections
  private readonly groups: LabGroups
  private readonly members: LabMembers
  private readonly operator: LabOperator
  private readonly wordCount: LabWordCount
  private readonly fallacies: LabFallacies
  private readonly attacks: LabAttacks
  /** The file's events, in the order of their times. */
  private readonly events: LabEvent[]
  /** Queued commands, which run once the world is idle. */
  private readonly asked: (() => Promise<void>)[] = []
  private readonly commands: string[] = []
  private ending = false
  private readonly random: Random
  /** Backups of disks, by node. */
  private readonly backups = new Map<string, Platter>()
  private readonly mayPlay: (event: LabEvent) => boolean

  /** @throws StackError of a node that cannot be started */
  static async start(topology: Topology, options: SimulationPlace): Promise<Simulation> {
    const { say, sockets, onStarted, isSilent = false, mayPlay = () => true } = options
    if (topology.events?.some(({ action }) => action === 'attack')) await loadAttacks()
    let started: Simulation | null = null
    // At the end all nodes are stopped one after the other: leader changes during that are not worth reporting.
    const report = (text: string): void => {
      if (started?.ending !== true) say(text)
    }
    const world = options.world ?? loggingWorld(topology.seed, report)
    const nodes = topology.nodes.map(node => simulated(node, say))
    const elections = new LabElections(world, say)
    const place: NodePlace = {
      start: async (config, onCreated, onLife) => {
        const greet = (node: Node): void => {
          elections.watch(node)
          onStarted?.(node)
        }
        const greetLife: typeof onLife = life => {
          greet(life)
          return onLife?.(life)
        }
        const node = await world.start(config, greetLife, onCreated)
        if (config.centre === undefined) greet(node)
        return node
      },
      stop: name => world.stop(name),
      kill: name => world.kill(name),
      setPaused: (name, isPaused) => {
        world.machine(name).isPaused = isPaused
      },
      virtualMs: () => START_WALL_MS + world.nowMs,
    }
    const watch = options.watch ?? new LabWatch(topology)
    watch.nowUs = () => Math.round(world.nowMs * 1_000)
    const where = { say, place, watch, ...(sockets === undefined ? {} : { sockets }) }
    const lab = await InprocLab.start({ ...topology, nodes }, where)
    const simulation = new Simulation(world, lab, say, elections, mayPlay)
    started = simulation
    if (!isSilent && !simulation.events.some(({ action }) => ACTIONS[action].isProgram))
      simulation.traffic.betweenNeighbours()
    return simulation
  }

  private constructor(
    world: World,
    lab: InprocLab,
    say: (text: string) => void,
    elections: LabElections,
    mayPlay: (event: LabEvent) => boolean,
  ) {
    this.mayPlay = mayPlay
    this.elections = elections
    this.topology = lab.topology
    this.world = world
    this.lab = lab
    this.say = say
    this.traffic = new LabTraffic(world, lab)
    const report = (text: string): void => say(`${(world.nowMs / 1_000).toFixed(3)} s: ${text}`)
    this.iperf = new LabIperf(lab, report)
    this.commits = new LabCommits(lab, report)
    this.groups = new LabGroups(world, lab, report)
    this.members = new LabMembers(world, lab, report)
    this.operator = new LabOperator(world, lab, report)
    this.wordCount = new LabWordCount(world, lab, report)
    this.fallacies = new LabFallacies(world, lab, report)
    this.attacks = new LabAttacks(world, lab, report)
    const { traffic, iperf, groups, fallacies, attacks } = this
    this.findings = new LabFindings(lab.watch, { traffic, iperf, groups, fallacies, attacks })
    world.onRest = () => {
      this.findings.look()
      lab.watch.report()
    }
    this.random = new Prng(~world.seed)
    this.events = [...(lab.topology.events ?? [])].sort((a, b) => a.atMs - b.atMs)
  }

  /** The time at which the file's last event ends, in ms. */
  get lastMs(): number {
    const lasts = ({ action, forMs = action === 'iperf' ? IPERF_MS : 0 }: LabEvent): number => forMs
    return Math.max(0, ...this.events.map(event => event.atMs + lasts(event)))
  }

  get shares(): InprocLab['shares'] {
    return this.lab.shares
  }

  get watch(): LabWatch {
    return this.lab.watch
  }

  linkStatus(): WireStatus {
    return this.lab.linkStatus()
  }

  happen(what: string): Promise<void> {
    if (this.ending) throw new StackError('ERR_BUSY', `the lab ${this.topology.name} is ending`)
    return new Promise((resolve, reject) => {
      this.asked.push(() => this.command(what).then(resolve, reject))
    })
  }

  private async command(what: string): Promise<void> {
    // Round up to a whole millisecond, as in a lab file: the previous command may have advanced the clock.
    await this.runTo(Math.ceil(this.world.nowMs))
    const when = `at ${this.world.nowMs}ms`
    await this.play(readEvent(when, what, this.topology))
    this.commands.push(`${when}: ${what}`)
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
        this.say(error.message)
      })
    }
    await this.world.run(Math.max(0, ms - this.world.nowMs))
  }

  /**
   * Advances virtual time in step with real time, in whole milliseconds, and runs commands in between. Ends on a whole
   * second.
   */
  async runAt({ secondsPerSecond, signal }: Omit<SimPace, 'site'>, endMs: number): Promise<void> {
    const obey = async (): Promise<void> => {
      for (const act of this.asked.splice(0)) await act()
    }
    this.pace = secondsPerSecond
    await keepPace(this, endMs, signal, obey)
    this.ending = true
    await obey()
    await this.runTo(Math.ceil(this.world.nowMs / 1_000) * 1_000)
  }

  private async play(event: LabEvent): Promise<void> {
    const { action, targets, options } = event
    const values = Object.entries(options).map(pair => pair.join('='))
    // A clock or disk event without options restores normal operation.
    const end =
      (action === 'clock' || action === 'disk') && values.length === 0 ? ['is healthy again'] : values
    this.say(`${(this.world.nowMs / 1_000).toFixed(3)} s: ${[action, ...targets, ...end].join(' ')}`)
    const player = this.players[action]
    await this.watch.during(event, () =>
      player === undefined ? this.lab.play(event) : player(targets[0]!, event),
    )
    if (event.forMs !== undefined && ACTIONS[action].undo !== undefined)
      this.plan(faultEnd(event, this.topology))
  }

  /** Handlers for actions that exist only in a simulation, or do more in one. The lab plays all other actions. */
  private readonly players: Partial<Record<LabAction, (first: string, event: LabEvent) => unknown>> = {
    ping: (_, event) => this.traffic.begin('ping', event),
    call: (_, event) => this.traffic.begin('call', event),
    'stop-ping': (_, event) => this.traffic.stop('ping', event),
    'stop-call': (_, event) => this.traffic.stop('call', event),
    hold: (from, { targets, options }) =>
      this.traffic.hold(from, targets[1]!, options['as'] === 'master', this.say),
    iperf: (from, { targets, forMs }) => this.iperf.begin(from, targets[1]!, forMs),
    commit: (_, { targets, options }) =>
      this.commits.begin(targets, (options['by'] ?? COMMIT_PROTOCOLS[0]) as CommitProtocol),
    elect: name => this.elections.begin(this.lab.node(name)),
    work: (_, { targets, options }) => this.members.begin(targets, Number(options['pieces'] ?? WORK_PIECES)),
    wordcount: (from, { targets }) => this.wordCount.begin(from, targets.slice(1)),
    configure: (_, event) => this.operator.configure(event),
    reload: (_, event) => this.operator.reload(event),
    believe: (_, { targets, options }) => this.fallacies.begin(targets, options),
    attack: (_, { targets, options }) => this.attacks.begin(targets, options['that'] as AttackName),
    found: (_, { targets, options }) => this.groups.found(targets, options['device']),
    count: (from, { targets, options: { every = '1s', majority } }) =>
      this.groups.count(from, targets.slice(1), readTimeMs(every)!, majority !== 'no'),
    clock: (name, { options }) => skewClock(this.world.machine(name), options),
    disk: (name, { options }) => spoilDisk(this.world.machine(name), options, this.random),
    'power-off': async name => (await this.diskOfKilled(name)).losePower(),
    rot: async name => rotLog((await this.diskOfKilled(name)).platter, this.random),
    backup: name => this.backups.set(name, this.world.machine(name).disk.platter.copy()),
    restore: async name => {
      const backup = this.backups.get(name)
      if (backup === undefined) throw new StackError('ERR_NOT_FOUND', `there is no backup of ${name}`)
      const { platter } = await this.diskOfKilled(name)
      platter.restore(backup)
    },
  }

  private async diskOfKilled(name: string): Promise<VirtualMachine['disk']> {
    await this.lab.killNode(name)
    return this.world.machine(name).disk
  }

  /** Adds an event to those of the file. */
  plan(event: LabEvent): void {
    const later = this.events.findIndex(({ atMs }) => atMs > event.atMs)
    this.events.splice(later === -1 ? this.events.length : later, 0, event)
  }

  /** Undoes all faults that do not end by themselves. @throws StackError if a node fails to start */
  async mend(): Promise<void> {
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

  /** Sums up the run on the timeline, while it goes on. This asks the stores about each commit, as {@link end} does. */
  concludeAt(ms: number): void {
    this.world.at(ms, () => void this.commits.reports().then(commits => this.findings.conclude(commits)))
  }

  async end(): Promise<SimulationReport> {
    const { world, traffic, commands } = this
    // A paused machine could not shut down.
    for (const { name } of this.topology.nodes) world.machine(name).isPaused = false
    const beliefs = await world.until(this.fallacies.reports())
    const attacks = await world.until(this.attacks.reports())
    const seconds = Math.round(world.nowMs) / 1_000
    const commits = await world.until(this.commits.reports())
    this.members.end()
    await world.until(this.wordCount.end())
    const iperf = await world.until(this.iperf.end())
    await world.until(traffic.end())
    await world.until(this.groups.end())
    this.findings.conclude(commits)
    this.ending = true
    await this.lab.close()
    const trace = await world.end()
    const { packets } = world.trace
    const { seed } = this.topology
    return {
      seed,
      seconds,
      traffic: traffic.reports(),
      iperf,
      commits,
      elections: this.elections.steps,
      counts: this.groups.reports(),
      beliefs,
      attacks,
      packets,
      trace,
      commands,
    }
  }
}
