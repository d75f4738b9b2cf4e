import { expect, it, onTestFinished, vi } from 'vitest'
import { StackError } from '../../../stack/base/errors.ts'
import { tableMarkup } from '../report/page.ts'
import { runOf } from '../report/run.ts'
import { reportIn } from '../report/saved.ts'
import { formatRun, markdownTable, scenarioTable, textTable } from '../report/tables.ts'
import { type Arm, asBaseline } from './harness.ts'
import { type Demand, reportScenarios } from './scenario-run.ts'

const RATE = 'calls/s'

const armOf = (name: string, rate: (round: number) => number, more = {}): Arm => ({
  name,
  title: name,
  parts: [],
  run: async (_, round) => ({ [RATE]: rate(round), ...more }),
})

const fail = (code: 'ERR_HOST' | 'ERR_PROTOCOL' = 'ERR_HOST'): never => {
  throw new StackError(code, 'no <tap>\ndevice')
}

const versus = (against: string): Demand => ({ figure: RATE, arm: 'ours', against, limit: { atLeast: 1 } })

const measured = (arms: readonly Arm[], demands: readonly Demand[] = []) =>
  reportScenarios('test', [{ name: 's', title: 't', arms, demands }], '', 0, {
    rounds: 5,
    seconds: 1,
    warmupSeconds: 0,
    decideSeconds: 60,
  })

it('shows why a rival has no result, in the saved report and in each kind of table', async () => {
  const stop = vi.fn(async () => {})
  const rivals = [
    { ...armOf('broken', () => 1), parts: [{ start: async () => fail(), stop }] },
    armOf('late', round => (round < 2 ? 1 : fail())),
    armOf('starving', () => 0),
  ]
  const report = await measured(
    [armOf('ours', () => 2, { copies: 0 }), ...rivals.map(asBaseline)],
    ['broken', 'late', 'starving', 'absent'].map(versus),
  )
  const run = runOf(reportIn(JSON.parse(JSON.stringify(report)), 'report'))
  const table = scenarioTable(run, run.scenarios[0]!)
  expect(textTable(table).replace(/ +/g, ' ').split('\n').slice(1)).toEqual([
    'ours 2 0',
    'broken failed failed',
    'late 1 failed',
    'starving starved n/a',
    's, broken: failed in round 1: no <tap> device',
    's, late: failed in round 3: no <tap> device',
    's, starving, calls/s: starved in 5 of 5 rounds: too little got through to be measured',
    's, absent: not installed',
  ])
  expect(markdownTable(table)).toContain('|\n\ns, broken: failed in round 1: no \\<tap> device\n\n')
  expect(tableMarkup(table)).toContain('<li>s, broken: failed in round 1: no &lt;tap')
  expect(report.warnings).toContain('s, late: failed in round 3: no <tap> device')
  expect(report.requirements.map(({ verdict }) => verdict)).toEqual(['unclear', 'unclear', 'unclear'])
  expect(report.scenarios[0]!.arms[0]!.figures[RATE]!.samples).toHaveLength(5)
  expect(stop).toHaveBeenCalledOnce()
})

it('excuses neither a failure of our own arm nor a wrong result', async () => {
  await expect(measured([armOf('ours', () => fail())])).rejects.toThrow('device')
  await expect(measured([asBaseline(armOf('rival', () => fail('ERR_PROTOCOL')))])).rejects.toThrow('device')
})

it.each([
  [0, 'missed'],
  [0.9, 'missed'],
  [1.1, 'held'],
])('a rate of %d times a rival has %s its limit; a ratio needs no limit', async (rate, verdict) => {
  const { requirements, scenarios } = await measured(
    [armOf('ours', () => rate), armOf('rival', () => 1)],
    [versus('rival'), { figure: RATE, arm: 'rival', against: 'ours' }],
  )
  expect(requirements.map(one => one.verdict)).toEqual([verdict])
  expect(scenarios[0]!.ratios.map(({ arm }) => arm)).toEqual(['ours', 'rival'])
})

it("measures without the user's settings for Node, reports them and restores them", async () => {
  const given = { NODE_OPTIONS: '--jitless', NODE_EXTRA_CA_CERTS: 'ca.pem' }
  for (const [name, value] of Object.entries(given)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  const isClean = (): boolean => Object.keys(given).every(name => process.env[name] === undefined)
  const { warnings } = await measured([armOf('ours', () => (isClean() ? 1 : fail()))])
  expect(warnings).toContainEqual(expect.stringContaining('NODE_OPTIONS (--jitless)'))
  expect(process.env).toMatchObject(given)
})

it('says of each ratio whether it is faster or slower, and prints no empty table of limits', async () => {
  const figures = [RATE, 'curl ms', 'memory MB', 'p50 µs']
  const ours = armOf('ours', () => 2, { 'curl ms': 2, 'memory MB': 2, 'p50 µs': 1, failed: 0 })
  const theirs = armOf('theirs', () => 1, { 'curl ms': 1, 'memory MB': 1, 'p50 µs': 1 })
  const demands = figures.map(figure => ({ figure, arm: 'ours', against: 'theirs' }))
  const text = formatRun(runOf(await measured([ours, theirs], demands)))
  const verdicts = text
    .split('\n')
    .slice(-4)
    .map(row => row.split(/ {2,}/).at(-1))
  expect(verdicts).toEqual(['faster', 'slower', 'higher', 'cannot tell'])
  expect(text).toContain('failed connections')
  expect(formatRun(runOf(await measured([ours, theirs], [versus('theirs')])))).toMatch(
    /faster\n\nLimits\n.*\n.*held$/,
  )
})
