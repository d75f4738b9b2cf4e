/** Runs a child program on the command's terminal. Its exit code becomes the command's. */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process'
import { cannotRun, runInForeground } from '../../../stack/host/process/foreground.ts'

export interface ChildOptions {
  /** Added to the environment of this process. */
  readonly env: Readonly<Record<string, string>>
  /** Send the program's output to stderr, because stdout is reserved for the JSON report. */
  readonly isJson: boolean
  /** Aborted on Ctrl-C, which is forwarded to the program. */
  readonly interrupt: AbortSignal
  /** Called with the id of the program's process. */
  readonly onStart?: (pid: number) => void
}

/** @returns the program's exit code @throws StackError if the program cannot be run */
export async function runChild(
  [program, ...words]: readonly string[],
  options: ChildOptions,
): Promise<number> {
  const { env, isJson, interrupt, onStart } = options
  const stdio: StdioOptions = isJson ? ['inherit', 2, 2] : 'inherit'
  const start = (): ChildProcess => {
    const child = spawn(program!, words, { stdio, env: { ...process.env, ...env } })
    if (child.pid !== undefined) onStart?.(child.pid)
    return child
  }
  try {
    return await runInForeground(start, interrupt)
  } catch (error) {
    throw error === interrupt.reason ? error : cannotRun(program!, (error as NodeJS.ErrnoException).code)
  }
}
