/** Runs the programs of jobs as processes of this host, each in a folder of its own with the files that came with it. */

import { chmod, copyFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CodeGate } from '../../../../node/base/code-source.ts'
import { anyAborted } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { execErrno } from '../../../../stack/host/closed-network.ts'
import { GuardedPrograms, type ProgramEnd } from '../../../../stack/host/process/guarded-programs.ts'
import { IsolatedTasks } from './isolated-tasks.ts'
import { HOST_NETWORK_VARIABLE, OUTPUT_LOST, type TaskEnd, truncateProblem } from './job.ts'
import type { File, Order } from './jobs-types.ts'
import { GRACE_MS, READER_MS, SEGMENT_BYTES, SEGMENTS_MAX } from './limits.ts'
import type { Launch, TaskControl, TaskRunner } from './node-context.ts'
import type { Outputs } from './outputs.ts'
import { MissingFile } from './peers.ts'

export interface JobRunnerContext {
  /** @returns the path of a file that a job has */
  readonly ensureFile: (file: File) => Promise<string>
  readonly outputs: Outputs
  /** How long before the node's lease expires its programs are stopped, in ms. */
  readonly earlyMs: number
  readonly node: string
  /** Set if the node runs only signed programs. */
  readonly signedCode?: CodeGate | null
  /** Environment variables that give a program the node's sockets. */
  readonly stackEnvironment: () => Promise<Readonly<Record<string, string>>>
  /** True if the packets of all programs in this network namespace pass the node. */
  readonly hasKernelAbove?: boolean
}

/** The only variables that programs inherit from the node's environment, which may hold secrets. */
const INHERITED_VARIABLES = ['PATH', 'LANG', 'LC_ALL', 'TZ', 'USER', 'PUTNEXT_LAB'] as const
/** Exit codes, as shells and timeout(1) use them. */
const NOT_FOUND = 127
const NOT_RUNNABLE = 126
const TIMED_OUT = 124
const LIMITS = { segmentBytes: SEGMENT_BYTES, segments: SEGMENTS_MAX, readerMs: READER_MS }
/** The errors of execve(2) that the job causes. All others, such as `EAGAIN` and `EMFILE`, are the node's. */
const JOB_EXEC_ERRORS = /^E(NOENT|ACCES|PERM|NOEXEC|NOTDIR|ISDIR|LOOP|NAMETOOLONG|2BIG|INVAL)$/
/** Time limit of the program that checks a node's health, in ms. */
const PROBE_MS = 30_000
const POLL_MS = 20
const STOPPED: TaskEnd = { exitCode: -1, failure: 'it was stopped before its program started' }

export class JobRunner implements TaskRunner {
  private readonly context: JobRunnerContext
  private readonly programs: GuardedPrograms
  private readonly isolatedTasks = new IsolatedTasks()

  constructor(context: JobRunnerContext) {
    this.context = context
    this.programs = new GuardedPrograms(context.earlyMs)
    context.outputs.onFollowed = (...args) => this.programs.asked(...args)
    this.programs.onTruncated = (path, problem) => context.outputs.markTruncated(path, problem)
  }

  async run(launch: Launch, control: TaskControl): Promise<TaskEnd> {
    const { outputs } = this.context
    const unfit = await this.check(false)
    if (unfit !== null) return nodeProblem(unfit)
    const end = await this.attempt(launch, control).catch(notStarted)
    await outputs.end(launch)
    if (end.exitCode <= 0 || end.isFinal === true) return end
    // The program's files, and the end of an output that was too large, are gone by now, so a disk that is still full is not its fault.
    const since = await this.check(false)
    return since === null ? end : nodeProblem(since)
  }

  async check(isThorough: boolean): Promise<string | null> {
    const { outputs } = this.context
    try {
      await outputs.probeWrite()
    } catch (error) {
      return `the directory for jobs cannot be written: ${(error as NodeJS.ErrnoException).code}`
    }
    if (!isThorough) return null
    const never = new AbortController().signal
    const output = { directory: outputs.directory, limits: { ...LIMITS, isFollowed: false } }
    const end = await this.programs.run(
      {
        command: [process.execPath, '-e', ''],
        env: {},
        output,
        timeoutMs: PROBE_MS,
        graceMs: 0,
        warningMs: 0,
      },
      { stop: never, kill: never, remainingMs: () => PROBE_MS + this.context.earlyMs },
    )
    if (end.kind === 'failed') return cannotStart(end.errno)
    return end.exitCode === 0 ? null : cannotStart('a test program has failed')
  }

  async fetch({ files }: Order): Promise<boolean> {
    for (const file of files)
      if ((await this.context.ensureFile(file).catch(() => null)) === null) return false
    return true
  }

  private async attempt(launch: Launch, control: TaskControl): Promise<TaskEnd> {
    const { outputs, earlyMs } = this.context
    const { order } = launch
    const { output, work } = await outputs.begin(launch)
    // A transfer from another node may be long. It goes on, but the task does not wait for it once it must stop.
    const finished = new AbortController()
    await Promise.race([
      this.fetchAll(order),
      anyAborted(control.stop, control.kill, finished.signal),
    ]).finally(() => finished.abort())
    const isStopped = (): boolean => control.stop.aborted || control.kill.aborted
    if (isStopped()) return STOPPED
    await this.stageFiles(order, work)
    const env = await this.environment(launch, work)
    const closed = this.needsIsolation(order) ? await this.isolatedTasks.network() : null
    const errno = closed && execErrno(order.command[0]!, env['PATH'], work)
    if (errno !== null) return failedStart(errno, order)
    // After a pause of the store, the guard would end the program at once.
    while (control.remainingMs() <= 2 * earlyMs && !isStopped())
      await new Promise(resolve => setTimeout(resolve, POLL_MS))
    if (isStopped()) return STOPPED
    const end = await this.programs.run(
      {
        command: [...(closed?.argvPrefix ?? []), ...order.command],
        cwd: work,
        env: { ...env, ...closed?.env },
        output: { directory: output, limits: { ...LIMITS, isFollowed: launch.isFollowed } },
        timeoutMs: order.timeoutMs,
        graceMs: GRACE_MS,
        warningMs: 0,
      },
      control,
    )
    return end.kind === 'failed' ? failedStart(end.errno, order) : taskEnd(end, order)
  }

  private needsIsolation({ onStack, environment }: Order): boolean {
    if (!onStack || this.context.hasKernelAbove === true) return false
    return !environment.some(({ name, value }) => name === HOST_NETWORK_VARIABLE && value === '1')
  }

  private async fetchAll({ files }: Order): Promise<void> {
    for (const file of files) await this.context.ensureFile(file)
  }

  /** Fills a task's new folder. Signed files are written from the memory in which they were verified. */
  private async stageFiles(order: Launch['order'], work: string): Promise<void> {
    const { ensureFile: need, signedCode } = this.context
    const verified = signedCode
      ? await (await import('./signed-job.ts')).verifiedFiles(order, need, signedCode)
      : null
    for (const file of order.files) {
      const path = join(work, file.name)
      if (verified === null) await copyFile(await need(file), path)
      else if (verified.has(file.name)) await writeFile(path, verified.get(file.name)!, { flag: 'wx' })
      else continue
      await chmod(path, file.isProgram ? 0o700 : 0o600)
    }
  }

  private async environment({ id, task, number, order, nodes, addresses }: Launch, work: string) {
    const own = Object.fromEntries(
      INHERITED_VARIABLES.map(name => [name, process.env[name]]).filter(([, value]) => value),
    )
    const given = Object.fromEntries(order.environment.map(({ name, value }) => [name, value]))
    return {
      ...own,
      HOME: work,
      ...(order.onStack ? await this.context.stackEnvironment() : {}),
      ...given,
      PUTNEXT_JOB: `${id}`,
      PUTNEXT_TASK: `${task}`,
      PUTNEXT_NUMBER: `${number}`,
      PUTNEXT_NODE: this.context.node,
      PUTNEXT_ADDRESS: addresses[task]!,
      PUTNEXT_NODES: nodes.join(' '),
      PUTNEXT_ADDRESSES: addresses.join(' '),
    } as Record<string, string>
  }

  close(): void {
    this.programs.close()
    this.isolatedTasks.close()
  }
}

function noProgram(name: string, files: Launch['order']['files']): string {
  if (files.some(file => file.name === name))
    return `there is no program ${name} in PATH: write ./${name} for the file that came with the job`
  const isLine = name.includes(' ')
  return `there is no program ${name}${isLine ? ': leave out the quotes, or write sh -c "..."' : ''}`
}

const nodeProblem = (problem: string): TaskEnd => ({
  exitCode: -1,
  failure: truncateProblem(problem),
  externalCause: 'node',
})
const cannotStart = (reason: string): string => `processes cannot be started: ${reason}`

/** Converts an error of a task's preparation. */
function notStarted(error: Error): TaskEnd {
  if (error instanceof MissingFile)
    return { exitCode: -1, failure: truncateProblem(error.message), externalCause: 'files' }
  if (!(error instanceof StackError && error.code === 'ERR_ACCESS')) return nodeProblem(error.message)
  const problem = truncateProblem(
    error.hint === undefined ? error.message : `${error.message}; ${error.hint}`,
  )
  return { exitCode: NOT_RUNNABLE, failure: problem, isFinal: true, isUnprompted: true }
}

function failedStart(errno: string, { command: [program], files }: Order): TaskEnd {
  if (!JOB_EXEC_ERRORS.test(errno)) return nodeProblem(cannotStart(errno))
  const isMissing = errno === 'ENOENT'
  const problem = truncateProblem(
    isMissing ? noProgram(program!, files) : `${program} cannot be run: ${errno}`,
  )
  return {
    exitCode: isMissing ? NOT_FOUND : NOT_RUNNABLE,
    failure: problem,
    isFinal: true,
    isUnprompted: true,
  }
}

function taskEnd(
  { exitCode, by, outputTrouble }: Extract<ProgramEnd, { kind: 'ended' }>,
  order: Order,
): TaskEnd {
  const lost = outputTrouble === null ? [] : [`${OUTPUT_LOST}: ${outputTrouble}`]
  if (by === 'late')
    return { exitCode: -1, failure: 'it was killed because the store did not answer in time' }
  if (by === 'kill') return { exitCode: -1, failure: 'its node had to stop it' }
  if (by === 'lost' || (exitCode < 0 && by === 'itself'))
    return nodeProblem('the process that watched it was ended')
  if (by !== 'timeout') return { exitCode, failure: lost.join(), isUnprompted: by === 'itself' }
  const problem = [`it took longer than ${order.timeoutMs / 1_000} s`, ...lost].join(', and ')
  return { exitCode: TIMED_OUT, failure: problem, isUnprompted: true }
}
