import { describe, expect, it } from 'vitest'
import { parseSeeds } from '../../lab/sim/seeds.ts'
import { csvLine } from '../../stack/base/csv.ts'
import { xAxisOf, yAxisOf } from './axes.ts'
import { RunningMean, studentT } from './mean.ts'
import { planSweep } from './plan.ts'
import { plotSvg } from './plot-svg.ts'
import { SweepPlots } from './plots.ts'
import { flowRows, parseCsv, withRun } from './rows.ts'

describe('sweep/plan', () => {
  it.each([
    [{ a: '1,1' }, '1', 'repeats a value'],
    [{ a: '1,' }, '1', 'empty value'],
    [{ seed: '1,2' }, '1', 'is a column'],
    [{ a: '1' }, '1-3,2', 'repeats a seed'],
    [{ a: '1,2' }, '1-4000000000', 'too many'],
  ])('refuses %j with the seeds %s', (lists, seeds, message) => {
    expect(() => planSweep(lists, parseSeeds(seeds, ''))).toThrow(message)
  })

  it('keeps an escaped comma', () => {
    expect(planSweep({ a: 'x\\,y,z' }, parseSeeds('1', '')).combinations).toEqual([{ a: 'x,y' }, { a: 'z' }])
  })
})

describe('sweep/rows', () => {
  it('has every field of a report, and no figure that was not measured', () => {
    const iperf = [
      { name: 'x', seconds: 2, fresh: { deep: 0 }, jitterMs: null, failed: null },
      { name: 'y', seconds: 0, failed: 'refused' },
    ]
    expect(flowRows({ iperf, traffic: [] }).map(row => withRun(row, { seconds: '5' }, 7))).toEqual([
      { seconds: '5', seed: 7, kind: 'iperf', flow: 'x', 'flow.seconds': 2, 'fresh.deep': 0 },
      { seconds: '5', seed: 7, kind: 'iperf', flow: 'y', failed: 'refused' },
    ])
    expect(flowRows({ iperf: [], traffic: [] })).toEqual([{ failed: expect.stringContaining('nothing') }])
  })

  it('reads the CSV that it writes, and refuses a ragged one', () => {
    const text = `a,b,c\r\n${csvLine(['x,"y"\nz', null, 1])}\n`
    expect(parseCsv('f', text)).toEqual([{ a: 'x,"y"\nz', c: '1' }])
    expect(() => parseCsv('f', 'a,b\n1')).toThrow('f: row 2 has 1 cells')
    expect(() => parseCsv('f', 'a,b\n1,"2')).toThrow('stray quote')
  })
})

describe('sweep/plots', () => {
  it("gives the interval of Student's t", () => {
    const sample = new RunningMean()
    sample.add(1)
    expect(sample.margin).toBeNull()
    for (const value of [2, 3, 4, 5]) sample.add(value)
    expect(sample.mean).toBe(3)
    expect(sample.margin).toBeCloseTo(1.963, 3)
    expect([9, 10, 30, 1_000].map(n => studentT(n).toFixed(3))).toEqual(['2.262', '2.228', '2.042', '1.962'])
  })

  it.each([
    ['0.1% 0.01 10%', 'log', 0.5],
    ['500ms 1s 2.5s', 'linear', 0.25],
    ['100kbit 1mbit 1gbit', 'log', 0.25],
    ['512KiB 1MiB 2560KiB', 'linear', 0.25],
    ['1 26 51', 'linear', 0.5],
    ['0 1ms 100ms', 'ranks', 0.5],
    ['10ms 1mbit', 'categories', 0.75],
  ])('puts %s on an axis of the kind %s', (text, scale, second) => {
    const values = text.split(' ')
    const axis = xAxisOf(values)
    expect(axis.scale).toBe(scale)
    expect(axis.place(values[1]!)).toBeCloseTo(second)
  })

  it('has round ticks on the y axis', () => {
    expect(yAxisOf(3, 9.4).ticks).toEqual([0, 2, 4, 6, 8, 10])
    expect(yAxisOf(2, 900).ticks).toEqual([1, 10, 100, 1_000])
    expect(yAxisOf(0, 0).ticks.at(-1)).toBe(1)
  })

  it('draws means and intervals, a gap for a failure, and a reference curve', () => {
    const plots = new SweepPlots({ values: { fixed: ['1'], n: ['1', '2', '3'], cc: ['<a>', 'b'] } })
    const flow = { cc: '<a>', seed: 1, kind: 'ping', flow: 'f' }
    for (const meanMs of [4, 5, 6]) plots.add({ ...flow, n: '1', meanMs })
    plots.add({ ...flow, n: '2', failed: 'lost' })
    plots.add({ ...flow, n: '3', meanMs: 10 })
    const reference = parseCsv('law', 'n,meanMs,kind\n3,10,\n1,0,ping\n2,99,other')
    expect(plots.addBeside('law', reference)).toBe(true)
    expect(plots.addBeside('law', [{ n: '1', other: '1' }])).toBe(false)
    expect([...plots.plots.keys()]).toEqual(['ping-meanMs'])
    const svg = plotSvg(plots, plots.plots.get('ping-meanMs')!, [])
    // The y axis has 0 ms at 320 and 10 ms at 40. The interval is 5 ± 2.484.
    expect(svg).toContain('M114 180M596 40" stroke-width="1.5"/>')
    expect(svg).toContain('"M114 249.6m-4 0h8m-4 0V110.4m-4 0h8"')
    expect(svg).toContain('M114 320L596 40" stroke-width="1.5" stroke-dasharray')
    expect(svg).toContain('>cc=&#60;a&#62;<')
  })
})
