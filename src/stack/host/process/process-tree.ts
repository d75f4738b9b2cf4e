/** How a guard starts a program, and finds all processes that the program started. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync } from 'node:fs'
import type { Readable, Writable } from 'node:stream'
import { getSystemErrorName } from 'node:util'
import { enterArgv } from '../enter.ts'
import { type Shim, tryShim } from '../shim.ts'
import { spawnPiped } from './pipes.ts'
import { descendantsOf, processGroupOf, sendSignal, shellExitCode, statFields } from './processes.ts'

export interface ProgramStart {
  readonly command: readonly string[]
  /** Working directory; the guard's by default. */
  readonly cwd?: string
  readonly env: Readonly<Record<string, string | undefined>>
}

export interface ProcessTree {
  readonly child: ChildProcess
  /** The process that adopts the program's orphans, and must outlive them. Null if there is none. */
  readonly adopter: number | null
  /** The exit code as a shell reports it, or -1 if it is unknown. Rejects if the program cannot start. */
  readonly exited: Promise<number>
  /** Sends a signal to the program and all that it started. */
  signal(signal: NodeJS.Signals): void
  /** Sends SIGINT to the program's process group, like Ctrl-C. */
  interrupt(): void
  /** Reaps exited processes. @returns whether any process is left */
  poll(): boolean
}

export interface PipedProcessTree extends ProcessTree {
  /** Null except for a filter. */
  readonly stdin: Writable | null
  readonly stdout: Readable
  readonly stderr: Readable
}

/** The guard's descriptors that become a foreground program's stdin, stdout and stderr. */
const STREAMS = [4, 5, 6]

/**
 * Starts one of a guard's many programs, in its own session, below a reaper (native-shims/guest-reaper.c). Without the
 * native shim, only the program's process group can be followed.
 */
export function startPiped(start: ProgramStart): PipedProcessTree {
  tryShim()?.adoptOrphans()
  return startReaped(start, false)
}

/**
 * Kills the processes that a guard has adopted because their reaper was killed.
 * @param reapers - those that still run
 * @returns whether any was alive
 */
export function killOrphans(reapers: readonly number[]): boolean {
  const all = descendantsOf(process.pid)
  const watched = new Set(reapers.flatMap(pid => [pid, ...descendantsOf(pid)]))
  const strays = all.filter(pid => !watched.has(pid) && (statFields(pid)?.[0] ?? 'Z') !== 'Z')
  for (const pid of strays) sendSignal(pid, 'SIGKILL')
  // Node must reap the reapers itself.
  if (reapers.length === 0) while ((tryShim()?.reapChild(0) ?? 0) > 0);
  return strays.length > 0
}

/**
 * Like {@link startPiped}, for a program with an input. Its processes are ended once it has exited and its output has
 * closed too, so that none of the output is cut off.
 */
export function startFilter(start: ProgramStart): PipedProcessTree {
  const family = startReaped(start, true)
  const { child, adopter, exited, stdout } = family
  stdout.once('close', () => {
    if (adopter !== null) child.kill('SIGPIPE')
    else exited.then(() => family.signal('SIGKILL')).catch(() => {})
  })
  return family
}

/** Kills the processes of a piped program from another thread. @param pid - of the family's `child` */
export function killPiped(pid: number): void {
  if (tryShim() === null) sendSignal(-pid, 'SIGKILL')
  else sendSignal(pid, 'SIGUSR2')
}

function startReaped({ command, cwd, env }: ProgramStart, isFilter: boolean): PipedProcessTree {
  const hasReaper = tryShim() !== null
  const [file, ...args] = hasReaper
    ? [...enterArgv([isFilter ? 'reap-filter' : 'reap']), ...command]
    : command
  const options = { cwd, env, detached: true, hasChannel: hasReaper, hasInput: isFilter }
  const { child, ...streams } = spawnPiped(file!, args, options)
  return { ...(hasReaper ? trackByReaper(child) : trackByGroup(child)), ...streams }
}

/**
 * Starts a guard's only program. The program stays in the command's process group, so it keeps the terminal. The guard
 * leaves that group to avoid Ctrl-Z and group signals, and adopts all orphans in order to track daemons too. Without
 * the native shim, the program gets its own process group and no controlling terminal.
 */
export function startInForeground({ command, cwd, env }: ProgramStart): ProcessTree {
  const shim = tryShim()
  shim?.adoptOrphans()
  const child = spawn(command[0]!, command.slice(1), { cwd, env, stdio: STREAMS, detached: shim === null })
  shim?.newSession()
  for (const fd of STREAMS) closeSync(fd)
  return shim === null ? trackByGroup(child) : trackAsSubreaper(child, shim)
}

const isRunning = (child: ChildProcess): boolean => child.exitCode === null && child.signalCode === null

const waitForExit = (child: ChildProcess): Promise<number> =>
  new Promise((resolve, reject) => {
    child.on('error', reject).once('exit', (code, signal) => resolve(shellExitCode(code, signal)))
  })

function trackByReaper(reaper: ChildProcess): ProcessTree {
  const signal = (name: NodeJS.Signals): void => {
    if (!isRunning(reaper)) return
    if (name === 'SIGKILL') return void reaper.kill('SIGUSR2')
    // A shell exits at once, and the processes below it still need their time.
    reaper.kill('SIGUSR1')
    for (const pid of descendantsOf(reaper.pid!)) sendSignal(pid, name)
  }
  const exited = new Promise<number>((resolve, reject) => {
    let errno = ''
    reaper.stdio?.[3]
      ?.on('error', () => {})
      .on('data', text => {
        errno += text
      })
    // The program is not to blame if the reaper is missing or may not run.
    reaper.on('error', ({ code }: NodeJS.ErrnoException) =>
      reject({ code: code === 'ENOENT' || code === 'EACCES' ? `${code} for putnext-enter` : code }),
    )
    reaper.once('close', code => {
      if (errno === '') resolve(code ?? -1)
      else reject({ code: getSystemErrorName(-Number(errno)) })
    })
  })
  const poll = (): boolean => isRunning(reaper)
  return {
    child: reaper,
    adopter: reaper.pid ?? null,
    exited,
    signal,
    interrupt: () => signal('SIGINT'),
    poll,
  }
}

function trackByGroup(child: ChildProcess): ProcessTree {
  return {
    child,
    adopter: null,
    exited: waitForExit(child),
    signal: signal => void sendSignal(-child.pid!, signal),
    interrupt: () => void sendSignal(-child.pid!, 'SIGINT'),
    poll: () => sendSignal(-child.pid!, 0),
  }
}

function trackAsSubreaper(child: ChildProcess, shim: Shim): ProcessTree {
  return {
    child,
    adopter: process.pid,
    exited: waitForExit(child),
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
      const except = isRunning(child) ? child.pid! : 0
      let reaped = shim.reapChild(except)
      while (reaped > 0) reaped = shim.reapChild(except)
      return reaped === 0
    },
  }
}
