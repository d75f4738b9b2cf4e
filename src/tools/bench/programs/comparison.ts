/** Compares two commands: counts the copies of each, and then times them in turns without the profiler. */
import { readFileSync } from 'node:fs'
import { StackError } from '../../../stack/base/errors.ts'
import type { CopyProfile } from '../../copies/profile.ts'
import { CopyProfiler } from '../../copies/profiler.ts'
import {
  describeMachine,
  type MachineInfo,
  readProcessorTimes,
  stolenTimeWarnings,
} from '../harness/machine.ts'
import { BenchProgress, type OnProgress } from '../harness/progress.ts'
import { rotated } from '../harness/statistics.ts'
import { type ChangedPlace, changedPlaces, type SourceLine } from './changed-places.ts'
import { computeChange, type FigureChange, type RunFigure } from './changes.ts'
import { type RunSettings, type TimedRun, timedRun } from './timed-run.ts'

export const SIDES = ['before', 'after'] as const
export type ComparedSide = (typeof SIDES)[number]

export interface ComparedProgram {
  readonly command: string
  readonly profile: CopyProfile
  /** One for each round. */
  readonly runs: readonly TimedRun[]
}

export interface ProgramComparison extends Readonly<Record<ComparedSide, ComparedProgram>> {
  readonly version: 1
  readonly rounds: number
  readonly changes: Readonly<Record<RunFigure, FigureChange>>
  readonly places: readonly ChangedPlace[]
  readonly machine: MachineInfo
  readonly warnings: readonly string[]
}

interface ComparisonSettings extends Pick<RunSettings, 'env' | 'timeoutMs' | 'signal'> {
  readonly rounds: number
  readonly payloadBytes: number | undefined
  readonly tracedBytes: number | undefined
  readonly onProgress: OnProgress
}

/** The number of rounds is fixed beforehand: stopping at the first clear result would find changes that do not exist. */
export async function comparePrograms(
  commands: Readonly<Record<ComparedSide, string>>,
  settings: ComparisonSettings,
): Promise<ProgramComparison> {
  const { rounds, onProgress } = settings
  const profiles = {
    before: await countCopies(commands.before, settings),
    after: await countCopies(commands.after, settings),
  }
  const places = changedPlaces(profiles.before, profiles.after, sourceReader())
  const machine = describeMachine()
  const timesBefore = readProcessorTimes()
  const runs: Record<ComparedSide, TimedRun[]> = { before: [], after: [] }
  onProgress('warming up')
  const startedAt = performance.now()
  for (const side of SIDES) await timedRun(commands[side], { ...settings, phase: 'in the warm-up' })
  const step = { kind: 'round', ms: performance.now() - startedAt }
  const progress = new BenchProgress(Array(rounds).fill(step), Infinity, onProgress)
  for (let round = 0; round < rounds; round++) {
    progress.report('timing both programs')
    for (const side of rotated(SIDES, round))
      runs[side].push(await timedRun(commands[side], { ...settings, phase: `in round ${round + 1}` }))
    progress.step()
  }
  const program = (side: ComparedSide): ComparedProgram => ({
    command: commands[side],
    profile: profiles[side],
    runs: runs[side],
  })
  const change = (figure: RunFigure): FigureChange => computeChange(figure, runs.before, runs.after)
  return {
    version: 1,
    rounds,
    changes: { cpuMs: change('cpuMs'), elapsedMs: change('elapsedMs'), peakBytes: change('peakBytes') },
    places,
    before: program('before'),
    after: program('after'),
    machine,
    warnings: stolenTimeWarnings(timesBefore, readProcessorTimes()),
  }
}

async function countCopies(command: string, settings: ComparisonSettings): Promise<CopyProfile> {
  settings.onProgress(`counting the copies of "${command}"`)
  const profiler = new CopyProfiler({ tracedBytes: settings.tracedBytes })
  try {
    const env = profiler.environment(settings.env)
    await timedRun(command, { ...settings, env, phase: 'under the profiler' })
    return withoutShell(profiler.read(settings.payloadBytes))
  } catch (error) {
    if (!(error instanceof StackError) || error.code !== 'ERR_NOT_SUPPORTED') throw error
    throw new StackError(error.code, `"${command}": ${error.message}`, {
      hint: `a server must be started by the command itself. ${error.hint}`,
    })
  } finally {
    profiler.close()
  }
}

/** The comparison itself starts a shell for each command, so that is no gap of the user's program. */
function withoutShell(profile: CopyProfile): CopyProfile {
  const unseen = profile.unseen.flatMap(gap => {
    if (gap.kind !== 'programs') return gap
    const where = gap.where.filter(name => name !== 'sh')
    return where.length > 0 ? { ...gap, where } : []
  })
  return { ...profile, unseen }
}

function sourceReader(): SourceLine {
  const files = new Map<string, string[]>()
  return (file, line) => {
    return files.getOrInsertComputed(file, () => readLines(file))[line - 1] ?? ''
  }
}

/** Node's own modules, and code from `node -e`, have no file. */
function readLines(file: string): string[] {
  try {
    return readFileSync(file, 'utf8').split('\n')
  } catch {
    return []
  }
}
