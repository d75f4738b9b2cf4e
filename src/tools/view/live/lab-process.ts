/** One run of a lab in a child process, which the internal command `lab-run` is the other end of. */
import { type ChildProcess, fork } from 'node:child_process'
import type { Topology } from '../../../lab/topology/topology.ts'
import type { TimelineEntry } from '../../../node/watch/entries.ts'
import { distFile } from '../../../stack/host/package-path.ts'
import type { CodeMistake } from '../../timeline/api-types.ts'

/** Time that the process has to remove its lab's folder, in ms. A module in an endless loop keeps it from that. */
const EXIT_MS = 1_000

export interface RunOrder {
  /** The lab file. */
  readonly file: string
  readonly topology: Topology
  /** The user's files, in which a mistake may be. */
  readonly files: readonly string[]
  readonly state: string
  readonly pace: number | undefined
}

export type RunMessage =
  | { readonly type: 'entries'; readonly entries: readonly TimelineEntry[] }
  | { readonly type: 'say'; readonly text: string }
  /** Comes once the lab is up, and then regularly. */
  | { readonly type: 'runs'; readonly pace: number | null }
  | { readonly type: 'mistake'; readonly mistake: CodeMistake }
  /** `lab down` or a signal has ended the lab. */
  | { readonly type: 'down' }

export class LabProcess {
  /** Resolves to the exit code or the signal, after the last news. */
  readonly ended: Promise<string>
  private readonly child: ChildProcess

  constructor(order: RunOrder, onMessage: (update: RunMessage) => void) {
    // What a module prints goes to stderr, since stdout may be JSON.
    const child = fork(distFile('cli/main.js'), ['lab-run'], { stdio: ['pipe', 2, 2, 'ipc'], execArgv: [] })
    this.child = child
    this.ended = new Promise(resolve => {
      child.on('error', error => resolve(error.message))
      child.on('close', (code, signal) => resolve(signal ?? `exit code ${code}`))
    })
    child.on('message', update => onMessage(update as RunMessage))
    child.stdin!.on('error', () => {}).write(`${JSON.stringify(order)}\n`)
  }

  get pid(): number | undefined {
    return this.child.pid
  }

  async stop(): Promise<void> {
    this.child.removeAllListeners('message').stdin!.end()
    const timer = setTimeout(() => this.child.kill('SIGKILL'), EXIT_MS)
    await this.ended
    clearTimeout(timer)
  }
}
