/** One member of a replicated state machine. Nodes and checks use this class; programs use start.ts. */
import type { Disk } from '../../../stack/machine/disk.ts'
import type { SocketHost } from '../../rpc/index.ts'
import type { MembersTold } from '../../store/protocol/store-types.ts'
import type { RanCommand } from '../applier.ts'
import type { StateMachine } from '../definition.ts'
import type { StateMachineMemberOptions, StateMachineStatus } from './start.ts'

export interface MachineMemberOptions extends StateMachineMemberOptions {
  readonly disk: Disk
  /** Name of the member, which owns the directory. */
  readonly name: string
  /** The node's addresses, the preferred one first. They show which of `members` is this one. */
  readonly addresses?: readonly string[] | undefined
  readonly segmentBytes?: number | undefined
  /** Called for each command that runs here, also when the log is replayed. */
  readonly onCommand?: ((command: RanCommand) => void) | undefined
}

/** Log events begin with `machine.`, and their texts with the machine's name. */
export declare class MachineMember {
  /** Resolves when the member listens. It founds or joins its group later. */
  static start(host: SocketHost, machine: StateMachine, options: MachineMemberOptions): Promise<MachineMember>
  /** Accepts calls on one more port, as for `kernel: true`. */
  listen(port: number): Promise<void>
  status(): StateMachineStatus
  health(): string | null
  /** Null while the files are reopened. */
  members(): MembersTold | null
  readonly leadership: { readonly hasLeader: boolean; readonly isLeader: boolean }
  readonly hasNoLeader: boolean
  readonly isWaiting: boolean
  readonly isDiskFull: boolean
  /** This member's copy of the user's state, for checks; undefined while it has none. */
  readonly state: unknown
  close(): Promise<void>
  /** Stops as if the process had died. */
  abandon(): void
  [Symbol.asyncDispose](): Promise<void>
}
