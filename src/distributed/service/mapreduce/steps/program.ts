/** Runs a program that reads lines and writes `KEY<TAB>VALUE`, as Hadoop Streaming does. */
import { once } from 'node:events'
import { accessSync, constants, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { StackError } from '../../../../stack/base/errors.ts'
import { spawnPiped, whenClosed } from '../../../../stack/host/process/pipes.ts'
import { sendSignal } from '../../../../stack/host/process/processes.ts'
import { afterEnd, endOfLine } from '../task/lines.ts'
import { argumentsOf } from './functions.ts'

const CR = 13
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
  onGroup(group: number, isRunning: boolean): void
  onWarning(text: string): void
}

/** Process groups of the programs that run for this thread. */
const groups = new Set<number>()
let listener: ProgramListener | null = null
let isEnding = false

export function listenPrograms(given: ProgramListener): void {
  listener = given
}

/** Stops all running programs, and prevents new ones. */
export function endPrograms(): void {
  isEnding = true
  for (const group of groups) endGroup(group)
}

export function endGroup(group: number): void {
  sendSignal(-group, 'SIGKILL')
}

export function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return statSync(path).isFile()
  } catch {
    return false
  }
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
  const [file = '', ...args] = argumentsOf(command)
  const env = { ...process.env, ...environment }
  // As with Hadoop, the task's folder is searched before PATH.
  const here = resolve(folder, file)
  const options = { cwd: folder, env, detached: true, hasInput: true }
  const program = spawnPiped(isProgram(here) ? here : file, args, options)
  const { child, stdout, stderr } = program
  const stdin = program.stdin!
  const group = child.pid
  if (group !== undefined) {
    groups.add(group)
    listener?.onGroup(group, true)
    child.once('exit', () => {
      groups.delete(group)
      listener?.onGroup(group, false)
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
      child.kill('SIGKILL')
    }
  })
  let hasUnread = false
  const onWritten = (error?: Error | null): void => {
    if (error) hasUnread = true
  }
  // A program such as `head` need not read all its input.
  stdin.on('error', onWritten)
  const ended = whenClosed(program)
  ended.catch(() => {})
  try {
    for (const bytes of input) {
      if (stdin.destroyed || child.exitCode !== null) hasUnread = true
      if (hasUnread) break
      if (!stdin.write(Buffer.from(bytes), onWritten))
        await Promise.race([once(stdin, 'drain').catch(() => {}), ended])
    }
    stdin.end()
    const [code, signal] = await ended
    if (failure !== null) throw failure
    if (code === 0 && hasUnread) listener?.onWarning(`${command} exited before it had read all its input`)
    if (code === 0) return lines.end()
    const how = signal === null ? `ended with exit code ${code}` : `was ended by ${signal}`
    throw new StackError('ERR_HOST', `${command} ${how}${error === '' ? '' : `: ${error.trim()}`}`)
  } catch (thrown) {
    child.kill('SIGKILL')
    if ((thrown as NodeJS.ErrnoException).code !== 'ENOENT') throw thrown
    throw new StackError('ERR_NOT_FOUND', `there is no program ${file}`, {
      hint: `it would run in ${folder}; there is no shell, as with Hadoop: write sh -c "..." for pipes`,
    })
  }
}

class LineReader {
  /** Pieces of an incomplete line. */
  private parts: Buffer[] = []
  private readonly onGroup: StepProgram['line']

  constructor(onGroup: StepProgram['line']) {
    this.onGroup = onGroup
  }

  read(more: Buffer): void {
    const { parts } = this
    const mayEnd = parts.at(-1)?.at(-1) === CR || endOfLine(more, 0, more.length) >= 0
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
  }

  end(): void {
    const rest = Buffer.concat(this.parts)
    if (rest.length > 0) this.onGroup(rest, 0, rest.at(-1) === CR ? rest.length - 1 : rest.length)
  }
}
