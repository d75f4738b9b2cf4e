// Made from mount3.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../../distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../../distributed/rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../../../distributed/rpc/xdr/index.ts'

/** the longest path, in bytes */
export const MNTPATHLEN = 1024
/** the longest name, in bytes */
export const MNTNAMLEN = 255
/** the longest file handle, in bytes */
export const FHSIZE3 = 64

export type Fhandle3 = Uint8Array
export const fhandle3Xdr: XdrCodec<Fhandle3> = xdr.opaque(64)

/** As names in nfs3.x: any bytes, in TypeScript one character each. */
export type Dirpath = string
export const dirpathXdr: XdrCodec<Dirpath> = xdr.latin1(1024)

export type Name = string
export const nameXdr: XdrCodec<Name> = xdr.latin1(255)

export const Mountstat3 = {
  MNT3_OK: 0,
  /** only the owner may */
  MNT3ERR_PERM: 1,
  /** there is no such directory */
  MNT3ERR_NOENT: 2,
  MNT3ERR_IO: 5,
  MNT3ERR_ACCES: 13,
  MNT3ERR_NOTDIR: 20,
  MNT3ERR_INVAL: 22,
  MNT3ERR_NAMETOOLONG: 63,
  MNT3ERR_NOTSUPP: 10004,
  MNT3ERR_SERVERFAULT: 10006,
} as const
export type Mountstat3 = (typeof Mountstat3)[keyof typeof Mountstat3]
export const mountstat3Xdr: XdrCodec<Mountstat3> = xdr.enum(Mountstat3)

export interface Mountres3Ok {
  readonly fhandle: Fhandle3
  /** what the server takes as credentials, the best first */
  readonly authFlavors: readonly number[]
}
export const mountres3OkXdr: XdrCodec<Mountres3Ok> = xdr.struct(() => ({
  fhandle: fhandle3Xdr,
  authFlavors: xdr.array(xdr.int),
}))

export type Mountres3 =
  | { readonly fhsStatus: typeof Mountstat3.MNT3_OK; readonly mountinfo: Mountres3Ok }
  | { readonly fhsStatus: Exclude<Mountstat3, typeof Mountstat3.MNT3_OK> }
export const mountres3Xdr: XdrCodec<Mountres3> = xdr.union('fhsStatus', mountstat3Xdr, () => ({
  [Mountstat3.MNT3_OK]: { mountinfo: mountres3OkXdr },
  default: {},
}))

/** An entry of a linked list, which is an array here. */
export interface Mountbody {
  readonly mlHostname: Name
  readonly mlDirectory: Dirpath
}
export const mountbodyXdr: XdrCodec<Mountbody> = xdr.struct(() => ({
  mlHostname: nameXdr,
  mlDirectory: dirpathXdr,
}))

/** Who has mounted what. */
export type Mountlist = readonly Mountbody[]
export const mountlistXdr: XdrCodec<Mountlist> = xdr.list(mountbodyXdr)

/** An entry of a linked list, which is an array here. */
export interface Groupnode {
  readonly grName: Name
}
export const groupnodeXdr: XdrCodec<Groupnode> = xdr.struct(() => ({ grName: nameXdr }))

export type Groups = readonly Groupnode[]
export const groupsXdr: XdrCodec<Groups> = xdr.list(groupnodeXdr)

/** An entry of a linked list, which is an array here. */
export interface Exportnode {
  readonly exDir: Dirpath
  readonly exGroups: Groups
}
export const exportnodeXdr: XdrCodec<Exportnode> = xdr.struct(() => ({
  exDir: dirpathXdr,
  exGroups: groupsXdr,
}))

/** What may be mounted, and by whom. */
export type Exports = readonly Exportnode[]
export const exportsXdr: XdrCodec<Exports> = xdr.list(exportnodeXdr)

export const MOUNT_PROGRAM = 100005
export const MOUNT_V3 = 3

/** The procedures of version 3 of MOUNT_PROGRAM. */
export const mountV3Procedures = rpcProcedures(100005, 3, {
  null: [0, 'MOUNTPROC3_NULL', xdr.void, xdr.void, 'idempotent'],
  mnt: [1, 'MOUNTPROC3_MNT', dirpathXdr, mountres3Xdr],
  dump: [2, 'MOUNTPROC3_DUMP', xdr.void, mountlistXdr, 'idempotent'],
  umnt: [3, 'MOUNTPROC3_UMNT', dirpathXdr, xdr.void, 'idempotent'],
  umntall: [4, 'MOUNTPROC3_UMNTALL', xdr.void, xdr.void, 'idempotent'],
  export: [5, 'MOUNTPROC3_EXPORT', xdr.void, exportsXdr, 'idempotent'],
})

/** Calls version 3 of MOUNT_PROGRAM: each method is a procedure on the other side. */
export interface MountV3Client {
  /** Does nothing. */
  null(options?: RpcCallOptions): Promise<void>
  /** Gives the file handle of a directory, and remembers who asked. */
  mnt(argument: Dirpath, options?: RpcCallOptions): Promise<Mountres3>
  /** Who has mounted what, as far as is remembered. */
  dump(options?: RpcCallOptions): Promise<Mountlist>
  /** Forgets one directory of the caller. */
  umnt(argument: Dirpath, options?: RpcCallOptions): Promise<void>
  /** Forgets all directories of the caller. */
  umntall(options?: RpcCallOptions): Promise<void>
  /** What may be mounted. */
  export(options?: RpcCallOptions): Promise<Exports>
}
export const MountV3Client = rpcClientClass<MountV3Client>('MountV3Client', mountV3Procedures)

/** The methods that a server of version 3 of MOUNT_PROGRAM implements. */
export interface MountV3Service {
  /** Gives the file handle of a directory, and remembers who asked. */
  mnt(argument: Dirpath, context: RpcContext): Awaitable<Mountres3>
  /** Who has mounted what, as far as is remembered. */
  dump(context: RpcContext): Awaitable<Mountlist>
  /** Forgets one directory of the caller. */
  umnt(argument: Dirpath, context: RpcContext): Awaitable<void>
  /** Forgets all directories of the caller. */
  umntall(context: RpcContext): Awaitable<void>
  /** What may be mounted. */
  export(context: RpcContext): Awaitable<Exports>
}
/** The dispatch table of version 3 of MOUNT_PROGRAM, to be registered with a server. */
export function mountV3Service(service: MountV3Service): RpcService {
  return rpcService('MOUNT_PROGRAM', 100005, 3, mountV3Procedures, service)
}
