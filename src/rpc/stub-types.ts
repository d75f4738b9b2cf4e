/**
 * The minimal runtime interface for generated stubs: `rpcgen` writes against these types, the client and the server of
 * `putnext/rpc` implement them, and a test can implement them in ten lines.
 */
import type { RpcPrincipal } from './principal.ts'
import type { XdrCodec, XdrOpaque } from './xdr/index.ts'

/** One procedure of one version of a program, as both ends know it (RFC 5531 §7.2, §9). */
export interface RpcProcedure<A, R> {
  /** As in the interface file: `NFSPROC3_GETATTR`. For messages, metrics and traces. */
  readonly name: string
  readonly program: number
  readonly version: number
  readonly procedure: number
  /** Done twice it is as if done once (`@idempotent` in the interface file): a server need not remember its replies. */
  readonly isIdempotent: boolean
  /** Several arguments are one tuple, one after the other on the wire. */
  readonly argument: XdrCodec<A>
  readonly result: XdrCodec<R>
}

/** Options of one call. */
export interface RpcCallOptions {
  /** Milliseconds until the caller gives up, retransmissions included; the caller's own default without it. */
  readonly timeoutMs?: number
  /** Ends the call when it aborts: as `refused` if it was not sent, else as `unknown`. The error's `cause` is the signal's reason. */
  readonly signal?: AbortSignal
  /**
   * Its procedure waits until something happens, and calls {@link RpcContext.stepAside}: the call does not count among the `maxInFlight` of its
   * client, which has up to 131,072 such calls.
   */
  readonly stepsAside?: boolean
}

/** The object that a client stub calls through: a binding to one server, over any transport. */
export interface RpcCaller {
  /**
   * @param argument - encoded before the promise is returned, so it may be changed then (but not what an `XdrOpaque` lends)
   * @returns the decoded result; views in it (`XdrOpaque`) are the caller's to free
   */
  call<A, R>(procedure: RpcProcedure<A, R>, argument: A, options?: RpcCallOptions): Promise<R>
}

/**
 * Information for a procedure about the call that it answers. Valid until the procedure is done (its promise has
 * settled); the server then reuses it for another call.
 *
 * Views in the argument (`XdrOpaque`) are valid for the same time: the server frees them when the reply is sent. To
 * keep one, take its message (`takeMessage`) or make another view (`dup`).
 */
export interface RpcContext {
  /** From 0 to 2^32-1. */
  readonly xid: number
  /** The peer's address and port as text, for messages and records. */
  readonly peer: string
  /** On whose behalf it is made. */
  readonly principal: RpcPrincipal
  /** When its caller gives up, in microseconds on the runtime's clock; null if it did not say. */
  readonly deadline: number | null
  /**
   * Aborted when the reply is no longer awaited: the caller's deadline passed or it gave up, its connection is gone
   * (unless it has a session, and may come back for the reply), or the server stops. Created on first access.
   */
  readonly signal: AbortSignal
  /** Frees a view when the answer is sent: for a view that the program owns and answers with. */
  freeWithAnswer(view: XdrOpaque): void
  /**
   * For a procedure that only waits now, until something happens or {@link signal} aborts: it keeps no other call from its turn until it
   * answers. Bound how many wait.
   */
  stepAside(): void
}

/** A value, or a promise of it. */
export type Awaitable<T> = T | Promise<T>

/** A procedure and what answers it, its types forgotten: the codecs keep them right. */
export interface RpcHandler {
  readonly procedure: RpcProcedure<unknown, unknown>
  handle(argument: unknown, context: RpcContext): Awaitable<unknown>
}

/** One version of a program, to be registered with a server. */
export interface RpcService {
  /** The program's name in the interface file. */
  readonly name: string
  readonly program: number
  readonly version: number
  /** Procedure 0 need not be among them. */
  readonly handlers: readonly RpcHandler[]
}

/** Puts a procedure and its implementation into a dispatch table. */
export function rpcHandler<A, R>(
  procedure: RpcProcedure<A, R>,
  handle: (argument: A, context: RpcContext) => Awaitable<R>,
): RpcHandler {
  return { procedure, handle } as unknown as RpcHandler
}
