import { expect, it } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { Interruption } from '../../../stack/host/process/interruption.ts'
import { reportScenarios, type ScenarioOptions } from '../../bench/harness/scenario-run.ts'
import { bench } from './bench.ts'

const arms = [{ name: 'one', title: 'one', parts: [], run: async () => ({ calls: 1 }) }]
const SCENARIOS = [
  { name: 'free', title: 'free', demands: [], arms },
  { name: 'fixed', title: 'fixed', demands: [], arms, seconds: 8 },
]
const run = (options: ScenarioOptions) =>
  reportScenarios('tcp', SCENARIOS, '', 1, { rounds: 1, seconds: 1, warmupSeconds: 0, ...options })

it.each([
  [['--seconds', '2'], ['--seconds does not apply to fixed, whose loads take 8 s']],
  [['--seconds', '8'], []],
  [[], []],
])('a scenario of fixed length warns only if another is asked for: %j', async (words, warnings) => {
  const commands = COMMANDS.map(command => ({ ...command, load: async () => bench(async () => ({ run })) }))
  const { code, stderr } = await runLine({ commands, groups: GROUPS }, ['bench', 'tcp', ...words])
  expect(code).toBe(0)
  expect(stderr.match(/--seconds does not.*/g) ?? []).toEqual(warnings)
})

it('--check warns if it had no limit to check', async () => {
  const commands = COMMANDS.map(command => ({ ...command, load: async () => bench(async () => ({ run })) }))
  const { code, stderr } = await runLine({ commands, groups: GROUPS }, 'bench tcp --check')
  expect(code).toBe(0)
  expect(stderr).toContain('--check checked nothing: no limit applies')
})

it.each([
  [true, 130],
  [false, 1],
])('a program that has died before the signal is handled, Ctrl-C: %s', async (isInterrupted, exitCode) => {
  const controller = new AbortController()
  const failing = async (): Promise<never> => {
    if (isInterrupted) setImmediate(() => controller.abort(new Interruption('SIGINT')))
    throw new StackError('ERR_HOST', 'the peer has ended')
  }
  const load = async () => bench(async () => ({ run: failing }))
  const program = { commands: COMMANDS.map(command => ({ ...command, load })), groups: GROUPS }
  const { code, stderr } = await runLine(program, 'bench tcp', { signal: controller.signal })
  expect([code, stderr]).toEqual([exitCode, expect.stringContaining('the peer has ended')])
})
