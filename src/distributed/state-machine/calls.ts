/** Arguments and replies as bytes. */
import type { StateMachine } from './definition.ts'

/** @throws StackError `ERR_BAD_ARGUMENT` with the path of what is not plain, `ERR_MSG_TOO_LONG` */
export declare function encodeArgument(machine: StateMachine, name: string, argument: unknown): Uint8Array
/** Whether the session had ended, so that this attempt did not run. An earlier attempt may have. */
export declare function isExpired(reply: Uint8Array): boolean
/**
 * @returns the result of a command or query
 * @throws what it threw, with the same name, message and code, and `mayHaveRun: true` for a command
 * @throws StackError with `mayHaveRun: false` if it was refused; `ERR_TIMED_OUT` with `true` if {@link isExpired}
 */
export declare function readReply(machine: StateMachine, reply: Uint8Array): unknown
