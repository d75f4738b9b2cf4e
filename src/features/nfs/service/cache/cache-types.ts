// Made from cache.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../../distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../../distributed/rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../../../distributed/rpc/xdr/index.ts'

/** of one answer */
export const FILES = 1024

export type Session = Uint8Array
export const sessionXdr: XdrCodec<Session> = xdr.opaqueFixed(16)

export type Handle = Uint8Array
export const handleXdr: XdrCodec<Handle> = xdr.opaque(64)

export interface BeginReply {
  readonly session: Session
  /** how long its leases last after each CACHE_LISTEN */
  readonly termMs: number
}
export const beginReplyXdr: XdrCodec<BeginReply> = xdr.struct(() => ({
  session: sessionXdr,
  termMs: xdr.uint,
}))

export interface RecallReply {
  /** false: the session has ended, and its leases with it */
  readonly isKnown: boolean
  readonly number: number
  /** that others want to change */
  readonly files: readonly Handle[]
}
export const recallReplyXdr: XdrCodec<RecallReply> = xdr.struct(() => ({
  isKnown: xdr.bool,
  number: xdr.uint,
  files: xdr.array(handleXdr, 1024),
}))

export const CACHE_PROGRAM = 544239111
export const CACHE_V1 = 1

/** The procedures of version 1 of CACHE_PROGRAM. */
export const cacheV1Procedures = rpcProcedures(544239111, 1, {
  begin: [1, 'CACHE_BEGIN', xdr.void, beginReplyXdr],
  hold: [
    2,
    'CACHE_HOLD',
    xdr.arguments(['argument1', sessionXdr], ['argument2', handleXdr]),
    xdr.bool,
    'idempotent',
  ],
  listen: [
    3,
    'CACHE_LISTEN',
    xdr.arguments(['argument1', sessionXdr], ['argument2', xdr.uint]),
    recallReplyXdr,
    'idempotent',
  ],
  end: [4, 'CACHE_END', sessionXdr, xdr.void, 'idempotent'],
})

/** Calls version 1 of CACHE_PROGRAM: each method is a procedure on the other side. */
export interface CacheV1Client {
  /** Begins a session, which ends when it is silent for its term. */
  begin(options?: RpcCallOptions): Promise<BeginReply>
  /** Asks for a lease of a file or directory. False: somebody changes it now, or there are too many. */
  hold(argument1: Session, argument2: Handle, options?: RpcCallOptions): Promise<boolean>
  /**
   * Gives back what the answer with this number named, renews all other leases, and waits for a third of the term until files are called back.
   */
  listen(argument1: Session, argument2: number, options?: RpcCallOptions): Promise<RecallReply>
  /** Gives everything back. */
  end(argument: Session, options?: RpcCallOptions): Promise<void>
}
export const CacheV1Client = rpcClientClass<CacheV1Client>('CacheV1Client', cacheV1Procedures)

/** The methods that a server of version 1 of CACHE_PROGRAM implements. */
export interface CacheV1Service {
  /** Begins a session, which ends when it is silent for its term. */
  begin(context: RpcContext): Awaitable<BeginReply>
  /** Asks for a lease of a file or directory. False: somebody changes it now, or there are too many. */
  hold(argument1: Session, argument2: Handle, context: RpcContext): Awaitable<boolean>
  /**
   * Gives back what the answer with this number named, renews all other leases, and waits for a third of the term until files are called back.
   */
  listen(argument1: Session, argument2: number, context: RpcContext): Awaitable<RecallReply>
  /** Gives everything back. */
  end(argument: Session, context: RpcContext): Awaitable<void>
}
/** The dispatch table of version 1 of CACHE_PROGRAM, to be registered with a server. */
export function cacheV1Service(service: CacheV1Service): RpcService {
  return rpcService('CACHE_PROGRAM', 544239111, 1, cacheV1Procedures, service)
}
