/**
 * The platform a node runs on: time, randomness, a disk and identity, all from one place. `host.ts` is the real one; a
 * simulation has its own machines. A node cannot distinguish them.
 */

import type { Random } from '../base/prng.ts'
import type { Clock, Instant } from '../base/time.ts'
import type { Shim } from '../host/shim.ts'
import type { ProcessorUsage } from '../streams/runtime.ts'
import type { Disk } from './disk.ts'
import type { PreciseAlarm } from './precise-alarm.ts'

/** One run of a node. A restarted node gets a new identity. @sealed */
export interface Incarnation {
  /** Unique for each start on any machine. Part of every identity that must not outlive the node. */
  readonly number: number
  /** Random numbers that differ on every start of a node: for client ids, secrets and ports. */
  readonly identity: Random
  /** Randomness that another run may repeat: for losses on a link. */
  readonly random: Random
  readonly disk: Disk
}

/** An alarm that has been set, for {@link Machine.cancelAlarm}. */
export type Alarm = object

/** Wall-clock time at which a simulation starts: 2026-01-01, UTC. */
export const START_WALL_MS = 1_767_225_600_000

export interface Machine {
  /** Monotonic clock that keeps running during suspend. Use it for all timeouts and measurements. */
  readonly clock: Clock
  /** The native shim that opens devices; null on a machine without devices. */
  readonly shim: Shim | null
  /** Whether open sockets keep the program running, as Node's own do. */
  readonly keepsProgram: boolean
  /** True while the machine holds back its callbacks. Machines that cannot pause omit it. */
  readonly isPaused?: boolean

  /** The number of nodes in the process, this one included. Only the machines of a shared process have it. */
  readonly nodesInProcess?: () => number

  /** True in a dry run: wires stand for all links, and services leave the host alone. */
  readonly isDryRun?: boolean

  /** Processor usage of this process so far; null where computing takes no time. */
  readonly processorUsage: (() => ProcessorUsage) | null

  /** The path under which the processes of a lab post their load, if a lab has started this one. */
  readonly loadBoard?: string | undefined

  /** The end of the last pause that the user asked for, in µs; 0 if there was none. Simulated machines omit it. */
  resumedAt?(): number

  /** The time that this thread has run, and has waited for a CPU, in µs. Simulated machines omit it. */
  threadTimes?(): { readonly ranUs: number; readonly waitedUs: number }

  /** Milliseconds since 1970, UTC. May jump, so use it only for display and certificates. */
  wallMs(): number

  /** Prints a process warning. Simulated machines omit it. */
  warn?(text: string): void

  beginLife(): Incarnation

  /** Calls back after the pending microtasks. */
  soon<T>(callback: (of: T) => void, of: T): void

  /** Keeps the program running during a wait that only an alarm ends. @returns a function that releases the hold */
  hold(): () => void

  /** Calls back in the next turn of the event loop. */
  nextTurn<T>(callback: (of: T) => void, of: T): void

  /**
   * Resolves when nothing else is due at this virtual instant. A node awaits it before importing code: only the first
   * import takes real time, which could otherwise reorder a simulation. Real machines omit it.
   */
  atRest?(): Promise<void>

  /**
   * Runs work that imports code while virtual time stands still, on one machine at a time. The work may use the disk,
   * but must not wait for a timer or the network. Real machines omit it.
   */
  still?<T>(work: () => Promise<T>): Promise<T>

  /**
   * Calls back at `at` or slightly later, or early if `at` is far away. An alarm in the future does not keep the
   * program running.
   */
  setAlarm(at: Instant, callback: () => void): Alarm

  cancelAlarm(alarm: Alarm): void

  /** Machines whose alarms are exact omit it. @returns null without the shim @internal */
  preciseAlarm?(ring: () => void): PreciseAlarm | null
}

/** Resolves in the next turn of the event loop. */
export function turnOf(machine: Machine): Promise<void> {
  return new Promise(resolve => machine.nextTurn(resolve, undefined))
}
