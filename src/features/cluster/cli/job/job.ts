/** `putnext job`: programs that a cluster runs. */

import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../../stack/base/errors.ts'
import { counted } from '../../../../stack/base/text/quantities.ts'
import { tableText } from '../../../../stack/base/text/table.ts'
import { splitKeyValue } from '../../../../tools/cli/arguments.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_FAILED, ExitError, UsageError } from '../../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../../tools/cli/remote/node-target.ts'
import { throughNode } from '../../../shared/cli/remote/node-calls.ts'
import { inLine } from '../../../shared/cli/remote/node-store.ts'
import { type JobOptions, Jobs, type Printed } from '../../service/jobs/client.ts'
import { exitCodeOf, OUTPUT_LOST, stateOf } from '../../service/jobs/job.ts'
import { TaskState } from '../../service/jobs/jobs-types.ts'
import { JOBS_PORT } from '../../service/jobs/limits.ts'
import type { Sending } from '../../service/jobs/send-file.ts'
import type { JobReport, JobsOverview } from '../../service/jobs/surveys.ts'
import { endText, jobDocument, jobOutcome, jobText } from './job-text.ts'

const HINT =
  'a node takes jobs if its file has cluster: {name: NAME, store: ADDRESS} and services: {member: true, jobs: {directory: DIRECTORY, cpus: N}}'
const LONG_POLL_CALLS = new Set(['JOBS_SURVEY_ONE', 'JOBS_OUTPUT'])
const WAIT_MS = 20_000
const POLL_MS = 2_000
/** Timeout in ms for submitting a job, which includes copying its files to a second node. */
const SUBMIT_MS = 600_000
/** Show upload progress only after this many ms. */
const SENDING_SHOWN_MS = 1_000

/** @param signal - aborts calls; defaults to the command's signal */
function openJobs(invocation: Invocation, signal = invocation.signal): Jobs {
  const node = invocation.args.required('NODE')
  const service = {
    name: 'jobs',
    node,
    port: invocation.args.number('port') ?? JOBS_PORT,
    hint: HINT,
    timeoutMs: (procedure: string) =>
      LONG_POLL_CALLS.has(procedure) ? WAIT_MS : procedure === 'JOBS_REQUEST' ? SUBMIT_MS : undefined,
  }
  // Pass `true`: the node is on this machine, because control ports are always local sockets.
  return new Jobs(throughNode(nodeClient(invocation), service, signal), () => {}, true)
}

/** Matches the id of a MapReduce job. */
const MAPREDUCE_ID = /^[\da-f]{12}$/

const mapreduceJobs = () => import('../mapreduce/mapreduce-jobs.ts')

function parseJobId(text: string): number {
  if (/^[1-9]\d{0,10}$/.test(text)) return Number(text)
  throw new UsageError(`${inLine(text)} is not a job number`, '"putnext job list NODE" shows them')
}

/** Adds the signature of the job's program and its list of files, if they lie beside it. */
function withSignature(files: readonly string[], command: string): string[] {
  const program = files.find(path => `./${basename(path)}` === command)
  const signatures =
    program === undefined
      ? []
      : ['.minisig', '.sig'].map(suffix => program + suffix).filter(path => existsSync(path))
  if (signatures.length > 0 && existsSync(`${program}.sha256`)) signatures.push(`${program}.sha256`)
  return [...files, ...signatures.filter(path => !files.some(given => basename(given) === basename(path)))]
}

export const jobSubmit: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const node = args.required('NODE')
  if (args.rest.length === 0)
    throw new UsageError('the command is missing', `write: putnext job submit ${node} -- COMMAND`)
  const numberOption = (name: string, as = name): object => {
    const value = args.number(name) ?? args.string(name)
    return value === undefined ? {} : { [as]: value }
  }
  const id = await submitJob(invocation, {
    ...numberOption('key'),
    ...numberOption('name'),
    ...numberOption('nodes'),
    ...numberOption('cpus'),
    ...numberOption('retries'),
    ...numberOption('timeout', 'timeoutMs'),
    ...numberOption('memory'),
    files: withSignature(args.strings('file'), args.rest[0]!),
    environment: Object.fromEntries(args.strings('env').map(word => splitKeyValue(word, 'NAME=VALUE'))),
    onStack: args.flag('on-stack'),
    hostNetwork: args.flag('host-network'),
    isFollowed: args.flag('wait'),
  })
  if (!args.flag('wait')) return void out.report({ id }, `${id}`)
  out.note(`job ${id}`)
  // Ctrl-C cancels the job but not these calls, so that its final output is still shown.
  const patient = openJobs(invocation, new AbortController().signal)
  const cancel = (): void =>
    void patient.cancel(id).catch((error: Error) => out.warn(`job ${id} may still run: ${error.message}`))
  signal.addEventListener('abort', cancel, { once: true })
  if (signal.aborted) cancel()
  const started = new AbortController()
  void reportWait(invocation, patient, id, started.signal).catch(() => {})
  const print = printer(invocation)
  let missing = 0
  const show = (printed: Printed): Promise<void> => {
    started.abort()
    missing += printed.missing
    out.progressDone()
    return print(printed)
  }
  try {
    await withNodeWatch(invocation, id, patient.output(id, show, { follow: true })).catch(error => {
      // The job's result says that output is lost.
      if (!(error instanceof StackError && error.code === 'ERR_DAMAGED')) throw error
    })
    started.abort()
    const known = await patient.wait(id)
    return reportEnd(invocation, known) || checkComplete(invocation, known, missing)
  } catch (error) {
    started.abort()
    throw error instanceof StackError ? followError(error, node, id) : error
  }
}

async function submitJob(invocation: Invocation, options: JobOptions): Promise<number> {
  const { args, out } = invocation
  const jobs = openJobs(invocation)
  try {
    return await jobs.submit(args.rest, { ...options, onSending: sendProgress(invocation) })
  } finally {
    out.progressDone()
  }
}

/** Returns a callback that shows the progress of slow file uploads. */
function sendProgress({ out, signal }: Invocation): (sending: Sending) => void {
  const startedAt = performance.now()
  let reported = ''
  return ({ path, step, bytes, size }) => {
    signal.throwIfAborted()
    const share = `${inLine(path)}: ${Math.floor((bytes / size) * 100)} %`
    const exists = step === 'sent' && bytes === size
    const text = exists
      ? 'another node gets the files, too'
      : `${step === 'read' ? 'reading' : 'sending'} ${share}`
    if (text === reported || performance.now() - startedAt < SENDING_SHOWN_MS) return
    reported = text
    out.progress(text)
  }
}

/**
 * The error when a job's output cannot be followed. It says that the job was accepted, so the user does not resubmit.
 */
export const followError = (cause: StackError, node: string, id: number): StackError =>
  new ExitError(
    EXIT_FAILED,
    cause.code,
    `job ${id} was accepted; its output cannot be shown here: ${cause.message}`,
    {
      cause,
      mayHaveRun: true,
      hint: `do not submit it again: "putnext job wait ${node} ${id}" shows how it ends, "putnext job logs" at another node what it prints`,
    },
  )

/** Reports what a job is waiting for, if it does not start soon. */
async function reportWait({ out }: Invocation, jobs: Jobs, id: number, started: AbortSignal): Promise<void> {
  for (;;) {
    await delay(POLL_MS, undefined, { signal: started })
    const { job, waitsFor, unhealthy } = await jobs.show(id)
    if (started.aborted) return
    if (stateOf(job) !== 'waiting') return out.progressDone()
    const note = unhealthy.length === 0 ? '' : ` (unhealthy: ${unhealthy.join(' ')})`
    if (waitsFor !== '') out.progress(`job ${id} waits: ${waitsFor}${note}`)
  }
}

/** Prints a job's output. With `--json`, stdout is reserved for the command's report. */
function printer({ out, host }: Invocation): (printed: Printed) => Promise<void> {
  const starts = new Map<number, bigint>()
  return async ({ task, number, stream, bytes, missing }) => {
    const last = starts.get(task) ?? number
    if (number > last) out.warn(`task ${task} was started again: its output begins anew`)
    if (number >= last) starts.set(task, number)
    if (missing > 0) out.warn(`${missing} bytes that task ${task} printed before are not kept`)
    if (stream === 'stdout' && !out.json) return out.bytes(bytes)
    await new Promise<void>(resolve => {
      host.stderr.write(bytes, () => resolve())
    })
  }
}

/** Fails if output was lost: a user who saves it must know that it is incomplete. @returns the exit code */
function checkComplete({ out }: Invocation, { id, job }: JobReport, missing: number): number {
  const isCut = job.tasks.some(({ trouble: problem }) => problem.includes(OUTPUT_LOST))
  if (missing === 0 && !isCut) return 0
  const message = `job ${id} succeeded, but part of its output is lost`
  out.warn(message)
  out.failed({ code: 'ERR_DAMAGED', message })
  return EXIT_FAILED
}

function reportEnd({ out }: Invocation, known: JobReport): number {
  const exitCode = exitCodeOf(known.job)
  const { cancelled, tasks } = known.job
  if (cancelled !== '') out.warn(`job ${known.id}: ${cancelled}`)
  for (const [index, { trouble: problem, node }] of tasks.entries())
    if (problem !== '' && problem !== cancelled)
      out.warn(`task ${index}${node === '' ? '' : ` on ${node}`}: ${problem}`)
  out.report(jobDocument(known))
  return exitCode < 0 ? EXIT_FAILED : exitCode
}

export const jobWait: CommandRun = async invocation => {
  const job = invocation.args.required('JOB')
  if (MAPREDUCE_ID.test(job)) return (await mapreduceJobs()).waitFor(invocation, job)
  const id = parseJobId(job)
  const ended = openJobs(invocation).wait(id, invocation.signal)
  return reportEnd(invocation, await withNodeWatch(invocation, id, ended))
}

/** Warns once if the node is cut off during a wait, which then cannot end. */
async function withNodeWatch<T>(invocation: Invocation, id: number, wait: Promise<T>): Promise<T> {
  const finished = new AbortController()
  const jobs = openJobs(invocation, finished.signal)
  const watch = async (): Promise<void> => {
    do await delay(POLL_MS, undefined, { signal: finished.signal })
    while (!(await jobs.show(id)).mayBeOld)
    warnOfNodes(invocation, { mayBeOld: true, unhealthy: [] })
  }
  watch().catch(() => {})
  return wait.finally(() => finished.abort())
}

function warnOfNodes({ args, out }: Invocation, { mayBeOld, unhealthy }: Omit<JobsOverview, 'jobs'>): void {
  const node = args.required('NODE')
  if (mayBeOld) out.warn(`${node} is cut off from its store, so its answer may be old: ask another node`)
  for (const name of unhealthy)
    out.warn(`${name} is unhealthy and takes no tasks: "putnext cluster status ${node}" says why`)
}

export const jobList: CommandRun = async invocation => {
  const { out } = invocation
  const [own, others] = await Promise.allSettled([
    openJobs(invocation).overview(),
    mapreduceJobs().then(({ listJobEntries }) => listJobEntries(invocation)),
  ])
  const jobs = own.status === 'fulfilled' ? own.value.jobs : []
  if (own.status === 'fulfilled') warnOfNodes(invocation, own.value)
  if (own.status === 'rejected') {
    // A node without the job service refuses the connection, but may still have MapReduce jobs to list.
    const isWithout = own.reason instanceof StackError && own.reason.code === 'ERR_CONN_REFUSED'
    if (!isWithout || (others.status === 'fulfilled' && others.value === null)) throw own.reason
    if (others.status === 'rejected') throw others.reason
  } else if (others.status === 'rejected')
    out.warn(`MapReduce jobs are not shown: ${(others.reason as Error).message}`)
  const listed = others.status === 'fulfilled' ? (others.value ?? []) : []
  const rows = jobs.map(known => {
    const { name, nodes } = known.job.order
    return [`${known.id}`, stateOf(known.job), inLine(name), counted(nodes, 'node'), endText(known)]
  })
  const all = [...rows, ...listed.map(({ row }) => row)]
  if (all.length === 0 && own.status === 'fulfilled' && own.value.mayBeOld)
    throw new StackError('ERR_NOT_CONNECTED', 'the node cannot tell whether there are jobs')
  const documents = [...jobs.map(jobDocument), ...listed.map(({ document }) => document)]
  out.report(documents, all.length === 0 ? 'no jobs' : tableText(all, out.columns, { hasHead: false }))
}

export const jobShow: CommandRun = async invocation => {
  const jobArg = invocation.args.required('JOB')
  if (MAPREDUCE_ID.test(jobArg)) return (await mapreduceJobs()).show(invocation, jobArg)
  const known = await openJobs(invocation).show(parseJobId(jobArg))
  warnOfNodes(invocation, known)
  invocation.out.report(jobDocument(known), jobText(known, invocation.out.columns))
}

export const jobLogs: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const task = args.number('task')
  const jobArg = args.required('JOB')
  if (MAPREDUCE_ID.test(jobArg))
    throw new UsageError('a MapReduce job prints nothing', '"putnext job show" shows its progress')
  const id = parseJobId(jobArg)
  const jobs = openJobs(invocation)
  const known = await jobs.show(id)
  warnOfNodes(invocation, { mayBeOld: known.mayBeOld, unhealthy: [] })
  let missing = 0
  const counting = (print: (printed: Printed) => Promise<void>) => (printed: Printed) => {
    missing += printed.missing
    return print(printed)
  }
  if (args.flag('all')) {
    const earlier = (await jobs.earlier(id)).filter(start => task === undefined || start.task === task)
    for (const [index, { starts, state }] of known.job.tasks.entries()) {
      // A start that a graceful stop has ended counts only as a restart.
      const restarts = known.restarts[index]!.count - (state === TaskState.WAITING ? 1 : 0)
      const absent = Math.max(starts - 1, restarts) - earlier.filter(start => start.task === index).length
      if (absent > 0 && (task ?? index) === index)
        out.warn(`no reachable node has the output of ${counted(absent, 'earlier start')} of task ${index}`)
    }
    for (const start of earlier) {
      out.note(`task ${start.task}, an earlier start on ${start.node}:`)
      await jobs.outputOf(id, start, counting(printer(invocation)))
    }
    if (earlier.length > 0) out.note('the last start:')
  }
  const options = { follow: args.flag('follow'), signal, ...(task === undefined ? {} : { task }) }
  const printed = jobs.output(id, counting(printer(invocation)), options)
  await (known.mayBeOld ? printed : withNodeWatch(invocation, id, printed))
  if (missing > 0)
    throw new StackError('ERR_DAMAGED', `${missing} bytes of the output of job ${id} are missing`, {
      hint: 'follow a job from its start with "job submit --wait", or let it write to a file',
    })
}

export const jobCancel: CommandRun = async invocation => {
  const { args, out } = invocation
  const jobArgs = args.list('JOB')
  for (const job of jobArgs) if (!MAPREDUCE_ID.test(job)) parseJobId(job)
  const jobs = openJobs(invocation)
  const cancelled: (number | string)[] = []
  const ended: { readonly id: number | string; readonly state: string }[] = []
  const failures: unknown[] = []
  for (const job of jobArgs)
    try {
      const id = MAPREDUCE_ID.test(job) ? job : Number(job)
      const end =
        typeof id === 'string'
          ? await (await mapreduceJobs()).cancel(invocation, id)
          : jobOutcome(await jobs.cancel(id))
      if (end === null) cancelled.push(id)
      else {
        ended.push({ id, state: end.state })
        out.note(`job ${id} had ended: ${end.state}${end.reason === '' ? '' : `, ${end.reason}`}`)
      }
    } catch (error) {
      // Keep cancelling the other jobs.
      failures.push(error)
    }
  for (const failure of failures.slice(1)) out.warn((failure as Error).message)
  if (failures.length > 0) throw failures[0]
  out.report({ cancelled, ended })
}
