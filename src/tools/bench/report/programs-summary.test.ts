// @module-tag long
import { describe, expect, it } from 'vitest'
import { buildProfile, type CopyProfile } from '../../copies/profile.ts'
import type { MachineInfo } from '../harness/machine.ts'
import { changedPlaces } from '../programs/changed-places.ts'
import { computeChange } from '../programs/changes.ts'
import type { ComparedProgram, ProgramComparison } from '../programs/comparison.ts'
import { programsPage, programsText } from './programs-report.ts'
import { type ProgramsSummary, summarizePrograms } from './programs-summary.ts'

const PAYLOAD = 200e6

/** @param copies - copies per byte, by "file:line" */
function profile(copies: Record<string, number>, payloadBytes: number | null = PAYLOAD): CopyProfile {
  const rows = Object.entries(copies).map(([place, times]) => ({
    key: ['script', place] as const,
    bytes: times * (payloadBytes ?? PAYLOAD),
    calls: 1,
  }))
  return buildProfile(rows, {
    shortestBytes: 256,
    payloadBytes: payloadBytes ?? undefined,
    originOf(key) {
      const [file, line] = String(key[1]).split(':')
      return { kind: 'program', name: 'Buffer.from', file: file!, line: Number(line) }
    },
  })
}

const program = (counts: CopyProfile, times: readonly number[]): ComparedProgram => ({
  command: 'node <app>.js',
  profile: counts,
  runs: times.map(cpuMs => ({
    cpuMs,
    elapsedMs: 3_000,
    peakBytes: 1e8,
    cpuMsByProcess: {},
    leftRunning: [],
  })),
})

function comparison(
  times: readonly number[],
  now = profile({ 'b.js:1': 1 }),
  busy = false,
): ProgramComparison {
  const before = program(profile({ 'a.js:1': 1, 'a.js:2': 1 }), Array(times.length).fill(2_000))
  const after = program(now, times)
  const [cpuMs, elapsedMs, peakBytes] = (['cpuMs', 'elapsedMs', 'peakBytes'] as const).map(figure =>
    computeChange(figure, before.runs, after.runs),
  )
  return {
    version: 1,
    rounds: times.length,
    before,
    after,
    changes: { cpuMs: cpuMs!, elapsedMs: elapsedMs!, peakBytes: peakBytes! },
    places: changedPlaces(before.profile, now, (_, line) => `code ${line}`),
    machine: { busy, load: 2, processor: 'a CPU', startedAt: '2030-01-01' } as MachineInfo,
    warnings: [],
  }
}

const answerOf = (compared: ProgramComparison): ProgramsSummary => summarizePrograms(compared, '/')

const FASTER = [1_700, 1_760, 1_780, 1_780, 1_800, 1_860]
const NOISY = [1_800, 1_900, 1_900, 1_900, 1_950, 2_100]

it('the chart of the ratios gives no number for a change that is unclear', () => {
  const page = programsPage(comparison([1_500, 2_600, 1_900, 2_200, 1_700, 2_400, 2_100, 1_800]), '/')
  const labels = [...page.matchAll(/class="value">([^<]*)/g)].map(([, label]) => label)
  expect(labels[2]).toBe('cannot tell')
})

describe('the answer of a comparison', () => {
  it('claims a change of the CPU time with its interval', () => {
    const sentence = '1.0 fewer copies per byte; 11 % less CPU time (7 to 15 %).'
    expect(answerOf(comparison(FASTER))).toMatchObject({ sentence, advice: null })
    expect(programsText(comparison(FASTER), '/')).toMatch(/^a\.js:2 {2}Buffer\.from +1\.00 +0\.00 +-1\.00$/m)
    const page = programsPage(comparison(FASTER), '/')
    expect(page).toContain(`<p>${sentence}</p>`)
    expect(page).not.toContain('<app>')
  })

  it('says what would help if it cannot tell', () => {
    expect(answerOf(comparison(NOISY, undefined, true))).toMatchObject({
      sentence: '1.0 fewer copies per byte; cannot tell whether the CPU time changed (-10 to +5 %).',
      advice: 'What would help: an idle machine; --rounds 30, to see a change of 5 %.',
    })
    expect(answerOf(comparison(FASTER.slice(1))).advice).toBe('What would help: --rounds 16.')
  })

  it('says that the payloads differ, or that the start is much of a run', () => {
    const { sentence, notes } = answerOf(comparison(Array(6).fill(300), profile({ 'b.js:1': 2 }, 1e8)))
    expect(sentence).toMatch(/^About as many copies per byte; 85 % less .*; but the payloads differ\.$/)
    expect(notes.join('\n')).toMatch(/^After: The payload is 100\.0 MB.*only 0\.30 s of CPU time/ms)
  })

  it('names the copies that it cannot see, for the program that makes them', () => {
    const unseen = [{ kind: 'addons', where: ['/x/zip.node'], bytes: null }] as const
    const { notes } = answerOf(comparison(FASTER, { ...profile({ 'b.js:1': 1 }), unseen }))
    expect(notes.filter(note => note.includes('zip.node'))).toEqual([expect.stringMatching(/^After: /)])
  })

  it('compares bytes without a payload', () => {
    const { sentence } = answerOf(comparison(FASTER, profile({ 'b.js:1': 1 }, null)))
    expect(sentence).toMatch(/^200\.0 MB less copied;/)
  })
})

describe('changedPlaces', () => {
  const SOURCES: Record<string, string[]> = { 'a.js': ['x', 'y', 'z'], 'b.js': ['new', '  y', 'w', 'x'] }
  const changed = (before: Record<string, number>, after: Record<string, number>): string[] =>
    changedPlaces(profile(before), profile(after), (file, line) => SOURCES[file]![line - 1]!).map(pair =>
      [pair.before, pair.after].map(place => place?.line ?? '-').join(' '),
    )

  it('follows a line to another file and number', () => {
    expect(changed({ 'a.js:1': 1, 'a.js:2': 1 }, { 'b.js:2': 1 })).toEqual(['1 -'])
    expect(changed({ 'a.js:1': 1, 'a.js:2': 1 }, { 'b.js:4': 0.5, 'b.js:2': 1 })).toEqual(['1 4'])
  })

  it('pairs a reworded line only if it copies as much', () => {
    expect(changed({ 'a.js:3': 1 }, { 'b.js:1': 1.01 })).toEqual([])
    expect(changed({ 'a.js:3': 1 }, { 'b.js:3': 3 })).toEqual(['- 3', '3 -'])
  })
})
