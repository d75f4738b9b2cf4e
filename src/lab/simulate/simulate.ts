/** Runs a test for each seed, and repeats a failing one to explain it. */

import type { Features } from '../../node/features.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import { Semaphore } from '../../stack/base/delay.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { deviationTexts, judgeVerdict } from '../../stack/base/verdict-rules.ts'
import { deviationKey } from '../../stack/base/verdict-sum.ts'
import { eventText } from '../file/events/events.ts'
import { type SeedList, seedsIn, selectShard } from '../sim/seeds.ts'
import { shrink } from '../sim/shrink.ts'
import type { LabEvent, Topology } from '../topology/topology.ts'
import { describeDifference, type RunRecord, recordRun } from './determinism-check.ts'
import type { SimFaultEffect } from './fault-effects.ts'
import { formatSummary, unmatchedTexts } from './fault-summary.ts'
import { currentIncarnation, outsideIncarnations } from './incarnation.ts'
import { buildMesh } from './mesh.ts'
import { patchClocks } from './node/clocks.ts'
import { patchContexts } from './node/contexts.ts'
import { refuseFakeTimers } from './node/fake-timers.ts'
import { patchFileDates } from './node/file-dates.ts'
import { patchHttpTimes } from './node/http-times.ts'
import { patchMachine } from './node/machine.ts'
import { patchRandom, patchTemporaryNames } from './node/random.ts'
import { patchSockets } from './node/sockets.ts'
import { patchSqlite } from './node/sqlite.ts'
import { patchTimers } from './node/timers.ts'
import { patchWarnings } from './node/warnings.ts'
import { patchWork } from './node/work.ts'
import {
  parseOptions,
  refuse,
  SEEDS_MAX,
  type SimulateOptions,
  type SimulateSettings,
  simulateSchema,
} from './options.ts'
import { Patches } from './patches.ts'
import { correctReports } from './program/coverage.ts'
import { patchPrograms } from './program/program.ts'
import { formatStacks } from './program/stacks.ts'
import { RunRecorder } from './recorder.ts'
import { asError, logTail, saveRecording, signatureOf, withMessage } from './report.ts'
import { rulesOfTest, SeedRun } from './run.ts'
import { type AbortSignals, untilAborted } from './runner/abort.ts'
import { callerLocation } from './runner/caller-location.ts'
import { type CallingTest, followTests } from './runner/calling-test.ts'
import { inContextOf, patchTestContext, testGlobal } from './runner/context.ts'
import { createSim, type Sim } from './sim.ts'

const PATCHES = [
  patchTestContext,
  patchTimers,
  patchClocks,
  patchRandom,
  patchHttpTimes,
  patchSockets,
  patchWork,
  patchFileDates,
  patchTemporaryNames,
  patchMachine,
  patchContexts,
  patchSqlite,
  patchWarnings,
  patchPrograms,
]
const SHRINKING_RUNS_MAX = 100

/** The result of running a simulation with one seed. */
export interface SeedResult<T = unknown> {
  readonly seed: number
  /** Hash of all packets with their times. */
  readonly hash: string
  readonly packets: number
  /** Duration in virtual time. */
  readonly ms: number
  /** The result of the test's function. */
  readonly value: T
  /** The ways in which the run deviated from its settings. */
  readonly verdict: Verdict
  /** The effect of each fault that the test asked for in this run. */
  readonly faults: readonly SimFaultEffect[]
}

type TestBody<T = unknown> = (sim: Sim) => T | Promise<T>

export interface Simulate {
  <T>(options: SimulateOptions, body: TestBody<T>): Promise<SeedResult<T>[]>
  <T>(body: TestBody<T>): Promise<SeedResult<T>[]>
}

interface SimulatedTest extends SimulateSettings, Pick<CallingTest, 'id' | 'command'>, AbortSignals {
  readonly body: TestBody
  /** Numbers of the random faults that are played; undefined for all. */
  readonly faults: readonly number[] | undefined
  /** Path of the hosts' folders; a new one by default. */
  readonly folder?: string
  /** True for the runs that explain a failure, which has its own report. */
  readonly isExplaining?: boolean
  readonly encode: (topology: Topology, entries: readonly TimelineEntry[]) => string
}

interface RunOutcome {
  readonly result: SeedResult
  readonly error: Error | undefined
  readonly randomFaults: readonly LabEvent[]
  readonly lastLines: readonly string[]
  readonly recording: string
  readonly folder: string
  /** Undefined without the option `twice`. */
  readonly record: RunRecord | undefined
}

/** Runs of concurrent tests take turns: each must see the event loop come to rest. */
const turns = new Semaphore(1)
const runSerialized = (test: SimulatedTest, seed: number): Promise<RunOutcome> =>
  turns.take(() => runOnce(test, seed))

const refuseAllFakeTimers = (): void => [globalThis, testGlobal()].forEach(refuseFakeTimers)

const formatSeconds = (ms: number): string => (ms / 1_000).toLocaleString('en-US')

const replayCommand = ({ faults, command }: SimulatedTest, seed: number): string =>
  `PUTNEXT_SEED=${seed} ${faults ? `PUTNEXT_FAULTS=${faults} ` : ''}${command}`

const lastLinesOf = ({ programs, disks }: SeedRun): string[] =>
  [...programs].flatMap(([name, { log }]) => {
    const loss = disks.losses.get(name)
    const last = logTail(log)
    return (loss && !last.includes(loss) ? [loss, ...last] : last).map(line => `${name}| ${line}`)
  })

function storeRecording(test: SimulatedTest, { stage }: SeedRun, { entries }: RunRecorder): string {
  const text = test.encode({ ...stage.topology, name: test.id }, entries)
  return saveRecording(test.directory, stage.world.seed, test.id, text)
}

/** Ends a run at once, and prints its state: after its time-out a runner ignores the test's error. */
function abortRun(test: SimulatedTest, run: SeedRun, recorder: RunRecorder): void {
  const { world, watch } = run.stage
  const error = run.driver.stuckError(`seed ${world.seed} was given up at ${formatSeconds(world.nowMs)} s`)
  const isRecorded = test.record !== false && !test.isExplaining
  if (isRecorded) recorder.start()
  watch.find({ text: error.message, isProblem: true })
  run.driver.fail(error)
  run.stop()
  const replayHint = `Again: ${replayCommand(test, world.seed)}`
  if (!test.isExplaining) console.error([error.message, replayHint, ...lastLinesOf(run)].join('\n'))
  // These steps take longer, and the process may be killed meanwhile.
  if (isRecorded) console.error(storeRecording(test, run, recorder))
  run.removeFolder()
}

async function runOnce(test: SimulatedTest, seed: number): Promise<RunOutcome> {
  const { signal, warning, record } = test
  signal.throwIfAborted()
  refuseAllFakeTimers()
  const run = await SeedRun.start(test, seed, test.folder)
  const endCourse = test.twice ? recordRun(run) : undefined
  const { world, watch } = run.stage
  const recorder = new RunRecorder(watch)
  if (record || (record === undefined && warning.aborted)) recorder.start()
  else if (record === undefined) warning.addEventListener('abort', recorder.start)
  const patches = Patches.apply(PATCHES)
  const abort = (): void => {
    outsideIncarnations(() => abortRun(test, run, recorder))
    // The runner starts its next test before this run has closed.
    if (currentIncarnation() === undefined) patches.undo()
  }
  let value: unknown
  let error: Error | undefined
  let course: RunRecord | undefined
  try {
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort)
    value = await run.driver
      .run(() => run.body.run(async () => test.body(createSim(run, test.faults))))
      .finally(refuseAllFakeTimers)
    run.checkEnd()
    course = endCourse?.(value)
  } catch (thrown) {
    error = asError(thrown)
    formatStacks(error)
    watch.find({ text: error.message, isProblem: true })
  }
  formatStacks(value)
  const { text: hash, packets } = world.trace
  const faults = run.faultEffects()
  const result = { seed, hash, packets, ms: world.nowMs, value, verdict: world.verdict(), faults }
  signal.removeEventListener('abort', abort)
  warning.removeEventListener('abort', recorder.start)
  await run.close().finally(() => patches.undo())
  signal.throwIfAborted()
  const recording = record ? storeRecording(test, run, recorder) : ''
  const lastLines = lastLinesOf(run)
  return {
    result,
    error,
    randomFaults: run.randomFaults,
    lastLines,
    recording,
    folder: run.folder,
    record: course,
  }
}

async function minimizeFaults(
  test: SimulatedTest,
  { randomFaults, error, result }: RunOutcome,
): Promise<string[]> {
  let runs = 0
  const fails = async (faults: readonly number[]): Promise<boolean> => {
    runs++
    const outcome = await runSerialized({ ...test, faults, record: false }, result.seed)
    return signatureOf(outcome.error) === signatureOf(error)
  }
  if (await fails([])) return ['It also fails without the random faults: add PUTNEXT_FAULTS=0.']
  const played = randomFaults.flatMap(({ atMs }, i) => (atMs <= result.ms ? i + 1 : []))
  const minimal = await shrink(played, fails, () => runs >= SHRINKING_RUNS_MAX)
  return [
    `It still fails with ${minimal.length} of ${randomFaults.length} random faults: add PUTNEXT_FAULTS=${minimal}.`,
    ...minimal.map(number => `  ${eventText(randomFaults[number - 1]!)}`),
  ]
}

async function explainFailure(test: SimulatedTest, first: RunOutcome): Promise<Error> {
  const { seed, ms, hash } = first.result
  const lines = [`seed ${seed} failed at ${formatSeconds(ms)} s. Again: ${replayCommand(test, seed)}`]
  // After its time-out a runner ignores the test's error.
  const print = (): void => console.error([first.error!.message, ...lines].join('\n'))
  test.signal.addEventListener('abort', print)
  const second = await runSerialized({ ...test, record: test.record === undefined }, seed)
  const isSame = signatureOf(second.error) === signatureOf(first.error)
  const difference = isSame ? 'other packets or times' : (second.error?.message.split('\n')[0] ?? 'it passed')
  lines.push(first.recording || second.recording)
  if (!isSame || second.result.hash !== hash || second.result.ms !== ms)
    lines.push(
      `A second run of this seed differed (${difference}). TLS does that, and state that outlasts a run.`,
    )
  if (isSame && first.randomFaults.length > 0 && !test.faults)
    lines.push(...(await minimizeFaults(test, first)))
  test.signal.removeEventListener('abort', print)
  const report = [...lines, ...first.lastLines].filter(Boolean).join('\n')
  return Object.assign(withMessage(first.error!, `${first.error!.message.trimEnd()}\n\n${report}`), { seed })
}

/** Runs a passing seed again. The folders get the same paths, which programs may print or send. */
async function checkRepeats(
  test: SimulatedTest,
  { result: { seed }, folder, record }: RunOutcome,
): Promise<void> {
  const second = await runSerialized({ ...test, folder, record: false }, seed)
  const replayHint = `Again: ${replayCommand({ ...test, command: `PUTNEXT_TWICE=1 ${test.command}` }, seed)}`
  const difference = second.error
    ? `Only the second run failed: ${second.error.message}`
    : describeDifference(record!, second.record!)
  if (difference === undefined) return
  const error = new Error(
    `two runs of seed ${seed} differ. ${replayHint}\n${difference}`,
    second.error && { cause: second.error },
  )
  throw Object.assign(error, { seed })
}

function isSet(variable: string): boolean {
  const text = process.env[variable]?.trim() ?? ''
  return /^[01]?$/.test(text) ? text === '1' : refuse(`${variable}=${text}: write 1 or 0`)
}

const ownSeeds = ({ seeds }: SimulateSettings): number[] =>
  Array.isArray(seeds) ? seeds : Array.from({ length: seeds }, (_, i) => i + 1)

function seedsToRun(settings: SimulateSettings): SeedList {
  const all = seedsIn(process.env) ?? ownSeeds(settings)
  if (all.length > SEEDS_MAX) refuse(`PUTNEXT_SEED has ${all.length} seeds: write at most ${SEEDS_MAX}`)
  return selectShard(all, process.env)
}

function numbersIn(variable: string): number[] | undefined {
  const text = process.env[variable]?.trim()
  if (text && !/^\d{1,10}(,\d{1,10})*$/.test(text)) refuse(`${variable}=${text}: write numbers, as 17 or 3,5`)
  return text ? text.split(',').map(Number) : undefined
}

/** @param warned - the deviations of the test's earlier seeds, which are not repeated */
function warnOfVerdict(test: SimulatedTest, { seed, verdict }: SeedResult, warned: Set<string>): void {
  const update = judgeVerdict(verdict, rulesOfTest(test)).warnings.filter(
    one => !warned.has(deviationKey(one)),
  )
  for (const one of update) warned.add(deviationKey(one))
  for (const text of deviationTexts(update))
    process.emitWarning(`seed ${seed}: ${text}`, { code: 'PUTNEXT_DEVIATION' })
}

/** Warns of the faults that acted on nothing. A replay or a shard cannot tell, since another seed may be the one. */
async function reportUnmatched(test: SimulatedTest, results: readonly SeedResult[]): Promise<void> {
  const seedsRun = new Set(results.map(({ seed }) => seed))
  if (test.faults || test.expect?.includes('unmatched') || !ownSeeds(test).every(seed => seedsRun.has(seed)))
    return
  const texts = unmatchedTexts(results)
  if (texts.length === 0) return
  if (test.strict) throw new StackError('ERR_DEVIATION', texts.join('\n'))
  for (const text of texts) process.emitWarning(text, { code: 'PUTNEXT_UNMATCHED' })
  // Node prints a warning in a later tick, and a script may exit as soon as the test has ended.
  await new Promise(resolve => process.nextTick(resolve))
}

async function runSeeds(test: SimulatedTest): Promise<SeedResult[]> {
  const hasSummary = isSet('PUTNEXT_SUMMARY') || test.summary
  const results: SeedResult[] = []
  const warned = new Set<string>()
  for (const seed of seedsToRun(test)) {
    const outcome = await runSerialized(test, seed)
    warnOfVerdict(test, outcome.result, warned)
    if (outcome.error !== undefined) throw await explainFailure({ ...test, isExplaining: true }, outcome)
    if (test.twice) await checkRepeats(test, outcome)
    results.push(outcome.result)
  }
  if (hasSummary) console.error(formatSummary(results, test.callSite))
  await reportUnmatched(test, results)
  return results
}

/** Runs the first seed once, regardless of the environment. */
export async function runPreparation(test: SimulatedTest): Promise<SeedResult[]> {
  const plain = { ...test, faults: undefined, twice: false }
  const outcome = await runSerialized(plain, [test.seeds].flat()[0]!)
  if (outcome.error !== undefined) throw await explainFailure({ ...plain, isExplaining: true }, outcome)
  if (test.summary) console.error(formatSummary([outcome.result], test.callSite))
  return [outcome.result]
}

/** The runner's hooks are registered once, for all simulators. */
let testFollower: ReturnType<typeof followTests> | undefined

/** @param encode - makes the text of a recording, whose format belongs to a higher floor */
export function simulator(features: Features, encode: SimulatedTest['encode'], runTest = runSeeds): Simulate {
  const callingTest = (testFollower ??= followTests())
  return async <T>(first: SimulateOptions | TestBody<T>, second?: TestBody<T>) => {
    const [options, body] = typeof first === 'function' && !second ? [{}, first] : [first, second]
    if (typeof body !== 'function') refuse('write simulate(options, async sim => { … })')
    if (currentIncarnation() !== undefined) refuse('simulate() cannot be called inside a simulation')
    const caller = callingTest(body)
    const { signal, transform, resolve, ...plain } = options as SimulateOptions
    if (signal && typeof signal.throwIfAborted !== 'function')
      refuse('simulate: signal: must be an AbortSignal')
    const hooks = { transform, resolve }
    for (const [name, hook] of Object.entries(hooks))
      if (hook !== undefined && typeof hook !== 'function') refuse(`simulate: ${name}: must be a function`)
    const settings = {
      ...parseOptions('simulate', simulateSchema, plain),
      features,
      hooks,
      callSite: callerLocation(),
    }
    // Only a lab with a link checks the values of `link`.
    buildMesh(settings, { a: {}, b: {} })
    const results = inContextOf(body, () => {
      if (isSet('PUTNEXT_TWICE')) settings.twice = true
      const test = { ...settings, ...caller, body, encode, faults: numbersIn('PUTNEXT_FAULTS') }
      return untilAborted(caller, signal, signals => runTest({ ...test, ...signals }))
    })
    return results.finally(correctReports) as Promise<SeedResult<T>[]>
  }
}
