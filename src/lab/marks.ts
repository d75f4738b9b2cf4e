/**
 * How a lab knows what is its own. A link bears the mark as its alias, a namespace as the alias of its loopback, a
 * process in its environment, unless it is in one of the lab's namespaces anyway; the number of a process counts only together with the time at which it started.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { namespaceOf } from '../host/namespace.ts'
import { statFields } from '../host/processes.ts'
import { GUARD_VARIABLE } from '../host/waiting-guard.ts'
import type { ProcessRecord } from './journal.ts'

/** The environment variable that every process of a lab has, and hands on to its children. */
export const MARK_VARIABLE = 'PUTNEXT_LAB'

/** @param id - made anew each time a lab is brought up */
export function labMark(lab: string, id: string): string {
  return `putnext:${lab}:${id}`
}

function readProc(pid: number, file: string): string | null {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1')
  } catch {
    return null
  }
}

/** @returns null if there is no such process */
function startTimeOf(pid: number): string | null {
  return statFields(pid)?.[19] ?? null
}

/** A zombie has ended. */
export function isAlive(record: ProcessRecord): boolean {
  const fields = statFields(record.pid)
  return fields !== null && fields[19] === record.startTime && fields[0] !== 'Z' && fields[0] !== 'X'
}

/** Stopped by a signal. */
export function isPaused(record: ProcessRecord): boolean {
  const fields = statFields(record.pid)
  return fields !== null && fields[19] === record.startTime && fields[0] === 'T'
}

export function recordOf(pid: number): ProcessRecord | null {
  const startTime = startTimeOf(pid)
  return startTime === null ? null : { pid, startTime }
}

/** This process and those it was started by. */
function ownFamily(): Set<number> {
  const family = new Set<number>()
  for (let pid = process.pid; pid > 1 && !family.has(pid); ) {
    family.add(pid)
    pid = Number(statFields(pid)?.[1] ?? 0)
  }
  return family
}

/** Living processes, except this one and its ancestors; those of others stay unseen. */
function processesThat(belong: (pid: number) => boolean): ProcessRecord[] {
  const spared = ownFamily()
  return readdirSync('/proc')
    .filter(entry => /^\d+$/.test(entry))
    .map(Number)
    .filter(pid => !spared.has(pid) && belong(pid))
    .flatMap(pid => recordOf(pid) ?? [])
    .filter(isAlive)
}

export function markedProcesses(mark: string): ProcessRecord[] {
  const wanted = `${MARK_VARIABLE}=${mark}`
  return processesThat(pid => (readProc(pid, 'environ') ?? '').split('\0').includes(wanted))
}

/** The number of the node's process that a process is the guard of; null if it is no guard. */
export function guardedBy({ pid }: ProcessRecord): number | null {
  const entry = (readProc(pid, 'environ') ?? '').split('\0').find(one => one.startsWith(`${GUARD_VARIABLE}=`))
  return entry === undefined ? null : Number(entry.slice(GUARD_VARIABLE.length + 1))
}

/**
 * Servers such as sshd write their title over their environment, and with it the mark; the namespace that they are in stays.
 * @param namespaces - identities, see `namespaceIdentity`
 */
export function processesInside(namespaces: ReadonlySet<string>): ProcessRecord[] {
  return namespaces.size === 0 ? [] : processesThat(pid => namespaces.has(namespaceOf(pid) ?? ''))
}

/** Sends a signal to that process, and to no other that has its number now. */
export function signalProcess(record: ProcessRecord, signal: NodeJS.Signals): boolean {
  if (!isAlive(record)) return false
  try {
    process.kill(record.pid, signal)
    return true
  } catch {
    return false
  }
}

const POLL_MS = 10
/** For a process that was killed to be gone. */
const KILLED_MS = 3_000

/**
 * Ends processes: asks first, then insists.
 * @param list - asked anew each time, so that what they start meanwhile ends too
 * @returns those that are still there, which are not ours to end
 */
export async function endProcesses(
  list: () => readonly ProcessRecord[],
  patienceMs = 2_000,
): Promise<ProcessRecord[]> {
  /** When, by the number of the process. */
  const asked = new Map<number, number>()
  for (;;) {
    const left = list()
    if (left.length === 0) return []
    const now = performance.now()
    for (const record of left) {
      const since = asked.get(record.pid)
      if (since === undefined) asked.set(record.pid, now)
      const waited = now - (since ?? now)
      if (waited > patienceMs + KILLED_MS) return [...left]
      if (waited >= patienceMs) signalProcess(record, 'SIGKILL')
      else if (since === undefined) {
        signalProcess(record, 'SIGTERM')
        // A paused process takes the signal only when it runs again.
        signalProcess(record, 'SIGCONT')
      }
    }
    await delay(POLL_MS)
  }
}
