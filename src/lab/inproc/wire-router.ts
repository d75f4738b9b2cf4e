/** Changes the routes of a lab in one process after faults and repairs. */

import type { Features } from '../../node/features.ts'
import { replaceRoutes, restoreRoutes } from '../../node/links/route-changes.ts'
import type { Node } from '../../node/node.ts'
import type { FaultState } from '../file/events/differences.ts'
import { isRoutedAround } from '../file/events/outage.ts'
import { type PlannedWire, wireFinder } from '../file/inproc-wiring.ts'
import { wireRoutes } from '../file/routes/wire-routes.ts'
import type { LabOutage, Topology } from '../topology/topology.ts'

interface RoutedLab {
  readonly features: Features
  readonly topology: Topology
  readonly wires: readonly PlannedWire[]
  /** @returns null if the node is not running */
  nodeOf(name: string): Node | null
  faults(): Pick<FaultState, 'cuts' | 'partition'>
  after(ms: number, callback: () => void): void
  say(text: string): void
}

export class WireRouter {
  private readonly lab: RoutedLab
  private current: Topology
  /** Stands for the delay that is running. */
  private delay: object | null = null

  constructor(lab: RoutedLab) {
    this.lab = lab
    this.current = lab.topology
  }

  /** Call it when a link or a node has failed or come back. */
  changed(): void {
    const { routing, routes, multipath } = this.lab.topology
    if (routing?.mode !== 'shortest') {
      // A wire has no carrier to lose, so this stands in for the kernel, which drops the routes of a link that is down.
      if ((routes !== undefined || multipath) && !isRoutedAround(this.current, this.outage())) this.reroute()
    } else if (this.delay === null && !isRoutedAround(this.current, this.outage())) {
      const delay = {}
      this.delay = delay
      this.lab.after(routing.delayMs, () => this.delay === delay && this.reroute())
    }
  }

  /** The last step of `reset`: all nodes have their routes at once, also those that were removed by hand. */
  reset(): void {
    if (this.delay !== null) this.reroute()
    for (const { name } of this.lab.topology.nodes) this.change(name, restoreRoutes)
  }

  private outage(): LabOutage {
    const { topology, nodeOf, faults } = this.lab
    const { cuts, partition } = faults()
    const isShortest = topology.routing?.mode === 'shortest'
    // A link that is cut one way, or by a partition, keeps its carrier, so only `shortest` notices.
    const down = cuts.flatMap(({ link, from }) => (isShortest || from === undefined ? link : []))
    const dead = topology.nodes.flatMap(({ name }) => (isShortest && nodeOf(name) === null ? name : []))
    return { down, partition: isShortest ? partition : null, dead }
  }

  private reroute(): void {
    this.delay = null
    this.current = { ...this.lab.topology, outage: this.outage() }
    for (const { name } of this.current.nodes) this.update(name)
  }

  /** Gives a running node the current routes. */
  update(name: string): void {
    const { topology, wires } = this.lab
    if (this.current === topology) return
    this.change(name, node => {
      const planned = topology.nodes.find(one => one.name === name)!
      replaceRoutes(node, wireRoutes(this.lab.features, this.current, planned, wireFinder(wires, name)))
      if (topology.routing?.mode === 'shortest') restoreRoutes(node)
    })
  }

  private change(name: string, act: (node: Node) => void): void {
    const node = this.lab.nodeOf(name)
    try {
      if (node !== null && node.config.kind !== 'switch') act(node)
    } catch (error) {
      this.lab.say(`${name}: ${(error as Error).message}`)
    }
  }
}
