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
    '+a a2 +b b2 b0.3 -b a0.3 -a +c c2 -c +c c2 -c',
  )
})

it('runs the arms that mostly wait side by side, once all have started, and never beside others', async () => {
  const waits = { mostlyWaits: true }
  expect(await eventsOf(['a', waits], ['b', {}], ['c', waits])).toBe(
    '+b b2 -b +b b2 -b +a +c a2 c2 -a -c +a +c a2 c2 -a -c',
  )
})
