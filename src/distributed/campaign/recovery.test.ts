import { describe, expect, it } from 'vitest'
import { World } from '../../entry/sim.ts'
import { judgeRecovery, type Survivor } from './recovery.ts'

async function judged(survivorIn: (world: World) => Omit<Survivor, 'name'>): Promise<[string[], number]> {
  const world = new World()
  const survivors = [{ name: 'anna', ...survivorIn(world) }]
  return [await judgeRecovery(world, survivors, { withinMs: 5_000, pauseMs: 100 }), world.nowMs]
}

function fail(message: string): never {
  throw new Error(message)
}

describe('sim/recovery', () => {
  it('ends as soon as a survivor has worked three times in a row', async () => {
    expect(await judged(() => ({ use: () => {} }))).toEqual([[], 200])
    expect(await judged(world => ({ use: () => world.nowMs >= 4_900 || fail('no') }))).toEqual([[], 5_100])
  })

  it('names the survivor, the bound and the last error', async () => {
    const [problems] = await judged(world => ({
      use: () => world.nowMs > 5_000 || fail(`at ${world.nowMs}`),
    }))
    expect(problems).toEqual(['anna does not work again within 5 s: at 4900'])
  })

  it('does not accept a survivor that works only now and then', async () => {
    let uses = 0
    const [problems] = await judged(() => ({ use: () => ++uses % 3 > 0 || fail('no leader') }))
    expect(problems).toEqual(['anna does not keep working after 5 s: no leader'])
  })

  it('does not wait beyond the bound for a call, whether it is the first or a later one', async () => {
    expect(await judged(world => ({ use: () => world.delay(5_001) }))).toEqual([
      ['anna does not work again within 5 s: a call neither succeeds nor fails'],
      5_000,
    ])
    expect(await judged(world => ({ use: () => world.nowMs === 0 || new Promise(() => {}) }))).toEqual([
      ['anna does not keep working after 5 s: a call neither succeeds nor fails'],
      5_100,
    ])
  })

  it('replaces a survivor only after an error that asks for it, and the replacement must work', async () => {
    const replaced = async (message: string, worksFrom: number): Promise<string[]> => {
      let made = 0
      const [problems] = await judged(() => ({
        use: () => made >= worksFrom || fail(message),
        replacement: {
          isAskedBy: error => (error as Error).message === 'closed',
          make: () => ++made > 1 || fail('refused'),
        },
      }))
      return problems
    }
    expect(await replaced('closed', 1)).toEqual([])
    expect(await replaced('timed out', 1)).toEqual(['anna does not work again within 5 s: timed out'])
    expect(await replaced('closed', Infinity)).toEqual(['anna does not work again within 5 s: closed'])
  })
})
