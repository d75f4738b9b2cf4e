/**
 * A whole lab in one process: no privilege, no device, any system. Kernel hosts are replaced by stacks at the same
 * addresses, and their commands are not run; there are no namespaces to run programs in.
 */
import { counted } from '../base/counted.ts'
import { StackError } from '../base/errors.ts'
import { checkNodeConfig, type NodeConfig } from '../node/config.ts'
import type { ControlPort } from '../node/control.ts'
import { type CloseReport, Node } from '../node/node.ts'
import { Wires } from '../node/wires.ts'
import { endingTurn, startingWaves } from './dependencies.ts'
import { readEvent } from './events.ts'
import { hostsOf } from './hosts.ts'
import { inprocConfigOf, type PlannedWire, wiresOf } from './inproc-wiring.ts'
import type { LiveLab } from './lab-port.ts'
import type { Partition } from './partition.ts'
import type { ImpairInput } from './schema.ts'
import { type LabEvent, type LabNode, nodeOf, type Topology } from './topology.ts'
import { WireFaults, type WireStatus } from './wire-faults.ts'

/** Runs the nodes of a lab: in the time of this process, or in that of a simulation. */
export interface NodePlace {
  start(config: NodeConfig): Promise<Node>
  /** Ends a node in order. */
  stop(name: string): Promise<unknown>
  /** Ends it as `kill -9` does. */
  kill(name: string): Promise<unknown>
}

export interface InprocOptions {
  /** Told what is going on, a line each. */
  readonly say?: (text: string) => void
  /** Where the sockets of a node are to be; none by default. */
  readonly sockets?: (node: string) => { readonly control: string; readonly ipc: string }
  /** This process by default. */
  readonly place?: NodePlace
}

/** Nodes that run as any other of this process, joined by wires whose ends come and go. */
class ThisProcess implements NodePlace {
  private readonly wires = new Wires({ alwaysUp: true })
  private readonly running = new Map<string, Node>()
  /** Whether every node that ended freed all its memory. */
  isWhole = true

  async start(config: NodeConfig): Promise<Node> {
    // A port to other processes is all that a node of this process needs the shim for.
    const shim = config.ipc === undefined ? { shim: null } : {}
    const node = await Node.start(config, { wires: this.wires, ...shim })
    this.running.set(config.name, node)
    return node
  }

  stop(name: string): Promise<void> {
    return this.end(name, node => node.close())
  }

  kill(name: string): Promise<void> {
    return this.end(name, node => node.kill())
  }

  private async end(name: string, how: (node: Node) => Promise<CloseReport>): Promise<void> {
    const node = this.running.get(name)!
    this.running.delete(name)
    this.isWhole = (await how(node)).arenaWhole && this.isWhole
  }
}

export class InprocLab implements LiveLab {
  readonly topology: Topology
  private readonly wires: readonly PlannedWire[]
  private readonly thisProcess = new ThisProcess()
  private readonly place: NodePlace
  private readonly running = new Map<string, { readonly node: Node; readonly port: ControlPort | null }>()
  private readonly options: InprocOptions
  private readonly faults: WireFaults
  /** One for all nodes: in large labs, checking and keeping one for each takes longer than all else. */
  private readonly hosts: NodeConfig['hosts']

  private constructor(topology: Topology, options: InprocOptions) {
    this.topology = topology
    this.options = options
    this.place = options.place ?? this.thisProcess
    this.wires = wiresOf(topology)
    this.hosts = hostsOf(topology)
    this.faults = new WireFaults(topology, this.wires, name => this.running.get(name)?.node ?? null)
  }

  /**
   * Starts all nodes.
   * @throws StackError of the node that could not be started; nothing stays then
   */
  static async start(topology: Topology, options: InprocOptions = {}): Promise<InprocLab> {
    const lab = new InprocLab(topology, options)
    const say = options.say ?? (() => {})
    try {
      for (const node of startingWaves(topology.nodes).flat()) {
        if (node.kind === 'linux')
          say(`${node.name} is a kernel host: in one process a stack at its addresses stands for it`)
        if (node.exec.length > 0)
          say(`${node.name}: its commands are not run, there is no namespace for them`)
        await lab.run(node)
      }
      say(`${counted(topology.nodes.length, 'node')} and ${counted(lab.wires.length, 'wire')} in one process`)
      return lab
    } catch (error) {
      await lab.close()
      throw error
    }
  }

  private async run(node: LabNode): Promise<void> {
    const sockets = this.options.sockets?.(node.name) ?? null
    const config = checkNodeConfig(inprocConfigOf(this.topology, node, this.wires, sockets))
    const started = await this.place.start({ ...config, hosts: this.hosts })
    this.running.set(node.name, { node: started, port: null })
    if (sockets === null) return
    const { ControlPort } = await import('../node/control.ts')
    const port = await ControlPort.open(started, { path: sockets.control })
    this.running.set(node.name, { node: started, port })
  }

  /** @throws StackError `ERR_NOT_FOUND` */
  node(name: string): Node {
    const found = this.running.get(name)
    if (found === undefined)
      throw new StackError('ERR_NOT_FOUND', `no node ${name} runs in ${this.topology.name}`)
    return found.node
  }

  /** Names of the running nodes. */
  get names(): readonly string[] {
    return [...this.running.keys()]
  }

  /**
   * Changes what a link does to packets.
   * @param impair - null mends it
   * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG`
   */
  impair(link: string, impair: ImpairInput | null): void {
    this.faults.impair(link, impair)
  }

  /**
   * Cuts a link, or joins it with what it did before.
   * @param from - only what this node sends is lost
   * @throws StackError `ERR_NOT_FOUND`
   */
  setLink(link: string, state: 'up' | 'down', from?: string): void {
    this.faults.setLink(link, state, from)
  }

  /** Cuts all that joins the groups; null heals it. @throws StackError `ERR_BAD_ARGUMENT`, `ERR_NOT_FOUND` */
  setPartition(groups: Partition | null): void {
    this.faults.setPartition(groups)
  }

  linkStatus(): WireStatus {
    return this.faults.status()
  }

  happen(what: string): Promise<void> {
    return this.play(readEvent('at 0s', what, this.topology))
  }

  /** Lets an event happen, whenever it was to. @throws StackError that says why it cannot */
  async play({ action, targets, options }: LabEvent): Promise<void> {
    const [first = ''] = targets
    switch (action) {
      case 'cut':
        return this.setLink(first, 'down', options['from'])
      case 'join':
        return this.setLink(first, 'up')
      case 'impair':
        return this.impair(first, options)
      case 'clear':
        return this.impair(first, null)
      case 'partition':
        return this.setPartition(targets.map(group => group.split(',')))
      case 'heal':
        return this.setPartition(null)
      case 'kill':
      case 'power-off':
        return this.killNode(first)
      case 'stop':
        return this.stopNode(first)
      case 'start':
        return this.startNode(first)
      case 'restart':
        if (this.running.has(first)) await this.killNode(first)
        return this.startNode(first)
      default:
        throw new StackError('ERR_NOT_SUPPORTED', `${action} is an event of mode sim only`)
    }
  }

  /** Starts a node that was stopped or killed. @throws StackError `ERR_ALREADY` if it runs, `ERR_NOT_FOUND` */
  async startNode(name: string): Promise<void> {
    if (this.running.has(name)) throw new StackError('ERR_ALREADY', `${name} runs`)
    if (!this.topology.nodes.some(node => node.name === name))
      throw new StackError('ERR_NOT_FOUND', `there is no node ${name}`)
    await this.run(nodeOf(this.topology, name))
    this.faults.apply()
  }

  /** Ends one node in order; its wires' other ends stay. */
  stopNode(name: string): Promise<void> {
    return this.endNode(name, () => this.place.stop(name))
  }

  /** Ends one node without warning. It has no guard here, so its peers are not notified. */
  killNode(name: string): Promise<void> {
    return this.endNode(name, () => this.place.kill(name))
  }

  private async endNode(name: string, how: () => Promise<unknown>): Promise<void> {
    this.node(name)
    const { port } = this.running.get(name)!
    this.running.delete(name)
    await port?.close()
    await how()
  }

  /** @returns whether all memory came home */
  async close(): Promise<boolean> {
    const turnOf = (name: string): number => endingTurn(nodeOf(this.topology, name))
    for (const name of [...this.names].reverse().sort((a, b) => turnOf(a) - turnOf(b)))
      await this.stopNode(name)
    return this.thisProcess.isWhole
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}
