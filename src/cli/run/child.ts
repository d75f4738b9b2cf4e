/** A program that a command runs: it has the terminal, and its exit code becomes that of the command. */
import { type StdioOptions, spawn } from 'node:child_process'
import { StackError } from '../../base/errors.ts'
import { runInForeground } from '../../host/foreground.ts'

export interface ChildOptions {
  /** Added to the environment of this process. */
  readonly env: Readonly<Record<string, string>>
  /** The program's output goes to stderr, because stdout has the report of the command. */
  readonly isJson: boolean
  /** Ctrl-C is for the program. */
  readonly interrupt: AbortSignal
}

/** @returns the program's exit code @throws StackError it cannot be run */
export async function runChild(
  [program, ...words]: readonly string[],
  options: ChildOptions,
): Promise<number> {
  const { env, isJson, interrupt } = options
  const stdio: StdioOptions = isJson ? ['inherit', 2, 2] : 'inherit'
  const start = () => spawn(program!, words, { stdio, env: { ...process.env, ...env } })
  try {
    return await runInForeground(start, interrupt)
  } catch (error) {
    throw error === interrupt.reason ? error : cannotRun(program!, (error as NodeJS.ErrnoException).code)
  }
}

export const cannotRun = (program: string, errno = 'EIO'): StackError =>
  new StackError(errno === 'ENOENT' ? 'ERR_NOT_FOUND' : 'ERR_ACCESS', `cannot run ${program}: ${errno}`)
