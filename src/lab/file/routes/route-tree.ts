/**
 * Aggregates routes: adjacent destinations that are reached over the same link share one route. A stack searches its
 * routes one by one and accepts 4,096, while a lab may have more destinations.
 * An aggregated route also covers unused addresses between its destinations, but packets to these do not loop. Every
 * node forwards them towards the first destination in the smallest common prefix. The node there has no route that
 * covers its own prefix, so it answers "unreachable".
 */
import {
  byAddress,
  contains,
  formatNumberedPrefix,
  type NumberedPrefix,
  numberPrefix,
  prefixStart,
} from '../../topology/addressing.ts'

/** A destination prefix that overlaps no other. */
export interface RouteDestination {
  readonly prefix: string
}

interface Branch {
  readonly prefix: string
  readonly range: NumberedPrefix
  /** Destinations from `first` up to, not including, `end`. */
  readonly first: number
  readonly end: number
  readonly halves: readonly [Branch, Branch] | null
}

export class RouteTree<D extends RouteDestination> {
  /** Destinations sorted by family, then by address. */
  private readonly destinations: readonly D[]
  private readonly roots: readonly Branch[]

  constructor(destinations: readonly D[]) {
    const numbered = destinations
      .map(destination => ({ destination, range: numberPrefix(destination.prefix) }))
      .sort((a, b) => byAddress(a.range, b.range))
    this.destinations = numbered.map(({ destination }) => destination)
    const ranges = numbered.map(({ range }) => range)
    const border = ranges.findIndex(({ bits }) => bits === 128)
    const parts =
      border < 0
        ? [[0, ranges.length]]
        : [
            [0, border],
            [border, ranges.length],
          ]
    this.roots = parts.flatMap(([first, end]) => (first === end ? [] : [branch(ranges, first!, end!)]))
  }

  /** The number of destinations. */
  get size(): number {
    return this.destinations.length
  }

  /** @param egressOf - returns the link to a destination, or null if it is local or unreachable and must get no route */
  routes(egressOf: (destination: D) => string | null): { to: string; link: string }[] {
    const { egresses, runEnds } = this.runsOf(egressOf)
    const hasGap = (first: number, end: number): boolean => {
      for (let at = first; at < end; at = runEnds[at]!) if (egresses[at] === null) return true
      return false
    }
    const routes: { to: string; link: string }[] = []
    const visit = ({ prefix, first, end, halves }: Branch, covering: string | null): void => {
      const egress = covering === null && hasGap(first, end) ? null : egresses[first]!
      if (egress !== null && egress !== covering) routes.push({ to: prefix, link: egress })
      if (runEnds[first]! < end) for (const half of halves!) visit(half, egress)
    }
    for (const root of this.roots) visit(root, null)
    return routes
  }

  /**
   * As {@link routes}, but no route covers another. When a link goes down and its routes go with it, their packets then
   * find no other route, as with a route for each destination.
   * @param others - prefixes of the node's other routes. A destination inside one keeps a longer prefix, and so wins
   */
  disjointRoutes<W>(
    egressOf: (destination: D) => W | null,
    others: readonly NumberedPrefix[],
  ): [to: string, way: W][] {
    const { egresses, runEnds } = this.runsOf(egressOf)
    const routes: [string, W][] = []
    const visit = ({ prefix, range, first, end, halves }: Branch): void => {
      const egress = egresses[first]!
      if (halves !== null && (runEnds[first]! < end || others.some(other => contains(range, other))))
        for (const half of halves) visit(half)
      else if (egress !== null) routes.push([prefix, egress])
    }
    for (const root of this.roots) visit(root)
    return routes
  }

  /** @returns for each destination its way, and the index of the next destination with another way */
  private runsOf<W>(egressOf: (destination: D) => W | null): { egresses: (W | null)[]; runEnds: Int32Array } {
    const egresses = this.destinations.map(egressOf)
    const runEnds = new Int32Array(egresses.length)
    for (let at = egresses.length - 1, end = egresses.length; at >= 0; at--) {
      runEnds[at] = end
      if (at > 0 && egresses[at - 1] !== egresses[at]) end = at
    }
    return { egresses, runEnds }
  }
}

function branch(ranges: readonly NumberedPrefix[], first: number, end: number): Branch {
  const low = ranges[first]!
  if (end - first === 1) return { prefix: formatNumberedPrefix(low), range: low, first, end, halves: null }
  const { bits } = low
  const different = low.start ^ ranges[end - 1]!.start
  const length = bits - different.toString(2).length
  // Split at the first bit in which the addresses differ.
  const start = prefixStart(low.start, bits, length)
  const border = start + (1n << BigInt(bits - length - 1))
  let middle = first
  while (ranges[middle]!.start < border) middle++
  return {
    prefix: formatNumberedPrefix({ bits, length, start }),
    range: { bits, length, start },
    first,
    end,
    halves: [branch(ranges, first, middle), branch(ranges, middle, end)],
  }
}
