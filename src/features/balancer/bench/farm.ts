/** `putnext bench farm`: measures a balancer's packet path, and a whole farm's throughput in virtual time. */

import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { packetsScenario } from '../../../tools/bench/forwarding/forwarding.ts'
import {
  reportScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../../../tools/bench/harness/scenario-run.ts'
import { measureGrowth } from './farm-growth.ts'

const ROUNDS = 5
const SECONDS = 1
const WARMUP_SECONDS = 0.5
const SCENARIOS = ['packets', 'capacity'] as const

/** @throws the signal's abort reason, or StackError `ERR_BAD_ARGUMENT` */
export async function run(features: Features, options: ScenarioOptions = {}): Promise<SuiteReport> {
  const { rounds = ROUNDS, seconds = SECONDS, warmupSeconds = WARMUP_SECONDS, only = SCENARIOS } = options
  if (!(rounds >= 1) || !(seconds > 0))
    throw new StackError('ERR_BAD_ARGUMENT', 'a measurement needs at least one round, and time')
  const unknown = only.find(name => !(SCENARIOS as readonly string[]).includes(name))
  if (unknown !== undefined)
    throw new StackError('ERR_BAD_ARGUMENT', `bench farm has no scenario "${unknown}"`, {
      hint: `scenarios: ${SCENARIOS.join(', ')}`,
    })
  const given = { ...options, rounds, seconds, warmupSeconds }
  const scenarios = only.includes('packets') ? [packetsScenario()] : []
  const location = 'in one process, without a device'
  const report = await reportScenarios('farm', scenarios, location, seconds + warmupSeconds, given)
  if (!only.includes('capacity')) return report
  const growth = await measureGrowth(features, options)
  return {
    ...report,
    scenarios: [...report.scenarios, growth.report],
    requirements: [...report.requirements, ...growth.requirements],
  }
}

export const scenarioNames = (): readonly string[] => SCENARIOS
