/** Finds the marks that the names in a mark's `because` mean. */
import { RecentMap } from '../../stack/base/bounded-map.ts'
import type { EventTable } from './event-table.ts'

/** Names to which later marks can still refer. */
const NAMES_MAX = 65_536
/** Marks that are kept for one name: the first, and the latest ones. */
const SAME_NAME_MAX = 16

export class MarkNames {
  private readonly table: EventTable
  private readonly ids = new RecentMap<string, number[]>(NAMES_MAX)
  private readonly latestFrom: (lane: number, other: number) => number

  /** @param latestFrom - gives the id of another node's latest sending that a node is known to have received */
  constructor(table: EventTable, latestFrom: (lane: number, other: number) => number) {
    this.table = table
    this.latestFrom = latestFrom
  }

  add(name: string, id: number): void {
    const ids = this.ids.get(name)
    if (ids === undefined) return this.ids.set(name, [id])
    if (ids.push(id) > SAME_NAME_MAX) ids.splice(1, 1)
    this.ids.set(name, ids)
  }

  /**
   * A step that is repeated has the same name again, while the message of the earlier one may be on its way. So a name
   * means the latest mark whose news can have arrived. If no packet shows that, only the first is certain to be earlier.
   * @returns an id; -1 if no mark that is kept has the name
   */
  find(name: string, lane: number): number {
    const { first, columns } = this.table
    const all = this.ids.get(name)
    if (all === undefined || all.at(-1)! < first) return -1
    if (all.length === 1) return all[0]!
    const ids = all.filter(id => id >= first)
    const laneOf = (id: number): number => columns.lane[id - first]!
    const firstOfLane = ids.find(id => laneOf(id) === laneOf(ids.at(-1)!))
    return ids.findLast(
      id => id === firstOfLane || laneOf(id) === lane || id < this.latestFrom(lane, laneOf(id)),
    )!
  }
}
