import { describe, expect, it } from 'vitest'
import type { EndUsage } from '../end/end-types.ts'
import { type BenchFigure, FIGURES } from '../harness/figures.ts'
import { describeMachine } from '../harness/machine.ts'
import { openingSentences } from '../report/copies-opening.ts'
import { copiesText } from '../report/copies-text.ts'
import { runOf } from '../report/run.ts'
import { formatRun } from '../report/tables.ts'
import type { UserArm } from './arm-file.ts'
import type { Figures } from './copies-arms.ts'
import { computeFigures } from './copies-arms.ts'
import { type CopiesMeasurements, classifyRatios, copiesResult, findCrossover } from './copies-report.ts'
import type { CopiesArmId, CopiesResult } from './copies-result.ts'

const BYTES = 65_536

/** Rounds of an arm with throughput, and time per byte that fits it. */
const rounds = (...gbit: number[]): Figures[] =>
  gbit.map(gbitPerSecond => ({
    gbitPerSecond,
    cpuNsPerByte: 8 / gbitPerSecond,
    userNsPerByte: 4 / gbitPerSecond,
    copiedStack: 0,
    copiedEdge: 0,
    copiedIpc: 0,
  }))

const figuresAt = (size: number | string, arm: string, given: readonly Figures[]): BenchFigure[] =>
  Object.keys(given[0]!).map(figure => ({
    scenario: String(size),
    arm,
    figure,
    rounds: given.map(round => round[figure as keyof Figures]!),
  }))

const arm = (id: CopiesArmId, figures: readonly Figures[]): BenchFigure[] => [
  ...figuresAt(BYTES, id, figures),
  ...figuresAt(
    'turns',
    id,
    figures.map(() => ({ p50Us: 1, p99Us: 2, p999Us: 3 })),
  ),
]

function resultOf(arms: readonly BenchFigure[][], given: Partial<CopiesMeasurements> = {}): CopiesResult {
  return copiesResult({
    machine: { ...describeMachine(1), busy: false },
    commit: null,
    commands: ['putnext bench copies'],
    mode: 'tun',
    quick: true,
    method: [],
    rounds: 5,
    seconds: 1,
    elapsedSeconds: 10,
    messageBytes: BYTES,
    figures: arms.flat(),
    checks: new Map(),
    missing: [],
    modules: null,
    warnings: [],
    ...given,
  })
}

describe('bench/copies-report', () => {
  it('an arm is faster or slower only if every round says so, and rounds are enough', () => {
    expect(classifyRatios([1.1, 1.2, 1.3, 1.1, 1.01])).toBe('faster')
    expect(classifyRatios([0.9, 0.8, 0.99, 0.7, 0.9])).toBe('slower')
    expect(classifyRatios([1.1, 1.2, 0.99, 1.1, 1.1])).toBe('unclear')
    expect(classifyRatios([1.1, 1.2, 1.3])).toBe('unclear')
  })

  it('(e) must beat (c) by 25 % in every round; what it does not reach is explained', () => {
    const held = resultOf([arm('c', rounds(4, 4, 4, 4, 4)), arm('e', rounds(6, 5.1, 6, 6, 6))])
    expect(held.requirements[0]).toMatchObject({ limit: { atLeast: 1.25 }, verdict: 'held', why: null })
    expect(held.requirements[0]!.measured).toBeCloseTo(1.5)
    const missed = resultOf([arm('c', rounds(5, 5, 5, 5, 5)), arm('e', rounds(6, 6, 6, 6, 6))])
    expect(missed.requirements[0]!.verdict).toBe('missed')
    expect(missed.requirements[0]!.why).toContain('processor time outside the kernel: ')
    const unclear = resultOf([arm('c', rounds(4, 4, 4, 4, 4)), arm('e', rounds(6, 4, 6, 6, 6))])
    expect(unclear.requirements[0]!.verdict).toBe('unclear')
  })

  it('(g) may copy nothing in any round, at any place of user space', () => {
    const clean = rounds(9, 9, 9, 9, 9)
    expect(resultOf([arm('g', clean)]).requirements).toMatchObject([{ measured: 0, verdict: 'held' }])
    const dirty = [...clean.slice(1), { ...clean[0]!, copiedEdge: 0.01 }]
    expect(resultOf([arm('g', dirty)]).requirements).toMatchObject([{ measured: 0.01, verdict: 'missed' }])
  })

  it('the control (h) must be slower than (g), or the result says why not, and names the pair', () => {
    const g = arm('g', rounds(9, 9, 9, 9, 9))
    const of = (...gbit: number[]): CopiesResult => resultOf([g, arm('h', rounds(...gbit))])
    expect(of(8, 8, 8, 8, 8).requirements[1]).toMatchObject({ verdict: 'held', why: null })
    const unclear = of(8, 10, 8, 8, 8)
    expect(unclear.requirements[1]).toMatchObject({ verdict: 'unclear' })
    expect(unclear.requirements[1]!.why).toContain("rounds' ratios differ by 25 %")
    expect(unclear.warnings.join()).toContain('extra-copy and standard')
  })

  it('tells arms in their order, every figure a summary over the rounds, and what all rounds lack not at all', () => {
    const partial = rounds(4, 4, 4, 4, 4).map(figures => ({ ...figures, copiedStack: Number.NaN }))
    const { arms, comparisons, series } = resultOf([arm('h', rounds(8, 8, 8, 8, 8)), arm('c', partial)])
    expect(arms.map(({ id }) => id)).toEqual(['c', 'h'])
    expect(arms[0]!.figures.copiedStack).toBeUndefined()
    for (const [name, summary] of Object.entries(arms[0]!.figures)) {
      expect(Object.keys(FIGURES)).toContain(name)
      expect(summary.samples).toHaveLength(5)
    }
    expect(comparisons).toEqual([])
    expect(series.every(({ lines }) => lines.length === 0)).toBe(true)
  })

  it('the crossover is the size from which on every round is for going without the copy', () => {
    const bySize = (id: string, ...times: number[]): BenchFigure[] =>
      times.flatMap((cpuNsPerByte, i) => figuresAt(64 << (4 * i), id, Array(5).fill({ cpuNsPerByte })))
    const crossing = (copying: number[], not: number[]) =>
      findCrossover([...bySize('write', ...copying), ...bySize('sendOwned', ...not)], 'write', 'sendOwned')
    expect(crossing([2, 2, 2, 2], [3, 2.1, 1, 0.5])).toMatchObject({ bytes: 16_384, copyWinsUpTo: 1_024 })
    expect(crossing([2, 2], [1, 1])).toMatchObject({ bytes: 64, copyWinsUpTo: null })
    expect(crossing([1, 1], [2, 2])).toMatchObject({ bytes: null, copyWinsUpTo: 1_024 })
    expect(crossing([1], [])).toBeNull()
  })

  it('without devices, with too few rounds, or on a machine that was busy, it says so', () => {
    const machine = { ...describeMachine(1), busy: true, load: 3 }
    const { warnings } = resultOf([arm('g', rounds(9, 1))], { mode: 'wire', rounds: 2, machine })
    expect(warnings.join('\n')).toMatch(/was busy.*2 rounds decide nothing.*two stacks of one process/s)
  })

  it('what several processes used is added up at the rate of each, by byte that the program gave away', () => {
    const used = (given: Partial<EndUsage>): EndUsage => ({
      seconds: 1,
      bytes: 0,
      cpuUs: 0,
      userUs: 0,
      copied: {},
      calls: 0,
      heapBytes: 0,
      pauses: 0,
      pauseMaxMs: 0,
      packets: null,
      each: [],
      ...given,
    })
    const program = used({
      bytes: 1e9,
      cpuUs: 500_000,
      copied: { stack: 0, ipc: 5e8, 'ipc-kernel': 1e9 },
      calls: 1_000,
      pauseMaxMs: 1,
    })
    const daemon = used({
      seconds: 2,
      cpuUs: 1_000_000,
      copied: { kernel: 2e9, 'ipc-kernel': 2e9 },
      calls: null,
      packets: 4_000,
      pauseMaxMs: 3,
    })
    expect(computeFigures([program, daemon])).toMatchObject({
      gbitPerSecond: 8,
      cpuNsPerByte: 1,
      copiedStack: 0,
      copiedIpc: 0.5,
      copiedIpcKernel: 2,
      copiedKernel: 1,
      syscallsPerMb: 3,
      gcPauseMaxMs: 3,
    })
  })

  const steady = (gbit: number): Figures[] => rounds(gbit, gbit, gbit, gbit, gbit)

  it('opens with what the rounds support, and no more', () => {
    const writes = [64, 4_096].flatMap((bytes, i) => [
      figuresAt(bytes, 'write', steady(2)),
      figuresAt(bytes, 'sendOwned', steady(1 + 2 * i)),
    ])
    const others = [arm('g', steady(10)), arm('p', steady(1)), arm('b', steady(9))]
    expect(openingSentences(resultOf([...others, arm('h', steady(8)), ...writes]))).toEqual([
      'On this machine one copy of a 64\u00a0KiB message costs 13.1 µs, and makes a transfer take 25 % longer.',
      'Avoiding a copy pays from writes of 4\u00a0KiB on; at 64\u00a0B copying is cheaper.',
      'These cost more than a copy: packets of 1,500 bytes (10 times as long).',
    ])
    const [cost, size] = openingSentences(resultOf([...others, arm('h', rounds(8, 11, 8, 8, 8))]))
    expect(cost).toContain('cannot tell')
    expect(size).toContain('no size')
  })

  it.each([
    [100, 'no gain: Linux copied 100 %'],
    [0, 'faster'],
  ])('a faster send of which Linux copied %i per cent', (copiedAfterAll, text) => {
    const sends = steady(9).map(figures => ({ ...figures, copiedAfterAll }))
    const result = resultOf([figuresAt('file-1', 'kernel', steady(3)), figuresAt('file-1', 'uring', sends)])
    expect(copiesText(result)).toMatch(new RegExp(`io-uring × 1 .* ${text}`))
  })

  it('a starved round is missing, also from the saved run, and the other rounds decide', () => {
    const result = resultOf([
      arm('g', rounds(9, Number.NaN, 9, 9, 90, 9)),
      arm('h', rounds(8, 8, 8, 8, 8, 8)),
    ])
    expect(result.requirements.map(({ verdict }) => verdict)).toEqual(['held', 'held'])
    expect(result.warnings).toEqual([
      '65536, standard, throughput, Gbit/s: starved in 1 of 6 rounds: too little got through to be measured',
    ])
    expect(openingSentences(JSON.parse(JSON.stringify(result)))).toEqual(openingSentences(result))
  })

  it('the text fits a terminal, and counts one round', () => {
    const text = copiesText(resultOf([arm('g', rounds(9)), arm('h', rounds(8))], { rounds: 1 }))
    expect(text).toContain('\n1 round, ')
    expect(text.split('\n').filter(line => line.includes('   ') && line.length > 120)).toEqual([])
  })

  it("the text compares a user's arm only in its table of workloads", () => {
    const own = [{ name: 'fresh', title: 'fresh', what: '', against: 'g' } as UserArm]
    const text = copiesText(resultOf([arm('g', rounds(9)), figuresAt(BYTES, 'fresh', rounds(8))], { own }))
    expect(text).not.toContain('fresh over standard')
    expect(text).toMatch(/After: fresh.*\n.*\nmessages of /)
  })

  it('the text has every arm, every step and every requirement', () => {
    const result = resultOf([arm('g', rounds(9, 9, 9, 9, 9)), arm('h', rounds(8, 8, 8, 8, 8))])
    const text = formatRun(runOf(result))
    for (const part of ['\nstandard  ', 'extra-copy over standard: one copy more', 'slower', 'held'])
      expect(text).toContain(part)
  })
})
