import { describe, expect, it } from 'vitest'
import { BenchProgress, formatDuration } from './progress.ts'

describe('bench/progress', () => {
  it('guesses until a step is done, then goes by what steps took', () => {
    let now = 0
    const output: string[] = []
    const progress = new BenchProgress(
      Array(4).fill({ kind: 'load', ms: 5_000 }),
      20_000,
      text => output.push(text),
      () => now,
    )
    progress.report('one')
    now = 10_000
    progress.step()
    progress.report('two')
    now = 95_000
    progress.report('still two')
    expect(output).toEqual([
      '[0/4] one (about 20 s left)',
      '[1/4] two (about 30 s left)',
      '[1/4] still two (about 0 s left)',
    ])
  })

  it('a slow start says nothing about the loads, and optional steps end with the time', () => {
    let now = 0
    let output = ''
    const loads = Array(10).fill({ kind: 'load', ms: 1_000, isOptional: true })
    const print = (text: string): void => {
      output = text
    }
    const progress = new BenchProgress([{ kind: 'start', ms: 1_000 }, ...loads], 30_000, print, () => now)
    const after = (ms: number): string => {
      now += ms
      progress.step()
      progress.report('')
      return output
    }
    expect(after(9_000)).toContain('about 10 s')
    expect(after(2_000)).toContain('about 18 s')
    expect(after(14_000)).toContain('about 8 s')
    expect(progress.skips()).toBe(false)
    expect(after(8_000)).toContain('about 0 s')
    expect(progress.skips()).toBe(true)
  })

  it('minutes from sixty seconds on', () => {
    expect(formatDuration(59_400)).toBe('59 s')
    expect(formatDuration(125_000)).toBe('2 min 5 s')
  })
})
