import { expect, it } from 'vitest'
import { StackError } from '../../../stack/base/errors.ts'
import { runSchedule, type ScheduledArm } from './copies-schedule.ts'

/** @param rates - each arm's throughput in its nth slice @returns the number of rounds of each load and arm */
async function counted(rates: Record<string, (n: number) => number>, rounds: number, decideSeconds = 0) {
  const slices = Object.entries(rates).map(([id, rate]) => {
    const arm: ScheduledArm = { id, parts: [], begin: async () => {}, beginSeconds: 1, failed: () => {} }
    let n = 0
    return { arm, line: id, run: async () => ({ gbitPerSecond: rate(n++) }) }
  })
  const loads = [
    { scenario: 'main', title: 'main', share: 1, seconds: 1, slices },
    { scenario: 'rare', title: 'rare', share: 0.25, seconds: 1, slices: slices.slice(0, 1) },
  ]
  const arms = slices.map(({ arm }) => arm)
  const { figures } = await runSchedule(arms, loads, {
    rounds,
    decideSeconds,
    signal: undefined,
    onProgress: undefined,
  })
  return Object.fromEntries(figures.map(one => [`${one.scenario} ${one.arm}`, one.rounds.length]))
}

it.each([
  [1, 1],
  [7, 5],
  [40, 10],
])('in %i rounds a rare load has %i turns', async (rounds, turns) => {
  expect(await counted({ g: () => 1 }, rounds)).toEqual({ 'main g': rounds, 'rare g': turns })
})

it('only the arms of an undecided limit go on, until it is decided', async () => {
  const rounds = await counted({ d: () => 1, g: () => 2, h: n => (n === 0 ? 3 : 1) }, 5, 60)
  expect(rounds).toEqual({ 'main d': 5, 'rare d': 5, 'main g': 9, 'main h': 9 })
})

it('an arm that fails leaves no figures, and the others go on', async () => {
  const uring = (n: number): number => {
    if (n === 2) throw new StackError('ERR_HOST', 'refused')
    return 1
  }
  expect(await counted({ uring, g: () => 1 }, 5)).toEqual({ 'main g': 5 })
})
