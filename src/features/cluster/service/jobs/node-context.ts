/** The interfaces between the parts of a node that runs jobs. */
import type { Member } from '../../../../distributed/cluster/member.ts'
import type { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import type { LeaseTime } from '../../../../distributed/store/lease/lease.ts'
import type { JobBoard } from './board.ts'
import type { TaskEnd } from './job.ts'
import type { Order, ResourceOffer } from './jobs-types.ts'

/** The information that a program gets about its job. */
export interface Launch {
  readonly id: number
  readonly task: number
  /** Start number; larger for each start. */
  readonly number: bigint
  readonly order: Order
  /** Whether a client reads the job's output from the beginning. */
  readonly isFollowed: boolean
  /** The nodes of all tasks, in task order, at the time this one started. */
  readonly nodes: readonly string[]
  readonly addresses: readonly string[]
}

export interface TaskControl {
  /** When aborted, the program is asked to stop, and gets a short grace period. */
  readonly stop: AbortSignal
  /** When aborted, the program is killed immediately. */
  readonly kill: AbortSignal
  /** Time that the program may still run unless extended, in ms. Enforced even if this process stalls or dies. */
  readonly remainingMs: () => number
}

/** Runs programs. */
export interface TaskRunner {
  /** @returns once none of the task's processes is running */
  run(launch: Launch, control: TaskControl): Promise<TaskEnd>
  /**
   * Tries whether programs can run here.
   * @param isThorough - the last attempt has failed, so a costly test is worthwhile
   * @returns why they cannot; null if they can
   */
  check?(isThorough: boolean): Promise<string | null>
  /** Fetches a job's files from other nodes. @returns whether this node has all of them now */
  fetch?(order: Order): Promise<boolean>
}

export interface JobNodeOptions {
  readonly cluster: string
  readonly member: Member
  readonly store: StoreClient
  /** A node's `runtime`. */
  readonly time: LeaseTime & { readonly wallMs: () => number }
  readonly runner: TaskRunner
  readonly offer: Omit<ResourceOffer, 'incarnation'>
  readonly onEvent?: (level: 'info' | 'warn' | 'error', name: string, text: string) => void
}

export interface JobNodeContext extends JobNodeOptions {
  readonly board: JobBoard
  readonly xdr: XdrBytes
  /** Returns the time since 1970, in whole ms. */
  readonly nowMs: () => number
}
