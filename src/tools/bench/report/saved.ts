/**
 * Schema of the parts of `putnext bench … --json` output that are read back. Files may be truncated or edited by hand,
 * so errors say what is wrong.
 */
import * as v from 'valibot'
import { StackError } from '../../../stack/base/errors.ts'
import { COPIES_VERSION, type CopiesResult } from '../copies/copies-result.ts'
import type { SuiteReport } from '../harness/scenario-run.ts'
import type { ModulesReport } from '../modules/modules.ts'
import type { UdpReport } from '../udp/udp.ts'

export type BenchReport = CopiesResult | ModulesReport | SuiteReport | UdpReport

export const isCopies = (report: BenchReport): report is CopiesResult => report.kind === 'copies'

const text = v.string()
/** A value that could not be measured is null, since JSON has no NaN. */
const number = v.nullable(v.number())
const summary = v.object({
  median: number,
  min: number,
  max: number,
  spread: number,
  samples: v.array(number),
})
const figures = v.record(text, summary)
const operations = v.array(v.object({ name: text, nanoseconds: summary }))
const ratio = v.object({ ratioOfMedians: number, medianOfRatios: number, min: number, max: number })
const ratios = v.object({ window: ratio, pingpongP50: ratio })
const comparisons = v.array(v.object({ arm: text, against: text, step: text, verdict: text, ratio }))
const workArms = v.array(v.object({ id: text, figures }))
const places = v.array(v.object({ name: text, file: v.nullable(text), line: number, perByte: v.number() }))
const crossover = v.nullish(
  v.object({ ratios: v.array(v.object({ bytes: v.number(), ratio, verdict: text })) }),
)

const HEAD = {
  machine: v.object({
    processor: text,
    processors: number,
    kernel: text,
    node: text,
    load: v.number(),
    busy: v.boolean(),
    startedAt: text,
  }),
  rounds: number,
  seconds: number,
  requirements: v.array(v.object({ name: text, verdict: text })),
  gaps: v.optional(v.array(v.object({ scenario: text, arm: text, kind: text, reason: text }))),
}

/** Schema for the benchmarks that consist of scenarios. */
const scenarios = v.object({
  ...HEAD,
  scenarios: v.array(v.object({ name: text, arms: v.array(v.object({ name: text, title: text, figures })) })),
})
const udp = v.object({
  ...HEAD,
  candidates: v.array(v.object({ title: text, windowPerSecond: summary, pingpongP50Us: summary })),
  ratios,
  lingeringRatios: ratios,
})
const inproc = v.object({ ...HEAD, windowPerSecond: summary, pingpongP50Us: summary, pingpongP99Us: summary })

/** Schemas of the benchmarks that have a report of their own. */
const SCHEMAS = {
  copies: v.object({
    ...HEAD,
    mode: text,
    messageBytes: v.number(),
    method: v.array(text),
    commands: v.array(text),
    warnings: v.array(text),
    missing: v.array(v.object({ id: text, title: text, reason: text })),
    arms: v.array(v.object({ id: text, title: text, figures })),
    series: v.array(
      v.object({
        id: text,
        figure: text,
        x: v.object({ title: text, unit: text }),
        lines: v.array(
          v.object({ id: text, title: text, points: v.array(v.object({ x: v.number(), y: summary })) }),
        ),
      }),
    ),
    comparisons,
    workloads: v.optional(v.array(v.object({ name: text, title: text, arms: workArms, comparisons }))),
    counted: v.optional(
      v.array(v.object({ arm: text, workload: text, gaps: v.optional(v.array(text)), places })),
    ),
    crossover,
    chainCrossover: crossover,
    moduleSlope: v.nullish(summary),
    operations,
  }),
  modules: v.object({
    ...HEAD,
    points: v.array(v.object({ modules: v.number(), nanoseconds: summary })),
    slope: summary,
    ownSlope: v.optional(summary),
    operations,
  }),
  udp,
}

/** The fields that tell which schema a document must have. */
type Head = { kind?: string; mode?: string; version?: number; scenarios?: unknown; placement?: unknown }

/**
 * @param document - with or without the `--json` envelope
 * @param name - the document's file name
 * @throws StackError `ERR_BAD_ARGUMENT` if it is not a report, has another version, or is incomplete
 */
export function reportIn(document: unknown, name: string): BenchReport {
  const inner = (document as { readonly result?: unknown } | null)?.result
  const report = (inner ?? document) as Head | null
  const refuse = (problem: string, hint: string): never => {
    throw new StackError('ERR_BAD_ARGUMENT', `${name} ${problem}`, { hint })
  }
  const kind = report?.kind ?? ''
  const own = Object.hasOwn(SCHEMAS, kind) ? SCHEMAS[kind as keyof typeof SCHEMAS] : null
  // Reports of scenarios are all alike, so they are read whether or not this program has their benchmark.
  const hasScenarios = kind !== '' && (report?.scenarios ?? report?.placement) !== undefined
  if (own === null && !hasScenarios)
    return refuse(
      'is not a report of putnext bench',
      'it takes what putnext bench copies, farm, filter, http, mapreduce, modules, names, nfs, processors, rpc, store, tcp, tls, udp, watch or wireguard wrote with --json',
    )
  if (kind === 'copies' && report?.version !== COPIES_VERSION)
    refuse(
      `is of version ${report?.version}, not ${COPIES_VERSION}`,
      'measure again with this version of putnext',
    )
  const shape = report?.mode === 'inproc' ? inproc : (own ?? scenarios)
  const { issues } = v.safeParse(shape, report, { abortEarly: true })
  if (issues !== undefined) {
    const [issue] = issues
    const fault = issue.input === undefined ? 'missing' : `not ${issue.expected}`
    refuse(`is damaged: ${v.getDotPath(issue)} is ${fault}`, 'copy it again, or take the measurement again')
  }
  return report as unknown as BenchReport
}
