/** The answer of `copies --compare`: one sentence, what would make it surer, and the limits of its figures. */
import { counted, decimalBytesText } from '../../../stack/base/text/quantities.ts'
import { explanationLines } from '../../copies/explanations.ts'
import { payloadLines } from '../../copies/profile-text.ts'
import { gapsInTotal, unseenLines } from '../../copies/unseen.ts'
import { type ConfidenceInterval, median, tooFewRounds } from '../harness/statistics.ts'
import { NOISE_BYTES } from '../programs/changed-places.ts'
import { type FigureChange, ROUNDS_DECISIVE, ROUNDS_DEFAULT } from '../programs/changes.ts'
import { type ComparedProgram, type ProgramComparison, SIDES } from '../programs/comparison.ts'
import { digits } from './numbers.ts'

/** Copies per byte by which two counts of one program may differ. */
const COPIES_NOISE = 0.02
/** Share by which the payloads of the same work may differ, as with other headers. */
const PAYLOAD_NOISE = 0.02
/** CPU time of a run below which the start of Node.js and of its modules is a large part. */
const SHORT_RUN_MS = 1_000
/** Share of the CPU time from which a process is named. */
const LISTED_SHARE_MIN = 0.02
/** The advice aims at the measured change, or at this one if that is smaller. */
const TARGET_CHANGE = 0.03
const ROUNDS_ADVISED_MAX = 400

export interface ProgramsSummary {
  readonly sentence: string
  /** What would help, if the sentence cannot tell. */
  readonly advice: string | null
  readonly notes: readonly string[]
}

const percent = (share: number): string => (share * 100).toFixed(Math.abs(share) < 0.0095 ? 1 : 0)
export const signed = (text: string): string =>
  Number(text) === 0 ? text.replace('-', '') : text.startsWith('-') ? text : `+${text}`
export const changeText = (ratio: number): string => signed(percent(ratio - 1))
export const intervalText = ([low, high]: ConfidenceInterval): string =>
  `${changeText(low)} to ${changeText(high)} %`
export const secondsText = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`

/** @param cwd - paths below this folder are shortened */
export function summarizePrograms(comparison: ProgramComparison, cwd: string): ProgramsSummary {
  const { changes, rounds } = comparison
  const caveat = payloadsDiffer(comparison) ? '; but the payloads differ' : ''
  return {
    sentence: `${copiesClause(comparison)}${gapsClause(comparison)}; ${cpuClause(changes.cpuMs, rounds)}${caveat}.`,
    advice: changes.cpuMs.verdict === 'unclear' ? roundsAdvice(comparison) : null,
    notes: buildNotes(comparison, cwd),
  }
}

function copiesClause({ before: { profile: old }, after: { profile: now } }: ProgramComparison): string {
  if (old.uncounted.length + now.uncounted.length > 0) return 'Not all copies were counted'
  if (old.perByte === null || now.perByte === null) {
    const bytes = now.copiedBytes - old.copiedBytes
    if (Math.abs(bytes) <= Math.max(NOISE_BYTES, COPIES_NOISE * old.copiedBytes))
      return 'About as many bytes copied'
    return `${decimalBytesText(Math.abs(bytes))} ${bytes < 0 ? 'less' : 'more'} copied`
  }
  const added = now.perByte - old.perByte
  const size = Math.abs(added)
  if (size < COPIES_NOISE * Math.max(1, old.perByte)) return 'About as many copies per byte'
  return `${size.toFixed(size < 0.95 ? 2 : 1)} ${added < 0 ? 'fewer' : 'more'} copies per byte`
}

/** The difference of two lower bounds is no bound. */
function gapsClause({ before: { profile: old }, after: { profile: now } }: ProgramComparison): string {
  const hasFigure = old.uncounted.length + now.uncounted.length === 0
  return hasFigure && [old, now].flatMap(gapsInTotal).length > 0 ? ', but not all copies were counted' : ''
}

function cpuClause({ ratio, interval, verdict }: FigureChange, rounds: number): string {
  const unclear = 'cannot tell whether the CPU time changed'
  if (interval === null) return rounds < ROUNDS_DECISIVE ? `${unclear}: ${tooFewRounds(rounds)}` : unclear
  if (verdict === 'unclear') return `${unclear} (${intervalText(interval)})`
  const [least, most] = interval.map(end => Math.abs(end - 1)).sort((a, b) => a - b)
  return `${percent(Math.abs(ratio - 1))} % ${verdict} CPU time (${percent(least!)} to ${percent(most!)} %)`
}

function roundsAdvice({ changes: { cpuMs }, rounds, machine, warnings }: ProgramComparison): string {
  const helps = [
    ...(machine.busy || warnings.length > 0 ? ['an idle machine'] : []),
    ...(cpuMs.before < SHORT_RUN_MS ? ['more data in each run'] : []),
  ]
  if (cpuMs.interval === null) {
    if (rounds < ROUNDS_DEFAULT) helps.push(`--rounds ${ROUNDS_DEFAULT}`)
  } else {
    const [low, high] = cpuMs.interval
    const sought = Math.max(TARGET_CHANGE, Math.abs(cpuMs.ratio - 1))
    // An interval narrows with the root of the rounds. To be found 4 times in 5, a change must be 0.7 of its width.
    const needed = Math.ceil((rounds * ((0.7 * (high - low)) / sought) ** 2) / 10) * 10
    const more = Math.max(needed, 2 * rounds)
    if (needed <= rounds && sought === TARGET_CHANGE && helps.length === 0)
      return 'Any change is small. To see it, give each run more data.'
    if (more <= ROUNDS_ADVISED_MAX) helps.push(`--rounds ${more}, to see a change of ${percent(sought)} %`)
  }
  return `What would help: ${helps.join('; ') || 'runs that vary less, as with more data in each'}.`
}

function payloadsDiffer({ before, after }: ProgramComparison): boolean {
  const [old, now] = [before.profile.payload?.bytes ?? 0, after.profile.payload?.bytes ?? 0]
  return Math.abs(now - old) > PAYLOAD_NOISE * Math.max(old, now)
}

function buildNotes(comparison: ProgramComparison, cwd: string): string[] {
  const { changes, machine, warnings } = comparison
  const [olds = [], update = []] = SIDES.map(side => programNotes(comparison[side], cwd))
  const shortestMs = Math.min(changes.cpuMs.before, changes.cpuMs.after)
  const changed = comparison.places.flatMap(({ before, after }) => [before ?? [], after ?? []].flat())
  const meanings = explanationLines(changed, comparison.before.profile)
  return [
    ...(meanings.length > 0 ? [meanings.join('\n')] : []),
    ...(payloadsDiffer(comparison)
      ? [
          'The payloads differ, so the programs may not do the same work. Times and memory are for a whole run.',
        ]
      : []),
    ...olds.filter(note => update.includes(note)),
    'Times and memory cover all that a command starts, including a client or load generator, and nothing else.',
    ...olds.filter(note => !update.includes(note)).map(note => `Before: ${note}`),
    ...update.filter(note => !olds.includes(note)).map(note => `After: ${note}`),
    ...(shortestMs < SHORT_RUN_MS
      ? [
          `A run takes only ${secondsText(shortestMs)} of CPU time. The program's start is a large part of that, and hides part of a change.`,
        ]
      : []),
    ...(machine.busy ? [`The machine was busy when the timing began (load ${digits(machine.load)}).`] : []),
    ...warnings.map(warning => `Warning: ${warning}.`),
  ]
}

function programNotes({ profile, runs }: ComparedProgram, cwd: string): string[] {
  const names = new Set(runs.flatMap(run => Object.keys(run.cpuMsByProcess)))
  const shares = [...names]
    .map(name => ({ name, share: median(runs.map(run => (run.cpuMsByProcess[name] ?? 0) / run.cpuMs)) }))
    .filter(({ share }) => share >= LISTED_SHARE_MIN)
    .sort((one, other) => other.share - one.share)
  const sharesText = shares.map(({ name, share }) => `${name} (${percent(share)} %)`).join(', ')
  const [never, heading, ...gaps] = unseenLines(profile.unseen, profile.shortestBytes, cwd)
  const left = [...new Set(runs.flatMap(run => run.leftRunning))]
  const leftIn = runs.filter(run => run.leftRunning.length > 0).length
  const when = leftIn === runs.length ? 'each run' : counted(leftIn, 'run')
  return [
    ...payloadLines(profile),
    never!,
    ...(gaps.length > 0 ? [`${heading} ${gaps.map(gap => gap.trim()).join('; ')}.`] : []),
    ...profile.uncounted.map(program => `The copies of ${program} were not counted.`),
    ...(shares.length > 1 ? [`The CPU time went to ${sharesText}.`] : []),
    ...(left.length > 0
      ? [`${left.join(', ')} outlived the command in ${when}, and was measured and stopped.`]
      : []),
  ]
}
