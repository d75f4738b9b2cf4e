/** Runs a program that reads lines and writes `KEY<TAB>VALUE`, as Hadoop Streaming does. */

import { once } from 'node:events'
import { constants as system } from 'node:os'
import { resolve } from 'node:path'
import { StackError } from '../../../../../stack/base/errors.ts'
import { isExecutable } from '../../../../../stack/host/privilege.ts'
import { killPiped, startFilter } from '../../../../../stack/host/process/process-tree.ts'
import { LINE_BYTES_MAX } from '../limits.ts'
import { afterEnd, endOfLine } from '../task/lines.ts'
import { splitArguments } from './functions.ts'

const CR = 13
/** A shell reports death by signal as this value plus the signal number. */
const SIGNAL_EXIT = 128
/** Bytes kept from the end of a program's standard error. */
const ERROR_BYTES = 2_000

export interface StepProgram {
  readonly command: string
  /** Working directory. */
  readonly folder: string
  readonly environment: Readonly<Record<string, string>>
  /** Called for each line of output. */
  readonly line: (bytes: Buffer, from: number, to: number) => void
}

interface ProgramListener {
  /** Called at each program's start and end, since programs can outlive the thread. */
  onProgram(pid: number, isRunning: boolean): void
  onWarning(text: string): void
}

/** Process ids of the programs that run for this thread. */
const running = new Set<number>()
let listener: ProgramListener | null = null
let isEnding = false

export function listenPrograms(given: ProgramListener): void {
  listener = given
}

/** Stops all running programs, and prevents new ones. */
export function endPrograms(): void {
  isEnding = true
  for (const pid of running) killPiped(pid)
}

/**
 * @param input - chunks for stdin; each is written before the next is requested
 * @throws StackError `ERR_NOT_FOUND` if there is no such program; `ERR_HOST` if it fails
 */
export async function runStepProgram(
  { command, folder, environment, line }: StepProgram,
  input: Iterable<Buffer>,
): Promise<void> {
  if (isEnding) throw new StackError('ERR_HOST', `${command} is not needed any more`)
  const [file = '', ...args] = splitArguments(command)
  const env = { ...process.env, ...environment }
  // As with Hadoop, the task's folder is searched before PATH.
  const here = resolve(folder, file)
  const program = startFilter({ command: [isExecutable(here) ? here : file, ...args], cwd: folder, env })
  const { child, stdout, stderr } = program
  const stdin = program.stdin!
  const { pid } = child
  if (pid !== undefined) {
    running.add(pid)
    listener?.onProgram(pid, true)
    child.once('exit', () => {
      running.delete(pid)
      listener?.onProgram(pid, false)
    })
  }
  const lines = new LineReader(line)
  let [error, failure]: [string, unknown] = ['', null]
  stderr.setEncoding('utf8').on('data', (text: string) => {
    error = (error + text).slice(-ERROR_BYTES)
  })
  stdout.on('data', (bytes: Buffer) => {
    try {
      if (failure === null) lines.read(bytes)
    } catch (thrown) {
      failure = thrown
      program.signal('SIGKILL')
    }
  })
  let hasUnread = false
  const onWritten = (error?: Error | null): void => {
    if (error) hasUnread = true
  }
  // A program such as `head` need not read all its input.
  stdin.on('error', onWritten)
  const ended = Promise.all([program.exited, once(stdout, 'close'), once(stderr, 'close')])
  ended.catch(() => {})
  try {
    for (const bytes of input) {
      if (stdin.destroyed || child.exitCode !== null) hasUnread = true
      if (hasUnread) break
      if (!stdin.write(Buffer.from(bytes), onWritten))
        await Promise.race([once(stdin, 'drain').catch(() => {}), ended])
    }
    stdin.end()
    const [code] = await ended
    if (failure !== null) throw failure
    if (code === 0 && hasUnread) listener?.onWarning(`${command} exited before it had read all its input`)
    if (code === 0) return lines.end()
    throw new StackError('ERR_HOST', `${command} ${endText(code)}${error === '' ? '' : `: ${error.trim()}`}`)
  } catch (thrown) {
    if (pid !== undefined) program.signal('SIGKILL')
    throw startFailure(thrown, file, folder)
  }
}

function endText(code: number): string {
  if (code < 0) return 'was killed'
  const [signal] = Object.entries(system.signals).find(([, number]) => number === code - SIGNAL_EXIT) ?? []
  return `ended with exit code ${code}${signal === undefined ? '' : `, as after ${signal}`}`
}

/** Explains why a program could not start. Other errors stay as they are. */
function startFailure(thrown: unknown, file: string, folder: string): unknown {
  const { code } = thrown as NodeJS.ErrnoException
  if (code?.startsWith('ENOENT') === true)
    return new StackError('ERR_NOT_FOUND', `there is no program ${file}`, {
      hint: `it would run in ${folder}; there is no shell, as with Hadoop: write sh -c "..." for pipes`,
    })
  return thrown instanceof Error ? thrown : new StackError('ERR_HOST', `${file} cannot be started: ${code}`)
}

/** Hands on the bytes of each line without a copy. As in Hadoop, a CR alone ends a line too. */
class LineReader {
  /** Chunks of an incomplete line. */
  private parts: Buffer[] = []
  private size = 0
  private readonly onGroup: StepProgram['line']

  constructor(onGroup: StepProgram['line']) {
    this.onGroup = onGroup
  }

  read(more: Buffer): void {
    const { parts } = this
    const mayEnd = parts.at(-1)?.at(-1) === CR || endOfLine(more, 0, more.length) >= 0
    this.size += more.length
    if (!mayEnd && this.size > LINE_BYTES_MAX)
      throw new StackError(
        'ERR_MSG_TOO_LONG',
        `the program wrote a line of more than ${LINE_BYTES_MAX} bytes`,
        {
          hint: 'end each record with a line feed',
        },
      )
    if (!mayEnd) return void parts.push(more)
    const bytes = parts.length === 0 ? more : Buffer.concat([...parts, more])
    let at = 0
    while (at < bytes.length) {
      const end = endOfLine(bytes, at, bytes.length)
      // A CR may be half of a CRLF.
      if (end < 0 || (bytes[end] === CR && end + 1 === bytes.length)) break
      this.onGroup(bytes, at, end)
      at = afterEnd(bytes, end, bytes.length)
    }
    this.parts = at === bytes.length ? [] : [bytes.subarray(at)]
    this.size = bytes.length - at
  }

  end(): void {
    const rest = Buffer.concat(this.parts)
    if (rest.length > 0) this.onGroup(rest, 0, rest.at(-1) === CR ? rest.length - 1 : rest.length)
  }
}
