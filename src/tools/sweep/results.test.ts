// @module-tag long
/** The tables, plots and warnings of sweeps whose runs give reports that the tests make up. */
import {
  appendFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { LinkReport } from '../../lab/flows/link-reports.ts'
import type { FlowResult, WorkloadReport } from '../../lab/flows/reports.ts'
import { parseSeeds } from '../../lab/sim/seeds.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import { CLEAN_VERDICT } from '../../stack/base/verdict-sum.ts'
import { parseCsv } from './csv-rows.ts'
import { FORMATS, SweepFolder } from './folder.ts'
import type { SweepInputs } from './inputs.ts'
import { type Combination, planSweep } from './plan.ts'
import { type SweepSummary, writeResults } from './results.ts'
import type { FlowReports, SweepRow } from './rows.ts'
import { runSweep } from './run-sweep.ts'

let path = ''
beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'putnext-results-'))
})
afterEach(() => rmSync(path, { recursive: true }))

const read = (name: string): string => readFileSync(join(path, name), 'utf8')
const table = (name: string): SweepRow[] => parseCsv(name, read(name))
const found = (name: string, pattern: RegExp): string[] =>
  [...read(name).matchAll(pattern)].map(one => one[1]!)
const legendOf = (name: string): string[] => found(name, /<text x="126" y="\d+">(.*?)</g)
const titlesOnPage = (): string[] => found('index.html', /<title id.*?>(.*?)</g)

const times = (p50Ms: number | null, maxMs: number | null) => ({
  minMs: 1,
  meanMs: maxMs,
  p50Ms,
  p90Ms: maxMs,
  p99Ms: maxMs,
  maxMs,
})

/** @param timesMs - the completion times, with the unfinished flows last */
function workload(from: string, timesMs: readonly (number | null)[]): WorkloadReport {
  const common = { from, to: 'sink', startMs: 0, received: 9, retransmits: 0, lostPercent: null }
  const each = timesMs.map((completionMs, id): FlowResult => {
    const unfinished = completionMs === null ? 'timed out' : null
    return {
      ...common,
      id,
      sizeBytes: 9,
      firstDataMs: 1,
      completionMs,
      bitsPerSecond: 5,
      unfinished,
      limit: null,
    }
  })
  const counts = { flows: each.length, unfinished: each.filter(flow => flow.unfinished).length }
  const completion = times(timesMs[0]!, timesMs.at(-1)!)
  const rest = { seconds: 1, sent: 9, bitsPerSecond: 2e6, jainIndex: null, delay: null, jitterMs: null }
  return {
    name: `${from}->sink`,
    ...common,
    ...counts,
    ...rest,
    completion,
    isCapped: false,
    limits: [],
    each,
    failed: null,
  }
}

function link(from: string, usePercent: number, drops = 0): LinkReport {
  const counts = { seconds: 1, packets: 9, bitsPerSecond: 9, drops, losses: 0, marks: 0 }
  return { name: `${from}--x`, from, to: 'x', usePercent, ...counts, queueDelay: times(2, 3) }
}

async function sweep(
  lists: Record<string, string>,
  reportsOf: (values: Combination, seed: number) => Partial<FlowReports>,
  { seeds = '1-2', beside = '', overridden = '' } = {},
): Promise<SweepSummary> {
  const plan = planSweep(lists, parseSeeds(seeds, ''))
  const versions = { version: 1, formats: FORMATS, putnext: '', node: '', kernel: '' }
  const record = { ...versions, mode: 'sim', seeds, values: [], files: { 'lab.yaml': '' }, labs: '' }
  const folder = await SweepFolder.open(path, record, plan.runs)
  const inputs = { labOf: (values: Combination) => ({ values }), checkFiles() {} } as unknown as SweepInputs
  const run = async (lab: Topology & { values?: Combination }): Promise<FlowReports> => ({
    iperf: [],
    traffic: [],
    verdict: CLEAN_VERDICT,
    ...reportsOf(lab.values!, lab.seed!),
  })
  try {
    const { signal } = new AbortController()
    await runSweep({ plan, inputs, folder, runners: [{ run }], signal, onFinished() {} })
    const besides = new Map(beside ? [['old', parseCsv('old', beside)]] : [])
    const ignored = new Map([[overridden, { place: `--set ${overridden}`, text: 'is overridden' }]])
    return await writeResults(folder, plan, record, besides, { measures: 'virtual' }, ignored)
  } finally {
    await folder.close()
  }
}

const TOTAL = { flows: 2, unfinished: 0, seconds: 1, received: 9, bitsPerSecond: 3e6, jainIndex: 0.5 }

/** With 4 senders, the second seed leaves one of two flows unfinished. */
const incast = ({ flows }: Combination, seed: number): Partial<FlowReports> => ({
  flows: [workload(`s1..${flows}`, [10 * seed, flows === '4' && seed === 2 ? null : 1_000])],
  links: [link('s1', 20), link('r', 90, seed), link('s2', 5, 1)],
  total: TOTAL,
})

describe('a sweep of workloads', () => {
  it('has one row of results.csv for each event, and tables of flows, links and totals', async () => {
    const { tables } = await sweep({ flows: '2,4' }, incast)
    expect(tables).toEqual(['results.csv', 'flows.csv', 'links.csv', 'totals.csv'])
    expect(tables.map(name => table(name).length)).toEqual([4, 8, 12, 4])
    const run = { flows: '4', seed: '2' }
    expect(table('results.csv')[3]).toMatchObject({
      ...run,
      kind: 'flows',
      'flow.flows': '2',
      unfinished: '1',
    })
    expect(read('flows.csv').split('\n').at(-2)).toBe('4,2,s1..4->sink,1,s1..4,sink,9,0,1,,9,5,0,,timed out')
    expect(table('links.csv')[10]).toMatchObject({
      ...run,
      link: 'r--x',
      drops: '2',
      'queueDelay.p99Ms': '3',
    })
    expect(table('totals.csv')[3]).toMatchObject({ ...run, jainIndex: '0.5', verdict: 'ok' })
  })

  it('shows unfinished flows, and draws no mean of the runs that happened to finish', async () => {
    const summary = await sweep({ flows: '2,4' }, incast)
    expect(summary).toMatchObject({ failed: 0, unfinished: 1 })
    expect(summary.warnings).toEqual(['1 of 8 flows did not finish with flows=4; flows.csv has the reasons.'])
    const signs = (figure: string): string[] => found(`flows-${figure}.svg`, /class="title un\w+">(.)/g)
    expect(['completion.p99Ms', 'completion.p50Ms', 'bitsPerSecond'].map(signs)).toEqual([
      ['↑'],
      ['*'],
      ['*'],
    ])
    // One point, and the sample in the legend.
    expect(read('flows-completion.p99Ms.svg').match(/translate\(\S+\)" fill/g)).toHaveLength(2)
    await sweep({ flows: '2,4' }, incast, { beside: read('results.csv') })
    expect(signs('completion.p99Ms')).toEqual(['↑', '↑'])
  })

  it('has the plots of completion times even if no flow finished', async () => {
    await sweep({}, () => ({ flows: [workload('a', [null])] }))
    expect(read('flows-completion.p99Ms.svg')).toContain('↑')
    expect(read('flows-completion-cdf.svg')).toContain('M90 328H620"')
  })

  it('pools the seeds in a CDF, which unfinished flows keep below 1', async () => {
    await sweep({ flows: '2,4' }, incast)
    const name = 'flows-completion-cdf.svg'
    expect(legendOf(name)).toEqual(['flows=2 (4 flows)', 'flows=4 (4 flows, 1 unfinished)'])
    // The axes have 10 ms at 90 and 2,000 ms at 620, and 0 at 328 and 1 at 48.
    const steps = 'M90 328H90V258H159V188H551'
    expect(found(name, /h28(.*?)"/g)).toEqual([`${steps}V48H620`, `${steps}V118H620`])
    expect(read(name)).toContain('Flow completion time (ms, logarithmic)')
  })

  it('keeps a workload in one series if a variable changes its nodes', async () => {
    await sweep({ n: '1,16' }, ({ n }) => ({ flows: [workload('bg', [1]), workload(`s1..${n}`, [2])] }))
    expect(legendOf('flows-bitsPerSecond.svg')).toEqual(['bg-&gt;sink', 's1..*-&gt;sink'])
    expect(read('flows-bitsPerSecond.svg')).not.toContain('0/2')
  })

  it('plots the bottlenecks, and begins its page with the important plots', async () => {
    await sweep({ flows: '2,4' }, incast)
    expect(legendOf('link-usePercent.svg')).toEqual(['r--x from r', 's2--x from s2'])
    expect(titlesOnPage().slice(0, 9)).toEqual([
      'Flow completion time, median (ms)',
      'Flow completion time, 99th percentile (ms)',
      'Distribution of flow completion times (CDF)',
      'Unfinished flows',
      'Throughput of a workload (Mbit/s)',
      'Link utilisation (%)',
      'Packets dropped by the queue',
      'Queueing delay, median (ms)',
      'Queueing delay, 99th percentile (ms)',
    ])
    expect(read('index.html')).toContain('Zero in every run: Packets marked with ECN.')
  })

  it('keeps single flows out of the journal, and finds them again after a kill', async () => {
    const many = (_: Combination, seed: number) => ({ flows: [workload('a', Array(1_500).fill(seed))] })
    await sweep({}, many)
    const flows = read('flows.csv')
    expect(flows.split('\n')).toHaveLength(3_002)
    expect(statSync(join(path, 'runs.jsonl')).size).toBeLessThan(2_000)
    writeFileSync(join(path, 'runs.jsonl'), read('runs.jsonl').slice(0, -5))
    appendFileSync(join(path, 'runs-flows.gz'), 'torn')
    await sweep({}, many)
    expect(read('flows.csv')).toBe(flows)
    rmSync(join(path, 'runs-flows.gz'))
    await expect(sweep({}, many)).rejects.toThrow('runs-flows.gz is damaged or missing')
  })

  it('keeps no figure of a run that its verdict fails', async () => {
    const deviation = { kind: 'memory', node: 'a', place: '', count: 1, unit: 'packet', text: '', remedy: '' }
    const verdict = { ...CLEAN_VERDICT, deviations: [deviation] } as unknown as typeof CLEAN_VERDICT
    await sweep({ flows: '2' }, (values, seed) => ({
      ...incast(values, seed),
      ...(seed === 1 && { verdict }),
    }))
    expect(table('flows.csv').map(row => row['seed'])).toEqual(['2', '2'])
    expect(table('totals.csv').map(row => 'bitsPerSecond' in row)).toEqual([false, true])
    expect(table('links.csv').filter(row => 'drops' in row)).toHaveLength(3)
  })

  it("does not overwrite a file of the user's", async () => {
    writeFileSync(join(path, 'flows.csv'), 'mine')
    await expect(sweep({}, incast)).rejects.toThrow('has a file flows.csv, but no sweep.json')
  })
})

describe('a sweep of iperf and ping', () => {
  const reports = ({ n }: Combination, seed: number): Partial<FlowReports> => ({
    iperf: ['a', 'b'].map(name => ({ name, sent: 4_096, bitsPerSecond: n === '1' ? 1e6 : 1e6 * seed })),
    traffic: [{ kind: 'ping', name: 'p', sent: 2, answered: 2, p50Ms: 5 }],
    total: TOTAL,
  })

  it('writes the released plots, but shows only those that say something', async () => {
    const { plots } = await sweep({ n: '1,2' }, reports)
    expect(plots).toEqual(expect.arrayContaining(['iperf-sent.svg', 'ping-sent.svg', 'ping-answered.svg']))
    expect(read('iperf-sent.svg')).toContain('Data sent (KiB)')
    expect(titlesOnPage()).toEqual([
      'Throughput (Mbit/s)',
      'Throughput of all flows together (Mbit/s)',
      "Fairness among all flows with a duration, Jain's index",
      'Round-trip time of pings, median (ms)',
    ])
  })

  it('sets the error bars of two flows side by side', async () => {
    await sweep({ n: '1,2' }, reports)
    expect(found('iperf-bitsPerSecond.svg', /"M(\S+) \S+m-4 0h8/g)).toEqual(['350', '595', '360', '605'])
  })

  it('warns of a variable whose values gave the same runs, which fail only if it is overridden', async () => {
    const lists = { same: '1,2', packets: '1,2', figures: '1,2' }
    const reportsOf = ({ packets, figures }: Combination, seed: number) => ({
      flows: [workload('a', [seed + Number(figures)])],
      trace: `${packets} ${seed}`,
    })
    const { warnings, deviating } = await sweep(lists, reportsOf, { overridden: 'packets' })
    expect(warnings).toEqual([expect.stringMatching(/^All values of same gave the same runs/)])
    expect(deviating).toBe(0)
    expect(read('index.html')).toContain(`<p class="warning">${warnings[0]}`)
    const again = await sweep(lists, reportsOf, { overridden: 'same' })
    expect(again).toMatchObject({ failed: 16, plots: [], verdict: { deviations: [{ place: '--set same' }] } })
    expect(readdirSync(path).filter(name => name.endsWith('.svg'))).toEqual([])
    expect(again.warnings).not.toContain(warnings[0])
    expect(read('runs.jsonl')).not.toMatch(/bitsPerSecond|flowsAt/)
    expect(read('runs-flows.gz')).toBe('')
    expect(readdirSync(path)).not.toContain('flows.csv')
    const results = read('results.csv')
    expect(await sweep(lists, reportsOf, { overridden: 'same' })).toEqual(again)
    expect(read('results.csv')).toBe(results)
  })

  it('warns of the combinations for which all seeds gave the same figures', async () => {
    const { identical, warnings, failed } = await sweep({ n: '1,2' }, reports)
    expect({ identical, failed }).toEqual({ identical: ['n=1'], failed: 0 })
    expect(warnings).toEqual([
      expect.stringMatching(/^All 2 seeds gave the same figures with n=1, .* Add jitter/),
    ])
    expect(read('index.html')).toContain(`<p class="warning">${warnings[0]}`)
  })

  it.each([
    ['one seed', '1', () => 1],
    ['one seed of three that differs', '1-3', (seed: number) => (seed === 3 ? 2 : 1)],
  ])('does not warn with %s', async (_, seeds, rateOf) => {
    const { warnings } = await sweep(
      { n: '1,2' },
      (_, seed) => ({ iperf: [{ name: 'a', bitsPerSecond: rateOf(seed) }] }),
      { seeds },
    )
    expect(warnings).toEqual([])
  })

  it('goes on in a folder whose record has no formats', async () => {
    await sweep({ n: '1,2' }, reports)
    writeFileSync(
      join(path, 'sweep.json'),
      JSON.stringify({ ...JSON.parse(read('sweep.json')), formats: undefined }),
    )
    expect(await sweep({ n: '1,2' }, () => ({}))).toMatchObject({ finished: 4, failed: 0 })
  })
})
