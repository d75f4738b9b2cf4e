/**
 * Pins each end of a measurement to its own processor, in every arm. Otherwise the scheduler moves a woken receiver to
 * or from its waker's processor, and rounds differ by up to a factor of three.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { findProgram } from '../../../stack/host/privilege.ts'

/** `near` is the measuring end, or the left of a pair. `far` is the measured end, or the right. */
export type End = 'near' | 'far'

interface Placement {
  readonly near: number
  readonly far: number
}

let placement: Placement | null | undefined

/** @returns null if there is only one processor or no taskset(1), which leaves placement to the scheduler */
export function getPlacement(): Placement | null {
  if (placement === undefined) placement = choose(readFileSync('/proc/self/status', 'utf8'))
  return placement
}

function choose(status: string): Placement | null {
  const [near, far] = parseProcessors(status)
  return near === undefined || far === undefined || findProgram(['taskset']) === null ? null : { near, far }
}

/** @param status - text of `/proc/PID/status` @returns the processors that the process may use, in order */
export function parseProcessors(status: string): readonly number[] {
  const list = /^Cpus_allowed_list:[ \t]*(\S+)$/m.exec(status)?.[1] ?? ''
  return list.split(',').flatMap(part => {
    if (part === '') return []
    const [first, last = first] = part.split('-').map(Number)
    if (first === undefined || last === undefined || Number.isNaN(first) || Number.isNaN(last)) return []
    return Array.from({ length: last - first + 1 }, (_, i) => first + i)
  })
}

/** Wraps a command so that it runs on the processor of `end`. */
export function onProcessor(
  end: End | undefined,
  command: string,
  args: readonly string[],
): [command: string, args: readonly string[]] {
  const cpus = end === undefined ? null : getPlacement()
  return cpus === null ? [command, args] : ['taskset', ['-c', String(cpus[end!]), command, ...args]]
}

/** Pins a running process and all its threads to the processor of `end`. */
export function pinProcess(end: End, pid: number): void {
  const cpus = getPlacement()
  if (cpus !== null) execFileSync('taskset', ['-a', '-p', '-c', String(cpus[end]), String(pid)])
}

/** Describes the processor placement for the report. */
export function describePlacement(): string {
  const cpus = getPlacement()
  return cpus === null
    ? 'the ends ran where the scheduler put them'
    : `near or left ends ran on processor ${cpus.near}, far or right ends on processor ${cpus.far}`
}
