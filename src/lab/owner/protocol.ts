/**
 * The messages between a program that has called `startLab` and the lab's owner. Both run the same installation, so
 * the messages have no version. Each call has a stream of its own: the caller sends the argument, and ends the stream
 * to abort the call.
 */
import type { SerializedError } from '../../stack/base/serialized-error.ts'
import type { Verdict } from '../../stack/base/verdict.ts'

/** The owner's descriptor of the channel. Users' modules may print, so it is none of the standard streams. */
export const CHANNEL_DESCRIPTOR = 3
/** The owner's argument if it has to run in a new user namespace. */
export const IN_USER_NAMESPACE = 'user-namespace'
/** The owner's argument, before a lab's name, if it only attaches to that lab. */
export const IN_RUNNING_LAB = 'running-lab'
/** Begins the service name of a stream of bytes, which its number follows. Any other name is that of a call. */
export const BYTES_PREFIX = 'bytes '

export interface OwnerRequest {
  readonly argument: unknown
}

/** Any number of messages with `news` come before the last one. */
export interface OwnerReply {
  readonly news?: unknown
  readonly result?: unknown
  readonly error?: SerializedError
  /** That of a `VerdictError`. */
  readonly verdict?: Verdict
}
