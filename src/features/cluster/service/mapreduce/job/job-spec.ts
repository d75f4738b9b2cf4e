/** Validates a job as the user gives it, and converts it to the form that workers on other machines need. */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { StackError } from '../../../../../stack/base/errors.ts'
import { requireTime } from '../../../../../stack/base/time.ts'
import { blockBytesFor, versionOf } from '../host/file-version.ts'
import { existsAlready } from '../host/output.ts'
import { REDUCES_MAX, TRIES } from '../limits.ts'
import { type JobSpec, type Step, StepKind } from '../mapreduce-types.ts'
import { parseJobStep } from '../steps/functions.ts'
import { collectCode } from './code-files.ts'
import { filesOf, type InputOptions } from './inputs.ts'
import type { PinnedSpec } from './pinned-spec.ts'

const MAP_BYTES = 32 * 1_048_576
const MAPS_MIN = 4
const TIMEOUT_MS = 600_000

/** A MapReduce job as a program describes it before submitting it. */
export interface GivenJob extends InputOptions {
  /**
   * `FILE.mjs`, or a program with its arguments.
   *
   * A program may exit with 0 before it has read all its input, as `head` does. The job warns if more input was left
   * than a pipe holds. A task waits until the program has exited and its output is closed, and then kills all processes
   * that the program has started. A tab is appended to an output line that has none.
   */
  readonly map: string
  /** Like `map`, or one of `sum`, `min`, `max`. If omitted, the output is all records, sorted by key. */
  readonly reduce?: string | undefined
  /** The step applied to the records of each map task before they are sent: usually the same as `reduce`. */
  readonly combine?: string | undefined
  /** Files, and directories whose files are read. All workers see them by these paths. */
  readonly inputs: readonly string[]
  /** Output directory; must not exist yet. */
  readonly output: string
  /** Number of map tasks. Default: one for each 32 MiB of input, and at least 4. */
  readonly maps?: number | undefined
  /** Number of output files. Default: 1. With 0, the map output is the job's output. */
  readonly reduces?: number | undefined
  /** Number of failures of one task that fail the job. Default: 4. */
  readonly tries?: number | undefined
  /** Maximum records that may be skipped because the program fails on them. Default: 0. */
  readonly skips?: number | undefined
  /** Time without progress after which a task fails, in ms. Default: 10 minutes. */
  readonly timeoutMs?: number | undefined
}

const NO_STEP: Step = { kind: StepKind.NOTHING, what: '' }

/**
 * Parses a step. A module's path is made absolute, since workers have other working directories. @throws StackError
 * `ERR_NOT_FOUND`
 */
export function parseStep(text: string | undefined): Step {
  if (text === undefined) return NO_STEP
  const step = parseJobStep(text)
  if (step.kind === 'fold') return { kind: StepKind.FOLD, what: step.fold }
  if (step.kind === 'program') return { kind: StepKind.PROGRAM, what: step.command }
  const path = resolve(step.path)
  if (!existsSync(path)) throw new StackError('ERR_NOT_FOUND', `there is no file ${path}`)
  return { kind: StepKind.MODULE, what: path }
}

/**
 * Validates a MapReduce job, and returns the specification that `submitJob` accepts. The specification records the
 * inputs and the code as they are now: call this again for each job.
 *
 * Workers compare checksums of the inputs, for which this call reads the inputs once. Above 1 GiB in total, the
 * checksums cover about a thousand samples of 1 MiB, and the start of each file. A sampled file must then keep its
 * modification time, unless it has grown. Edited code fails the job only when the job needs another thread, or starts a
 * program:
 * - A module and the first 1,024 files that it imports by a literal path are compared by checksum.
 * - So is a program or script that a command names, as in `python3 map.py`, before and after each task.
 * - Packages, other imports, and data that a module reads while it loads are compared by their change time. The clocks
 *   of the submitter and the file server must agree. If threads share a file as a cache, create it before the job.
 * @throws StackError `ERR_ALREADY` the output exists; `ERR_NOT_FOUND`, `ERR_BAD_ARGUMENT`
 */
export function jobSpec(given: GivenJob): JobSpec {
  const { inputs, reduces = 1, tries = TRIES, skips = 0, timeoutMs = TIMEOUT_MS } = given
  requireTime('jobSpec(): timeoutMs', timeoutMs, 'ms')
  const output = resolve(given.output)
  if (existsSync(output)) throw existsAlready(output)
  if (reduces > REDUCES_MAX)
    throw new StackError('ERR_BAD_ARGUMENT', `a job has at most ${REDUCES_MAX} reduces, and not ${reduces}`)
  const map = parseStep(given.map)
  if (map.kind === StepKind.FOLD)
    throw new StackError('ERR_BAD_ARGUMENT', `${given.map} is a reducer`, {
      hint: '--map words.mjs --reduce sum',
    })
  const files = inputs.flatMap((path, input) =>
    filesOf(resolve(path), given).map(file => ({ ...file, input })),
  )
  const total = files.reduce((sum, { size }) => sum + size, 0)
  const [reduce, combine] = [parseStep(given.reduce), parseStep(given.combine)]
  const blockBytes = blockBytesFor(total)
  const spec: PinnedSpec = {
    secret: randomBytes(16),
    map,
    reduce,
    combine,
    code: collectCode([map, combine, reduce], process.cwd()),
    files: files.map(file => ({ ...file, recorded: versionOf(file.path, file.size, blockBytes) })),
    output,
    folder: process.cwd(),
    reduces,
    tries,
    skips,
    timeoutMs,
    maps: given.maps ?? Math.max(MAPS_MIN, Math.ceil(total / MAP_BYTES)),
  }
  return spec
}
