/** A command of an engine, such as `ssh` or `salloc`, that the launcher runs. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { describeEnd } from '../netns/node-process.ts'
import type { LabJournal } from '../state/journal.ts'
import { recordOf } from '../state/marks.ts'
import type { CommandWords } from './engine.ts'
import { readLines } from './messages.ts'

/** Lines of its standard error that a message quotes. */
const TAIL_LINES = 8
/** Longest wait for those lines after the command has ended, in ms. A shared ssh connection may keep the pipe. */
const TAIL_MS = 500

interface EngineProcessOptions {
  readonly env?: NodeJS.ProcessEnv | undefined
  /** Records the process, so that it is ended with the lab. */
  readonly journal: LabJournal
  /** Receives each line of its standard error. */
  readonly onStderr: (text: string) => void
}

export class EngineProcess {
  readonly child: ChildProcessWithoutNullStreams
  /** Resolves with a description of its end, which quotes its last errors. */
  readonly ended: Promise<string>
  private readonly tail: string[] = []

  constructor([program = '', ...args]: CommandWords, { env, journal, onStderr }: EngineProcessOptions) {
    const child = spawn(program, args, { env })
    this.child = child
    child.stdin.on('error', () => {})
    const record = child.pid === undefined ? null : recordOf(child.pid)
    if (record !== null) journal.write({ kind: 'pid', node: `(${program})`, ...record })
    const errorsRead = this.readErrors(onStderr)
    this.ended = new Promise(resolve => {
      child.on('error', ({ code }: NodeJS.ErrnoException) =>
        resolve(
          code === 'ENOENT'
            ? `${program} is not installed, or not in PATH`
            : `${program} cannot start: ${code}`,
        ),
      )
      child.on('exit', async (code, signal) => {
        await Promise.race([errorsRead, delay(TAIL_MS)])
        resolve([`${program} ended with ${describeEnd(code, signal)}`, ...this.tail].join('\n  '))
      })
    })
  }

  private async readErrors(report: (text: string) => void): Promise<void> {
    for await (const line of readLines(this.child.stderr)) {
      if (line.trim() === '') continue
      report(line.trimEnd())
      if (this.tail.push(line.trimEnd()) > TAIL_LINES) this.tail.shift()
    }
  }
}
