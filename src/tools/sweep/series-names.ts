/**
 * Names the series to which a row belongs, and chooses the links that are plotted. It must first see every run. At most
 * four links are plotted: those that dropped or marked packets, or were more than half as busy as the busiest.
 */
import { fieldOf, type SweepRow } from './rows.ts'

const LINKS_MAX = 4

interface LinkLoad {
  utilization: number
  /** Packets that were dropped or marked. */
  signals: number
}

const linkName = (row: SweepRow): string => `${fieldOf(row, 'link')} from ${fieldOf(row, 'from')}`

/** `s1..*->sink` for `s1..4->sink` and `s1..8->sink`; null if the names have different forms. */
function commonPattern(names: readonly string[]): string | null {
  const [first = [], ...others] = names.map(name => name.split(/(\d+|\W)/).filter(Boolean))
  if (others.some(parts => parts.length !== first.length)) return null
  return first.map((part, at) => (others.every(parts => parts[at] === part) ? part : '*')).join('')
}

/** A workload without `name=` is named after its nodes. If a variable sets these, it must still be one series. */
function commonNames(lists: readonly (readonly string[])[]): Map<string, string> {
  const constant = new Set(lists[0]?.filter(name => lists.every(list => list.includes(name))))
  const varying = lists.map(list => list.filter(name => !constant.has(name)))
  const common = new Map<string, string>()
  for (const at of varying[0]?.keys() ?? []) {
    const names = varying.flatMap(list => list[at] ?? [])
    const pattern = commonPattern(names) ?? `workload ${at + 1}`
    for (const name of names) common.set(name, pattern)
  }
  const isDistinct = lists.every(
    list => new Set(list.map(one => common.get(one) ?? one)).size === list.length,
  )
  return isDistinct ? common : new Map()
}

export class SeriesNames {
  private readonly loads = new Map<string, LinkLoad>()
  /** The distinct lists of the default names of a run's workloads. */
  private readonly lists = new Map<string, string[]>()
  private chosen: { readonly links: readonly string[]; readonly workloads: Map<string, string> } | null = null

  add(rows: readonly SweepRow[], links: readonly SweepRow[]): void {
    const names = rows
      .filter(row => row['kind'] === 'flows')
      .filter(row => String(row['flow']).startsWith(`${fieldOf(row, 'from')}->${fieldOf(row, 'to')}`))
      .map(row => String(row['flow']))
    if (names.length > 0) this.lists.set(JSON.stringify(names), names)
    for (const row of links) {
      const load = this.loads.get(linkName(row)) ?? { utilization: 0, signals: 0 }
      load.utilization += Number(fieldOf(row, 'usePercent') ?? 0)
      load.signals += Number(fieldOf(row, 'drops') ?? 0) + Number(fieldOf(row, 'marks') ?? 0)
      this.loads.set(linkName(row), load)
    }
  }

  /** The bottlenecks: links that drop or mark, and those that are at least half as busy as the busiest. */
  private choose(): NonNullable<SeriesNames['chosen']> {
    if (this.chosen !== null) return this.chosen
    const busiest = [...this.loads.values()].reduce((most, { utilization }) => Math.max(most, utilization), 0)
    const links = [...this.loads]
      .filter(([, { utilization, signals }]) => signals > 0 || utilization > busiest / 2)
      .sort(([, a], [, b]) => b.signals - a.signals || b.utilization - a.utilization)
      .slice(0, LINKS_MAX)
      .map(([name]) => name)
    this.chosen = { links, workloads: commonNames([...this.lists.values()]) }
    return this.chosen
  }

  /** Number of directions of links that are not plotted. */
  get omittedLinks(): number {
    return this.loads.size - this.choose().links.length
  }

  workload(name: string): string {
    return this.choose().workloads.get(name) ?? name
  }

  /** The rows that are plotted, each with the name of its series as `flow`. */
  named(rows: readonly SweepRow[]): SweepRow[] {
    return rows.flatMap((row): SweepRow | SweepRow[] => {
      if (row['kind'] === 'total') return { ...row, flow: 'all flows' }
      if (row['kind'] === 'link')
        return this.choose().links.includes(linkName(row)) ? { ...row, flow: linkName(row) } : []
      return row['kind'] === 'flows' && 'flow' in row
        ? { ...row, flow: this.workload(String(row['flow'])) }
        : row
    })
  }
}
