import { expect, it, onTestFinished, vi } from 'vitest'
import { StackError } from '../../../stack/base/errors.ts'
import { type Arm, type ScenarioTiming, withWarmup } from './harness.ts'
import { measure } from './rounds.ts'

const TWO_ROUNDS = {
  ...{ rounds: 2, seconds: 1, warmupSeconds: 0, stepSeconds: 1 },
  ...{ signal: undefined, onProgress: undefined },
}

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
    { ...TWO_ROUNDS, warmupSeconds: 2 },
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

it.each([
  [true, '+ warm-up load load verify -'],
  [false, '+ warm-up load verify - + warm-up load verify -'],
])('verifies processes only after their last load (kept: %s)', async (keep, expected) => {
  const events: string[] = []
  const note = async (event: string): Promise<void> => void events.push(event)
  const arm: Arm = {
    ...{ name: 'a', title: '', parts: [{ start: () => note('+'), stop: () => note('-') }] },
    run: ({ warmupSeconds }) => note(warmupSeconds > 0 ? 'warm-up' : 'load').then(() => ({})),
    verify: () => note('verify'),
  }
  await measure([{ name: 's', keep, arms: [withWarmup(arm)] }], TWO_ROUNDS)
  expect(events.join(' ')).toBe(expected)
})

it.each([true, false])('gives no figures if an arm fails its check, and stops it (kept: %s)', async keep => {
  const stop = vi.fn(async () => {})
  const arm: Arm = {
    ...{ name: 'a', title: '', parts: [{ start: async () => {}, stop }] },
    run: async () => ({ 'Gbit/s': 1 }),
    verify: () => Promise.reject(new StackError('ERR_PROTOCOL', 'other bytes arrived')),
  }
  await expect(measure([{ name: 's', keep, arms: [arm] }], TWO_ROUNDS)).rejects.toThrow('other bytes arrived')
  expect(stop).toHaveBeenCalledOnce()
})

it.each([
  [1, 0.1, ['trial']],
  [1, 0.25, ['warm-up', 'load']],
  [5, 0.1, ['warm-up', 'load']],
])('%d rounds of %d s begin with %j', async (rounds, seconds, expected) => {
  const loads: string[] = []
  const run: Arm['run'] = async ({ warmupSeconds, isTrial }) => {
    loads.push(warmupSeconds > 0 ? 'warm-up' : isTrial ? 'trial' : 'load')
    return {}
  }
  const times = {
    rounds,
    seconds,
    warmupSeconds: 0,
    stepSeconds: 1,
    signal: undefined,
    onProgress: undefined,
  }
  await measure([{ name: 's', arms: [withWarmup({ name: 'a', title: '', parts: [], run })] }], times)
  expect(loads.slice(0, 2)).toEqual(expected)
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

/** @returns a function that moves the clock on by so many seconds */
function fakeClock(): (seconds: number) => void {
  let nowMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  return seconds => {
    nowMs += seconds * 1_000
  }
}

it('stops deciding when the time for it is over, after a whole round', async () => {
  const pass = fakeClock()
  const slow = (): number => {
    pass(1)
    return 10
  }
  const rates = await ratesOf(2.5, slow, round => (round % 2 ? 9 : 11))
  expect(rates.map(({ length }) => length)).toEqual([8, 8])
})

/** Measures two scenarios on shared processes. @returns the number of rounds of each scenario and arm */
async function counted(
  rates: Record<string, (round: number) => number>,
  rounds: number,
  decideSeconds = 0,
  events: string[] = [],
) {
  const note = async (event: string): Promise<void> => void events.push(event)
  const arms = Object.entries(rates).map(
    ([name, rate]): Arm => ({
      name,
      title: name,
      parts: [],
      failed: () => {},
      run: (_, round) => note(name).then(() => ({ gbitPerSecond: rate(round) })),
    }),
  )
  const shared = arms.map(arm => ({
    ...arm,
    startSeconds: 1,
    parts: [{ start: () => note(`+${arm.name}`), stop: () => note(`-${arm.name}`) }],
  }))
  const demands = [{ figure: 'gbitPerSecond', arm: 'h', against: 'g', limit: { atMost: 1 } }]
  const times = { seconds: 1, warmupSeconds: 0, stepSeconds: 1, signal: undefined, onProgress: undefined }
  const figures = await measure(
    [
      { name: 'main', arms, demands },
      { name: 'rare', share: 0.25, arms: arms.slice(0, 1) },
    ],
    { ...times, rounds, decideSeconds, shared, onLate: () => note('late') },
  )
  return Object.fromEntries(figures.map(one => [`${one.scenario} ${one.arm}`, one.rounds.length]))
}

it('starts shared processes once, and reverses the order of their arms in each round', async () => {
  const events: string[] = []
  await counted({ a: () => 1, b: () => 1, c: () => 1 }, 2, 0, events)
  expect(events.join(' ')).toBe('+a +b +c a b c a c b a a -c -b -a')
})

it('a late run gives a rare load only one turn, and says so', async () => {
  const pass = fakeClock()
  const events: string[] = []
  const slow = (): number => {
    pass(100)
    return 1
  }
  expect(await counted({ slow }, 5, 0, events)).toEqual({ 'main slow': 5, 'rare slow': 1 })
  expect(events).toContain('late')
})

it.each([
  [1, 1],
  [7, 5],
  [40, 10],
])('in %i rounds a rare load has %i turns', async (rounds, turns) => {
  expect(await counted({ g: () => 1 }, rounds)).toEqual({ 'main g': rounds, 'rare g': turns })
})

it('only the arms of an undecided limit go on, until it is decided', async () => {
  const rounds = await counted({ d: () => 1, g: () => 2, h: n => (n === 0 ? 3 : 1) }, 5, 60)
  expect(rounds).toEqual({ 'main d': 5, 'rare d': 5, 'main g': 10, 'main h': 10 })
})

it('an arm that fails leaves no figures, and the others go on', async () => {
  const uring = (n: number): number => {
    if (n === 2) throw new StackError('ERR_HOST', 'refused')
    return 1
  }
  const events: string[] = []
  expect(await counted({ uring, g: () => 1 }, 5, 0, events)).toEqual({ 'main g': 5 })
  expect(events.join(' ')).toMatch(/ uring -uring g g g -g$/)
})
