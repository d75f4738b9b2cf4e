/** Programs that run in the foreground of a command: they have its terminal, and get each Ctrl-C once. */
import { type ChildProcess, spawn } from 'node:child_process'
import { processGroupOf, shellExitCode } from './processes.ts'

/**
 * Finds out whether a signal went to our whole process group, as those of a terminal do, or to this process alone. The
 * kernel does not say. So an idle `cat` stands in the group: if it still echoes afterwards, the signal was ours alone.
 * Make it before the program starts.
 */
export class SignalWitness {
  private readonly cat = spawn('cat', [], { stdio: ['pipe', 'pipe', 'ignore'] })
  private readonly isHit = new Promise<boolean>(resolve => {
    this.cat.on('error', () => resolve(false)).on('exit', (_, signal) => resolve(signal !== null))
    this.cat.stdout?.on('data', () => resolve(false))
    this.cat.stdin?.on('error', () => {})
  })

  /** Whether the signal that this process has just got reached `pid`, too. It answers for one signal. */
  async reached(pid: number): Promise<boolean> {
    this.cat.stdin?.write('\n')
    return (await this.isHit) && processGroupOf(pid) === processGroupOf(process.pid)
  }

  close(): void {
    this.cat.stdin?.destroy()
  }
}

/**
 * @param start - starts the program in the process group of this one
 * @param interrupt - aborted when this process gets a signal: the program is sent `signal`, unless it got that one, too
 * @returns its exit code, as a shell reports it
 * @throws the error of `spawn`
 */
export async function runInForeground(
  start: () => ChildProcess,
  interrupt: AbortSignal | undefined,
  signal: NodeJS.Signals = 'SIGINT',
): Promise<number> {
  interrupt?.throwIfAborted()
  const witness = new SignalWitness()
  const over = new AbortController()
  try {
    const child = start()
    const pass = async (): Promise<void> => {
      if (child.pid !== undefined && !(await witness.reached(child.pid))) child.kill(signal)
    }
    interrupt?.addEventListener('abort', pass, { signal: over.signal })
    return await new Promise((resolve, reject) => {
      child.on('error', reject).on('exit', (code, by) => resolve(shellExitCode(code, by)))
    })
  } finally {
    over.abort()
    witness.close()
  }
}
