/** Events that clients and servers report to a program that traces calls. Without a hook none are created. */

/** A finished call, like a span in a tracing system. */
export interface RpcTraceEvent {
  readonly side: 'client' | 'server'
  /** Procedure name from the interface file; `program.version.procedure` if it has none. */
  readonly procedure: string
  /** Transaction ID, from 0 to 2^32-1. */
  readonly xid: number
  /** The peer that the call went to or came from. */
  readonly peer: string
  /**
   * Start and end times, in µs on the runtime's clock. The start is when the client called or the server received the
   * call.
   */
  readonly beganAt: number
  readonly endedAt: number
  /** Number of times the client sent the call; always 1 on a server. */
  readonly transmissions: number
  /**
   * `ok` on success. Otherwise, on a client: the outcome and reason (`unknown ERR_TIMED_OUT`, `answered PROG_UNAVAIL`).
   * On a server: a status or a counter name.
   */
  readonly result: string
}

/** Called synchronously for each call that ends. It must be fast. An exception from it is an uncaught exception. */
export type RpcTrace = (event: RpcTraceEvent) => void
