import { expect, it } from 'vitest'
import { type Arm, measure, type ScenarioTiming } from './harness.ts'

/** Measures two rounds of scenarios with the given arms. @returns all starts, loads with their warm-ups, and stops */
async function eventsOf(...scenarios: readonly (readonly [string, ScenarioTiming])[]): Promise<string> {
  const events: string[] = []
  const note = async (event: string): Promise<void> => void events.push(event)
  const armOf = (name: string): Arm => ({
    ...{ name, title: name, parts: [{ start: () => note(`+${name}`), stop: () => note(`-${name}`) }] },
    run: async ({ warmupSeconds }) => {
      await note(`${name}${warmupSeconds}`)
      return {}
    },
  })
  await measure(
    scenarios.map(([name, timing]) => ({ name, arms: [...name].map(armOf), ...timing })),
    { rounds: 2, seconds: 1, warmupSeconds: 2, stepSeconds: 1, signal: undefined, onProgress: undefined },
  )
  return events.join(' ')
}

it('starts each arm anew in each round, and lets another one go first', async () => {
  expect(await eventsOf(['ab', {}])).toBe('+a a2 -a +b b2 -b +b b2 -b +a a2 -a')
})

it('warms kept processes up in full only once, and stops them before the next scenario', async () => {
  expect(await eventsOf(['ab', { keep: true }], ['c', {}])).toBe(
    '+a a2 +b b2 b0.3 a0.3 -b -a +c c2 -c +c c2 -c',
  )
})

it('runs the arms that mostly wait side by side, once all have started, and never beside others', async () => {
  const waits = { mostlyWaits: true }
  expect(await eventsOf(['a', waits], ['b', {}], ['c', waits])).toBe(
    '+b b2 -b +b b2 -b +a +c a2 c2 -a -c +a +c a2 c2 -a -c',
  )
})

/** Measures arms whose rates are given by round, each against the first. @returns their rounds */
async function ratesOf(
  decideSeconds: number,
  ...rates: ((round: number) => number)[]
): Promise<(readonly number[])[]> {
  const arms = rates.map(
    (rate, i): Arm => ({
      name: `${i}`,
      title: '',
      parts: [],
      run: async (_, round) => ({ 'calls/s': rate(round) }),
    }),
  )
  const demands = arms
    .slice(1)
    .map(({ name }) => ({ figure: 'calls/s', arm: name, against: '0', limit: { atLeast: 1 } }))
  const times = { seconds: 1, warmupSeconds: 0, stepSeconds: 1, signal: undefined, onProgress: undefined }
  const figures = await measure([{ name: 's', arms, demands }], { ...times, rounds: 5, decideSeconds })
  return figures.map(({ rounds }) => rounds)
}

it('doubles the rounds of undecided arms only, up to a bound', async () => {
  const rates = [
    () => 10,
    () => 20,
    (round: number) => (round < 2 ? 9 : 11),
    (round: number) => (round % 2 ? 9 : 11),
    () => 0,
  ]
  expect((await ratesOf(3_600, ...rates)).map(({ length }) => length)).toEqual([1_000, 5, 20, 1_000, 5])
  expect((await ratesOf(0, ...rates)).map(({ length }) => length)).toEqual([5, 5, 5, 5, 5])
})

it('has a starved round as missing, in its place', async () => {
  expect(await ratesOf(0, round => (round === 1 ? 0 : 7))).toEqual([[7, Number.NaN, 7, 7, 7]])
})
