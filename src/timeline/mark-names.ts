/** Finds the marks that the names in a mark's `because` mean. */
import type { EventTable } from './event-table.ts'
import { RecentMap } from './recent-map.ts'

/** Names to which later marks can still refer. */
const NAMES_KEPT = 65_536
/** Marks that are kept for one name: the first, and the latest ones. */
const NAMESAKES_MAX = 16

export class MarkNames {
  private readonly table: EventTable
  private readonly ids = new RecentMap<string, number[]>(NAMES_KEPT)
  private readonly heardOf: (lane: number, other: number) => number

  /** @param heardOf - gives the id of another node's latest sending that a node is known to have received */
  constructor(table: EventTable, heardOf: (lane: number, other: number) => number) {
    this.table = table
    this.heardOf = heardOf
  }

  add(name: string, id: number): void {
    const ids = this.ids.get(name) ?? []
    if (ids.push(id) > NAMESAKES_MAX) ids.splice(1, 1)
    this.ids.set(name, ids)
  }

  /**
   * A step that is repeated has the same name again, while the message of the earlier one may be on its way. So a name
   * means the latest mark whose news can have arrived. If no packet shows that, only the first is certain to be earlier.
   * @returns an id; none if no mark that is kept has the name
   */
  find(name: string, lane: number): number[] {
    const { first, columns } = this.table
    const ids = this.ids.get(name)?.filter(id => id >= first) ?? []
    const hasArrived = (id: number): boolean => {
      const other = columns.lane[id - first]!
      return other === lane || id < this.heardOf(lane, other)
    }
    const latestLane = columns.lane[ids.at(-1)! - first]
    const firstOfLane = ids.find(id => columns.lane[id - first] === latestLane)
    const found = ids.findLast(id => id === firstOfLane || hasArrived(id))
    return found === undefined ? [] : [found]
  }
}
