/** The places where the nodes of a lab in one process run. */

import { EventLog } from '../../node/base/event-log.ts'
import type { NodeConfig } from '../../node/config/config.ts'
import type { Features } from '../../node/features.ts'
import { type CloseReport, type CreationListener, Node, type NodeOptions } from '../../node/node.ts'
import { PausableHost } from '../../stack/machine/pausable-host.ts'
import { supervisorOf } from '../file/feature-settings.ts'
import type { LifeListener, LoadSupervisor, Supervisor } from '../lab-feature.ts'
import type { LabEvent } from '../topology/topology.ts'
import { LabWires } from './in-flight.ts'
import type { LabVerdicts } from './lab-verdicts.ts'
import { StartQueue } from './start-queue.ts'

/** Runs a lab's nodes, in real time or in a simulation's virtual time. */
export interface InprocPlace {
  /** @param onLife - called for each incarnation of a node that has a supervisor, which may restart it */
  start(config: NodeConfig, onCreated: CreationListener, onLife?: LifeListener): Promise<Node>
  /** Stops a node gracefully. */
  stop(name: string): Promise<unknown>
  /** Kills a node, like `kill -9`. */
  kill(name: string): Promise<unknown>
  /** Stopping or killing a node ends its pause. Without this method, the lab refuses to pause a node. */
  setPaused?(name: string, isPaused: boolean): void
  /** Returns a simulation's own way to play an action, if it has one. */
  readonly playerFor?: (action: string) => ((event: LabEvent) => unknown) | undefined
  /** Sets a timer in a simulation's time. */
  readonly after?: (ms: number, callback: () => void) => void
  /** The true time of day in a simulation, in ms since 1970. */
  readonly virtualMs?: () => number
  /** Not for programs: the verdicts of a simulation's world. @internal */
  readonly verdicts?: LabVerdicts
}

/** Runs nodes in this process in real time, joined by wires whose ends can attach and detach. */
export class LocalRunner implements InprocPlace {
  private readonly wires = new LabWires({ alwaysUp: true })
  private readonly running = new Map<string, Node>()
  private readonly supervisors = new Map<string, Supervisor>()
  private readonly starts = new StartQueue()
  /** The machine of each node, and that of its supervisor. */
  private readonly machines = new Map<string, PausableHost[]>()
  /** True if every node that ended freed all its memory. */
  isWhole = true
  private readonly features: Features

  constructor(features: Features) {
    this.features = features
  }

  async start(config: NodeConfig, onCreated: CreationListener, onIncarnation?: LifeListener): Promise<Node> {
    // An in-process node needs the shim only for its IPC port.
    const machine = new PausableHost(config.ipc === undefined ? null : undefined)
    this.machines.set(config.name, [machine])
    const options = { wires: this.wires, machine, onCreated }
    const load = supervisorOf(this.features, config)
    if (load !== undefined) return this.startSupervised(load, config, options, onIncarnation)
    const node = await Node.open(this.features, config, options)
    this.running.set(config.name, node)
    return node
  }

  private async startSupervised(
    load: LoadSupervisor,
    config: NodeConfig,
    options: NodeOptions,
    onIncarnation?: LifeListener,
  ): Promise<Node> {
    const Supervisor = await load()
    const machine = new PausableHost(null)
    this.machines.get(config.name)!.push(machine)
    const events = new EventLog()
    const supervisor = new Supervisor({
      features: this.features,
      machine,
      disk: machine.beginLife().disk,
      events,
      config,
      onIncarnation,
      directory: '.',
      waitToStart: signal => this.starts.wait(signal),
      start: (fullConfig, given) => Node.open(this.features, fullConfig, { ...options, ...given }),
      onEnded: (_, { arenaWhole }) => {
        this.isWhole &&= arenaWhole
      },
    })
    this.supervisors.set(config.name, supervisor)
    return supervisor.first
  }

  setPaused(name: string, isPaused: boolean): void {
    for (const machine of this.machines.get(name) ?? []) {
      if (isPaused) machine.pause()
      else machine.resume()
    }
  }

  stop(name: string): Promise<void> {
    this.setPaused(name, false)
    return this.supervisors.get(name)?.stop() ?? this.end(name, node => node.close())
  }

  kill(name: string): Promise<void> {
    this.setPaused(name, false)
    return this.supervisors.get(name)?.kill() ?? this.end(name, node => node.kill())
  }

  private async end(name: string, close: (node: Node) => Promise<CloseReport>): Promise<void> {
    const node = this.running.get(name)!
    this.running.delete(name)
    this.isWhole = (await close(node)).arenaWhole && this.isWhole
  }
}
