/**
 * Shortest paths between the nodes of a lab. Every node searches the whole lab, so the search works on numbers. The
 * cost between two nodes that are connected through switches is the higher cost of their two links to a switch.
 */
import { type LabLink, type LinkEnd, linksOf, nodeIndex, type Topology } from '../../topology/topology.ts'

/** One step of a path: over this link to that neighbour. */
export interface Hop {
  readonly link: LabLink
  readonly node: string
  readonly from: LinkEnd
  readonly to: LinkEnd
}

interface Edge extends Hop {
  readonly cost: number
  /** Indexes of the two nodes in the topology. */
  readonly source: number
  readonly target: number
}

/** A node's hops over one of its links. */
interface Exit {
  readonly link: LabLink
  readonly edges: readonly Edge[]
}

const NO_HOPS: readonly Hop[] = []

const costAt = ({ cost = 1, endCosts }: LabLink, end: number): number => endCosts?.[end] ?? cost

function exitOf(topology: Topology, link: LabLink, source: number): Exit {
  const { name } = topology.nodes[source]!
  const edges: Edge[] = []
  for (const [i, from] of link.ends.entries()) {
    if (from.node !== name) continue
    for (const [k, to] of link.ends.entries()) {
      const cost = Math.max(costAt(link, i), costAt(link, k))
      edges.push({ link, node: to.node, from, to, cost, source, target: nodeIndex(topology, to.node) })
    }
  }
  return { link, edges }
}

const graphs = new WeakMap<Topology, readonly (readonly Exit[])[]>()

/** @returns the exits of each node, by its index */
function graphOf(topology: Topology): readonly (readonly Exit[])[] {
  return graphs.getOrInsertComputed(topology, () =>
    topology.nodes.map(({ name }, i) => linksOf(topology, name).map(link => exitOf(topology, link, i))),
  )
}

/**
 * The cheapest paths from one node (Dijkstra). Ties go to the link listed first in the file, unless they are kept. A
 * node that does not forward can only end a path.
 */
export class ShortestPaths {
  /** By node index: the first hop of the path. Undefined for the start, and for a node that cannot be reached. */
  readonly firstHops: (Hop | undefined)[]
  /** By node index: the sum of the path's costs. */
  readonly costs: Float64Array
  private readonly lastHops: (Edge | undefined)[]
  private readonly topology: Topology
  /** By node index: the first hops of all cheapest paths, as a bit for each of {@link exits}. Null without ties. */
  private readonly ties: bigint[] | null
  private readonly exits: Hop[] = []
  /** By node index: the last hops of all cheapest paths. Empty without ties. */
  private readonly arrivals: Edge[][] = []
  /** Each set of first hops is listed once, so that lists compare by identity. */
  private readonly lists = new Map<bigint | Hop, readonly Hop[]>()

  /** @param keepsTies - {@link hopsTowards} gives the first hops of all cheapest paths */
  constructor(topology: Topology, start: string, keepsTies = false) {
    const { length } = topology.nodes
    this.topology = topology
    this.firstHops = new Array(length).fill(undefined)
    this.lastHops = new Array(length).fill(undefined)
    this.costs = new Float64Array(length).fill(Number.POSITIVE_INFINITY)
    this.ties = keepsTies ? new Array(length).fill(0n) : null
    const index = nodeIndex(topology, start)
    if (index >= 0) this.search(index)
  }

  private search(start: number): void {
    const { topology, firstHops, lastHops, costs, ties, arrivals } = this
    const graph = graphOf(topology)
    costs[start] = 0
    // Sorted by cost. A node appears again if a cheaper path to it is found.
    const waiting = [{ here: start, cost: 0 }]
    for (let next = 0; next < waiting.length; next++) {
      const { here, cost: before } = waiting[next]!
      if (before !== costs[here] || (here !== start && topology.nodes[here]!.forward === false)) continue
      for (const { link, edges } of graph[here]!) {
        // Going on over the same link is never cheaper, and a segment has many ends.
        if (link === lastHops[here]?.link) continue
        for (const edge of edges) {
          const cost = before + edge.cost
          if (ties !== null && cost <= costs[edge.target]!) {
            const bits = here === start ? 1n << BigInt(this.exits.push(edge) - 1) : ties[here]!
            const isCheaper = cost < costs[edge.target]!
            ties[edge.target] = isCheaper ? bits : ties[edge.target]! | bits
            if (isCheaper) arrivals[edge.target] = [edge]
            else arrivals[edge.target]?.push(edge)
          }
          if (costs[edge.target]! <= cost) continue
          costs[edge.target] = cost
          lastHops[edge.target] = edge
          firstHops[edge.target] = firstHops[here] ?? edge
          let position = waiting.length
          for (; waiting[position - 1]!.cost > cost; position--) waiting[position] = waiting[position - 1]!
          waiting[position] = { here: edge.target, cost }
        }
      }
    }
  }

  firstHop(node: string): Hop | undefined {
    return this.firstHops[nodeIndex(this.topology, node)]
  }

  /** @returns all hops to a node; none if it cannot be reached */
  hopsTo(node: string): Hop[] {
    const hops: Hop[] = []
    for (let hop = this.lastHops[nodeIndex(this.topology, node)]; hop; hop = this.lastHops[hop.source])
      hops.push(hop)
    return hops.reverse()
  }

  /** @returns the hops that flows to a node may take, in no order: with ties, those of all cheapest paths */
  possibleHopsTo(node: string): Hop[] {
    if (this.ties === null) return this.hopsTo(node)
    const hops: Hop[] = []
    const passed = new Set([nodeIndex(this.topology, node)])
    for (const here of passed)
      for (const hop of this.arrivals[here] ?? []) {
        hops.push(hop)
        passed.add(hop.source)
      }
    return hops
  }

  /** The index of the first node whose cheapest paths begin with different hops; -1 if there is none. */
  firstTie(): number {
    return this.ties?.findIndex(bits => (bits & (bits - 1n)) !== 0n) ?? -1
  }

  /**
   * The first hops towards the nearest of some nodes that forwards. If none forwards, towards the nearest one.
   * @param nodes - their indexes
   * @returns the same list for the same hops; an empty one if none of the nodes can be reached
   */
  hopsTowards(nodes: readonly number[]): readonly Hop[] {
    let best = -1
    for (const node of nodes)
      if (this.firstHops[node] !== undefined && (best < 0 || this.isBetter(node, best))) best = node
    if (best < 0) return NO_HOPS
    const { ties, lists } = this
    const first = this.firstHops[best]!
    let bits = 0n
    if (ties !== null) for (const node of nodes) if (!this.isBetter(best, node)) bits |= ties[node]!
    const key = ties === null ? first : bits
    if (!lists.has(key)) lists.set(key, ties === null ? [first] : this.exitsOf(bits))
    return lists.get(key)!
  }

  private exitsOf(bits: bigint): Hop[] {
    const digits = bits.toString(2)
    return this.exits.filter((_, i) => digits[digits.length - 1 - i] === '1')
  }

  private isBetter(one: number, other: number): boolean {
    const { nodes } = this.topology
    const forwards = nodes[one]!.forward !== false
    return forwards === (nodes[other]!.forward !== false) ? this.costs[one]! < this.costs[other]! : forwards
  }
}
