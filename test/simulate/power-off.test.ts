/** `powerOff()` finds faulty ways of saving a file, and spares correct ones. */
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { simulate } from '../../src/entry/simulate.ts'
import { sized } from '../support/run-size.ts'

const OPTIONS = { record: false }

describe('a power-off that the test places', () => {
  const SAVERS = join(import.meta.dirname, 'programs/savers.mjs')
  interface Savers {
    install(ways: string[]): Promise<void>
    save(way: string, count: number): Promise<void>
    load(way: string): number | string
  }

  it.each([{}, { workTime: '5ms' }])(
    'finds a rewrite of equal length and a short record: %o',
    async more => {
      const ways = ['in place', 'trusting log']
      const seeds = sized(20, 1_000)
      const runs = await simulate({ ...OPTIONS, ...more, seeds }, async sim => {
        const host = await sim.host<Savers>('a', SAVERS)
        await host.run(({ install }) => install(ways))
        await host.run(({ save }) => Promise.all(ways.map(way => save(way, 1))))
        await host.powerOff()
        await host.restart()
        return host.run(({ load }) => ways.map(load))
      })
      for (const [i, way] of ways.entries()) {
        const marks = runs.map(({ value }) => (value[i] === 'SyntaxError' ? 'x' : '.')).join('')
        expect(marks, way).toContain('x')
        expect(marks, way).not.toContain('.'.repeat(50))
      }
    },
    900_000,
  )

  it('never takes from correct writers what they have saved', async () => {
    const ways = ['flush', 'stream', 'write-file-atomic', 'synced log', 'O_SYNC log']
    const runs = await simulate({ ...OPTIONS, workTime: '5ms', seeds: sized(8, 1_000) }, async sim => {
      const host = await sim.host<Savers>('a', SAVERS)
      await host.run(({ install }) => install(ways))
      const saved = ways.map(() => 0)
      const saveOn = async ({ save }: Savers, i: number): Promise<void> => {
        for (let count = saved[i]! + 1; ; count++) {
          await save(ways[i]!, count)
          saved[i] = count
        }
      }
      for (const hasCrash of [false, true]) {
        await host.run(savers => ways.forEach((_, i) => void saveOn(savers, i)))
        await sim.sleep(30)
        if (hasCrash) await host.crash()
        await host.powerOff()
        await host.restart()
        const loaded = await host.run(({ load }) => ways.map(load))
        for (const [i, way] of ways.entries()) expect([saved[i], saved[i]! + 1], way).toContain(loaded[i])
      }
      return host.log.join()
    })
    expect(runs.map(({ value }) => value).join()).toMatch(/synced log lost writes/)
  }, 900_000)
})
