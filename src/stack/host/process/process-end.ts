/**
 * Records how a process ends after its starter has gone. Only a parent learns that, so a shell stays as the parent: a
 * Node.js process for each node would cost gigabytes in a lab of 256 nodes.
 */
import type { ChildProcess, SpawnOptions } from 'node:child_process'
import {
  appendFileSync,
  closeSync,
  linkSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { shellQuoted } from '../../base/text/shell.ts'
import { findProgram } from '../privilege.ts'
import { statFields, withholdDescriptors } from './processes.ts'

/** Gives the waiting shell its command, so that a search of command lines finds only the process itself. */
export const WAITER_VARIABLE = 'PUTNEXT_WAITS_FOR'

const RECORD_HEAD = 'version 1'

/**
 * Stdout is the log. Stderr is the record, whose path is $0. Its lines are the format's version, this shell's id with
 * the process's /proc/PID/stat, the shell's own remark if a signal ended the process, and the result. Only that remark
 * distinguishes signal 9 from exit code 137, and bash makes it only outside POSIX mode. The first line replaces the
 * record's text, because a shell may start with a warning, as of a missing locale.
 */
const WAITER = `trap : HUP INT TERM
echo ${RECORD_HEAD} >"$0"
command set +o posix 2>/dev/null
(read -r putnext_stat </proc/self/stat && echo "$$ $putnext_stat" >&2 &&
eval "unset ${WAITER_VARIABLE}; exec $${WAITER_VARIABLE} 2>&1")
code=$? remark=
{ read -r _; read -r _; read -r remark; } <"$0"
if [ $code -gt 128 ] && [ -n "$remark" ]; then end="signal SIG$(kill -l $code)"; else end="exit code $code"; fi
echo "$(date -u +%Y-%m-%dT%H:%M:%SZ) info process.ended: $end"
echo "ended: $end" >&2`

/** Longest wait for the shell to start its process, and to record the end, in ms. */
const [START_MS, RECORD_MS] = [60_000, 5_000]
const POLL_MS = 5

/** @param path - of the process's log, or of its control socket beside that */
export const endRecordPath = (path: string): string => resolve(`${path.replace(/\.(log|sock)$/, '')}.end`)

export type ProcessEnd = { readonly signal: string } | { readonly exitCode: number }

export function endText(end: ProcessEnd | null): string {
  if (end === null) return 'an unknown signal or exit code'
  return 'signal' in end ? `signal ${end.signal}` : `exit code ${end.exitCode}`
}

interface EndRecord {
  readonly waiter: number
  readonly started: WatchedProcess['record']
  readonly end: ProcessEnd | null
}

function readRecord(path: string): EndRecord {
  let text = ''
  try {
    text = readFileSync(endRecordPath(path), 'utf8')
  } catch {}
  text = text.startsWith(`${RECORD_HEAD}\n`) ? text.slice(RECORD_HEAD.length + 1) : ''
  const [, waiter = 0, pid, fields = ''] = /^(\d+) (\d+) .*\) (.*)\n/.exec(text) ?? []
  const [, signal, code] = /^ended: (?:signal (\S+)|exit code (\d+))\n/m.exec(text) ?? []
  return {
    waiter: Number(waiter),
    started: pid === undefined ? null : { pid: Number(pid), startTime: fields.split(' ')[19]! },
    end: signal !== undefined ? { signal } : code !== undefined ? { exitCode: Number(code) } : null,
  }
}

const isRunning = (pid: number): boolean => !['Z', 'X', undefined].includes(statFields(pid)?.[0])

export interface WatchedProcess {
  /** Null if the process could not be started. */
  readonly record: { readonly pid: number; readonly startTime: string } | null
  /** How it ended, such as "signal SIGBUS"; null while it runs. */
  ended(): string | null
}

/**
 * Starts a process that outlives this one. Its output goes to `log`, and so does a last line that says how it ended.
 * @param spawn - starts a program with these options, and with this process's environment beneath theirs
 * @param descriptors - passed on as descriptors 3 and up
 */
export function spawnWatched(
  spawn: (program: string, args: string[], options: SpawnOptions) => ChildProcess,
  command: readonly string[],
  log: string,
  descriptors: readonly number[] = [],
): WatchedProcess {
  withholdDescriptors()
  const path = endRecordPath(log)
  // A new file, because the shell of an earlier process may still write to the old one.
  rmSync(path, { force: true })
  const files = [openSync(log, 'a', 0o600), openSync(path, 'a', 0o600)]
  const env = { [WAITER_VARIABLE]: command.map(shellQuoted).join(' ') }
  let waiter: ChildProcess
  try {
    const [shell, ...flags] = shellFor(process.env)
    const stdio = ['ignore' as const, ...files, ...descriptors]
    waiter = spawn(shell!, [...flags, '-c', WAITER, path], { detached: true, env, stdio })
  } finally {
    for (const file of files) closeSync(file)
  }
  waiter.on('error', () => {}).unref()
  const hasExited = (): boolean => waiter.pid === undefined || !isRunning(waiter.pid)
  // The shell needs about a millisecond. Blocking lets the caller record the process before it does anything else.
  const sleeper = new Int32Array(new SharedArrayBuffer(4))
  const deadline = performance.now() + START_MS
  while (readRecord(log).started === null && !hasExited() && performance.now() < deadline)
    Atomics.wait(sleeper, 0, 0, 1)
  const record = readRecord(log).started
  return {
    record,
    ended: () => (hasExited() && !isRunning(record?.pid ?? 0) ? endText(readRecord(log).end) : null),
  }
}

/** Makes the end of a watched process that of a node in it too. The arguments are their logs. */
export function shareEnd(ofProcess: string, ofNode: string): void {
  rmSync(endRecordPath(ofNode), { force: true })
  linkSync(endRecordPath(ofProcess), endRecordPath(ofNode))
}

/** Records that a node has ended before its process. @param end - as from {@link endText} */
export function recordEnd(log: string, end: string): void {
  const path = endRecordPath(log)
  appendFileSync(log, `${new Date().toISOString()} info process.ended: ${end}\n`, { mode: 0o600 })
  // Writing in place would change the record of the process.
  writeFileSync(`${path}.new`, `${RECORD_HEAD}\nended: ${end}\n`, { mode: 0o600 })
  renameSync(`${path}.new`, path)
}

/** Debian's /bin/sh drops variables with names such as `my-key`, which bash passes on. */
function shellFor(env: NodeJS.ProcessEnv): string[] {
  const bash = Object.keys(env).every(name => /^[a-z_]\w*$/i.test(name)) ? null : findProgram(['bash'])
  return bash === null ? ['/bin/sh'] : [bash, '--posix', '-p']
}

/**
 * Says how a process of {@link spawnWatched} ended. If it has only just ended, this waits for its shell to record that.
 * @param path - of the process's log, or of its control socket beside that
 * @returns null if it runs, was not watched, or its shell was killed too
 */
export async function readProcessEnd(path: string): Promise<ProcessEnd | null> {
  const { started, waiter, end } = readRecord(path)
  if (started === null || end !== null) return end
  const deadline = performance.now() + RECORD_MS
  while (!isRunning(started.pid) && isRunning(waiter) && performance.now() < deadline) await delay(POLL_MS)
  return readRecord(path).end
}
