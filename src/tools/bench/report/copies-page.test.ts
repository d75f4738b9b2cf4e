import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { CopiesResult } from '../copies/copies-result.ts'
import { copiesPage } from './copies-page.ts'
import { tableMarkup } from './page.ts'

const SAMPLE = JSON.parse(
  readFileSync(new URL('../../../../test/bench/copies-sample.json', import.meta.url), 'utf8'),
) as CopiesResult

const ids = (page: string): string[] =>
  [...page.matchAll(/<svg[^>]*aria-labelledby="(\S+)-title/g)].map(one => one[1]!)

describe('bench/report/copies-page', () => {
  const page = copiesPage(SAMPLE)

  it('has every figure, each with a title, a description and a table', () => {
    expect(ids(page)).toEqual([
      'slowdowns',
      'throughput-gbitPerSecond',
      'throughput-by-size',
      'cpu-by-size',
      'edge-throughput-by-size',
      'edge-cpu-by-size',
      'modules',
      'operations',
      'copied-copiedStack',
      'latency-p50Us',
      'latency-p99Us',
      'heap-heapBytesPerGb',
      'syscalls-syscallsPerMb',
    ])
    for (const id of ids(page)) {
      expect(page).toMatch(
        new RegExp(`<title id="${id}-title">[^<]+</title><desc id="${id}-desc">[^<]+</desc>`),
      )
    }
    const sections = [...page.matchAll(/<section id="figure-[\s\S]*?<\/section>/g)].map(one => one[0])
    expect(sections).toHaveLength(13)
    for (const section of sections) expect(section).toMatch(/<caption>[^<]+<\/caption>/)
  })

  it('shows one chart with a legend, and folds the rest', () => {
    const shown = page.replace(/<details>.*?<\/details>/gs, '')
    expect(ids(shown)).toEqual(['slowdowns'])
    expect(shown).toMatch(/>median<.*>one round<.*>range of rounds<.*>the baseline</)
  })

  it('says of every plot which way is better, and whether its scale is logarithmic', () => {
    for (const [plot] of page.matchAll(/<svg.*?<\/svg>/gs)) expect(plot).toMatch(/\((more|less) is better/)
    expect(page).toContain('>throughput, Gbit/s (more is better)<')
    expect(page).toContain('>time of one call, ns (less is better; log scale)<')
  })

  it('says that the C programs have an easier job', () => {
    expect(page).toContain('The job is easier in C (kernel, raw-tun)')
  })

  it('aligns n/a with the numbers of its column', () => {
    const rows = [
      ['one', { value: '1', range: '' }],
      ['other', 'n/a'],
    ]
    expect(tableMarkup({ caption: '', head: ['', 'ns'], rows })).not.toContain('class="text"')
  })

  it('needs nothing from anywhere, and runs nothing', () => {
    expect(page).not.toMatch(/(src|href|action)="(?!#|data:)/)
    expect(page).not.toMatch(/url\((?!#)/)
    expect(page).not.toMatch(/@import|<link|<img|<iframe/)
    expect([...page.matchAll(/<script[^>]*>/g)].map(one => one[0])).toEqual([
      '<script type="application/json" id="result">',
    ])
  })

  it('carries what it was made from, twice: for programs and for the reader', () => {
    const inside = /<script type="application\/json" id="result">(.*?)<\/script>/s.exec(page)![1]!
    expect(JSON.parse(inside)).toEqual(SAMPLE)
    const saved = /href="data:application\/json;base64,([^"]+)"/.exec(page)![1]!
    expect(JSON.parse(Buffer.from(saved, 'base64').toString())).toEqual(SAMPLE)
  })

  it('ids are there once', () => {
    const all = [...page.matchAll(/ id="([^"]+)"/g)].map(one => one[1]!)
    expect(all.length).toBe(new Set(all).size)
  })

  it('no coordinate is no number', () => {
    expect(page.replace(/<script[\s\S]*/, '')).not.toMatch(/NaN|Infinity|undefined/)
  })

  it('text of the result is text of the page, not markup', () => {
    const hostile = '</script><b onclick="x">&'
    const reported = copiesPage({ ...SAMPLE, warnings: [hostile], commands: [hostile] })
    expect(reported).not.toContain('<b onclick')
    expect(reported.match(/<\/script>/g)).toHaveLength(1)
    expect(reported).toContain('&lt;/script&gt;&lt;b onclick=&quot;x&quot;&gt;&amp;')
  })

  it('a run without root has fewer arms and figures, and the page says which are missing', () => {
    const arms = SAMPLE.arms.slice(2, 5).map(arm => ({
      ...arm,
      figures: { gbitPerSecond: arm.figures.gbitPerSecond! },
    }))
    const missing = [{ id: 'a' as const, title: 'a daemon', reason: 'needs root' }]
    const series = SAMPLE.series.filter(({ id }) => id === 'modules')
    const small = { ...SAMPLE, mode: 'wire' as const, arms, missing, series, crossover: null, operations: [] }
    const reported = copiesPage(small)
    expect(ids(reported)).toEqual(['throughput-gbitPerSecond', 'modules'])
    expect(reported).toContain('Not measured: daemon: needs root')
    expect(reported).toContain('no device')
    expect(reported.replace(/<script[\s\S]*/, '')).not.toMatch(/NaN|Infinity|undefined/)
  })

  it('nothing measured is a page, too', () => {
    const nothing = {
      ...SAMPLE,
      arms: [],
      series: [],
      comparisons: [],
      operations: [],
      requirements: [],
      crossover: null,
    }
    expect(ids(copiesPage({ ...nothing, moduleSlope: null }))).toEqual([])
  })
})
