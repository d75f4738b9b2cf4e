/** `putnext sim run LAB`, `sim replay`, `sim shrink`: campaigns of faults over a simulated lab. */

import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { formatHistory } from '../../../../distributed/campaign/history.ts'
import { eventText } from '../../../../lab/file/events/events.ts'
import { readLab } from '../../../../lab/file/lab-file.ts'
import type { SeedList } from '../../../../lab/sim/seeds.ts'
import { shrink } from '../../../../lab/sim/shrink.ts'
import type { LabEvent, Topology } from '../../../../lab/topology/topology.ts'
import { ensureStateDirectory, stateDirectory } from '../../../../node/base/state-dir.ts'
import type { Features } from '../../../../node/features.ts'
import { unlessAborted } from '../../../../stack/base/delay.ts'
import { counted } from '../../../../stack/base/text/quantities.ts'
import { quoteIfNeeded } from '../../../../stack/base/text/shell.ts'
import { checkWritable, replaceFile } from '../../../../stack/host/file/write-file.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../../../../tools/cli/exit-codes.ts'
import { parseVariables } from '../../../../tools/cli/lab/set-option.ts'
import type { CommandHost, Output } from '../../../../tools/cli/output.ts'
import { faultsOfRun } from '../../lab/campaign/faults.ts'
import { type CampaignResult, runCampaign } from '../../lab/campaign/run.ts'
import { SeedProgress } from './seed-progress.ts'

const LAST_FAILURE_FILE = '.last-failure.json'

interface FailedCampaign {
  readonly file: string
  readonly seconds: number
  /** The values of `--set`. */
  readonly settings?: readonly string[]
}

/**
 * Remembers the lab of a `sim run` that failed, so that `sim replay` needs only the seed.
 * A failure to write is ignored: the whole command is printed, too.
 */
function rememberFailure({ env }: CommandHost, { file, seconds, settings }: FailedCampaign): void {
  try {
    writeFileSync(
      join(ensureStateDirectory(env), LAST_FAILURE_FILE),
      JSON.stringify({ file: resolve(file), seconds, settings }),
    )
  } catch {}
}

/** @throws UsageError if none is remembered */
function lastFailure({ env }: CommandHost): FailedCampaign {
  try {
    return JSON.parse(readFileSync(join(stateDirectory(env), LAST_FAILURE_FILE), 'utf8')) as FailedCampaign
  } catch {
    throw new UsageError(
      'LAB is missing, and no "sim run" of a lab has failed',
      'write: putnext sim replay LAB SEED',
    )
  }
}

const SECONDS = 10

interface Campaign {
  readonly file: string
  readonly topology: Topology
  readonly seconds: number
  /** The values of `--set`. */
  readonly settings: readonly string[]
}

function loadCampaign(
  features: Features,
  { args, out }: Invocation,
  file: string,
  seconds = SECONDS,
  before: readonly string[] = [],
): Campaign {
  const settings = args.strings('set').length > 0 ? args.strings('set') : before
  const topology = readLab(features, file, {
    mode: 'sim',
    variables: parseVariables(settings),
    warn: text => out.warn(text),
  })
  return { file, topology, settings, seconds: args.number('seconds') ?? seconds }
}

/** The machine-readable form of a run. */
const document = ({ seed, problems, faults, history, seconds, trace }: CampaignResult) => ({
  seed,
  problems,
  faults: faults.map(eventText),
  operations: operationsIn(history),
  seconds,
  trace,
})

const operationsIn = (history: CampaignResult['history']): number =>
  history.filter(({ type }) => type === 'invoke').length

function printResult(out: Output, result: CampaignResult): void {
  const { seed, problems, faults, history, seconds, trace } = result
  const verdict = problems.length === 0 ? out.style('green', 'ok') : out.style('red', 'FAILED')
  const did = `${counted(faults.length, 'fault')}, ${counted(operationsIn(history), 'operation')}, ${seconds.toFixed(1)} s`
  out.record(document(result), `seed ${seed}: ${verdict}, ${did}, trace ${trace}`)
  for (const problem of problems) out.line(`  ${problem}`)
}

/** The command line that reproduces a seed. */
const command = (name: string, { file, seconds, settings }: Campaign, seed: number): string =>
  [
    `putnext sim ${name} ${file} ${seed}`,
    ...(seconds === SECONDS ? [] : [`--seconds ${seconds}`]),
    ...settings.map(setting => `--set ${quoteIfNeeded(setting)}`),
  ].join(' ')

export async function runLab(invocation: Invocation, file: string, seeds: SeedList): Promise<number> {
  const { args, out, signal, host } = invocation
  const features = await invocation.host.features()
  const campaign = loadCampaign(features, invocation, file)
  const { topology, seconds } = campaign
  const path = args.string('history')
  if (path !== undefined) checkWritable(path)
  const progress = new SeedProgress(out, host, seeds.length)
  let runs = 0
  let failed = 0
  let lastResult: CampaignResult | null = null
  for (const seed of seeds) {
    if (signal.aborted) break
    progress.show(runs, failed)
    const result = await runCampaign(features, topology, seed, { seconds })
    runs++
    const hasFailed = result.problems.length > 0
    // Keep the first failing result, or else the last result.
    if (failed === 0) lastResult = result
    if (hasFailed) failed++
    printResult(out, result)
    if (hasFailed) {
      out.note(`  again: ${command('replay', campaign, seed)}`)
      out.note(`  in the browser: ${command('replay', campaign, seed)} --view`)
      out.note(`  the fewest faults that still fail: ${command('shrink', campaign, seed)}`)
    }
    // Yield, so that signal handlers can run.
    await setImmediate()
  }
  out.progressDone()
  if (path !== undefined && lastResult !== null) replaceFile(path, formatHistory(lastResult.history))
  if (failed > 0) rememberFailure(host, campaign)
  if (failed > 0) out.failed({ code: 'ERR_CHECK_FAILED', message: `${failed} of ${runs} runs failed` })
  out.report({ runs, failed })
  return failed === 0 ? EXIT_DONE : EXIT_CHECK_FAILED
}

/** Returns a seed's faults, or only those whose numbers are listed in `only`. */
function faultsOf(
  { topology, seconds }: Campaign,
  seed: number,
  only: string | undefined,
): readonly LabEvent[] {
  const faults = faultsOfRun(topology, seed, seconds * 1_000)
  if (only === undefined) return faults
  const numbers = only
    .split(',')
    .filter(text => text !== '')
    .map(Number)
  const wrong = numbers.find(number => faults[number - 1] === undefined)
  if (wrong !== undefined)
    throw new UsageError(
      `seed ${seed} has no such fault in "${only}"`,
      `it has 1 to ${faults.length}: write --faults 1,2`,
    )
  return faults.filter((_, at) => numbers.includes(at + 1))
}

async function showReplay(
  invocation: Invocation,
  { topology, seconds }: Campaign,
  result: CampaignResult,
): Promise<void> {
  const { args, out, signal } = invocation
  const { replayWatched } = await import('./replay-timeline.ts')
  const { showPage } = await import('../../../../tools/cli/view/show-feed.ts')
  const features = await invocation.host.features()
  const { timeline, opening, trace } = await out.waitFor(
    'running it again for the web UI',
    unlessAborted(replayWatched(features, topology, result, seconds), signal),
  )
  if (trace !== result.trace)
    out.note(`the run in the web UI has the trace ${trace}: with "trust", each run has keys of its own`)
  await showPage(invocation, {
    timeline,
    opening: { ...opening, presents: args.flag('present') },
    controls: null,
    origin: `replay of seed ${result.seed}`,
  })
}

export const simReplay: CommandRun = async invocation => {
  const { args, out, host } = invocation
  const seed = parseSeed(args.required('SEED'))
  const given = args.optional('LAB')
  const last = given === undefined ? lastFailure(host) : { file: given, seconds: SECONDS, settings: [] }
  if (given === undefined) out.note(`the last "sim run" that failed had ${last.file}`)
  const features = await invocation.host.features()
  const campaign = loadCampaign(features, invocation, last.file, last.seconds, last.settings)
  const faults = faultsOf(campaign, seed, args.string('faults'))
  const { topology, seconds } = campaign
  const path = args.string('history')
  if (path !== undefined) checkWritable(path)
  const log = (text: string): void => (args.flag('view') ? out.detail(text) : out.note(text))
  const result = await out.waitFor(
    `running seed ${seed}`,
    // A run cannot be stopped, but it has nothing outside this process. So Ctrl-C need not wait for it.
    unlessAborted(runCampaign(features, topology, seed, { seconds, faults, log }), invocation.signal),
  )
  if (path !== undefined) replaceFile(path, formatHistory(result.history))
  printResult(out, result)
  if (args.flag('view')) await showReplay(invocation, campaign, result)
  if (result.problems.length === 0) return EXIT_DONE
  out.failed({ code: 'ERR_CHECK_FAILED', message: `seed ${seed} failed` })
  return EXIT_CHECK_FAILED
}

export const simShrink: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const features = await invocation.host.features()
  const campaign = loadCampaign(features, invocation, args.required('LAB'))
  const seed = parseSeed(args.required('SEED'))
  const { topology, seconds } = campaign
  const all = faultsOfRun(topology, seed, seconds * 1_000)
  let problems: readonly string[] = []
  const isBad = async (faults: readonly LabEvent[]): Promise<boolean> => {
    out.progress(`seed ${seed}: trying ${faults.length} of ${counted(all.length, 'fault')}`)
    await setImmediate()
    const result = await runCampaign(features, topology, seed, { seconds, faults })
    if (result.problems.length > 0) problems = result.problems
    return result.problems.length > 0
  }
  if (!(await isBad(all))) {
    out.progressDone()
    out.report({ seed, faults: [], problems }, `seed ${seed} does not fail: there is nothing to shrink`)
    return EXIT_DONE
  }
  const left = await shrink(all, isBad, () => signal.aborted)
  out.progressDone()
  const numbers = left.map(fault => all.indexOf(fault) + 1)
  out.report({ seed, numbers, faults: left.map(eventText), problems }, () =>
    [
      `seed ${seed} fails with ${left.length} of ${counted(all.length, 'fault')}:`,
      ...left.map(fault => `  - ${eventText(fault)}`),
      ...problems.map(problem => `  ${problem}`),
      `again: ${command('replay', campaign, seed)} --faults ${numbers.join(',') || "''"}`,
    ].join('\n'),
  )
  out.failed({ code: 'ERR_CHECK_FAILED', message: `seed ${seed} failed` })
  return EXIT_CHECK_FAILED
}

function parseSeed(text: string): number {
  if (/^\d{1,10}$/.test(text)) return Number(text)
  throw new UsageError(`"${text}" is not a seed`, 'the last argument is a number, as "sim run" shows it')
}
