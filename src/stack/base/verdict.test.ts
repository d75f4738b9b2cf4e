import { describe, expect, it } from 'vitest'
import type { Deviation, DeviationKind, Verdict } from './verdict.ts'
import {
  DEVIATION_KINDS,
  deviationTexts,
  exitedVerdict,
  judgeVerdict,
  unreadVerdict,
  type VerdictRules,
  verdictError,
} from './verdict-rules.ts'
import { locateVerdict, verdictBetween } from './verdict-span.ts'
import { CLEAN_VERDICT, uniteVerdicts } from './verdict-sum.ts'

const deviation = (kind: DeviationKind, count: number, more?: Partial<Deviation>): Deviation => ({
  ...{ kind, place: 'a--b', count, unit: 'packet', text: 'lost', remedy: 'try less', lastMs: count },
  ...more,
})
const of = (...deviations: Deviation[]): Verdict => ({ deviations, lateness: [] })
const late = (packets: number, meanUs: number, maxUs: number): Verdict => ({
  deviations: [],
  lateness: [{ place: 'a--b', packets, meanUs, maxUs }],
})

describe('sums of verdicts', () => {
  it('adds the counts of one kind and place, and keeps the latest text', () => {
    const latest = deviation('memory', 5, { text: 'latest' })
    const other = deviation('late', 1)
    expect(uniteVerdicts([of(latest, other), of(deviation('memory', 2))])).toEqual(
      of({ ...latest, count: 7 }, other),
    )
  })

  it('keeps nodes and machines apart', () => {
    const places = [{ node: 'a' }, { node: 'b' }, { node: 'b', machine: 'm2' }]
    const { deviations } = uniteVerdicts(places.map(place => locateVerdict(place, of(deviation('cpu', 1)))))
    expect(deviationTexts(deviations)).toEqual([
      'a: a--b: 1 packet lost\n  b: a--b: 1 packet lost\n  b of m2: a--b: 1 packet lost\n  hint: try less',
    ])
  })

  it('weighs the lateness by packets', () => {
    expect(uniteVerdicts([late(30, 100, 900), late(10, 500, 700)])).toEqual(late(40, 200, 900))
    expect(verdictBetween(late(30, 100, 900), late(40, 200, 900))).toEqual(late(10, 500, 900))
    expect(verdictBetween(late(30, 100, 900), late(30, 100, 900))).toEqual(CLEAN_VERDICT)
  })

  it('judges a measurement only on its own time', () => {
    const before = of(deviation('late', 9), deviation('memory', 3), deviation('overrun', 8))
    const after = of(
      deviation('late', 9),
      deviation('memory', 5),
      deviation('overrun', 2),
      deviation('cpu', 1),
    )
    const counts = verdictBetween(before, after).deviations.map(({ kind, count }) => `${kind} ${count}`)
    expect(counts).toEqual(['memory 2', 'overrun 2', 'cpu 1'])
  })

  it('does not take a process that is silent at both readings for a clean one', () => {
    expect(verdictBetween(unreadVerdict(1), unreadVerdict(2))).toEqual(unreadVerdict(2))
  })
})

describe('the rules of a verdict', () => {
  const all = of(...DEVIATION_KINDS.map(kind => deviation(kind, 1)))

  it.each<[VerdictRules, DeviationKind[], number]>([
    [{}, [], 8],
    [{ measures: 'nothing' }, ['code'], 7],
    [{ measures: 'real' }, ['code', 'cap', 'skipped'], 5],
    [{ measures: 'virtual' }, ['memory', 'overrun', 'code', 'cap', 'skipped'], 3],
    [{ measures: 'virtual', expect: ['memory', 'cap'] }, ['overrun', 'code', 'skipped'], 3],
    [{ isStrict: true, expect: ['cap'] }, DEVIATION_KINDS.filter(kind => kind !== 'cap'), 0],
  ])('%j fails %j, and has %i warnings', (rules, kinds, count) => {
    const { failures, warnings } = judgeVerdict(all, rules)
    expect(failures.map(({ kind }) => kind)).toEqual(kinds)
    expect(warnings).toHaveLength(count)
  })

  it('fails a measurement for a process that has gone, but not for one that is slow to answer', () => {
    const failuresOf = (verdict: Verdict): number =>
      judgeVerdict(verdict, { measures: 'real' }).failures.length
    expect([exitedVerdict(0), unreadVerdict(0)].map(failuresOf)).toEqual([1, 0])
  })

  it('names failed code first', () => {
    expect(verdictError(all.deviations, all).code).toBe('ERR_MODULE_FAULT')
    expect(verdictError([deviation('memory', 2)], all)).toMatchObject({
      code: 'ERR_DEVIATION',
      message: 'a--b: 2 packets lost',
      hint: 'try less',
    })
  })

  it('cuts a long list, but shows each kind', () => {
    const many = Array.from({ length: 20 }, (_, at) => deviation('late', 1, { place: `link${at}` }))
    const texts = deviationTexts([...many, deviation('memory', 1, { remedy: 'add memory' })])
    expect(texts.slice(1)).toEqual([
      'a--b: 1 packet lost\n  hint: add memory',
      'and 9 more deviations; --json lists all',
    ])
  })
})
