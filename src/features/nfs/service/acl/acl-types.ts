// Made from acl.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../../distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../../distributed/rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../../../distributed/rpc/xdr/index.ts'

export const ENTRIES = 1024
/** Bits of `mask`: the parts that a call asks for, or sets. */
export const HAS_ACCESS = 1
export const HAS_ACCESS_COUNT = 2
export const HAS_DEFAULT = 4
export const HAS_DEFAULT_COUNT = 8
/** Added to the tag of an entry of a default list. */
export const TAG_DEFAULT = 4096

export type AclHandle = Uint8Array
export const aclHandleXdr: XdrCodec<AclHandle> = xdr.opaque(64)

export interface AclEntry {
  readonly tag: number
  readonly id: number
  readonly rights: number
}
export const aclEntryXdr: XdrCodec<AclEntry> = xdr.struct(() => ({
  tag: xdr.uint,
  id: xdr.uint,
  rights: xdr.uint,
}))

export interface AclLists {
  readonly mask: number
  readonly accessCount: number
  readonly access: readonly AclEntry[]
  readonly defaultCount: number
  readonly defaults: readonly AclEntry[]
}
export const aclListsXdr: XdrCodec<AclLists> = xdr.struct(() => ({
  mask: xdr.uint,
  accessCount: xdr.uint,
  access: xdr.array(aclEntryXdr, 1024),
  defaultCount: xdr.uint,
  defaults: xdr.array(aclEntryXdr, 1024),
}))

/** A fattr3 of NFS. */
export type AclAttributes = Uint8Array
export const aclAttributesXdr: XdrCodec<AclAttributes> = xdr.opaqueFixed(84)

export interface AclFound {
  readonly attributes: AclAttributes | null
  readonly lists: AclLists
}
export const aclFoundXdr: XdrCodec<AclFound> = xdr.struct(() => ({
  attributes: xdr.optional(aclAttributesXdr),
  lists: aclListsXdr,
}))

/** The status is an nfsstat3. */
export type AclGetResult =
  | { readonly status: 0; readonly found: AclFound }
  | { readonly status: number; readonly attributes: AclAttributes | null; readonly found?: never }
export const aclGetResultXdr: XdrCodec<AclGetResult> = xdr.union('status', xdr.uint, () => ({
  0: { found: aclFoundXdr },
  default: { attributes: xdr.optional(aclAttributesXdr) },
}))

export interface AclSetResult {
  readonly status: number
  readonly attributes: AclAttributes | null
}
export const aclSetResultXdr: XdrCodec<AclSetResult> = xdr.struct(() => ({
  status: xdr.uint,
  attributes: xdr.optional(aclAttributesXdr),
}))

export const ACL_PROGRAM = 100227
export const ACL_V3 = 3

/** The procedures of version 3 of ACL_PROGRAM. */
export const aclV3Procedures = rpcProcedures(100227, 3, {
  get: [
    1,
    'ACL_GET',
    xdr.arguments(['argument1', aclHandleXdr], ['argument2', xdr.uint]),
    aclGetResultXdr,
    'idempotent',
  ],
  set: [
    2,
    'ACL_SET',
    xdr.arguments(['argument1', aclHandleXdr], ['argument2', aclListsXdr]),
    aclSetResultXdr,
    'idempotent',
  ],
})

/** Calls version 3 of ACL_PROGRAM: each method is a procedure on the other side. */
export interface AclV3Client {
  get(argument1: AclHandle, argument2: number, options?: RpcCallOptions): Promise<AclGetResult>
  set(argument1: AclHandle, argument2: AclLists, options?: RpcCallOptions): Promise<AclSetResult>
}
export const AclV3Client = rpcClientClass<AclV3Client>('AclV3Client', aclV3Procedures)

/** The methods that a server of version 3 of ACL_PROGRAM implements. */
export interface AclV3Service {
  get(argument1: AclHandle, argument2: number, context: RpcContext): Awaitable<AclGetResult>
  set(argument1: AclHandle, argument2: AclLists, context: RpcContext): Awaitable<AclSetResult>
}
/** The dispatch table of version 3 of ACL_PROGRAM, to be registered with a server. */
export function aclV3Service(service: AclV3Service): RpcService {
  return rpcService('ACL_PROGRAM', 100227, 3, aclV3Procedures, service)
}
