/** Local processes: their trees, signals and inherited descriptors. @see proc(5) */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { constants } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { tryShim } from '../shim.ts'

const STDERR = 2

/**
 * Keeps inherited descriptors from leaking to children. Call it before starting a process that outlives this one, or
 * that process would hold on to a flock(1) lock or a pipe whose reader waits for EOF. Node itself withholds only the
 * first few descriptors.
 */
export function withholdDescriptors(): void {
  const shim = tryShim()
  for (const fd of numbersIn('/proc/self/fd')) if (fd > STDERR) shim?.closeOnExec(fd)
}

/** The numbered entries of a folder of /proc; none if it is missing. */
export function numbersIn(directory: string): number[] {
  try {
    return readdirSync(directory).map(Number).filter(Number.isInteger)
  } catch {
    return []
  }
}

/** The descriptors of a process's sockets, by names such as `socket:[4711]`. */
export function socketsOf(pid: number | 'self'): Map<string, number> {
  const sockets = new Map<string, number>()
  for (const fd of numbersIn(`/proc/${pid}/fd`)) {
    try {
      const name = readlinkSync(`/proc/${pid}/fd/${fd}`)
      if (name.startsWith('socket:')) sockets.set(name, fd)
    } catch {
      // It has been closed meanwhile, like the descriptor of the listing itself.
    }
  }
  return sockets
}

/** A shell reports death by signal as this value plus the signal number. */
const SIGNAL_EXIT = 128
/** Time between SIGHUP and SIGKILL, and the interval at which it is checked whether the processes are gone, in ms. */
const HANGUP_MS = 2_000
const HANGUP_POLL_MS = 50

/** The exit code as a shell reports it. */
export const shellExitCode = (code: number | null, signal: NodeJS.Signals | null): number =>
  code ?? SIGNAL_EXIT + (signal === null ? 0 : constants.signals[signal])

/** @param pid - negative for a process group @returns whether the signal was sent */
export function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal)
  } catch {
    return false
  }
}

/** The fields of /proc/PID/stat after the name, which may have spaces and brackets. Null without such a process. */
export function statFields(pid: number): string[] | null {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1')
    return text.slice(text.lastIndexOf(')') + 2).split(' ')
  } catch {
    return null
  }
}

/** @returns null if there is no such process, or no /proc */
export function processGroupOf(pid: number): number | null {
  const group = statFields(pid)?.[2]
  return group === undefined ? null : Number(group)
}

/** The ids of all visible processes; none on a system without /proc. */
export const processIds = (): number[] => numbersIn('/proc')

/** Children of a process, their children and so on. Parents come first. */
export function descendantsOf(root: number): number[] {
  const children = Map.groupBy(processIds(), pid => Number(statFields(pid)?.[1]))
  const found = new Set([root])
  for (const pid of found) for (const child of children.get(pid) ?? []) found.add(child)
  return [...found].slice(1)
}

/** Ends all processes of a session: with SIGHUP, and a little later with SIGKILL. @param session - its leader's id */
export async function hangUpSession(session: number): Promise<void> {
  const signalAll = (signal: NodeJS.Signals | 0): boolean =>
    processIds().filter(pid => {
      const [state, , , own] = statFields(pid) ?? []
      return Number(own) === session && state !== 'Z' && sendSignal(pid, signal)
    }).length > 0
  // A stopped job gets its SIGHUP only when it continues.
  let isLeft = signalAll('SIGHUP') && signalAll('SIGCONT')
  for (let waitedMs = 0; isLeft && waitedMs < 2 * HANGUP_MS; waitedMs += HANGUP_POLL_MS) {
    await delay(HANGUP_POLL_MS)
    isLeft = signalAll(waitedMs < HANGUP_MS ? 0 : 'SIGKILL')
  }
}
