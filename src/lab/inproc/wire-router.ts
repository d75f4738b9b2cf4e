/** Changes the routes of a lab in one process after faults and repairs. */
import type { RouteConfig } from '../../node/config/schema.ts'
import { routeChanges, swapRoutes } from '../../node/live-changes.ts'
import type { Node } from '../../node/node.ts'
import { isRoutedAround } from '../file/outage.ts'
import type { LabOutage, Topology } from '../file/topology.ts'
import { type PlannedWire, wireFinder } from './inproc-wiring.ts'
import { wireRoutes } from './wire-routes.ts'

interface RoutedLab {
  readonly topology: Topology
  readonly wires: readonly PlannedWire[]
  /** @returns null if the node is not running */
  nodeOf(name: string): Node | null
  faults(): Omit<LabOutage, 'dead'>
  after(ms: number, callback: () => void): void
  say(text: string): void
}

export class WireRouter {
  private readonly lab: RoutedLab
  private current: Topology
  /** The lab's routes in each life of a node. A life begins with those of the file. */
  private readonly given = new WeakMap<Node, readonly RouteConfig[]>()
  private isWaiting = false

  constructor(lab: RoutedLab) {
    this.lab = lab
    this.current = lab.topology
  }

  /** Call it when a link or a node has failed or come back. */
  changed(): void {
    const { routing, routes } = this.lab.topology
    if (routing?.mode !== 'shortest') {
      // A wire has no carrier to lose, so this stands in for the kernel, which drops the routes of a link that is down.
      if (routes !== undefined && !isRoutedAround(this.current, this.outage())) this.reroute()
    } else if (!this.isWaiting && !isRoutedAround(this.current, this.outage())) {
      this.isWaiting = true
      this.lab.after(routing.delayMs, () => this.reroute())
    }
  }

  private outage(): LabOutage {
    const { topology, nodeOf, faults } = this.lab
    const { down, partition } = faults()
    if (topology.routing?.mode !== 'shortest') return { down, partition, dead: [] }
    return {
      down,
      partition,
      dead: topology.nodes.flatMap(({ name }) => (nodeOf(name) === null ? name : [])),
    }
  }

  private reroute(): void {
    this.isWaiting = false
    this.current = { ...this.lab.topology, outage: this.outage() }
    for (const { name } of this.current.nodes) this.update(name)
  }

  /** Gives a running node the current routes. */
  update(name: string): void {
    const { topology, wires, nodeOf, say } = this.lab
    const node = nodeOf(name)
    if (node === null || this.current === topology || node.config.kind === 'switch') return
    const planned = topology.nodes.find(one => one.name === name)!
    const wireTo = wireFinder(wires, name)
    const before = this.given.get(node) ?? wireRoutes(topology, planned, wireTo)
    const after = wireRoutes(this.current, planned, wireTo)
    this.given.set(node, after)
    try {
      swapRoutes(node, routeChanges(before, after))
    } catch (error) {
      say(`${name}: ${(error as Error).message}`)
    }
  }
}
