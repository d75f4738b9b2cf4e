// @module-tag long
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { runOf } from '../../../tools/bench/report/run.ts'
import { formatRun } from '../../../tools/bench/report/tables.ts'
import { run } from './farm.ts'
import { type Capacity, FARM_COSTS, farmCapacity } from './farm-capacity.ts'
import { minGrowth } from './farm-growth.ts'

describe('bench/farm', () => {
  it('packets pass with a balancer and without one, and are compared', async () => {
    const report = await run(FEATURES, { rounds: 1, seconds: 0.05, warmupSeconds: 0, only: ['packets'] })
    expect(report.scenarios[0]!.arms.map(({ name }) => name)).toEqual(['forward', 'direct', 'nat'])
    expect(report.requirements).toHaveLength(2)
    expect(formatRun(runOf(report))).toMatch(/balancer, direct return +[0-9,]+/)
    await expect(run(FEATURES, { only: ['speed'] })).rejects.toThrow('no scenario "speed"')
  })

  it.each([
    ['servers', {}, [1, 2, 4]],
    ['link', { linkBits: 50_000_000 }, [1, 4]],
    ['balancer', { packetUs: 100 }, [1, 4]],
  ] as const)('capacity is linear until something is full, here the %s', async (part, costs, sizes) => {
    const found = await farmCapacity(FEATURES, 'nat', sizes, { ...FARM_COSTS, ...costs })
    expect(found.map(({ bottleneck }) => bottleneck)).toEqual([...sizes.slice(1).map(() => 'servers'), part])
    expect(minGrowth(found)).toBeGreaterThan(0.95)
    expect(found[0]!.requestsPerSecond).toBeCloseTo(1_000_000 / FARM_COSTS.requestUs, -2)
    const last = found.at(-1)!
    expect(last.utilization[part]).toBeGreaterThan(0.95)
    if (part !== 'servers') expect(last.utilization.servers).toBeLessThan(0.9)
  })

  it('growth is judged at each size until something else is full, also where the servers are not busiest', () => {
    const at = (servers: number, requestsPerSecond: number, link: number): Capacity => ({
      ...{ servers, requestsPerSecond, bottleneck: link > 0.8 ? 'link' : 'servers' },
      utilization: { servers: 0.8, link, balancer: 0.1 },
    })
    expect(minGrowth([at(1, 100, 0.1), at(8, 640, 0.85), at(16, 800, 1)])).toBe(0.8)
    expect(minGrowth([at(1, 100, 0.1), at(8, 800, 0.85), at(16, 800, 1)])).toBe(1)
  })
})
