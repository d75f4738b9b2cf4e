/**
 * Marks that identify a lab's own objects. A link carries the mark as its alias, and a namespace as the alias of its
 * loopback. A process carries it in its environment, or is recognized by being in one of the lab's namespaces. A
 * process id is valid only together with its start time.
 */

import { type ChildProcess, spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { setTimeout as delay } from 'node:timers/promises'
import { attempt } from '../../node/base/attempt.ts'
import { SUPERVISOR_VARIABLE } from '../../node/node-feature.ts'
import { namespaceOf } from '../../stack/host/namespace.ts'
import { spawnWatched, WAITER_VARIABLE, type WatchedProcess } from '../../stack/host/process/process-end.ts'
import { processIds, statFields, withholdDescriptors } from '../../stack/host/process/processes.ts'
import { GUARD_VARIABLE } from '../../stack/host/process/waiting-guard.ts'
import type { ProcessRecord } from './journal.ts'
import { inspectProcess, isSameStart } from './process-table.ts'

/** The environment variable that every process of a lab has, and hands on to its children. */
export const MARK_VARIABLE = 'PUTNEXT_LAB'

/** The environment variable of the process that bounds a lab's logs. */
export const TRIMMER_VARIABLE = 'PUTNEXT_LAB_TRIMMER'

/** Starts a process that outlives this command and ends with the lab. @param more - further variables */
export function spawnMarked(mark: string, program: string, args: string[], more = {}): ChildProcess {
  withholdDescriptors()
  const env = { ...process.env, ...more, [MARK_VARIABLE]: mark }
  const child = spawn(program, args, { detached: true, stdio: 'ignore', env })
  child.on('error', () => {}).unref()
  return child
}

/** As {@link spawnMarked}, for a command whose output and end go to `log`. @param env - further variables */
export const spawnCommand = (mark: string, command: string[], log: string, env = {}): WatchedProcess =>
  spawnWatched(
    (program, words, options) =>
      spawn(program, words, {
        ...options,
        env: { ...process.env, ...options.env, ...env, [MARK_VARIABLE]: mark },
      }),
    command,
    log,
  )

/** As {@link spawnCommand}, for a Node.js program. */
export const spawnHelper = (mark: string, args: string[], log: string): WatchedProcess =>
  spawnCommand(mark, [process.execPath, ...args], log)

/** @param id - generated anew each time a lab is brought up */
export function labMark(lab: string, id: string): string {
  return `putnext:${lab}:${id}`
}

/** @returns null if the text is no mark */
export const labOfMark = (text: string): string | null => /^putnext:([^:]+):/.exec(text)?.[1] ?? null

const readProc = (pid: number, file: string): string | null =>
  attempt(() => readFileSync(`/proc/${pid}/${file}`, 'latin1')) ?? null

/** The state of the recorded process, as ps(1) abbreviates it. Null if it is gone, or its id was reused. */
function stateOf({ pid, startTime }: ProcessRecord): string | null {
  const found = inspectProcess(pid)
  if (found === null) return null
  return isSameStart(startTime, found.startTime) ? found.state : null
}

/** Whether the recorded process is still running. A zombie counts as ended. */
export const isAlive = (record: ProcessRecord): boolean => ![null, 'Z', 'X'].includes(stateOf(record))

/** Whether the recorded process is stopped by a signal. */
export const isPaused = (record: ProcessRecord): boolean => stateOf(record) === 'T'

export function recordOf(pid: number): ProcessRecord | null {
  const found = inspectProcess(pid)
  return found && { pid, startTime: found.startTime }
}

/** This process and its ancestors. */
function selfAndAncestors(): Set<number> {
  const family = new Set<number>()
  for (let pid = process.pid; pid > 1 && !family.has(pid);) {
    family.add(pid)
    pid = Number(statFields(pid)?.[1] ?? 0)
  }
  return family
}

/** Lists live processes that match, except this one and its ancestors. Other users' processes are not visible. */
function findProcesses(belong: (pid: number) => boolean): ProcessRecord[] {
  const spared = selfAndAncestors()
  return processIds()
    .filter(pid => !spared.has(pid) && belong(pid))
    .flatMap(pid => recordOf(pid) ?? [])
    .filter(isAlive)
}

const hasVariable = (pid: number, entry: string): boolean =>
  (readProc(pid, 'environ') ?? '').split('\0').includes(entry)

export const markedProcesses = (mark: string): ProcessRecord[] =>
  findProcesses(pid => hasVariable(pid, `${MARK_VARIABLE}=${mark}`))

/** The environment variable by which the children of one program are known. */
export const PROGRAM_VARIABLE = 'PUTNEXT_LAB_PROGRAM'

/**
 * A program and all that it has started. A daemon leaves the session, and a server may overwrite its environment.
 * @param session - the id of the program, which leads a session
 */
export const processesOfProgram = (id: string, session: number): ProcessRecord[] =>
  findProcesses(
    pid => Number(statFields(pid)?.[3]) === session || hasVariable(pid, `${PROGRAM_VARIABLE}=${id}`),
  )

function variableOf({ pid }: ProcessRecord, variable: string): string | null {
  const entry = (readProc(pid, 'environ') ?? '').split('\0').find(one => one.startsWith(`${variable}=`))
  return entry?.slice(variable.length + 1) ?? null
}

function pidIn(record: ProcessRecord, variable: string): number | null {
  const value = variableOf(record, variable)
  return value === null ? null : Number(value)
}

/** The process id of the node that this process guards. Null if it is not a guard. */
export const guardedPid = (record: ProcessRecord): number | null => pidIn(record, GUARD_VARIABLE)

/** The process id of this node's supervisor. Null if it is not a supervisor's child. */
export const supervisorPid = (record: ProcessRecord): number | null => pidIn(record, SUPERVISOR_VARIABLE)

/** True for a process that only serves others: a guard, a supervisor's child, a waiting shell, the trimmer. */
export const isHelperProcess = (record: ProcessRecord): boolean =>
  [GUARD_VARIABLE, SUPERVISOR_VARIABLE, WAITER_VARIABLE, TRIMMER_VARIABLE].some(
    variable => variableOf(record, variable) !== null,
  )

/**
 * Finds processes by namespace. The lab's mark is not enough: servers such as sshd overwrite their environment with
 * their title.
 * @param namespaces - identities, see `namespaceIdentity`
 */
export function processesInside(namespaces: ReadonlySet<string>): ProcessRecord[] {
  return namespaces.size === 0
    ? []
    : findProcesses(pid => namespaces.has(namespaceOf(pid) ?? '') && !isTemporarilyInside(pid, namespaces))
}

/** The page and other commands enter a namespace for a moment, with their main thread only. */
function isTemporarilyInside(pid: number, namespaces: ReadonlySet<string>): boolean {
  try {
    const thread = readdirSync(`/proc/${pid}/task`).find(id => Number(id) !== pid) ?? pid
    const threadNamespace = namespaceOf(Number(thread))
    return threadNamespace !== null && !namespaces.has(threadNamespace)
  } catch {
    return true
  }
}

/** Signals the recorded process, but never another one that has reused its id. */
export function signalProcess(record: ProcessRecord, signal: NodeJS.Signals): boolean {
  if (!isAlive(record)) return false
  return attempt(() => process.kill(record.pid, signal)) === true
}

/** Searches for processes when a node pauses. The later ones find children that were forked meanwhile. */
const PAUSE_ROUNDS = 3

/** Pauses or resumes processes. @param list - called repeatedly for a pause */
export function signalAll(list: () => readonly ProcessRecord[], signal: 'SIGSTOP' | 'SIGCONT'): void {
  for (let rounds = signal === 'SIGSTOP' ? PAUSE_ROUNDS : 1; rounds > 0; rounds--) {
    const found = list()
    if (found.length === 0) return
    for (const record of found) signalProcess(record, signal)
  }
}

const POLL_MS = 10
/** Time between SIGTERM and SIGKILL, in ms. */
export const TIMEOUT_MS = 2_000
/** Time in ms to wait for a killed process to disappear. */
const KILLED_MS = 3_000

/**
 * Ends processes with SIGTERM, then SIGKILL.
 * @param list - called repeatedly, so that children started meanwhile are ended too
 * @param timeout - time between the two signals, in ms
 * @returns the survivors, which we are not permitted to end
 */
export async function endProcesses(
  list: () => readonly ProcessRecord[],
  timeout: number | ((record: ProcessRecord) => number) = TIMEOUT_MS,
): Promise<ProcessRecord[]> {
  /** When SIGTERM was sent, by process id. */
  const signalledAt = new Map<number, number>()
  for (;;) {
    const left = list()
    if (left.length === 0) return []
    const now = performance.now()
    for (const record of left) {
      const since = signalledAt.get(record.pid)
      if (since === undefined) signalledAt.set(record.pid, now)
      const waited = now - (since ?? now)
      const graceMs = typeof timeout === 'number' ? timeout : timeout(record)
      if (waited > graceMs + KILLED_MS) return [...left]
      if (waited >= graceMs) signalProcess(record, 'SIGKILL')
      else if (since === undefined) {
        signalProcess(record, 'SIGTERM')
        // A paused process handles SIGTERM only once it is resumed.
        signalProcess(record, 'SIGCONT')
      }
    }
    await delay(POLL_MS)
  }
}
