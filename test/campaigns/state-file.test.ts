/** Drawn faults find the usual mistakes in saving a file. */
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { type Sim, type SimulateOptions, simulate } from '../../src/entry/simulate.ts'
import { sized } from '../support/run-size.ts'

const COUNTER = join(import.meta.dirname, '../simulate/programs/counter.mjs')
const SLOW = { workTime: '5ms' }

describe('a program that keeps a count in a file', () => {
  async function count(sim: Sim, way: string, kind: 'crash' | 'power-off'): Promise<string[]> {
    const host = await sim.host('a', COUNTER, { args: [way] })
    await sim.faults({ for: '10s', every: '2s', kinds: [kind] })
    return [...host.log]
  }

  function expectNoStepBack(log: string[]): void {
    const counts = log.flatMap(line => /^(?:saved|loaded) (\d+)/.exec(line)?.[1] ?? []).map(Number)
    if (counts.some((each, i) => each < counts[i - 1]!)) throw new Error('the count went back')
  }

  const check = (options: SimulateOptions, way: string, kind: 'crash' | 'power-off') =>
    simulate({ seeds: 50, record: false, ...options }, async sim => {
      const log = await count(sim, way, kind)
      expectNoStepBack(log)
      return log
    })

  it.each(['promise', 'sync'])('in place (%s) is found by crashes', way =>
    expect(check({ workTime: '5ms' }, way, 'crash')).rejects.toThrow(/JSON.*1 of \d random faults/s),
  )

  // Seed 1 fails too, but can strike when the file is already empty. The report then has no loss to name.
  const seeds = Array.from({ length: 50 }, (_, i) => i + 2)

  it.each([
    ['sync', /JSON.*a\| putnext: after the power-off, state.json lost writes|went back.*state.json is gone/s],
    ['no sync of the file', /JSON.*state.json lost writes/s],
    ['no sync of the folder', /went back.*state.json is (an earlier file again|gone)/s],
  ])('(%s) is found by power-offs', (way, report) =>
    expect(check({ seeds }, way, 'power-off')).rejects.toThrow(report),
  )

  it('never has a torn file with the steps of write-file-atomic, and loses nothing in a crash', async () => {
    const seeds = sized(3, 100)
    await simulate({ ...SLOW, seeds }, sim => count(sim, 'no sync of the folder', 'power-off'))
    await check({ ...SLOW, seeds }, 'no sync of the folder', 'crash')
  })

  it('survives if it syncs the file and the folder, and each seed repeats', async () => {
    const results = await check({ ...SLOW, seeds: sized(10, 1_000) }, 'correct', 'power-off')
    expect(results.flatMap(({ value }) => value).join()).toContain('after the power-off, state.json')
    expect(await check({ ...SLOW, seeds: 3 }, 'correct', 'power-off')).toEqual(results.slice(0, 3))
  }, 900_000)
})
