/** The typed client of a replicated state machine. */
import type { SocketHost } from '../../rpc/index.ts'
import type { StateMachine, StateMachineCalls } from '../definition.ts'

/** Options of {@link connectStateMachine}. */
export interface StateMachineConnectOptions {
  /**
   * Names or addresses of some members, each perhaps with a port. The client learns the others from them. Default: the
   * members that the node's file lists for this machine.
   */
  readonly members?: readonly string[]
  /** Port of the members that are listed without one. Default: 7386. */
  readonly port?: number
  /** How long connecting and each call may take, in ms. Default: 30 seconds. */
  readonly timeoutMs?: number
  /** Gives up connecting. It has no effect on later calls. */
  readonly signal?: AbortSignal
}

/** The second parameter of a command or query. */
export interface StateMachineCallOptions {
  /** Ends the wait. The error's `mayHaveRun` says whether the command may still take effect. */
  readonly signal?: AbortSignal
  /** How long this call may take, in ms. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number
}

/** A method for each command and query of a machine. `close` ends the calls in progress, and disconnects. */
export type StateMachineClient<Machine extends StateMachine = StateMachine> = StateMachineCalls<
  Machine,
  StateMachineCallOptions
> & { close(): Promise<void> } & AsyncDisposable

export function connectStateMachine<Machine extends StateMachine>(
  host: SocketHost,
  machine: Machine,
  options?: StateMachineConnectOptions,
): Promise<StateMachineClient<Machine>> {
  throw new Error(`${host} ${machine} ${options}`)
}
