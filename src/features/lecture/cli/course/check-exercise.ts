/** Checks a student's file in a process of its own, which may loop, crash or exit without harm. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join, resolve } from 'node:path'
import { PACKAGE_ROOT } from '../../../../stack/host/package-path.ts'
import type { PartName } from './parts.ts'
import { type CheckReport, type CheckVerdict, LOADS } from './verdict.ts'

export interface ExerciseRun {
  /** Longest time of one check, in ms. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
  readonly onVerdict: (verdict: CheckVerdict) => void
  /** Gets the text that the student's code prints, up to {@link OUTPUT_MAX} characters. */
  readonly onOutput: (text: string) => void
}

const PROGRAM = join(PACKAGE_ROOT, 'dist', 'course', 'check-process.js')
const OUTPUT_MAX = 16_384
const HEAP_MIB = 512
/** Time to exit after the last check. `process.exit` can hang, for example in a student's listener for `exit`. */
const EXIT_MS = 5_000

/**
 * Runs the checks of a part in their order. A check that ends the process, or takes too long, is the last one.
 * @throws the abort reason of `run.signal`
 */
export async function checkExercise(part: PartName, file: string, run: ExerciseRun): Promise<CheckVerdict[]> {
  run.signal.throwIfAborted()
  const child = fork(PROGRAM, [part, resolve(file)], {
    execArgv: [`--max-old-space-size=${HEAP_MIB}`],
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  })
  const outputs = [child.stdout!, child.stderr!]
  const kill = (): boolean => {
    // A program that the student's code started may hold the pipes open.
    for (const output of outputs) output.destroy()
    return child.kill('SIGKILL')
  }
  const verdicts: CheckVerdict[] = []
  const add = (verdict: CheckVerdict): void => {
    verdicts.push(verdict)
    run.onVerdict(verdict)
  }
  let sentence: string | null = LOADS
  let timer: NodeJS.Timeout | undefined
  let isLate = false
  child.on('message', (report: CheckReport) => {
    if (report === 'done') {
      sentence = null
      clearTimeout(timer)
      timer = setTimeout(kill, EXIT_MS)
    } else if ('verdict' in report) add(report.verdict)
    else {
      sentence = report.begins
      clearTimeout(timer)
      timer = setTimeout(() => (isLate = kill()), run.timeoutMs)
    }
  })
  const print = bounded(run.onOutput)
  for (const output of outputs) output.setEncoding('utf8').on('data', print)
  run.signal.addEventListener('abort', kill)
  try {
    const [code] = (await once(child, 'close')) as [number | null]
    run.signal.throwIfAborted()
    if (sentence !== null)
      add({ sentence, failure: { message: isLate ? timeoutText(run) : earlyExitText(code) } })
    return verdicts
  } finally {
    clearTimeout(timer)
    run.signal.removeEventListener('abort', kill)
  }
}

function timeoutText({ timeoutMs }: ExerciseRun): string {
  return `no end after ${timeoutMs / 1_000} s: look for an endless loop, or allow more time with --timeout`
}

function earlyExitText(code: number | null): string {
  return code === null
    ? `the process crashed: look for a loop that fills the memory (it has ${HEAP_MIB} MiB)`
    : `the process ended with exit code ${code}: an exercise returns or throws, and never calls process.exit`
}

function bounded(print: (text: string) => void): (text: string) => void {
  let left = OUTPUT_MAX
  return text => {
    if (left < 0) return
    print(text.length > left ? `${text.slice(0, left)}\n(further output is left out)\n` : text)
    left -= text.length
  }
}
