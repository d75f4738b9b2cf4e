import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { parseSeeds } from '../../lab/sim/seeds.ts'
import { csvLines } from '../timeline/csv.ts'
import { parseCsv } from './csv-rows.ts'
import { RunningMean, studentT } from './mean.ts'
import { planSweep } from './plan.ts'
import { plotSvg } from './plot-svg.ts'
import { SweepPlots } from './plots.ts'
import { flowRows, withRun } from './rows.ts'
import { COLOURS } from './sheet.ts'
import { makeXAxis } from './x-axis.ts'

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
    const text = `a,b,c\r\n${csvLines([['x,"y"\nz', null, '=1']])}\n`
    expect(parseCsv('f', text)).toEqual([{ a: 'x,"y"\nz', c: '=1' }])
    expect(() => parseCsv('f', 'a,b\n1')).toThrow('f: row 2 has 1 cells')
    expect(() => parseCsv('f', 'a,b\n1,"2')).toThrow('f: row 2 has a stray quote')
    expect(parseCsv('f', 'a, b\r\n,\n\n 1 ," 2"')).toEqual([{ a: '1', b: ' 2' }])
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
    ['0.1% 0.01 10%', 'log', 50],
    ['500ms 1s 2.5s', 'linear', 40],
    ['100kbit 1mbit 1gbit', 'log', 25],
    ['512KiB 1MiB 2560KiB', 'linear', 40],
    ['1 25 50', 'linear', 50],
    ['0 1ms 100ms', 'log', 30],
    ['10ms 1mbit', 'categories', 75],
    ['1.0.1 1.0.2', 'categories', 75],
  ])('puts %s on an axis of the kind %s', (text, scale, second) => {
    const values = text.split(' ')
    const axis = makeXAxis(values, [], 0, 100)
    expect(axis.scale).toBe(scale)
    expect(axis.position(values[1]!)).toBeCloseTo(second)
  })

  const plotsOf = (lists: Record<string, string>): SweepPlots =>
    new SweepPlots(planSweep(lists, parseSeeds('1-3', '')))
  const svgOf = (plots: SweepPlots, name: string): string => plotSvg(plots, plots.plots.get(name)!, [])
  const textsOf = (svg: string, pattern: RegExp): string[] =>
    [...svg.matchAll(pattern)].map(found => found[1]!)

  it('draws means and intervals, a gap for a failure, and a reference curve', () => {
    const plots = plotsOf({ fixed: '1', n: '0,1,2', cc: '<a>,b' })
    const flow = { cc: '<a>', seed: 1, kind: 'ping', flow: 'f' }
    for (const meanMs of [4, 5, 6]) plots.add({ ...flow, n: '0', meanMs })
    plots.add({ ...flow, n: '1', failed: 'lost' })
    plots.add({ ...flow, n: '2', meanMs: 10 })
    const reference = parseCsv('law', 'n,meanMs,kind\n2,10,\n0,0,ping\n1,99,other')
    expect(plots.addOverlay('law', reference)).toBe(true)
    expect(plots.addOverlay('law', [{ n: '1', other: '1' }])).toBe(false)
    expect([...plots.plots.keys()]).toEqual(['ping-meanMs'])
    const svg = svgOf(plots, 'ping-meanMs')
    // The y axis has 0 ms at 328 and 11 ms at 48. The interval is 5 ± 2.484.
    expect(svg).toContain('M110 200.7M600 73.5" stroke-width="1.5"/>')
    expect(svg).toContain('"M110 264m-4 0h8m-4 0V137.5m-4 0h8"')
    expect(svg).toContain('M110 328L600 73.5" stroke-width="1.5" stroke-dasharray')
    expect(svg).toContain('>cc=&lt;a&gt;<')
    expect(textsOf(svg, /short">(.*?)</g)).toEqual(['0/3', '1/3'])
  })

  it('shows a series that always failed, and none whose flow has no such figure', () => {
    const plots = plotsOf({ n: '1,2', cc: 'udp,tcp,refused,crashed' })
    plots.add({ n: '1', cc: 'udp', kind: 'iperf', flow: 'f', lostPercent: 1 })
    plots.add({ n: '2', cc: 'udp', failed: 'no run' })
    plots.add({ n: '1', cc: 'tcp', kind: 'iperf', flow: 'f', retransmits: 1 })
    plots.add({ n: '1', cc: 'refused', kind: 'iperf', flow: 'f', failed: 'no flow' })
    plots.add({ n: '1', cc: 'crashed', failed: 'no run' })
    expect(textsOf(svgOf(plots, 'iperf-lostPercent'), />cc=(.*?)</g)).toEqual(['udp', 'refused', 'crashed'])
  })

  it('shows pings that got no answer', () => {
    const plots = plotsOf({ n: '1,2' })
    plots.add({ n: '1', kind: 'ping', flow: 'near', sent: 2, answered: 2, p99Ms: 1 })
    plots.add({ n: '1', kind: 'ping', flow: 'far', sent: 2, answered: 0 })
    expect(svgOf(plots, 'ping-p99Ms')).toMatch(/>far<.*>Some requests got no answer/)
  })

  it('has only the flows of its kind on the x axis', () => {
    const plots = plotsOf({})
    plots.add({ kind: 'ping', flow: 'probe', meanMs: 1 })
    plots.add({ kind: 'ping', flow: 'lost', failed: 'no answer' })
    plots.add({ kind: 'iperf', flow: 'bulk', seconds: 1 })
    expect(plots.xValuesOf(plots.plots.get('ping-meanMs')!)).toEqual(['probe', 'lost'])
  })

  it("does not average over another sweep's variables", () => {
    const plots = plotsOf({ n: '1,2' })
    plots.add({ n: '1', kind: 'ping', flow: 'f', meanMs: 1 })
    plots.addOverlay('old', parseCsv('old', 'n,mtu,cc,seed,meanMs\n1,9,a,1,5\n1,9,b,1,7'))
    expect(textsOf(svgOf(plots, 'ping-meanMs'), />([^>]*), old</g)).toEqual(['cc=a', 'cc=b'])
  })

  it('draws a sweep without the variable of the x axis as a level line, and refuses other such files', () => {
    const plots = plotsOf({ n: '1,2' })
    plots.add({ n: '1', kind: 'ping', flow: 'f', meanMs: 1 })
    const baseline = parseCsv('tail', 'queue,seed,meanMs\ndroptail,1,4\ndroptail,2,6')
    plots.checkOverlay('tail', baseline)
    plots.addOverlay('tail', baseline)
    const points = plots.seriesOf({ kind: 'ping', figure: 'meanMs' })[1]!.figures.get('meanMs')!
    expect([...points].map(([x, { mean }]) => `${x}: ${mean}`)).toEqual(['1: 5', '2: 5'])
    for (const text of ['m,meanMs\n1,4', 'n,seed,meanMs\n1,1,4\n,2,6'])
      expect(() => plots.checkOverlay('law', parseCsv('law', text))).toThrow('needs a value of n')
  })

  it('gives the curves of two other files different colours', () => {
    const plots = plotsOf({ n: '1,2' })
    plots.add({ n: '1', kind: 'ping', flow: 'f', meanMs: 1 })
    for (const file of ['law', 'linux']) plots.addOverlay(file, [{ n: '1', meanMs: '2' }])
    const svg = svgOf(plots, 'ping-meanMs')
    expect(COLOURS.filter(colour => svg.includes(colour))).toHaveLength(3)
  })

  it('has the colours of the web UI', () => {
    const sheet = readFileSync(new URL('../page/page.css', import.meta.url), 'utf8')
    for (const colour of COLOURS) expect(sheet).toContain(`light-dark(${colour},`)
  })
})
