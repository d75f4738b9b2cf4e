/** How a guard starts a program, and finds all processes that the program started. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync } from 'node:fs'
import type { Readable } from 'node:stream'
import { spawnPiped } from './pipes.ts'
import { descendantsOf, processGroupOf, sendSignal } from './processes.ts'
import { type Shim, tryShim } from './shim.ts'

export interface ProgramStart {
  readonly command: readonly string[]
  /** Working directory; the guard's by default. */
  readonly cwd?: string
  readonly env: Readonly<Record<string, string | undefined>>
}

export interface ProcessFamily {
  readonly child: ChildProcess
  /** Sends a signal to the program and all that it started. */
  signal(signal: NodeJS.Signals): void
  /** Does what Ctrl-C does: SIGINT to those in the program's process group. */
  interrupt(): void
  /** Reaps those that have ended. @returns whether any is left */
  poll(): boolean
}

/** Where the guard of a foreground program finds the standard streams for it. */
const STREAMS = [4, 5, 6]

/** One of many programs of a guard: its family is a process group of its own. */
export function startPiped({
  command,
  cwd,
  env,
}: ProgramStart): ProcessFamily & Record<'stdout' | 'stderr', Readable> {
  const { child, stdout, stderr } = spawnPiped(command[0]!, command.slice(1), { cwd, env, detached: true })
  return { ...groupOf(child), stdout, stderr }
}

/**
 * The only program of a guard. It stays in the process group of the command, so it has the terminal. The guard leaves
 * that group, so that Ctrl-Z and signals to the group spare it, and adopts all orphans: daemons belong to the family, too.
 * Without the native part the family is a process group of its own, which has no controlling terminal.
 */
export function startInForeground({ command, cwd, env }: ProgramStart): ProcessFamily {
  const shim = tryShim()
  shim?.adoptOrphans()
  const child = spawn(command[0]!, command.slice(1), { cwd, env, stdio: STREAMS, detached: shim === null })
  shim?.newSession()
  for (const fd of STREAMS) closeSync(fd)
  return shim === null ? groupOf(child) : treeOf(child, shim)
}

function groupOf(child: ChildProcess): ProcessFamily {
  return {
    child,
    signal: signal => void sendSignal(-child.pid!, signal),
    interrupt: () => void sendSignal(-child.pid!, 'SIGINT'),
    poll: () => sendSignal(-child.pid!, 0),
  }
}

function treeOf(child: ChildProcess, shim: Shim): ProcessFamily {
  return {
    child,
    signal: signal => {
      for (const pid of descendantsOf(process.pid)) sendSignal(pid, signal)
    },
    interrupt: () => {
      const group = processGroupOf(child.pid!)
      for (const pid of descendantsOf(process.pid))
        if (processGroupOf(pid) === group) sendSignal(pid, 'SIGINT')
    },
    poll: () => {
      // Node reaps the program itself.
      const except = child.exitCode === null && child.signalCode === null ? child.pid! : 0
      let reaped = shim.reapChild(except)
      while (reaped > 0) reaped = shim.reapChild(except)
      return reaped === 0
    },
  }
}
