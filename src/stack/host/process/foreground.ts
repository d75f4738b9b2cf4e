/** Runs programs in a command's foreground. They share its terminal and receive each Ctrl-C exactly once. */
import { type ChildProcess, spawn } from 'node:child_process'
import { StackError } from '../../base/errors.ts'
import { interruptionOf } from './interruption.ts'
import { processGroupOf, shellExitCode } from './processes.ts'

/**
 * Detects whether a signal went to our whole process group, as terminal signals do, or only to this process. The kernel
 * does not report that, so an idle `cat` runs in the group: if `cat` still echoes after the signal, only this process
 * got the signal. Create the witness before starting the program.
 */
export class GroupSignalDetector {
  private readonly cat = spawn('cat', [], { stdio: ['pipe', 'pipe', 'ignore'] })
  private readonly catSignal = new Promise<NodeJS.Signals | null>(resolve => {
    this.cat.on('error', () => resolve(null)).on('exit', (_, signal) => resolve(signal))
    this.cat.stdout?.on('data', () => resolve(null))
    this.cat.stdin?.on('error', () => {})
  })

  /** The signal that this process just received, if its whole group did. Valid for one signal only. */
  groupSignal(): Promise<NodeJS.Signals | null> {
    this.cat.stdin?.write('\n')
    return this.catSignal
  }

  /** Whether the signal that this process just received also reached `pid`. Valid for one signal only. */
  async reached(pid: number): Promise<boolean> {
    return (await this.groupSignal()) !== null && processGroupOf(pid) === processGroupOf(process.pid)
  }

  close(): void {
    this.cat.stdin?.destroy()
  }
}

/**
 * @param start - starts the program in this process's group
 * @param interrupt - aborted when this process receives a signal; the program is then sent `signalOf()`, unless it
 * received the original too
 * @returns the program's exit code, as a shell reports it
 * @throws the error of `spawn`
 */
export async function runInForeground(
  start: () => ChildProcess,
  interrupt: AbortSignal | undefined,
  signalOf: () => NodeJS.Signals = () => 'SIGINT',
): Promise<number> {
  interrupt?.throwIfAborted()
  const detector = new GroupSignalDetector()
  const finished = new AbortController()
  try {
    const child = start()
    const forwardSignal = async (): Promise<void> => {
      if (child.pid !== undefined && !(await detector.reached(child.pid))) child.kill(signalOf())
    }
    interrupt?.addEventListener('abort', forwardSignal, { signal: finished.signal })
    return await new Promise((resolve, reject) => {
      child.on('error', reject).on('exit', (code, by) => resolve(shellExitCode(code, by)))
    })
  } finally {
    finished.abort()
    detector.close()
  }
}

/**
 * Runs this command again, in a process that cleans up and reports an interruption itself.
 * @throws the reason of `interrupt`, if that process was killed before it could do so
 */
export async function rerunInForeground(start: () => ChildProcess, interrupt: AbortSignal): Promise<number> {
  let child: ChildProcess | undefined
  const signalOf = (): NodeJS.Signals =>
    interruptionOf(interrupt).signal === 'SIGINT' ? 'SIGINT' : 'SIGTERM'
  const code = await runInForeground(() => (child = start()), interrupt, signalOf)
  if (child?.signalCode) interrupt.throwIfAborted()
  return code
}

export const cannotRun = (program: string, errno = 'EIO'): StackError =>
  new StackError(errno === 'ENOENT' ? 'ERR_NOT_FOUND' : 'ERR_ACCESS', `cannot run ${program}: ${errno}`)
