// Made from objects.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../../distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../../distributed/rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../../../distributed/rpc/xdr/index.ts'

export const REFERENCE_BYTES = 128
export const OBJECTS_HELD = 1024

export interface Key {
  readonly id: number
  /** 128 bits that nobody can guess */
  readonly secret: readonly number[]
}
export const keyXdr: XdrCodec<Key> = xdr.struct(() => ({ id: xdr.uint, secret: xdr.arrayFixed(xdr.int, 4) }))

export interface ObjectAddress {
  readonly address: string
  readonly port: number
  readonly key: Key
}
export const objectAddressXdr: XdrCodec<ObjectAddress> = xdr.struct(() => ({
  address: xdr.string(64),
  port: xdr.uint,
  key: keyXdr,
}))

/** A later format has another number. */
export type ObjectReference = { readonly format: 1; readonly location: ObjectAddress }
export const objectReferenceXdr: XdrCodec<ObjectReference> = xdr.union('format', xdr.uint, () => ({
  1: { location: objectAddressXdr },
}))

export interface HoldRequest {
  /** a program, as long as it lives */
  readonly holder: Uint8Array
  readonly keys: readonly Key[]
}
export const holdRequestXdr: XdrCodec<HoldRequest> = xdr.struct(() => ({
  holder: xdr.opaqueFixed(16),
  keys: xdr.array(keyXdr, 1024),
}))

export interface HoldReply {
  /** hold them again before that */
  readonly ttlMs: number
  /** in the order of the keys */
  readonly exists: readonly boolean[]
}
export const holdReplyXdr: XdrCodec<HoldReply> = xdr.struct(() => ({
  ttlMs: xdr.uint,
  exists: xdr.array(xdr.bool, 1024),
}))

export const OBJECTS = 544239116
export const OBJECTS_V1 = 1

/** The procedures of version 1 of OBJECTS. */
export const objectsV1Procedures = rpcProcedures(544239116, 1, {
  hold: [1, 'OBJECTS_HOLD', holdRequestXdr, holdReplyXdr, 'idempotent'],
  release: [2, 'OBJECTS_RELEASE', holdRequestXdr, xdr.void, 'idempotent'],
})

/** Calls version 1 of OBJECTS: each method is a procedure on the other side. */
export interface ObjectsV1Client {
  /** Keeps objects for a while. */
  hold(argument: HoldRequest, options?: RpcCallOptions): Promise<HoldReply>
  /** Does not need them any more. */
  release(argument: HoldRequest, options?: RpcCallOptions): Promise<void>
}
export const ObjectsV1Client = rpcClientClass<ObjectsV1Client>('ObjectsV1Client', objectsV1Procedures)

/** The methods that a server of version 1 of OBJECTS implements. */
export interface ObjectsV1Service {
  /** Keeps objects for a while. */
  hold(argument: HoldRequest, context: RpcContext): Awaitable<HoldReply>
  /** Does not need them any more. */
  release(argument: HoldRequest, context: RpcContext): Awaitable<void>
}
/** The dispatch table of version 1 of OBJECTS, to be registered with a server. */
export function objectsV1Service(service: ObjectsV1Service): RpcService {
  return rpcService('OBJECTS', 544239116, 1, objectsV1Procedures, service)
}
