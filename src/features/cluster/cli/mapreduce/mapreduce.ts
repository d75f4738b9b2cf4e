/** `putnext mapreduce`: submits a job to a cluster, and reports its progress. */

import { randomBytes } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { isUnavailable } from '../../../../distributed/store/client/unavailable.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { counted } from '../../../../stack/base/text/quantities.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import type { LeftOut } from '../../service/mapreduce/job/inputs.ts'
import { jobSpec } from '../../service/mapreduce/job/job-spec.ts'
import { runSlurmJob } from '../../service/mapreduce/job/slurm.ts'
import { cancelJob, isFinished, submitJob, watchJob } from '../../service/mapreduce/job/submit.ts'
import { JobPhase, type JobSpec, type JobState, StepKind } from '../../service/mapreduce/mapreduce-types.ts'
import { findClusterStore } from '../cluster-work.ts'
import { inputWarnings } from './mapreduce-inputs.ts'
import { checkSteps, defaultReduce } from './mapreduce-steps.ts'

const MIB = 1_048_576
/** Longest store outage tolerated while a job runs, and the interval between retries, in ms. */
const STORE_OUTAGE_MS = 120_000
const POLL_MS = 500

export const mapreduce: CommandRun = async invocation => {
  const leftOut: LeftOut[] = []
  const spec = await withDefaultReduce(parseSpec(invocation, leftOut), invocation.args.flag('combine'))
  const engine = invocation.args.string('engine') ?? 'nodes'
  if (engine === 'hadoop') {
    const { hadoopCommand } = await import('../../service/mapreduce/job/hadoop.ts')
    const { args } = invocation
    const inputs = [...args.strings('input'), ...args.list('FILE')]
    const command = hadoopCommand(spec, { inputs, output: args.string('output')! })
    return invocation.out.report({ command }, command)
  }
  const warnings = inputWarnings(spec.files, leftOut)
  const run = engine === 'slurm' ? runOnSlurm : runOnNodes
  try {
    await run(invocation, spec, leftOut)
  } finally {
    // Print warnings last, where the user sees them. They may also explain a failure.
    for (const warning of warnings) invocation.out.warn(warning)
  }
}

/** Uses the map module's own reduce function if the user named none. */
async function withDefaultReduce(spec: JobSpec, combines: boolean): Promise<JobSpec> {
  const { reduce, combine } = spec
  const own = reduce.kind === StepKind.NOTHING ? await defaultReduce(spec) : null
  if (own === null) return spec
  return { ...spec, reduce: own, combine: combines && combine.kind === StepKind.NOTHING ? own : combine }
}

async function runOnSlurm(
  { args, out, signal }: Invocation,
  spec: JobSpec,
  leftOut: readonly LeftOut[],
): Promise<void> {
  if (spec.skips > 0) out.warn('Slurm leaves out no records: --skip has no effect')
  const progress = (text: string): void => out.progress(text)
  const { seconds, maps, jobs, warnings } = await runSlurmJob(spec, {
    shared: args.string('shared'),
    signal,
    progress,
  })
  for (const line of new Set(warnings.split('\n'))) if (line !== '') out.warn(line.replace(/^warning: /, ''))
  const { output, reduces } = spec
  out.report(
    { output, seconds, maps, reduces, jobs, leftOut },
    `${output}: ${seconds.toFixed(2)} s, ${counted(maps, 'map')}, ${counted(reduces, 'reduce')} at Slurm`,
  )
}

async function runOnNodes(invocation: Invocation, spec: JobSpec, leftOut: readonly LeftOut[]): Promise<void> {
  const { out, signal } = invocation
  await checkSteps(spec)
  // Use a separate signal: Ctrl-C cancels the job, which requires further calls.
  const calls = new AbortController()
  const abort = (): void => calls.abort(signal.reason)
  signal.addEventListener('abort', abort, { once: true })
  const { name, store } = await findClusterStore({ ...invocation, signal: calls.signal })
  const job = randomBytes(6).toString('hex')
  const given = { store, name, job, output: spec.output }
  await submit(invocation, given, spec)
  signal.removeEventListener('abort', abort)
  const startedAt = performance.now()
  const end = await follow(invocation, given)
  if (end === null) return out.note('the job is cancelled')
  const seconds = Math.round(performance.now() - startedAt) / 1_000
  if (end.phase === JobPhase.FAILED) throw jobError(end)
  out.report({ ...resultDocument(spec, end, seconds), leftOut }, () => formatSummary(spec, end, seconds))
}

interface JobHandle {
  readonly store: StoreClient
  readonly name: string
  readonly job: string
  readonly output: string
}

/** Asks again while the outcome is unknown, so that no job runs behind a failed command. The store takes an id once. */
async function submit(invocation: Invocation, { store, name, job }: JobHandle, spec: JobSpec): Promise<void> {
  for (let indeterminateMs: number | null = null; ;)
    try {
      return await submitJob(store, name, job, spec)
    } catch (error) {
      const known = error instanceof StackError ? error : null
      if (known?.code === 'ERR_ALREADY' && indeterminateMs !== null) return
      // Ctrl-C ends the call without its answer.
      if (indeterminateMs === null && known?.mayHaveRun !== true && !invocation.signal.aborted) throw error
      indeterminateMs ??= performance.now()
      await awaitStore(error, indeterminateMs, invocation).catch(() => {
        const hint = `the job may have been accepted: "putnext job show ${invocation.args.required('NODE')} ${job}" finds it if so`
        if (invocation.signal.aborted) invocation.out.warn(hint)
        throw new StackError(known?.code ?? 'ERR_HOST', (error as Error).message, {
          hint,
          mayHaveRun: true,
          cause: error,
        })
      })
    }
}

/** Reports a job's progress. @returns its final state, or null if the user cancelled it */
async function follow({ args, out, signal }: Invocation, given: JobHandle): Promise<JobState | null> {
  const { store, name, job, output } = given
  const showing = `"putnext job show ${args.required('NODE')} ${job}" shows its state`
  /** @returns whether the job is certainly cancelled */
  const remove = async (): Promise<boolean> => {
    try {
      if ((await cancelJob(store, name, job)) === null) return true
      out.warn(`it is too late to cancel the job: ${showing}`)
    } catch (error) {
      const certainty = error instanceof StackError && !error.mayHaveRun ? 'is not' : 'may not be'
      out.warn(`the job ${certainty} cancelled, because ${(error as Error).message}: ${showing}`)
    }
    return false
  }
  // Cancel by removing the job, which also ends the watch.
  const cancel = (): void => void remove()
  signal.addEventListener('abort', cancel, { once: true })
  if (signal.aborted) cancel()
  let reported: readonly string[] = []
  try {
    for await (const state of watchStates(given, { out, signal })) {
      if (!isFinished(state)) out.progress(progressText(state))
      const { problems } = state.progress
      // Skip the problem that failed the job: it is reported as the job's error.
      for (const problem of problems)
        if (!reported.includes(problem) && problem !== state.problem) out.warn(problem)
      reported = problems
      if (!isFinished(state)) continue
      return state
    }
    return null
  } catch (error) {
    if (signal.aborted && (await remove())) return null
    if (!isUnavailable(error) || !(error instanceof StackError)) throw error
    throw new StackError(error.code, error.message, {
      hint: `the job continues without this command, and ${output} appears if it succeeds: ${showing}`,
      mayHaveRun: true,
      cause: error,
    })
  } finally {
    signal.removeEventListener('abort', cancel)
  }
}

/**
 * Yields a job's states until it ends. Tolerates store outages: the job resumes once its master reaches the store
 * again.
 */
export async function* watchStates(
  { store, name, job }: Omit<JobHandle, 'output'>,
  invocation: Pick<Invocation, 'out' | 'signal'>,
): AsyncGenerator<JobState> {
  for (let outageStartMs: number | null = null; ;)
    try {
      for await (const state of watchJob(store, name, job)) {
        outageStartMs = null
        yield state
      }
      return
    } catch (error) {
      outageStartMs ??= performance.now()
      await awaitStore(error, outageStartMs, invocation)
    }
}

/** Pauses before another try. @param outageStartMs - time of the first failure @throws the error, unless the store may return */
export async function awaitStore(
  error: unknown,
  outageStartMs: number,
  { out, signal }: Pick<Invocation, 'out' | 'signal'>,
): Promise<void> {
  if (!isUnavailable(error) || signal.aborted || performance.now() - outageStartMs > STORE_OUTAGE_MS)
    throw error
  out.progress('the store does not answer; the job continues when it does')
  await delay(POLL_MS)
}

/**
 * Hints for problems; the first match is used. Some patterns start with the closing quote of the record, so that text
 * inside the record cannot match. The job's state has only the text, in XDR that nodes of 0.7.0 read and write too.
 */
const HINTS: readonly (readonly [problem: RegExp, hint: string])[] = [
  [
    / since the job was submitted$/,
    'run the job again, and leave its code and inputs as they are until it ends; appending to an input is fine',
  ],
  [/": sum adds whole numbers/, 'emit cents for an amount, or write a reduce function'],
  [/": (sum|min|max) needs numbers/, 'emit a number with each key, or write a reduce function'],
  [
    /\bgrep\b.* ended with exit code 1\b/,
    `a program must exit with code 0; grep exits with 1 if it finds nothing: write sh -c 'grep WORD || true'`,
  ],
  [/ at (key|byte) /, '--skip 10 leaves out up to ten such records'],
  [/ ended with exit code \d/, 'a program has to end with 0'],
]

export function jobError({ problem }: JobState): StackError {
  const found = HINTS.find(([pattern]) => pattern.test(problem))
  return new StackError('ERR_HOST', problem, found === undefined ? {} : { hint: found[1] })
}

const countDone = (outputs: JobState['maps']): number =>
  outputs.filter(({ attempt }) => attempt !== '').length

export function progressText({ phase, maps, reduces, progress }: JobState): string {
  const { bytes, total, running } = progress
  const share = total === 0 ? 100 : Math.floor((bytes / total) * 100)
  const reduced = reduces.length === 0 ? '' : `, reduce ${countDone(reduces)} of ${reduces.length}`
  const skew = explainSkew(progress, reduces.length)
  if (phase === JobPhase.ENDING) return 'the output appears'
  return `map ${countDone(maps)} of ${maps.length} (${share} %)${reduced}, ${running} running${skew === '' ? '' : `; ${skew}`}`
}

/** Explains why one reduce task is slower than the others. */
function explainSkew(
  { largest, largestBytes, shuffledBytes, hottest }: JobState['progress'],
  reduces: number,
): string {
  const parts: string[] = []
  if (reduces > 1 && shuffledBytes > 0)
    parts.push(`output ${largest} gets ${Math.round((largestBytes / shuffledBytes) * 100)} %`)
  if (hottest.records > 1) parts.push(`one of the most frequent keys is ${JSON.stringify(hottest.key)}`)
  return parts.join(', ')
}

function resultDocument(
  spec: JobSpec,
  { maps, reduces, skipped, progress }: JobState,
  seconds: number,
): object {
  const { total, backups, again, largest, largestBytes, shuffledBytes, hottest, problems } = progress
  return {
    output: spec.output,
    seconds,
    bytes: total,
    maps: maps.length,
    reduces: reduces.length,
    backups,
    again,
    shuffledBytes,
    largest: { output: largest, bytes: largestBytes },
    hottest,
    skipped: skipped.map(({ isKey, position, what: label, reason }) => ({
      ...(isKey ? {} : { position }),
      what: label,
      reason,
    })),
    problems,
  }
}

function formatSummary(
  spec: JobSpec,
  { maps, reduces, skipped, progress }: JobState,
  seconds: number,
): string {
  const { total, backups, again } = progress
  const lines = [
    `${spec.output}: ${(total / MIB).toFixed(1)} MiB in ${seconds.toFixed(2)} s, ${counted(maps.length, 'map')}, ${counted(reduces.length, 'reduce')}`,
  ]
  const skew = explainSkew(progress, reduces.length)
  if (skew !== '') lines.push(skew)
  if (backups > 0) lines.push(`${backups} second attempts at slow tasks`)
  if (again > 0) lines.push(`${again} maps done again, because their worker was gone`)
  for (const { what: label, reason } of skipped) lines.push(`left out ${JSON.stringify(label)}: ${reason}`)
  return lines.join('\n')
}

/** @throws UsageError, StackError */
function parseSpec({ args }: Invocation, leftOut: LeftOut[]): JobSpec {
  const map = args.string('map')
  const output = args.string('output')
  const inputs = [...args.strings('input'), ...args.list('FILE')]
  if (map === undefined) throw new UsageError('the map function is missing', '--map words.mjs')
  if (inputs.length === 0) throw new UsageError('the input is missing', '--input FILE')
  if (output === undefined) throw new UsageError('the output directory is missing', '--output DIR')
  return jobSpec({
    map,
    reduce: args.string('reduce'),
    inputs,
    output,
    recursive: args.flag('recursive'),
    onLeftOut: (entry: LeftOut) => void leftOut.push(entry),
    combine: args.string('combiner') ?? (args.flag('combine') ? args.string('reduce') : undefined),
    maps: args.number('maps'),
    reduces: args.number('reduces'),
    tries: args.number('tries'),
    skips: args.number('skip'),
    timeoutMs: args.number('timeout'),
  })
}
