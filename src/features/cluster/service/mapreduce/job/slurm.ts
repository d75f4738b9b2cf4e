/** Runs a job on a Slurm cluster: an array of map tasks, then an array of reduce tasks, in a shared folder. */

import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { StackError } from '../../../../../stack/base/errors.ts'
import { shellQuoted } from '../../../../../stack/base/text/shell.ts'
import { distFile } from '../../../../../stack/host/package-path.ts'
import { spawnPiped, whenClosed } from '../../../../../stack/host/process/pipes.ts'
import type { JobSpec } from '../mapreduce-types.ts'
import { FolderJob } from './folder-job.ts'

const MAIN = 'cli/main.js'
const ERROR_SHOWN = 2_000

interface SlurmOptions {
  /** A folder that all machines see; by default the job's files lie beside its output. */
  readonly shared: string | undefined
  readonly signal: AbortSignal
  progress(text: string): void
}

/**
 * @returns the number of map tasks, Slurm's ids of the jobs, and the tasks' warnings
 * @throws StackError `ERR_NOT_FOUND` if Slurm is not installed, `ERR_HOST` if the job failed
 */
export async function runSlurmJob(
  spec: JobSpec,
  { shared, signal, progress }: SlurmOptions,
): Promise<{ seconds: number; maps: number; jobs: string[]; warnings: string }> {
  const name = `mapreduce-${randomBytes(6).toString('hex')}`
  const folder = shared === undefined ? `${spec.output}.${name}` : join(resolve(shared), name)
  const job = FolderJob.make(folder, spec)
  const jobs: string[] = []
  const submit = async (
    kind: string,
    count: number | null,
    more: readonly string[] = [],
  ): Promise<string> => {
    signal.throwIfAborted()
    const after =
      jobs.length === 0 ? [] : [`--dependency=afterok:${jobs.at(-1)}`, '--kill-on-invalid-dep=yes']
    const array = count === null ? [] : [`--array=0-${count - 1}`]
    const task = count === null ? '' : ' "$SLURM_ARRAY_TASK_ID"'
    const command = `${shellQuoted(process.execPath)} ${shellQuoted(distFile(MAIN))} mapreduce-task ${shellQuoted(folder)} ${kind}${task}`
    const log = `--output=${join(folder, `${kind}-%a.log`)}`
    const text = await run('sbatch', [
      ...['--parsable', `--job-name=${name}-${kind}`, log, ...array, ...after, ...more],
      ...['--wrap', command],
    ])
    const id = text.trim().split(/[;\n]/)[0]!
    jobs.push(id)
    return id
  }
  // Cancel by name: the last job's id is known only when `sbatch --wait` has returned.
  const cancel = (): Promise<unknown> =>
    Promise.allSettled(['map', 'reduce', 'end'].map(kind => run('scancel', [`--name=${name}-${kind}`])))
  signal.addEventListener('abort', cancel, { once: true })
  const startedAt = performance.now()
  let failure: unknown
  try {
    progress(`map: ${job.maps} tasks at Slurm`)
    // An empty input folder yields no map tasks.
    if (job.maps > 0) await submit('map', job.maps)
    if (spec.reduces > 0) await submit('reduce', spec.reduces)
    // The final step waits for all tasks and exits with the status of the last.
    await submit('end', null, ['--wait'])
    // The final step also reports success if Slurm removed it after a task failed. The job's folder is checked below.
    failure = new StackError('ERR_HOST', 'a task failed at Slurm')
  } catch (error) {
    failure = error
  } finally {
    signal.removeEventListener('abort', cancel)
  }
  if (!job.hasEnded) await cancel()
  const { hasEnded } = job
  const reported = logsOf(folder)
  rmSync(folder, { recursive: true, force: true })
  if (hasEnded)
    return {
      seconds: Math.round(performance.now() - startedAt) / 1_000,
      maps: job.maps,
      jobs,
      warnings: reported,
    }
  // The final step may have been killed right after it published the output.
  const isUnknown = reported === '' && existsSync(spec.output)
  if (isUnknown)
    throw new StackError('ERR_HOST', `Slurm did not report the end of the job, but ${spec.output} exists`, {
      hint: 'it is complete if it has the file _SUCCESS, unless another job has written it',
      mayHaveRun: true,
      cause: failure,
    })
  throw reported === '' ? failure : new StackError('ERR_HOST', reported)
}

/** The failures and warnings that tasks have logged. */
function logsOf(folder: string): string {
  const logs = (existsSync(folder) ? readdirSync(folder) : []).filter(name => name.endsWith('.log'))
  return logs
    .map(name => readFileSync(join(folder, name), 'utf8').trim())
    .filter(text => text !== '')
    .join('\n')
    .slice(-ERROR_SHOWN)
}

async function run(command: string, args: readonly string[]): Promise<string> {
  const child = spawnPiped(command, args)
  let [output, error] = ['', '']
  child.stdout.setEncoding('utf8').on('data', text => (output += text))
  child.stderr.setEncoding('utf8').on('data', text => (error += text))
  try {
    const [code] = await whenClosed(child)
    if (code === 0) return output
  } catch {
    throw new StackError('ERR_NOT_FOUND', `there is no ${command} here`, {
      hint: 'run this on a machine that submits jobs to Slurm, or leave out --engine',
    })
  }
  const isTooLarge = error.includes('Invalid job array')
  throw new StackError(
    'ERR_HOST',
    `${command} failed: ${error.trim()}`,
    isTooLarge ? { hint: 'fewer tasks may do: --maps 1000; "scontrol show config" has MaxArraySize' } : {},
  )
}
