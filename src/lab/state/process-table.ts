/** Looks up one process: in /proc, or with ps(1) on a system that has none, such as macOS. */
import { spawnSync } from 'node:child_process'
import { sendSignal, statFields } from '../../stack/host/process/processes.ts'

interface ListedProcess {
  /** One letter, such as `T` for stopped and `Z` for a zombie. */
  readonly state: string
  /** Digits that distinguish this process from a later one with the same id. */
  readonly startTime: string
}

/** The start time of a process that ps does not show. */
const UNKNOWN_START = '0'
const PS_TIMEOUT_MS = 10_000

let hasProc: boolean | undefined
function usesProc(): boolean {
  hasProc ??= statFields(process.pid) !== null
  return hasProc
}

/** @returns null if there is no such process */
export function inspectProcess(pid: number): ListedProcess | null {
  if (!usesProc()) return queryPs(pid)
  const fields = statFields(pid)
  return fields && { state: fields[0]!, startTime: fields[19]! }
}

/** An unknown time matches any other, so that a lab that may be running is never taken for dead. */
export const isSameStart = (a: string, b: string): boolean =>
  a === b || (!usesProc() && (a === UNKNOWN_START || b === UNKNOWN_START))

function queryPs(pid: number): ListedProcess | null {
  if (pid <= 0 || !sendSignal(pid, 0)) return null
  // All commands must read the same time, whatever their language and time zone.
  const env = { PATH: `${process.env['PATH']}:/bin`, LC_ALL: 'C', TZ: 'UTC' }
  const args = ['-o', 'state=', '-o', 'lstart=', '-p', String(pid)]
  const { stdout } = spawnSync('ps', args, { env, encoding: 'utf8', timeout: PS_TIMEOUT_MS })
  const [, state = 'S', started] = /^\s*(\w)\S*\s+(.+)/.exec(stdout ?? '') ?? []
  const startMs = started === undefined ? Number.NaN : Date.parse(`${started} UTC`)
  return { state, startTime: Number.isNaN(startMs) ? UNKNOWN_START : String(startMs) }
}
