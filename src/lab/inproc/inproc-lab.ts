/**
 * A whole lab in one process. It needs no privileges or devices and runs on any system. Kernel hosts are replaced by
 * stacks with the same addresses, and their commands are not run. There are no namespaces to run programs in.
 */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { checkAcceptedConfig, type NodeConfig } from '../../node/config/config.ts'
import type { ControlPort } from '../../node/control/control.ts'
import type { Features } from '../../node/features.ts'
import { LinkError, withContext } from '../../node/links/links.ts'
import { takeOver } from '../../node/links/take-over.ts'
import { nameModules } from '../../node/modules/module-names.ts'
import { resetTcp } from '../../node/network/reset-tcp.ts'
import type { Node } from '../../node/node.ts'
import { StackError } from '../../stack/base/errors.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { holdWireEnd } from '../../stack/driver/wire.ts'
import { afterRealTime } from '../../stack/host/idle.ts'
import { HostMachine, letRequestsPass } from '../../stack/machine/host.ts'
import type { Deviations } from '../../stack/streams/health/deviations.ts'
import { mayDeferWires } from '../file/deferring.ts'
import { startingWaves, stopOrder } from '../file/dependencies.ts'
import { labActions } from '../file/events/actions.ts'
import type { FaultState } from '../file/events/differences.ts'
import { readEvent } from '../file/events/events.ts'
import type { Partition } from '../file/events/partition.ts'
import { plainEvents, undoEvents } from '../file/events/plain-events.ts'
import {
  chosenConnections,
  readTraffic,
  type TrafficSelector,
  trafficOfEvent,
} from '../file/events/traffic.ts'
import { supervisorOf } from '../file/feature-settings.ts'
import { hostsOf } from '../file/hosts.ts'
import { inprocConfigOf, type PlannedWire, wireLinkName, wiresOf } from '../file/inproc-wiring.ts'
import { type InprocCertifier, type LifeListener, labCertifier, labHooks } from '../lab-feature.ts'
import { HOST_REPLACED, refuseIgnored } from '../topology/ignored.ts'
import type { ImpairInput } from '../topology/schema.ts'
import { type LabEvent, type LabLink, type LabNode, nodeOf, type Topology } from '../topology/topology.ts'
import { DeferredWires } from './deferred-wires.ts'
import { LabVerdicts } from './lab-verdicts.ts'
import { LabWatch } from './lab-watch.ts'
import { logEvents } from './log-events.ts'
import { type InprocPlace, LocalRunner } from './node-runner.ts'
import { setLinkPaused } from './paused-links.ts'
import { WireFaults, type WireStatus } from './wire-faults.ts'
import { WireRouter } from './wire-router.ts'

/** Warnings about users' modules that say more than the verdict. The lab prints them, as its nodes' logs end with it. */
const MODULE_WARNINGS: ReadonlySet<string> = new Set([
  'stream.wrong-packet',
  'stream.bytes-missing',
  'module.leak',
  'module.hold-dropped',
  'module.foreign-queue',
  'module.bad-counter',
])

/** Options of {@link InprocLab.start}. */
export interface InprocOptions {
  /** Receives progress messages, one line each. */
  readonly say?: (text: string) => void
  /** Returns the paths of a node's sockets. Default: no sockets. With `log`, the node's events go to that file. */
  readonly sockets?: (node: string) => {
    readonly control: string
    readonly ipc: string
    readonly log?: string
  }
  /** Where the nodes run. Default: this process, in real time. */
  readonly place?: InprocPlace
  /** A watch that is followed from the lab's start. */
  readonly watch?: LabWatch | undefined
  /** The programs of the nodes, which their faults hit too. @internal */
  readonly programs?: {
    setPaused(node: string, isPaused: boolean): void
    end(node: string, isOrderly: boolean): Promise<void>
    isMissing(node: string): boolean
    /** Runs the programs of the nodes that these events have started. */
    startAfter(events: readonly LabEvent[]): Promise<void>
  }
}

/** Programs get the subclass in `src/entry/inproc-lab.ts`. */
export class InprocLab {
  /** The lab's nodes, links and events. */
  topology: Topology
  /** @internal */
  readonly features: Features
  /** @internal */
  certifier: InprocCertifier | undefined
  /** Called for each node that starts from now on. @internal */
  onNodeStarted: (node: Node) => void = () => {}
  /** The number of events that came through {@link happen}. @internal */
  happened = 0
  /** @internal */
  readonly watch: LabWatch
  /** The deviations of the lab as a whole. In a simulation they are the world's. */
  readonly deviations: Deviations
  private readonly verdicts: LabVerdicts
  private readonly paused = new Set<string>()
  private temporary: string | null = null
  private isClosed = false
  /** Resolves when no `for=` is being undone, which may start a node. */
  private undoing: Promise<void> = Promise.resolve()
  private wires: readonly PlannedWire[]
  private readonly thisProcess: LocalRunner
  private readonly runner: InprocPlace
  private readonly running = new Map<string, { readonly node: Node; readonly port: ControlPort | null }>()
  private readonly starting = new Set<string>()
  private readonly options: InprocOptions
  private readonly faults: WireFaults
  private readonly router: WireRouter
  /** Null once the lab has grown: all wires are open then. */
  private deferred: DeferredWires | null
  /**
   * The hosts table shared by all nodes. In a large lab, validating and storing one per node would dominate startup.
   */
  private hosts: NodeConfig['hosts']

  /** @internal */
  constructor(features: Features, topology: Topology, options: InprocOptions) {
    this.features = features
    this.topology = topology
    this.thisProcess = new LocalRunner(features)
    this.options = options
    this.watch = options.watch ?? new LabWatch(topology)
    this.runner = options.place ?? this.thisProcess
    this.verdicts =
      this.runner.verdicts ?? new LabVerdicts(this.runner.virtualMs ?? (() => new HostMachine(null).wallMs()))
    this.deviations = this.verdicts.own
    this.wires = wiresOf(topology)
    this.hosts = hostsOf(topology)
    this.faults = new WireFaults(topology, this.wires, name => this.running.get(name)?.node ?? null)
    this.deferred = new DeferredWires(topology, this.wires, (wire, node) => this.faults.opened(wire, node))
    this.router = new WireRouter({
      features,
      topology,
      wires: this.wires,
      nodeOf: name => this.running.get(name)?.node ?? null,
      faults: () => this.faults.state(),
      after: this.runner.after ?? afterRealTime,
      say: text => options.say?.(text),
    })
  }

  /**
   * Starts all nodes. Cleans up on failure.
   * @throws StackError for a setting that cannot act in this mode, or from the node that failed to start
   * @internal
   */
  static async open(features: Features, topology: Topology, options: InprocOptions = {}): Promise<InprocLab> {
    refuseIgnored(topology, false)
    const lab = new this(features, topology, options)
    const report = options.say ?? (() => {})
    lab.certifier = await labCertifier(features)?.inProcess(features, topology, lab.runner.virtualMs)
    try {
      for (const node of startingWaves(topology.nodes).flat()) {
        if (node.kind === 'linux') report(`${node.name} is a kernel host: ${HOST_REPLACED}`)
        await lab.run(node, true)
        // The page of a large lab loads and moves while its nodes start.
        lab.watch.report()
        if (lab.watch.isFollowed) await letRequestsPass()
      }
      lab.faults.shareRates()
      // In a simulation, catching up is a part of the run.
      if (lab.runner.virtualMs === undefined)
        await Promise.all([...lab.running.values()].map(({ node }) => node.serving()))
      report(
        `${counted(topology.nodes.length, 'node')} and ${counted(lab.wires.length, 'wire')} in one process`,
      )
      return lab
    } catch (error) {
      await lab.close()
      throw error
    }
  }

  /** Accepts a topology with fixed routes that has further nodes and links at its end. Starts no node. @internal */
  async grow(topology: Topology): Promise<void> {
    this.deferred?.openAll()
    this.deferred = null
    this.topology = topology
    this.wires = wiresOf(topology)
    this.hosts = hostsOf(topology)
    this.faults.grow(topology, this.wires)
    for (const [name, { node }] of this.running) {
      const { links, routes, from } = inprocConfigOf(
        this.features,
        topology,
        nodeOf(topology, name),
        this.wires,
        null,
      )
      const config = checkAcceptedConfig(this.features, { version: 1, name, links, routes, from })
      const source = { registry: node.runtime.registry, directory: '.', load: node.loadModules.bind(node) }
      takeOver(node, { ...config, ...(await nameModules(config, source)), hosts: this.hosts }, [])
    }
  }

  private folderFor(name: string, controlSocket: string | undefined): string {
    if (this.runner.virtualMs !== undefined) return `/${name}`
    if (controlSocket !== undefined) return join(dirname(controlSocket), name)
    this.temporary ??= mkdtempSync(join(tmpdir(), 'putnext-lab-'))
    return join(this.temporary, name)
  }

  private async run(node: LabNode, isFirstIncarnation = false): Promise<void> {
    const sockets = this.options.sockets?.(node.name) ?? null
    // A program's place may not report the creation.
    const isOwnRunner = this.runner === this.thisProcess || this.runner.verdicts !== undefined
    const defers = isFirstIncarnation && isOwnRunner && mayDeferWires(this.topology, node)
    const file = inprocConfigOf(this.features, this.topology, node, this.wires, sockets, defers)
    const home = {
      control: sockets?.control,
      folder: (name: string) => this.folderFor(name, sockets?.control),
    }
    Object.assign(file, this.certifier?.keysOf(node, home))
    for (const feature of labHooks(this.features))
      Object.assign(file, feature.inHome?.(file, home), feature.supervision?.keysOf(node, home))
    const { hosts } = this
    const attach = async (started: Node): Promise<ControlPort | null> => {
      this.running.set(node.name, { node: started, port: null })
      this.onNodeStarted(started)
      // A program's place may not report the creation.
      if (this.runner.verdicts === undefined) this.verdicts.created(started)
      this.router.update(node.name)
      if (sockets === null) return null
      const { ControlPort } = await import('../../node/control/control.ts')
      return ControlPort.open(started, { path: sockets.control })
    }
    if (supervisorOf(this.features, file) === undefined) {
      this.deferred?.starting(node.name, defers)
      const started = await this.startWatched({ ...checkAcceptedConfig(this.features, file), hosts }, defers)
      this.running.set(node.name, { node: started, port: await attach(started) })
      return
    }
    // A supervisor starts the node again from its file, which must be whole.
    if (defers) {
      const { links, routes } = inprocConfigOf(this.features, this.topology, node, this.wires, sockets)
      Object.assign(file, { links, routes })
    }
    this.deferred?.starting(node.name, false)
    await this.startWatched(checkAcceptedConfig(this.features, { ...file, hosts }), false, async started => {
      const isRestart = this.running.has(node.name)
      const opened = attach(started)
      if (isRestart) this.restarted(node.name)
      const port = await opened
      return async () => port?.close()
    })
  }

  private async startWatched(
    config: NodeConfig,
    defers: boolean,
    onIncarnation?: LifeListener,
  ): Promise<Node> {
    const report = ({ name, text }: { name: string; text: string }): void => {
      if (MODULE_WARNINGS.has(name)) this.options.say?.(`${config.name}: ${text}`)
    }
    const onCreated = (node: Node): void => {
      if (defers) this.deferred?.adopt(node)
      this.verdicts.created(node)
      this.watch.started(node)
      node.events.listen(report)
      const log = this.options.sockets?.(config.name).log
      if (log !== undefined) logEvents(node.events, log)
    }
    try {
      return await this.runner.start(config, onCreated, onIncarnation)
    } catch (error) {
      this.watch.ended(config.name)
      throw withLocation(error, config.name, this.wires)
    }
  }

  /**
   * Returns the running node with this name.
   * @throws StackError `ERR_NOT_FOUND`
   */
  node(name: string): Node {
    const found = this.running.get(name)
    if (found === undefined)
      throw new StackError('ERR_NOT_FOUND', `no node ${name} runs in ${this.topology.name}`)
    return found.node
  }

  /** As `names.includes(name)`, without making the list. @internal */
  isRunning(name: string): boolean {
    return this.running.has(name)
  }

  /** Names of the running nodes. */
  get names(): readonly string[] {
    return [...this.running.keys()]
  }

  /**
   * Sets a link's impairment. A link that is cut stays so.
   * @param impair - null removes it
   * @param from - only for the packets that this node sends
   * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG`
   */
  impair(link: string, impair: ImpairInput | null, from?: string): void {
    this.faults.impair(link, impair, from)
    this.router.changed()
  }

  /**
   * Cuts a link, or restores it with its previous impairment.
   * @param from - drop only the packets that this node sends
   * @throws StackError `ERR_NOT_FOUND`
   */
  setLink(link: string, state: 'up' | 'down', from?: string): void {
    this.faults.setLink(link, state, from)
    this.router.changed()
  }

  /**
   * Drops all packets between the groups. Null heals the partition. @throws StackError `ERR_BAD_ARGUMENT`, `ERR_NOT_FOUND`
   */
  setPartition(groups: Partition | null): void {
    this.faults.setPartition(groups)
    this.router.changed()
  }

  /**
   * Returns a link with its current impairments.
   * @throws StackError `ERR_NOT_FOUND`
   */
  impairment(link: string): LabLink {
    return this.faults.link(link)
  }

  /** See {@link WireFaults.noteSkew}. @internal */
  noteSkew(node: string): void {
    this.faults.noteSkew(node)
  }

  /** Returns the deviations of the lab and of all its nodes, including those that have ended. */
  verdict(): Verdict {
    return this.verdicts.read()
  }

  /** @internal */
  linkStatus(): WireStatus {
    return this.faults.status()
  }

  /** @internal */
  faultState(): FaultState {
    const ended = this.topology.nodes.flatMap(({ name }) => (this.running.has(name) ? [] : name))
    const failed = this.names.filter(name => this.options.programs?.isMissing(name))
    const nodes = { ...this.watch.nodeFaults(), ended, ...(failed.length > 0 && { failed }) }
    return { ...this.faults.state(), nodes }
  }

  /**
   * Runs an event in the syntax of lab files now, such as `cut n1--n2`. An event with `for=` is undone after that time,
   * unless the lab has closed by then.
   */
  async happen(what: string): Promise<void> {
    const event = readEvent(this.features, 'at 0s', what, this.topology)
    const undoing = undoEvents(this.features, event, this.topology)
    // Virtual time must stand still while a node starts, and here the program moves it.
    if (this.runner.virtualMs !== undefined && undoing.some(({ action }) => action === 'start'))
      throw new StackError('ERR_NOT_SUPPORTED', `"for=" cannot start a node again in a lab of startLab()`, {
        hint: 'leave it out, let the time pass with world.run(), and play "start NODE"',
      })
    await this.perform(event)
    this.happened++
    if (undoing.length === 0) return
    const after = this.runner.after ?? afterRealTime
    after(event.forMs!, () => {
      if (this.isClosed) return
      const undone = this.undo(undoing).catch(error => this.options.say?.(`${what}: ${error.message}`))
      this.undoing = this.undoing.then(() => undone)
    })
  }

  private async undo(events: readonly LabEvent[]): Promise<void> {
    for (const event of events) await this.perform(event)
  }

  /**
   * Executes any event now, and shows it on the timeline.
   * @param play - executes each plain event that it stands for
   * @internal
   */
  async perform(event: LabEvent, play = (plain: LabEvent): unknown => this.play(plain)): Promise<void> {
    const events = plainEvents(event, this.topology, () => this.faultState())
    for (const plain of events) await this.watch.during(plain, () => play(plain))
    if (event.action === 'reset' && event.targets.length === 0) this.router.reset()
    if (this.options.programs !== undefined) await this.options.programs.startAfter(events)
  }

  /** Executes an event now, ignoring its scheduled time. @throws StackError if it cannot be executed */
  async play(event: LabEvent): Promise<void> {
    const { action, targets, options } = event
    const { from, ...values } = options
    const [first = ''] = targets
    if (action === 'reset' || (action === 'impair' && 'keep' in values)) return this.perform(event)
    const traffic = trafficOfEvent(this.topology, event)
    if (traffic !== null) return this.faults.changeTraffic(traffic, event)
    switch (action) {
      case 'cut':
        return this.setLink(first, 'down', from)
      case 'join':
        return this.setLink(first, 'up')
      case 'impair':
        this.impair(first, values, from)
        return event.restartsTrace && this.faults.restartTrace(first, from)
      case 'clear':
        return this.impair(first, null, from)
      case 'partition':
        return this.setPartition(targets.map(group => group.split(',')))
      case 'heal':
        return this.setPartition(null)
      case 'reset-connections':
        return this.resetConnections(readTraffic(this.topology, first)!)
      case 'kill':
        return this.killNode(first)
      case 'power-off':
        return void (await (this.runner.playerFor?.(action)?.(event) ?? this.killNode(first)))
      case 'stop':
        return this.stopNode(first)
      case 'start':
        if (this.running.has(first) && !this.paused.has(first) && this.options.programs?.isMissing(first))
          return
        return this.startNode(first)
      case 'restart':
        if (this.running.has(first)) await this.killNode(first)
        return this.startNode(first)
      case 'pause':
      case 'continue':
        return this.setPaused(first, action === 'pause')
    }
    const play = (await labActions(this.features).get(action)?.load?.()) ?? this.runner.playerFor?.(action)
    if (play === undefined)
      throw new StackError('ERR_NOT_SUPPORTED', `${action} is an event of mode sim only`)
    await play(event, this, this.options.say ?? (() => {}))
  }

  private resetConnections(traffic: TrafficSelector): void {
    if (this.paused.has(traffic.node))
      throw new StackError('ERR_BUSY', `${traffic.node} is paused, and this fault acts in its stack`, {
        hint: `resume it first, with "continue ${traffic.node}"`,
      })
    resetTcp(this.node(traffic.node), chosenConnections(this.topology, traffic))
  }

  private setPaused(name: string, isPaused: boolean): void {
    if (this.runner.setPaused === undefined)
      throw new StackError('ERR_NOT_SUPPORTED', `cannot pause ${name}: the lab's place has no setPaused`)
    this.paused[isPaused ? 'add' : 'delete'](name)
    if (isPaused || this.running.has(name)) this.setLinksPaused(name, isPaused)
    this.runner.setPaused(name, isPaused)
    this.options.programs?.setPaused(name, isPaused)
  }

  private setLinksPaused(name: string, isPaused: boolean): void {
    for (const { stream } of this.node(name).links.values()) {
      setLinkPaused(stream, isPaused)
      if (isPaused) holdWireEnd(stream)
    }
  }

  /** Starts a node that was stopped or killed. @throws StackError `ERR_ALREADY` if it runs, `ERR_NOT_FOUND` */
  async startNode(name: string): Promise<void> {
    if (this.running.has(name) || this.starting.has(name)) throw new StackError('ERR_ALREADY', `${name} runs`)
    if (!this.topology.nodes.some(node => node.name === name))
      throw new StackError('ERR_NOT_FOUND', `there is no node ${name}`)
    this.starting.add(name)
    await this.run(nodeOf(this.topology, name)).finally(() => this.starting.delete(name))
    this.restarted(name)
    this.router.changed()
  }

  private restarted(name: string): void {
    this.paused.delete(name)
    this.faults.restarted(name)
    for (const other of this.paused) if (this.running.has(other)) this.setLinksPaused(other, true)
  }

  /** Stops one node gracefully. The other ends of its wires stay attached. */
  stopNode(name: string): Promise<void> {
    return this.endNode(name, true)
  }

  /**
   * Ends one node abruptly. In-process nodes have no guard process to reset their connections, so peers are not
   * notified.
   */
  killNode(name: string): Promise<void> {
    return this.endNode(name, false)
  }

  private async endNode(name: string, isOrderly: boolean): Promise<void> {
    const node = this.node(name)
    const { port } = this.running.get(name)!
    this.running.delete(name)
    this.router.changed()
    // A node that stops in order still sends; a killed one does nothing more.
    if (!isOrderly) this.watch.ended(name)
    const { programs } = this.options
    // No program may see its stack go. Those of a node that stops end first, so that it carries their last segments.
    if (programs !== undefined && isOrderly) await programs.end(name, true)
    else programs?.setPaused(name, true)
    await port?.close()
    await (isOrderly ? this.runner.stop(name) : this.runner.kill(name))
    if (programs !== undefined && !isOrderly) await programs.end(name, false)
    this.verdicts.ended(node)
    this.watch.ended(name)
  }

  /**
   * Stops all nodes.
   * @returns whether all memory was freed
   */
  async close(): Promise<boolean> {
    this.isClosed = true
    await this.undoing
    this.watch.close()
    const rankOf = (name: string): number => stopOrder(this.features, nodeOf(this.topology, name))
    for (const name of [...this.names].reverse().sort((a, b) => rankOf(a) - rankOf(b)))
      await this.stopNode(name)
    if (this.temporary !== null) rmSync(this.temporary, { recursive: true, force: true })
    return this.thisProcess.isWhole
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}

/**
 * Says where a node failed to start. A stack knows neither that it is one of many, nor the lab's name for a link.
 * @returns an error that also names the node and the lab's link; `error` itself unless a link failed to open
 */
function withLocation(error: unknown, node: string, wires: readonly PlannedWire[]): unknown {
  if (!(error instanceof LinkError)) return error
  const own = wires.filter(({ nodes }) => nodes.includes(node))
  const wire = own.find(one => wireLinkName(one, node) === error.link)
  return withContext(wire === undefined ? `node ${node}` : `node ${node} on ${wire.link.name}`, error)
}
