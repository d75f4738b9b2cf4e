/** `putnext mapreduce-filter`: runs a module's functions as a filter from stdin to stdout. */
import { readSync, writeSync } from 'node:fs'
import { StackError } from '../../../../stack/base/errors.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { parseStep } from '../../service/mapreduce/job/job-spec.ts'
import { type Step, StepKind } from '../../service/mapreduce/mapreduce-types.ts'
import { loadSteps } from '../../service/mapreduce/steps/load-steps.ts'
import { chunksOf } from '../../service/mapreduce/steps/program-steps.ts'
import { RecordFailure, recordPosition } from '../../service/mapreduce/steps/record-failure.ts'
import type { BytesSource, Sink } from '../../service/mapreduce/task/bytes-source.ts'
import { readLineBatches } from '../../service/mapreduce/task/lines.ts'
import { Merge } from '../../service/mapreduce/task/merge.ts'
import { TaskOutput } from '../../service/mapreduce/task/output.ts'

const NO_STEP = { kind: StepKind.NOTHING, what: '' }
const STDIN = 0
const STDOUT = 1

const PAUSE_MS = 1
const clock = new Int32Array(new SharedArrayBuffer(4))

/** Retries `action` while a non-blocking pipe is empty or full. */
function retrying(action: () => number): number {
  for (;;)
    try {
      return action()
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
      Atomics.wait(clock, 0, 0, PAUSE_MS)
    }
}

/** Standard input, which is read once, in order. */
const INPUT: BytesSource = {
  size: Number.POSITIVE_INFINITY,
  read: into => retrying(() => readSync(STDIN, into, 0, into.length, null)),
  close: () => {},
}

/** Wraps the input for reduce, which needs an LF after every line, including the last. */
function withPlainLines(input: BytesSource): BytesSource {
  const chunks = chunksOf(readLineBatches(input, 0, input.size), new Set())
  let rest: Buffer = Buffer.alloc(0)
  const read = (into: Uint8Array): number => {
    if (rest.length === 0) rest = chunks.next().value ?? rest
    const count = rest.copy(into)
    rest = rest.subarray(count)
    return count
  }
  return { ...input, read }
}

/** Standard output. It keeps its failure, which a step may catch or report as its own. */
class StandardOutput implements Sink {
  failure: unknown = null

  write(bytes: Uint8Array): void {
    try {
      for (let done = 0; done < bytes.length;) done += retrying(() => writeSync(STDOUT, bytes, done))
    } catch (error) {
      this.failure ??= error
      throw error
    }
  }
}

export const KINDS = ['map', 'combine', 'reduce']

export const mapreduceFilter: CommandRun = async ({ args, host }) => {
  const kind = args.required('KIND')
  if (!KINDS.includes(kind)) throw new UsageError(`${kind} is not map, combine or reduce`)
  const step = parseStep(args.required('WHAT'))
  // Reads and writes block, so no listener for signals could run. A signal just ends this process.
  host.yieldToProgram?.()
  const stdout = new StandardOutput()
  const output = new TaskOutput(stdout)
  try {
    await filterBy(kind, step, output, host.env)
    output.flush()
  } catch (error) {
    if (stdout.failure === null)
      throw error instanceof RecordFailure
        ? new StackError('ERR_HOST', `${kind} fails${recordPosition(error)}: ${error.message}`)
        : error
  }
  // The host then ends the process as it does for any command that cannot write its output.
  if (stdout.failure !== null) host.stdout.emit('error', stdout.failure)
}

async function filterBy(
  kind: string,
  step: Step,
  output: TaskOutput,
  env: Readonly<Record<string, string | undefined>>,
): Promise<void> {
  if (kind === 'map') {
    const { mapper } = await loadSteps({ map: step, combine: NO_STEP, reduce: NO_STEP, folder: '.' })
    const file = env['mapreduce_map_input_file'] ?? env['map_input_file'] ?? ''
    await mapper(readLineBatches(INPUT, 0, INPUT.size), output, { file, input: 0 }, new Set())
  } else {
    const { reducer } = await loadSteps({ map: NO_STEP, combine: NO_STEP, reduce: step, folder: '.' })
    await reducer(new Merge([withPlainLines(INPUT)]), output, new Set())
  }
}
