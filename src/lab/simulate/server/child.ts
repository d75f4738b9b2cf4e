/** A real process, with its output and its descendants. The watchdog has its id before it begins. */
import { type ChildProcess, spawn } from 'node:child_process'
import {
  closeSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { InstalledServer } from './description.ts'
import { unlessEnded } from './server-threads.ts'
import { privateFolder, reportToWatchdog, SYSTEM_PATH } from './workspace.ts'

/** Waits for a line, and then becomes the command. Without the line, the test runner has died. */
const GATE = 'read -r line && exec env "$@" <&3 3<&-'
const OUTPUT_BYTES_MAX = 16 * 2 ** 20

const running = new Set<ServerChild>()

const reportRunning = (): void =>
  reportToWatchdog('pids', [...running].flatMap(({ roots }) => roots).join(' '))

const readProc = (path: string): string => unlessEnded(() => readFileSync(`/proc/${path}`, 'latin1')) ?? ''

const signal = (pid: number, name: NodeJS.Signals): void => void unlessEnded(() => process.kill(pid, name))

const isAlive = (pid: number): boolean => /^State:\s+[^ZX\s]/m.test(readProc(`${pid}/status`))

/** Stops a process and its descendants. A group would not do: PostgreSQL gives each process its own. */
function stopTree(pid: number): number[] {
  signal(pid, 'SIGSTOP')
  const threads = unlessEnded(() => readdirSync(`/proc/${pid}/task`)) ?? []
  const children = threads.flatMap(thread => readProc(`${pid}/task/${thread}/children`).match(/\d+/g) ?? [])
  return [pid, ...children.map(Number).flatMap(stopTree)]
}

interface ChildOptions {
  readonly cwd: string
  readonly env?: Readonly<Record<string, string>> | undefined
  readonly input?: string | Uint8Array | undefined
}

/** Opens a file that has no name. Unlike a pipe, it never makes a program wait for this process. */
function openUnlinked(flags: string, content: string | Uint8Array = ''): number {
  const path = privateFolder('.stdio')
  writeFileSync(path, content, { mode: 0o600 })
  const fd = openSync(path, flags)
  rmSync(path)
  return fd
}

export class ServerChild {
  readonly pid: number
  /** Resolves to the exit code or the signal. */
  readonly exit: Promise<number | string>
  private readonly child: ChildProcess
  /** A file has all output as soon as it is written, and never blocks the writer. */
  private readonly output: number
  private descendants: readonly number[] = []
  private ending: Promise<void> | undefined

  constructor({ description, owner }: InstalledServer, command: readonly string[], options: ChildOptions) {
    this.output = openUnlinked('a+')
    const input = openUnlinked('r', options.input)
    const settings = Object.entries({ ...description.env, ...options.env }).map(pair => pair.join('='))
    this.child = spawn('/bin/sh', ['-c', GATE, 'sh', ...settings, ...command], {
      ...owner,
      detached: true,
      cwd: options.cwd,
      env: { PATH: SYSTEM_PATH, TZ: 'UTC' },
      stdio: ['pipe', this.output, this.output, input],
    })
    closeSync(input)
    this.exit = new Promise(resolve => {
      this.child
        .on('exit', (code, name) => resolve(code ?? name!))
        .on('error', error => resolve(error.message))
    })
    if (this.child.pid === undefined) {
      closeSync(this.output)
      throw new Error(`${command[0]} cannot be started. Check the limits on processes and open files`)
    }
    this.pid = this.child.pid
    running.add(this)
    reportRunning()
    // A shell that has ended already is judged by its exit code.
    this.child.stdin!.on('error', () => {}).end('\n')
  }

  /** Kills all processes that are left, such as those of a run that has failed. */
  static async killAll(): Promise<void> {
    await Promise.all([...running].map(child => child.kill()))
  }

  get isAlive(): boolean {
    return this.ending === undefined && this.child.exitCode === null && isAlive(this.pid)
  }

  /** The processes from which a kill begins. The id of a reaped process may belong to another one. */
  get roots(): readonly number[] {
    const isReaped = this.child.exitCode !== null || this.child.signalCode !== null
    return isReaped ? this.descendants : [this.pid, ...this.descendants]
  }

  /** Records the live processes, so that a kill also finds those that have lost their parent. */
  track(pids: readonly number[]): void {
    const descendants = pids.filter(pid => pid !== this.pid)
    if (this.ending || String(descendants) === String(this.descendants)) return
    this.descendants = descendants
    reportRunning()
  }

  signal(name: NodeJS.Signals): void {
    this.child.kill(name)
  }

  /** Returns the output since the last call, or its end if it is very long. */
  takeOutput(): string {
    const size = this.ending ? 0 : fstatSync(this.output).size
    if (size === 0) return ''
    const bytes = Buffer.allocUnsafe(Math.min(size, OUTPUT_BYTES_MAX))
    const length = readSync(this.output, bytes, 0, bytes.length, size - bytes.length)
    ftruncateSync(this.output)
    return bytes.toString('utf8', 0, length)
  }

  /** Sends SIGKILL at once, and resolves when all processes have ended. */
  kill(): Promise<void> {
    this.ending ??= this.end()
    return this.ending
  }

  private async end(): Promise<void> {
    const pids = [...new Set(this.roots.flatMap(stopTree))]
    for (const pid of pids.reverse()) signal(pid, 'SIGKILL')
    closeSync(this.output)
    await this.exit
    while (pids.some(isAlive)) await sleep(1)
    running.delete(this)
    reportRunning()
  }
}
