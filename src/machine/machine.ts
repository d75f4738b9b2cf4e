/**
 * The platform a node runs on: time, randomness, a disk and identity, all from one place. `host.ts` is the real one; a
 * simulation has its own machines. A node cannot distinguish them.
 */
import type { Random } from '../base/prng.ts'
import type { Clock, Instant } from '../base/time.ts'
import type { Shim } from '../host/shim.ts'
import type { ProcessorUsage } from '../streams/runtime.ts'
import type { Disk } from './disk.ts'

/** One start of a node. A node that starts again is not its former self. */
export interface Life {
  /** Another one for each start, on any machine: part of every identity that must not outlive the node. */
  readonly number: number
  /** Randomness that no other life repeats: for client ids, secrets and ports. */
  readonly identity: Random
  /** Randomness that another run may repeat: for losses on a link. */
  readonly random: Random
  readonly disk: Disk
}

/** An alarm that has been set, for {@link Machine.cancelAlarm}. */
export type Alarm = object

export interface Machine {
  /** Monotonic, and it goes on while the machine sleeps: for everything that waits or measures. */
  readonly clock: Clock
  /** The native shim that opens devices; null on a machine without devices. */
  readonly shim: Shim | null
  /** Whether open sockets keep the program running, as Node's own do. */
  readonly keepsProgram: boolean

  /** Processor usage of this process so far; null where computing takes no time. */
  readonly processorUsage: (() => ProcessorUsage) | null

  /** Milliseconds since 1970, UTC. May jump: only for what people or certificates read. */
  wallMs(): number

  beginLife(): Life

  /** Calls back behind the microtasks that are due. */
  soon<T>(callback: (of: T) => void, of: T): void

  /** Keeps the program running, for what only an alarm may end. @returns lets it go */
  hold(): () => void

  /** Calls back in the next turn of the event loop. */
  nextTurn<T>(callback: (of: T) => void, of: T): void

  /**
   * Resolves when nothing else is due at this instant. A node waits for it before it imports code: an import takes real time only
   * the first time, and a simulation must not run in another order because of that. Real machines do without it.
   */
  atRest?(): Promise<void>

  /** Calls back at `at` or a little later, or some time before if that is far away. An alarm alone does not keep the program running. */
  setAlarm(at: Instant, callback: () => void): Alarm

  cancelAlarm(alarm: Alarm): void
}

/** Resolves in the next turn of the event loop. */
export function turnOf(machine: Machine): Promise<void> {
  return new Promise(resolve => machine.nextTurn(resolve, undefined))
}
