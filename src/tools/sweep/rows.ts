/** The tables of results: rows from the reports of a run. */

import type { LinkReport } from '../../lab/flows/link-reports.ts'
import type { FlowResult, RunTotal, WorkloadReport } from '../../lab/flows/reports.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import type { Combination } from './plan.ts'

/** Cells by column. An empty cell is absent. */
export type SweepRow = Readonly<Record<string, string | number>>

export interface FlowReports {
  readonly iperf: readonly object[]
  readonly traffic: readonly object[]
  readonly flows?: readonly WorkloadReport[]
  readonly total?: RunTotal | null
  readonly links?: readonly LinkReport[]
  readonly verdict?: Verdict
  /** Only of a simulation. */
  readonly trace?: string
}

/** The flows of one workload in one run. */
export interface SingleFlows {
  readonly name: string
  readonly each: readonly FlowResult[]
}

/** The columns of flows.csv. */
export const FLOW_FIELDS: readonly Exclude<keyof FlowResult, 'limit'>[] = [
  'id',
  'from',
  'to',
  'sizeBytes',
  'startMs',
  'firstDataMs',
  'completionMs',
  'received',
  'bitsPerSecond',
  'retransmits',
  'lostPercent',
  'unfinished',
]

function flatten(report: object, prefix = ''): [string, string | number][] {
  return Object.entries(report).flatMap(([key, value]): [string, string | number][] => {
    // A sentence with figures is no cell.
    if (prefix + key === 'limit.text') return []
    if (value === null || value === undefined || Array.isArray(value)) return []
    if (typeof value === 'object') return flatten(value, `${prefix}${key}.`)
    if (typeof value === 'number') return Number.isFinite(value) ? [[prefix + key, value]] : []
    return [[prefix + key, String(value)]]
  })
}

export const withoutFigures = (row: SweepRow): SweepRow =>
  Object.fromEntries(
    Object.entries(row).filter(([column, cell]) => typeof cell === 'string' || column === 'seed'),
  )

/** Returns a row for each event that measures. A failed one keeps no number, since none was measured to the end. */
export function flowRows({ iperf, traffic, flows = [] }: FlowReports): SweepRow[] {
  const workloads = flows.map(report => ({ kind: 'flows', ...report }))
  const rows = [...iperf, ...traffic, ...workloads].map((report): SweepRow => {
    const { kind = 'iperf', name, timeoutMs: _, ...fields } = Object.fromEntries(flatten(report))
    const cells = 'failed' in fields ? withoutFigures(fields) : fields
    return { kind, flow: name ?? `${fields['from']}->${fields['to']}`, ...cells }
  })
  return rows.length > 0
    ? rows
    : [{ failed: 'the run measured nothing: it needs an event flows, iperf or ping' }]
}

export const linkRows = ({ links = [] }: FlowReports): SweepRow[] =>
  links.map(({ name, ...fields }) => ({ kind: 'link', link: name, ...Object.fromEntries(flatten(fields)) }))

/** Returns one row, or none for a run without flows. */
export function totalRows({ total, iperf, flows = [] }: FlowReports): SweepRow[] {
  if (total) return [{ kind: 'total', ...Object.fromEntries(flatten(total)) }]
  const hasFailed = [...iperf, ...flows].some(report => 'failed' in report && report.failed !== null)
  return hasFailed ? [{ kind: 'total', failed: 'a measurement of the run failed' }] : []
}

export const singleFlows = ({ flows = [] }: FlowReports): SingleFlows[] =>
  flows.flatMap(({ name, each }) => (each === null ? [] : { name, each }))

/** A field with the name of a variable becomes `flow.NAME`. */
export const columnOf = (field: string, variables: readonly string[]): string =>
  variables.includes(field) ? `flow.${field}` : field

export const fieldOf = (row: SweepRow, field: string): string | number | undefined =>
  row[`flow.${field}`] ?? row[field]

/** Puts a run's values before a flow's. */
export function withRun(row: SweepRow, combination: Combination, seed: number): SweepRow {
  const variables = Object.keys(combination)
  const fields = Object.entries(row).map(([field, value]) => [columnOf(field, variables), value])
  return { ...combination, seed, ...Object.fromEntries(fields) }
}
