/**
 * Opens the wires of large segments at their first use, so that a segment costs as much as its members and the pairs
 * that talk. A node opens all its wires as soon as anything lists, names or changes its links or routes.
 */
import type { LinkConfig, NodeConfig, RouteConfig, WireLinkConfig } from '../../node/config/config.ts'
import type { InetNetwork } from '../../node/network/inet-network.ts'
import type { Node } from '../../node/node.ts'
import {
  type AddressWords,
  type Family,
  type Prefix,
  parsePrefix,
  prefixContains,
} from '../../stack/base/address/address.ts'
import type { DeferredLinks } from '../../stack/streams/deferred-links.ts'
import { makeLinkQuery } from '../../stack/streams/link-info.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import { isDeferred, type PlannedWire, wireFinder, wireLinkName, wiresAt } from '../file/inproc-wiring.ts'
import { wireRoutes } from '../file/routes/wire-routes.ts'
import { nodeOf, type Topology } from '../topology/topology.ts'

/** The interface number of a node's first wire. The loopback and `self` come before it. */
const FIRST_NUMBER = 3

export class DeferredWires {
  /** The wires that one of their nodes has needed. They are open at each end that runs. */
  readonly used = new Set<PlannedWire>()
  /** The running nodes that have wires left to open. */
  readonly members = new Map<string, Member>()
  readonly topology: Topology
  readonly wires: readonly PlannedWire[]
  readonly onOpen: (wire: PlannedWire, node: Node) => void

  /** @param onOpen - called for each end that opens after its node's start */
  constructor(topology: Topology, wires: readonly PlannedWire[], onOpen: DeferredWires['onOpen']) {
    this.topology = topology
    this.wires = wires
    this.onOpen = onOpen
  }

  /** Call it before a node starts. @param defers - its configuration leaves out the deferred wires */
  starting(node: string, defers: boolean): void {
    for (const wire of wiresAt(this.wires, node))
      if (wire.isInLargeSegment && !(defers && isDeferred(wire, node))) this.use(wire)
  }

  /** Takes charge of a new node whose configuration leaves out the deferred wires and all routes. */
  adopt(node: Node): void {
    node.runtime.deferred = new Member(this, node)
  }

  use(wire: PlannedWire): void {
    if (this.used.has(wire)) return
    this.used.add(wire)
    for (const node of wire.nodes) this.members.get(node)?.open(wire)
  }

  openAll(): void {
    for (const member of [...this.members.values()]) member.openAll()
  }
}

interface WaitingRoute {
  readonly route: RouteConfig
  readonly prefix: Prefix
  isAdded: boolean
}

class Member implements DeferredLinks {
  isOpening = true
  private readonly lab: DeferredWires
  private readonly node: Node
  private readonly wires: readonly PlannedWire[]
  /** The links that the node starts with, by name. */
  private readonly started: ReadonlyMap<string, LinkConfig>
  /** Null until the node looks for a route. */
  private routing: { routes: WaitingRoute[]; wires: Map<string | undefined, PlannedWire> } | null = null
  /** The interface numbers of the open links. They follow the order of the wires, and not that of their use. */
  private readonly numbers = new Map<string, number>()

  constructor(lab: DeferredWires, node: Node) {
    this.lab = lab
    this.node = node
    this.wires = wiresAt(lab.wires, node.name)
    this.started = new Map(node.config.links.map(link => [link.name, link]))
    for (const wire of this.wires) if (!isDeferred(wire, node.name)) this.reserveNumber(wire)
  }

  numberOf(name: string): number | undefined {
    return this.numbers.get(name)
  }

  begin(): void {
    this.isOpening = false
    this.lab.members.set(this.node.name, this)
    for (const wire of this.wires) if (this.lab.used.has(wire)) this.open(wire)
    this.completeConfig()
  }

  /** Lets the node's configuration list the deferred links and routes too. Changes of the node compare with it. */
  private completeConfig(): void {
    const { node } = this
    const [self] = node.config.links
    let links: NodeConfig['links'] | undefined
    let routes: NodeConfig['routes'] | undefined
    const allLinks = () => (links ??= [self!, ...this.wires.map(wire => this.configOf(wire))])
    const allRoutes = () => (routes ??= this.plan().routes.map(({ route }) => route))
    node.config = {
      ...node.config,
      get links() {
        return allLinks()
      },
      get routes() {
        return allRoutes()
      },
    }
  }

  private configOf(wire: PlannedWire): LinkConfig {
    const name = wireLinkName(wire, this.node.name)
    if (!isDeferred(wire, this.node.name)) return this.started.get(name)!
    const first = this.started.get(this.firstWireName(wire)) as WireLinkConfig
    return { ...first, name, wire: wire.name, addresses: [] }
  }

  /** The name of the node's first wire on the same segment. */
  private firstWireName(wire: PlannedWire): string {
    return wireLinkName(this.wires.find(({ link }) => link === wire.link)!, this.node.name)
  }

  openWayTo(family: Family, words: AddressWords): void {
    if (this.isOpening) return
    const address = { family, words }
    let best: WaitingRoute | null = null
    for (const one of this.plan().routes)
      if (one.prefix.length > (best?.prefix.length ?? -1) && prefixContains(one.prefix, address)) best = one
    if (best !== null) this.add(best)
  }

  openAll(): void {
    if (this.isOpening) return
    for (const wire of this.wires) this.lab.use(wire)
    for (const route of this.plan().routes) this.add(route)
    this.end()
  }

  end(): void {
    const { name, openLinks, runtime } = this.node
    runtime.deferred = null
    this.lab.members.delete(name)
    // The order in which the links close is that of their packets in flight.
    const rank = (link: string): number => this.numbers.get(link) ?? 0
    const links = [...openLinks].sort(([one], [two]) => rank(one) - rank(two))
    openLinks.clear()
    for (const [link, open] of links) openLinks.set(link, open)
  }

  open(wire: PlannedWire): void {
    const { node } = this
    if (!isDeferred(wire, node.name)) return
    const name = this.reserveNumber(wire)
    this.whileOpening(() => {
      node.addLink(this.configOf(wire))
      this.lab.onOpen(wire, node)
      // IP asks a link for its properties with a message, for which a flooded node has no memory.
      const query = makeLinkQuery(node.runtime.arena)
      if (query !== null) return freemsg(query)
      const { numbered } = (node.network as InetNetwork).stack.cores.ip
      const { mtu, capabilities } = numbered[this.numberOf(this.firstWireName(wire))!]!
      numbered[this.numberOf(name)!]!.applyLinkInfo(mtu, capabilities, true)
    })
  }

  private reserveNumber(wire: PlannedWire): string {
    const name = wireLinkName(wire, this.node.name)
    this.numbers.set(name, FIRST_NUMBER + this.wires.indexOf(wire))
    return name
  }

  private plan(): NonNullable<Member['routing']> {
    const { topology, wires } = this.lab
    const { name } = this.node
    this.routing ??= {
      routes: wireRoutes(this.node.features, topology, nodeOf(topology, name), wireFinder(wires, name)).map(
        route => ({
          route,
          prefix: parsePrefix(route.to)!,
          isAdded: false,
        }),
      ),
      wires: new Map(this.wires.map(wire => [wireLinkName(wire, name), wire])),
    }
    return this.routing
  }

  private add(waiting: WaitingRoute): void {
    if (waiting.isAdded) return
    waiting.isAdded = true
    this.lab.use(this.plan().wires.get(waiting.route.link)!)
    this.whileOpening(() => this.node.addRoute(waiting.route))
  }

  private whileOpening(act: () => void): void {
    this.isOpening = true
    try {
      act()
    } finally {
      this.isOpening = false
    }
  }
}
