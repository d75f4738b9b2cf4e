// Made from nfs3.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../../distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../../distributed/rpc/stubs.ts'
import { type XdrCodec, type XdrOpaque, xdr } from '../../../../distributed/rpc/xdr/index.ts'

/** the longest file handle, in bytes */
export const NFS3_FHSIZE = 64
export const NFS3_COOKIEVERFSIZE = 8
export const NFS3_CREATEVERFSIZE = 8
export const NFS3_WRITEVERFSIZE = 8
export const ACCESS3_READ = 1
export const ACCESS3_LOOKUP = 2
export const ACCESS3_MODIFY = 4
export const ACCESS3_EXTEND = 8
export const ACCESS3_DELETE = 16
export const ACCESS3_EXECUTE = 32
export const FSF3_LINK = 1
export const FSF3_SYMLINK = 2
export const FSF3_HOMOGENEOUS = 8
export const FSF3_CANSETTIME = 16

export type Uint64 = bigint
export const uint64Xdr: XdrCodec<Uint64> = xdr.uhyper

export type Int64 = bigint
export const int64Xdr: XdrCodec<Int64> = xdr.hyper

export type Uint32 = number
export const uint32Xdr: XdrCodec<Uint32> = xdr.uint

export type Int32 = number
export const int32Xdr: XdrCodec<Int32> = xdr.int

/** Names may be any bytes. In TypeScript each byte is one character, as in Node's 'latin1'. */
export type Filename3 = string
export const filename3Xdr: XdrCodec<Filename3> = xdr.latin1()

export type Nfspath3 = string
export const nfspath3Xdr: XdrCodec<Nfspath3> = xdr.latin1()

export type Fileid3 = Uint64
export const fileid3Xdr: XdrCodec<Fileid3> = uint64Xdr

export type Cookie3 = Uint64
export const cookie3Xdr: XdrCodec<Cookie3> = uint64Xdr

export type Cookieverf3 = Uint8Array
export const cookieverf3Xdr: XdrCodec<Cookieverf3> = xdr.opaqueFixed(8)

export type Createverf3 = Uint8Array
export const createverf3Xdr: XdrCodec<Createverf3> = xdr.opaqueFixed(8)

export type Writeverf3 = Uint8Array
export const writeverf3Xdr: XdrCodec<Writeverf3> = xdr.opaqueFixed(8)

export type Uid3 = Uint32
export const uid3Xdr: XdrCodec<Uid3> = uint32Xdr

export type Gid3 = Uint32
export const gid3Xdr: XdrCodec<Gid3> = uint32Xdr

export type Size3 = number
export const size3Xdr: XdrCodec<Size3> = xdr.uhyperNumber

export type Offset3 = number
export const offset3Xdr: XdrCodec<Offset3> = xdr.uhyperNumber

export type Mode3 = Uint32
export const mode3Xdr: XdrCodec<Mode3> = uint32Xdr

export type Count3 = Uint32
export const count3Xdr: XdrCodec<Count3> = uint32Xdr

/** How a call ended (section 2.6). */
export const Nfsstat3 = {
  NFS3_OK: 0,
  /** only the owner or root may */
  NFS3ERR_PERM: 1,
  /** there is no such file */
  NFS3ERR_NOENT: 2,
  /** a device failed */
  NFS3ERR_IO: 5,
  /** there is no such device */
  NFS3ERR_NXIO: 6,
  /** not permitted */
  NFS3ERR_ACCES: 13,
  /** the file is there already */
  NFS3ERR_EXIST: 17,
  /** a hard link across devices */
  NFS3ERR_XDEV: 18,
  NFS3ERR_NODEV: 19,
  NFS3ERR_NOTDIR: 20,
  NFS3ERR_ISDIR: 21,
  NFS3ERR_INVAL: 22,
  /** larger than the server takes */
  NFS3ERR_FBIG: 27,
  NFS3ERR_NOSPC: 28,
  /** a read-only file system */
  NFS3ERR_ROFS: 30,
  /** too many hard links */
  NFS3ERR_MLINK: 31,
  NFS3ERR_NAMETOOLONG: 63,
  NFS3ERR_NOTEMPTY: 66,
  /** the quota is used up */
  NFS3ERR_DQUOT: 69,
  /** the file of this handle is gone */
  NFS3ERR_STALE: 70,
  NFS3ERR_REMOTE: 71,
  NFS3ERR_BADHANDLE: 10001,
  /** the guard of SETATTR did not hold */
  NFS3ERR_NOT_SYNC: 10002,
  NFS3ERR_BAD_COOKIE: 10003,
  NFS3ERR_NOTSUPP: 10004,
  NFS3ERR_TOOSMALL: 10005,
  NFS3ERR_SERVERFAULT: 10006,
  NFS3ERR_BADTYPE: 10007,
  /** begun, but it takes long: ask again later */
  NFS3ERR_JUKEBOX: 10008,
} as const
export type Nfsstat3 = (typeof Nfsstat3)[keyof typeof Nfsstat3]
export const nfsstat3Xdr: XdrCodec<Nfsstat3> = xdr.enum(Nfsstat3)

export const Ftype3 = {
  NF3REG: 1,
  NF3DIR: 2,
  NF3BLK: 3,
  NF3CHR: 4,
  NF3LNK: 5,
  NF3SOCK: 6,
  NF3FIFO: 7,
} as const
export type Ftype3 = (typeof Ftype3)[keyof typeof Ftype3]
export const ftype3Xdr: XdrCodec<Ftype3> = xdr.enum(Ftype3)

export interface Specdata3 {
  readonly specdata1: Uint32
  readonly specdata2: Uint32
}
export const specdata3Xdr: XdrCodec<Specdata3> = xdr.struct(() => ({
  specdata1: uint32Xdr,
  specdata2: uint32Xdr,
}))

export interface NfsFh3 {
  readonly data: Uint8Array
}
export const nfsFh3Xdr: XdrCodec<NfsFh3> = xdr.struct(() => ({ data: xdr.opaque(64) }))

export interface Nfstime3 {
  readonly seconds: Uint32
  readonly nseconds: Uint32
}
export const nfstime3Xdr: XdrCodec<Nfstime3> = xdr.struct(() => ({ seconds: uint32Xdr, nseconds: uint32Xdr }))

export interface Fattr3 {
  readonly type: Ftype3
  readonly mode: Mode3
  readonly nlink: Uint32
  readonly uid: Uid3
  readonly gid: Gid3
  readonly size: Size3
  readonly used: Size3
  readonly rdev: Specdata3
  readonly fsid: Uint64
  readonly fileid: Fileid3
  readonly atime: Nfstime3
  readonly mtime: Nfstime3
  readonly ctime: Nfstime3
}
export const fattr3Xdr: XdrCodec<Fattr3> = xdr.struct(() => ({
  type: ftype3Xdr,
  mode: mode3Xdr,
  nlink: uint32Xdr,
  uid: uid3Xdr,
  gid: gid3Xdr,
  size: size3Xdr,
  used: size3Xdr,
  rdev: specdata3Xdr,
  fsid: uint64Xdr,
  fileid: fileid3Xdr,
  atime: nfstime3Xdr,
  mtime: nfstime3Xdr,
  ctime: nfstime3Xdr,
}))

export type PostOpAttr =
  { readonly attributesFollow: true; readonly attributes: Fattr3 } | { readonly attributesFollow: false }
export const postOpAttrXdr: XdrCodec<PostOpAttr> = xdr.union('attributesFollow', xdr.bool, () => ({
  true: { attributes: fattr3Xdr },
  false: {},
}))

export interface WccAttr {
  readonly size: Size3
  readonly mtime: Nfstime3
  readonly ctime: Nfstime3
}
export const wccAttrXdr: XdrCodec<WccAttr> = xdr.struct(() => ({
  size: size3Xdr,
  mtime: nfstime3Xdr,
  ctime: nfstime3Xdr,
}))

export type PreOpAttr =
  { readonly attributesFollow: true; readonly attributes: WccAttr } | { readonly attributesFollow: false }
export const preOpAttrXdr: XdrCodec<PreOpAttr> = xdr.union('attributesFollow', xdr.bool, () => ({
  true: { attributes: wccAttrXdr },
  false: {},
}))

/** Attributes before and after, so that a client knows whether its cache is still good. */
export interface WccData {
  readonly before: PreOpAttr
  readonly after: PostOpAttr
}
export const wccDataXdr: XdrCodec<WccData> = xdr.struct(() => ({
  before: preOpAttrXdr,
  after: postOpAttrXdr,
}))

export type PostOpFh3 =
  { readonly handleFollows: true; readonly handle: NfsFh3 } | { readonly handleFollows: false }
export const postOpFh3Xdr: XdrCodec<PostOpFh3> = xdr.union('handleFollows', xdr.bool, () => ({
  true: { handle: nfsFh3Xdr },
  false: {},
}))

export const TimeHow = {
  DONT_CHANGE: 0,
  SET_TO_SERVER_TIME: 1,
  SET_TO_CLIENT_TIME: 2,
} as const
export type TimeHow = (typeof TimeHow)[keyof typeof TimeHow]
export const timeHowXdr: XdrCodec<TimeHow> = xdr.enum(TimeHow)

export type SetMode3 = { readonly setIt: true; readonly mode: Mode3 } | { readonly setIt: false }
export const setMode3Xdr: XdrCodec<SetMode3> = xdr.union('setIt', xdr.bool, () => ({
  true: { mode: mode3Xdr },
  default: {},
}))

export type SetUid3 = { readonly setIt: true; readonly uid: Uid3 } | { readonly setIt: false }
export const setUid3Xdr: XdrCodec<SetUid3> = xdr.union('setIt', xdr.bool, () => ({
  true: { uid: uid3Xdr },
  default: {},
}))

export type SetGid3 = { readonly setIt: true; readonly gid: Gid3 } | { readonly setIt: false }
export const setGid3Xdr: XdrCodec<SetGid3> = xdr.union('setIt', xdr.bool, () => ({
  true: { gid: gid3Xdr },
  default: {},
}))

export type SetSize3 = { readonly setIt: true; readonly size: Size3 } | { readonly setIt: false }
export const setSize3Xdr: XdrCodec<SetSize3> = xdr.union('setIt', xdr.bool, () => ({
  true: { size: size3Xdr },
  default: {},
}))

export type SetAtime =
  | { readonly setIt: typeof TimeHow.SET_TO_CLIENT_TIME; readonly atime: Nfstime3 }
  | { readonly setIt: Exclude<TimeHow, typeof TimeHow.SET_TO_CLIENT_TIME> }
export const setAtimeXdr: XdrCodec<SetAtime> = xdr.union('setIt', timeHowXdr, () => ({
  [TimeHow.SET_TO_CLIENT_TIME]: { atime: nfstime3Xdr },
  default: {},
}))

export type SetMtime =
  | { readonly setIt: typeof TimeHow.SET_TO_CLIENT_TIME; readonly mtime: Nfstime3 }
  | { readonly setIt: Exclude<TimeHow, typeof TimeHow.SET_TO_CLIENT_TIME> }
export const setMtimeXdr: XdrCodec<SetMtime> = xdr.union('setIt', timeHowXdr, () => ({
  [TimeHow.SET_TO_CLIENT_TIME]: { mtime: nfstime3Xdr },
  default: {},
}))

export interface Sattr3 {
  readonly mode: SetMode3
  readonly uid: SetUid3
  readonly gid: SetGid3
  readonly size: SetSize3
  readonly atime: SetAtime
  readonly mtime: SetMtime
}
export const sattr3Xdr: XdrCodec<Sattr3> = xdr.struct(() => ({
  mode: setMode3Xdr,
  uid: setUid3Xdr,
  gid: setGid3Xdr,
  size: setSize3Xdr,
  atime: setAtimeXdr,
  mtime: setMtimeXdr,
}))

export interface Diropargs3 {
  readonly dir: NfsFh3
  readonly name: Filename3
}
export const diropargs3Xdr: XdrCodec<Diropargs3> = xdr.struct(() => ({ dir: nfsFh3Xdr, name: filename3Xdr }))

export interface GETATTR3args {
  readonly object: NfsFh3
}
export const getattr3argsXdr: XdrCodec<GETATTR3args> = xdr.struct(() => ({ object: nfsFh3Xdr }))

export interface GETATTR3resok {
  readonly objAttributes: Fattr3
}
export const getattr3resokXdr: XdrCodec<GETATTR3resok> = xdr.struct(() => ({ objAttributes: fattr3Xdr }))

export type GETATTR3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: GETATTR3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK> }
export const getattr3resXdr: XdrCodec<GETATTR3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: getattr3resokXdr },
  default: {},
}))

export type Sattrguard3 = { readonly check: true; readonly objCtime: Nfstime3 } | { readonly check: false }
export const sattrguard3Xdr: XdrCodec<Sattrguard3> = xdr.union('check', xdr.bool, () => ({
  true: { objCtime: nfstime3Xdr },
  false: {},
}))

export interface SETATTR3args {
  readonly object: NfsFh3
  readonly newAttributes: Sattr3
  readonly guard: Sattrguard3
}
export const setattr3argsXdr: XdrCodec<SETATTR3args> = xdr.struct(() => ({
  object: nfsFh3Xdr,
  newAttributes: sattr3Xdr,
  guard: sattrguard3Xdr,
}))

export interface SETATTR3resok {
  readonly objWcc: WccData
}
export const setattr3resokXdr: XdrCodec<SETATTR3resok> = xdr.struct(() => ({ objWcc: wccDataXdr }))

export interface SETATTR3resfail {
  readonly objWcc: WccData
}
export const setattr3resfailXdr: XdrCodec<SETATTR3resfail> = xdr.struct(() => ({ objWcc: wccDataXdr }))

export type SETATTR3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: SETATTR3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: SETATTR3resfail }
export const setattr3resXdr: XdrCodec<SETATTR3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: setattr3resokXdr },
  default: { resfail: setattr3resfailXdr },
}))

export interface LOOKUP3args {
  readonly what: Diropargs3
}
export const lookup3argsXdr: XdrCodec<LOOKUP3args> = xdr.struct(() => ({ what: diropargs3Xdr }))

export interface LOOKUP3resok {
  readonly object: NfsFh3
  readonly objAttributes: PostOpAttr
  readonly dirAttributes: PostOpAttr
}
export const lookup3resokXdr: XdrCodec<LOOKUP3resok> = xdr.struct(() => ({
  object: nfsFh3Xdr,
  objAttributes: postOpAttrXdr,
  dirAttributes: postOpAttrXdr,
}))

export interface LOOKUP3resfail {
  readonly dirAttributes: PostOpAttr
}
export const lookup3resfailXdr: XdrCodec<LOOKUP3resfail> = xdr.struct(() => ({
  dirAttributes: postOpAttrXdr,
}))

export type LOOKUP3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: LOOKUP3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: LOOKUP3resfail }
export const lookup3resXdr: XdrCodec<LOOKUP3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: lookup3resokXdr },
  default: { resfail: lookup3resfailXdr },
}))

export interface ACCESS3args {
  readonly object: NfsFh3
  readonly access: Uint32
}
export const access3argsXdr: XdrCodec<ACCESS3args> = xdr.struct(() => ({
  object: nfsFh3Xdr,
  access: uint32Xdr,
}))

export interface ACCESS3resok {
  readonly objAttributes: PostOpAttr
  readonly access: Uint32
}
export const access3resokXdr: XdrCodec<ACCESS3resok> = xdr.struct(() => ({
  objAttributes: postOpAttrXdr,
  access: uint32Xdr,
}))

export interface ACCESS3resfail {
  readonly objAttributes: PostOpAttr
}
export const access3resfailXdr: XdrCodec<ACCESS3resfail> = xdr.struct(() => ({
  objAttributes: postOpAttrXdr,
}))

export type ACCESS3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: ACCESS3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: ACCESS3resfail }
export const access3resXdr: XdrCodec<ACCESS3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: access3resokXdr },
  default: { resfail: access3resfailXdr },
}))

export interface READLINK3args {
  readonly symlink: NfsFh3
}
export const readlink3argsXdr: XdrCodec<READLINK3args> = xdr.struct(() => ({ symlink: nfsFh3Xdr }))

export interface READLINK3resok {
  readonly symlinkAttributes: PostOpAttr
  readonly data: Nfspath3
}
export const readlink3resokXdr: XdrCodec<READLINK3resok> = xdr.struct(() => ({
  symlinkAttributes: postOpAttrXdr,
  data: nfspath3Xdr,
}))

export interface READLINK3resfail {
  readonly symlinkAttributes: PostOpAttr
}
export const readlink3resfailXdr: XdrCodec<READLINK3resfail> = xdr.struct(() => ({
  symlinkAttributes: postOpAttrXdr,
}))

export type READLINK3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: READLINK3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: READLINK3resfail }
export const readlink3resXdr: XdrCodec<READLINK3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: readlink3resokXdr },
  default: { resfail: readlink3resfailXdr },
}))

export interface READ3args {
  readonly file: NfsFh3
  readonly offset: Offset3
  readonly count: Count3
}
export const read3argsXdr: XdrCodec<READ3args> = xdr.struct(() => ({
  file: nfsFh3Xdr,
  offset: offset3Xdr,
  count: count3Xdr,
}))

export interface READ3resok {
  readonly fileAttributes: PostOpAttr
  readonly count: Count3
  readonly eof: boolean
  readonly data: XdrOpaque
}
export const read3resokXdr: XdrCodec<READ3resok> = xdr.struct(() => ({
  fileAttributes: postOpAttrXdr,
  count: count3Xdr,
  eof: xdr.bool,
  data: xdr.opaqueView(),
}))

export interface READ3resfail {
  readonly fileAttributes: PostOpAttr
}
export const read3resfailXdr: XdrCodec<READ3resfail> = xdr.struct(() => ({ fileAttributes: postOpAttrXdr }))

export type READ3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: READ3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: READ3resfail }
export const read3resXdr: XdrCodec<READ3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: read3resokXdr },
  default: { resfail: read3resfailXdr },
}))

export const StableHow = {
  UNSTABLE: 0,
  DATA_SYNC: 1,
  FILE_SYNC: 2,
} as const
export type StableHow = (typeof StableHow)[keyof typeof StableHow]
export const stableHowXdr: XdrCodec<StableHow> = xdr.enum(StableHow)

export interface WRITE3args {
  readonly file: NfsFh3
  readonly offset: Offset3
  readonly count: Count3
  readonly stable: StableHow
  readonly data: XdrOpaque
}
export const write3argsXdr: XdrCodec<WRITE3args> = xdr.struct(() => ({
  file: nfsFh3Xdr,
  offset: offset3Xdr,
  count: count3Xdr,
  stable: stableHowXdr,
  data: xdr.opaqueView(),
}))

export interface WRITE3resok {
  readonly fileWcc: WccData
  readonly count: Count3
  readonly committed: StableHow
  readonly verf: Writeverf3
}
export const write3resokXdr: XdrCodec<WRITE3resok> = xdr.struct(() => ({
  fileWcc: wccDataXdr,
  count: count3Xdr,
  committed: stableHowXdr,
  verf: writeverf3Xdr,
}))

export interface WRITE3resfail {
  readonly fileWcc: WccData
}
export const write3resfailXdr: XdrCodec<WRITE3resfail> = xdr.struct(() => ({ fileWcc: wccDataXdr }))

export type WRITE3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: WRITE3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: WRITE3resfail }
export const write3resXdr: XdrCodec<WRITE3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: write3resokXdr },
  default: { resfail: write3resfailXdr },
}))

export const Createmode3 = {
  UNCHECKED: 0,
  GUARDED: 1,
  EXCLUSIVE: 2,
} as const
export type Createmode3 = (typeof Createmode3)[keyof typeof Createmode3]
export const createmode3Xdr: XdrCodec<Createmode3> = xdr.enum(Createmode3)

export type Createhow3 =
  | {
      readonly mode: typeof Createmode3.UNCHECKED | typeof Createmode3.GUARDED
      readonly objAttributes: Sattr3
    }
  | { readonly mode: typeof Createmode3.EXCLUSIVE; readonly verf: Createverf3 }
export const createhow3Xdr: XdrCodec<Createhow3> = xdr.union('mode', createmode3Xdr, () => ({
  [Createmode3.UNCHECKED]: { objAttributes: sattr3Xdr },
  [Createmode3.GUARDED]: { objAttributes: sattr3Xdr },
  [Createmode3.EXCLUSIVE]: { verf: createverf3Xdr },
}))

export interface CREATE3args {
  readonly where: Diropargs3
  readonly how: Createhow3
}
export const create3argsXdr: XdrCodec<CREATE3args> = xdr.struct(() => ({
  where: diropargs3Xdr,
  how: createhow3Xdr,
}))

export interface CREATE3resok {
  readonly obj: PostOpFh3
  readonly objAttributes: PostOpAttr
  readonly dirWcc: WccData
}
export const create3resokXdr: XdrCodec<CREATE3resok> = xdr.struct(() => ({
  obj: postOpFh3Xdr,
  objAttributes: postOpAttrXdr,
  dirWcc: wccDataXdr,
}))

export interface CREATE3resfail {
  readonly dirWcc: WccData
}
export const create3resfailXdr: XdrCodec<CREATE3resfail> = xdr.struct(() => ({ dirWcc: wccDataXdr }))

export type CREATE3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: CREATE3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: CREATE3resfail }
export const create3resXdr: XdrCodec<CREATE3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: create3resokXdr },
  default: { resfail: create3resfailXdr },
}))

export interface MKDIR3args {
  readonly where: Diropargs3
  readonly attributes: Sattr3
}
export const mkdir3argsXdr: XdrCodec<MKDIR3args> = xdr.struct(() => ({
  where: diropargs3Xdr,
  attributes: sattr3Xdr,
}))

export interface MKDIR3resok {
  readonly obj: PostOpFh3
  readonly objAttributes: PostOpAttr
  readonly dirWcc: WccData
}
export const mkdir3resokXdr: XdrCodec<MKDIR3resok> = xdr.struct(() => ({
  obj: postOpFh3Xdr,
  objAttributes: postOpAttrXdr,
  dirWcc: wccDataXdr,
}))

export interface MKDIR3resfail {
  readonly dirWcc: WccData
}
export const mkdir3resfailXdr: XdrCodec<MKDIR3resfail> = xdr.struct(() => ({ dirWcc: wccDataXdr }))

export type MKDIR3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: MKDIR3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: MKDIR3resfail }
export const mkdir3resXdr: XdrCodec<MKDIR3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: mkdir3resokXdr },
  default: { resfail: mkdir3resfailXdr },
}))

export interface Symlinkdata3 {
  readonly symlinkAttributes: Sattr3
  readonly symlinkData: Nfspath3
}
export const symlinkdata3Xdr: XdrCodec<Symlinkdata3> = xdr.struct(() => ({
  symlinkAttributes: sattr3Xdr,
  symlinkData: nfspath3Xdr,
}))

export interface SYMLINK3args {
  readonly where: Diropargs3
  readonly symlink: Symlinkdata3
}
export const symlink3argsXdr: XdrCodec<SYMLINK3args> = xdr.struct(() => ({
  where: diropargs3Xdr,
  symlink: symlinkdata3Xdr,
}))

export interface SYMLINK3resok {
  readonly obj: PostOpFh3
  readonly objAttributes: PostOpAttr
  readonly dirWcc: WccData
}
export const symlink3resokXdr: XdrCodec<SYMLINK3resok> = xdr.struct(() => ({
  obj: postOpFh3Xdr,
  objAttributes: postOpAttrXdr,
  dirWcc: wccDataXdr,
}))

export interface SYMLINK3resfail {
  readonly dirWcc: WccData
}
export const symlink3resfailXdr: XdrCodec<SYMLINK3resfail> = xdr.struct(() => ({ dirWcc: wccDataXdr }))

export type SYMLINK3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: SYMLINK3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: SYMLINK3resfail }
export const symlink3resXdr: XdrCodec<SYMLINK3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: symlink3resokXdr },
  default: { resfail: symlink3resfailXdr },
}))

export interface Devicedata3 {
  readonly devAttributes: Sattr3
  readonly spec: Specdata3
}
export const devicedata3Xdr: XdrCodec<Devicedata3> = xdr.struct(() => ({
  devAttributes: sattr3Xdr,
  spec: specdata3Xdr,
}))

export type Mknoddata3 =
  | { readonly type: typeof Ftype3.NF3CHR | typeof Ftype3.NF3BLK; readonly device: Devicedata3 }
  | { readonly type: typeof Ftype3.NF3SOCK | typeof Ftype3.NF3FIFO; readonly pipeAttributes: Sattr3 }
  | {
      readonly type: Exclude<
        Ftype3,
        typeof Ftype3.NF3CHR | typeof Ftype3.NF3BLK | typeof Ftype3.NF3SOCK | typeof Ftype3.NF3FIFO
      >
    }
export const mknoddata3Xdr: XdrCodec<Mknoddata3> = xdr.union('type', ftype3Xdr, () => ({
  [Ftype3.NF3CHR]: { device: devicedata3Xdr },
  [Ftype3.NF3BLK]: { device: devicedata3Xdr },
  [Ftype3.NF3SOCK]: { pipeAttributes: sattr3Xdr },
  [Ftype3.NF3FIFO]: { pipeAttributes: sattr3Xdr },
  default: {},
}))

export interface MKNOD3args {
  readonly where: Diropargs3
  readonly what: Mknoddata3
}
export const mknod3argsXdr: XdrCodec<MKNOD3args> = xdr.struct(() => ({
  where: diropargs3Xdr,
  what: mknoddata3Xdr,
}))

export interface MKNOD3resok {
  readonly obj: PostOpFh3
  readonly objAttributes: PostOpAttr
  readonly dirWcc: WccData
}
export const mknod3resokXdr: XdrCodec<MKNOD3resok> = xdr.struct(() => ({
  obj: postOpFh3Xdr,
  objAttributes: postOpAttrXdr,
  dirWcc: wccDataXdr,
}))

export interface MKNOD3resfail {
  readonly dirWcc: WccData
}
export const mknod3resfailXdr: XdrCodec<MKNOD3resfail> = xdr.struct(() => ({ dirWcc: wccDataXdr }))

export type MKNOD3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: MKNOD3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: MKNOD3resfail }
export const mknod3resXdr: XdrCodec<MKNOD3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: mknod3resokXdr },
  default: { resfail: mknod3resfailXdr },
}))

export interface REMOVE3args {
  readonly object: Diropargs3
}
export const remove3argsXdr: XdrCodec<REMOVE3args> = xdr.struct(() => ({ object: diropargs3Xdr }))

export interface REMOVE3resok {
  readonly dirWcc: WccData
}
export const remove3resokXdr: XdrCodec<REMOVE3resok> = xdr.struct(() => ({ dirWcc: wccDataXdr }))

export interface REMOVE3resfail {
  readonly dirWcc: WccData
}
export const remove3resfailXdr: XdrCodec<REMOVE3resfail> = xdr.struct(() => ({ dirWcc: wccDataXdr }))

export type REMOVE3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: REMOVE3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: REMOVE3resfail }
export const remove3resXdr: XdrCodec<REMOVE3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: remove3resokXdr },
  default: { resfail: remove3resfailXdr },
}))

export interface RMDIR3args {
  readonly object: Diropargs3
}
export const rmdir3argsXdr: XdrCodec<RMDIR3args> = xdr.struct(() => ({ object: diropargs3Xdr }))

export interface RMDIR3resok {
  readonly dirWcc: WccData
}
export const rmdir3resokXdr: XdrCodec<RMDIR3resok> = xdr.struct(() => ({ dirWcc: wccDataXdr }))

export interface RMDIR3resfail {
  readonly dirWcc: WccData
}
export const rmdir3resfailXdr: XdrCodec<RMDIR3resfail> = xdr.struct(() => ({ dirWcc: wccDataXdr }))

export type RMDIR3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: RMDIR3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: RMDIR3resfail }
export const rmdir3resXdr: XdrCodec<RMDIR3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: rmdir3resokXdr },
  default: { resfail: rmdir3resfailXdr },
}))

export interface RENAME3args {
  readonly from: Diropargs3
  readonly to: Diropargs3
}
export const rename3argsXdr: XdrCodec<RENAME3args> = xdr.struct(() => ({
  from: diropargs3Xdr,
  to: diropargs3Xdr,
}))

export interface RENAME3resok {
  readonly fromdirWcc: WccData
  readonly todirWcc: WccData
}
export const rename3resokXdr: XdrCodec<RENAME3resok> = xdr.struct(() => ({
  fromdirWcc: wccDataXdr,
  todirWcc: wccDataXdr,
}))

export interface RENAME3resfail {
  readonly fromdirWcc: WccData
  readonly todirWcc: WccData
}
export const rename3resfailXdr: XdrCodec<RENAME3resfail> = xdr.struct(() => ({
  fromdirWcc: wccDataXdr,
  todirWcc: wccDataXdr,
}))

export type RENAME3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: RENAME3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: RENAME3resfail }
export const rename3resXdr: XdrCodec<RENAME3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: rename3resokXdr },
  default: { resfail: rename3resfailXdr },
}))

export interface LINK3args {
  readonly file: NfsFh3
  readonly link: Diropargs3
}
export const link3argsXdr: XdrCodec<LINK3args> = xdr.struct(() => ({ file: nfsFh3Xdr, link: diropargs3Xdr }))

export interface LINK3resok {
  readonly fileAttributes: PostOpAttr
  readonly linkdirWcc: WccData
}
export const link3resokXdr: XdrCodec<LINK3resok> = xdr.struct(() => ({
  fileAttributes: postOpAttrXdr,
  linkdirWcc: wccDataXdr,
}))

export interface LINK3resfail {
  readonly fileAttributes: PostOpAttr
  readonly linkdirWcc: WccData
}
export const link3resfailXdr: XdrCodec<LINK3resfail> = xdr.struct(() => ({
  fileAttributes: postOpAttrXdr,
  linkdirWcc: wccDataXdr,
}))

export type LINK3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: LINK3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: LINK3resfail }
export const link3resXdr: XdrCodec<LINK3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: link3resokXdr },
  default: { resfail: link3resfailXdr },
}))

/** An entry of a linked list, which is an array here. */
export interface Entry3 {
  readonly fileid: Fileid3
  readonly name: Filename3
  readonly cookie: Cookie3
}
export const entry3Xdr: XdrCodec<Entry3> = xdr.struct(() => ({
  fileid: fileid3Xdr,
  name: filename3Xdr,
  cookie: cookie3Xdr,
}))

export interface Dirlist3 {
  readonly entries: readonly Entry3[]
  readonly eof: boolean
}
export const dirlist3Xdr: XdrCodec<Dirlist3> = xdr.struct(() => ({
  entries: xdr.list(entry3Xdr),
  eof: xdr.bool,
}))

export interface READDIR3args {
  readonly dir: NfsFh3
  readonly cookie: Cookie3
  readonly cookieverf: Cookieverf3
  readonly count: Count3
}
export const readdir3argsXdr: XdrCodec<READDIR3args> = xdr.struct(() => ({
  dir: nfsFh3Xdr,
  cookie: cookie3Xdr,
  cookieverf: cookieverf3Xdr,
  count: count3Xdr,
}))

export interface READDIR3resok {
  readonly dirAttributes: PostOpAttr
  readonly cookieverf: Cookieverf3
  readonly reply: Dirlist3
}
export const readdir3resokXdr: XdrCodec<READDIR3resok> = xdr.struct(() => ({
  dirAttributes: postOpAttrXdr,
  cookieverf: cookieverf3Xdr,
  reply: dirlist3Xdr,
}))

export interface READDIR3resfail {
  readonly dirAttributes: PostOpAttr
}
export const readdir3resfailXdr: XdrCodec<READDIR3resfail> = xdr.struct(() => ({
  dirAttributes: postOpAttrXdr,
}))

export type READDIR3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: READDIR3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: READDIR3resfail }
export const readdir3resXdr: XdrCodec<READDIR3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: readdir3resokXdr },
  default: { resfail: readdir3resfailXdr },
}))

/** An entry of a linked list, which is an array here. */
export interface Entryplus3 {
  readonly fileid: Fileid3
  readonly name: Filename3
  readonly cookie: Cookie3
  readonly nameAttributes: PostOpAttr
  readonly nameHandle: PostOpFh3
}
export const entryplus3Xdr: XdrCodec<Entryplus3> = xdr.struct(() => ({
  fileid: fileid3Xdr,
  name: filename3Xdr,
  cookie: cookie3Xdr,
  nameAttributes: postOpAttrXdr,
  nameHandle: postOpFh3Xdr,
}))

export interface Dirlistplus3 {
  readonly entries: readonly Entryplus3[]
  readonly eof: boolean
}
export const dirlistplus3Xdr: XdrCodec<Dirlistplus3> = xdr.struct(() => ({
  entries: xdr.list(entryplus3Xdr),
  eof: xdr.bool,
}))

export interface READDIRPLUS3args {
  readonly dir: NfsFh3
  readonly cookie: Cookie3
  readonly cookieverf: Cookieverf3
  readonly dircount: Count3
  readonly maxcount: Count3
}
export const readdirplus3argsXdr: XdrCodec<READDIRPLUS3args> = xdr.struct(() => ({
  dir: nfsFh3Xdr,
  cookie: cookie3Xdr,
  cookieverf: cookieverf3Xdr,
  dircount: count3Xdr,
  maxcount: count3Xdr,
}))

export interface READDIRPLUS3resok {
  readonly dirAttributes: PostOpAttr
  readonly cookieverf: Cookieverf3
  readonly reply: Dirlistplus3
}
export const readdirplus3resokXdr: XdrCodec<READDIRPLUS3resok> = xdr.struct(() => ({
  dirAttributes: postOpAttrXdr,
  cookieverf: cookieverf3Xdr,
  reply: dirlistplus3Xdr,
}))

export interface READDIRPLUS3resfail {
  readonly dirAttributes: PostOpAttr
}
export const readdirplus3resfailXdr: XdrCodec<READDIRPLUS3resfail> = xdr.struct(() => ({
  dirAttributes: postOpAttrXdr,
}))

export type READDIRPLUS3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: READDIRPLUS3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: READDIRPLUS3resfail }
export const readdirplus3resXdr: XdrCodec<READDIRPLUS3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: readdirplus3resokXdr },
  default: { resfail: readdirplus3resfailXdr },
}))

export interface FSSTAT3args {
  readonly fsroot: NfsFh3
}
export const fsstat3argsXdr: XdrCodec<FSSTAT3args> = xdr.struct(() => ({ fsroot: nfsFh3Xdr }))

export interface FSSTAT3resok {
  readonly objAttributes: PostOpAttr
  readonly tbytes: Size3
  readonly fbytes: Size3
  readonly abytes: Size3
  readonly tfiles: Size3
  readonly ffiles: Size3
  readonly afiles: Size3
  readonly invarsec: Uint32
}
export const fsstat3resokXdr: XdrCodec<FSSTAT3resok> = xdr.struct(() => ({
  objAttributes: postOpAttrXdr,
  tbytes: size3Xdr,
  fbytes: size3Xdr,
  abytes: size3Xdr,
  tfiles: size3Xdr,
  ffiles: size3Xdr,
  afiles: size3Xdr,
  invarsec: uint32Xdr,
}))

export interface FSSTAT3resfail {
  readonly objAttributes: PostOpAttr
}
export const fsstat3resfailXdr: XdrCodec<FSSTAT3resfail> = xdr.struct(() => ({
  objAttributes: postOpAttrXdr,
}))

export type FSSTAT3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: FSSTAT3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: FSSTAT3resfail }
export const fsstat3resXdr: XdrCodec<FSSTAT3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: fsstat3resokXdr },
  default: { resfail: fsstat3resfailXdr },
}))

export interface FSINFO3args {
  readonly fsroot: NfsFh3
}
export const fsinfo3argsXdr: XdrCodec<FSINFO3args> = xdr.struct(() => ({ fsroot: nfsFh3Xdr }))

export interface FSINFO3resok {
  readonly objAttributes: PostOpAttr
  readonly rtmax: Uint32
  readonly rtpref: Uint32
  readonly rtmult: Uint32
  readonly wtmax: Uint32
  readonly wtpref: Uint32
  readonly wtmult: Uint32
  /** All ones where there is no bound. */
  readonly dtpref: Uint32
  readonly maxfilesize: Uint64
  readonly timeDelta: Nfstime3
  readonly properties: Uint32
}
export const fsinfo3resokXdr: XdrCodec<FSINFO3resok> = xdr.struct(() => ({
  objAttributes: postOpAttrXdr,
  rtmax: uint32Xdr,
  rtpref: uint32Xdr,
  rtmult: uint32Xdr,
  wtmax: uint32Xdr,
  wtpref: uint32Xdr,
  wtmult: uint32Xdr,
  dtpref: uint32Xdr,
  maxfilesize: uint64Xdr,
  timeDelta: nfstime3Xdr,
  properties: uint32Xdr,
}))

export interface FSINFO3resfail {
  readonly objAttributes: PostOpAttr
}
export const fsinfo3resfailXdr: XdrCodec<FSINFO3resfail> = xdr.struct(() => ({
  objAttributes: postOpAttrXdr,
}))

export type FSINFO3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: FSINFO3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: FSINFO3resfail }
export const fsinfo3resXdr: XdrCodec<FSINFO3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: fsinfo3resokXdr },
  default: { resfail: fsinfo3resfailXdr },
}))

export interface PATHCONF3args {
  readonly object: NfsFh3
}
export const pathconf3argsXdr: XdrCodec<PATHCONF3args> = xdr.struct(() => ({ object: nfsFh3Xdr }))

export interface PATHCONF3resok {
  readonly objAttributes: PostOpAttr
  readonly linkmax: Uint32
  readonly nameMax: Uint32
  readonly noTrunc: boolean
  readonly chownRestricted: boolean
  readonly caseInsensitive: boolean
  readonly casePreserving: boolean
}
export const pathconf3resokXdr: XdrCodec<PATHCONF3resok> = xdr.struct(() => ({
  objAttributes: postOpAttrXdr,
  linkmax: uint32Xdr,
  nameMax: uint32Xdr,
  noTrunc: xdr.bool,
  chownRestricted: xdr.bool,
  caseInsensitive: xdr.bool,
  casePreserving: xdr.bool,
}))

export interface PATHCONF3resfail {
  readonly objAttributes: PostOpAttr
}
export const pathconf3resfailXdr: XdrCodec<PATHCONF3resfail> = xdr.struct(() => ({
  objAttributes: postOpAttrXdr,
}))

export type PATHCONF3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: PATHCONF3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: PATHCONF3resfail }
export const pathconf3resXdr: XdrCodec<PATHCONF3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: pathconf3resokXdr },
  default: { resfail: pathconf3resfailXdr },
}))

export interface COMMIT3args {
  readonly file: NfsFh3
  readonly offset: Offset3
  readonly count: Count3
}
export const commit3argsXdr: XdrCodec<COMMIT3args> = xdr.struct(() => ({
  file: nfsFh3Xdr,
  offset: offset3Xdr,
  count: count3Xdr,
}))

export interface COMMIT3resok {
  readonly fileWcc: WccData
  readonly verf: Writeverf3
}
export const commit3resokXdr: XdrCodec<COMMIT3resok> = xdr.struct(() => ({
  fileWcc: wccDataXdr,
  verf: writeverf3Xdr,
}))

export interface COMMIT3resfail {
  readonly fileWcc: WccData
}
export const commit3resfailXdr: XdrCodec<COMMIT3resfail> = xdr.struct(() => ({ fileWcc: wccDataXdr }))

export type COMMIT3res =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: COMMIT3resok }
  | { readonly status: Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>; readonly resfail: COMMIT3resfail }
export const commit3resXdr: XdrCodec<COMMIT3res> = xdr.union('status', nfsstat3Xdr, () => ({
  [Nfsstat3.NFS3_OK]: { resok: commit3resokXdr },
  default: { resfail: commit3resfailXdr },
}))

export const NFS_PROGRAM = 100003
export const NFS_V3 = 3

/** The procedures of version 3 of NFS_PROGRAM. */
export const nfsV3Procedures = rpcProcedures(100003, 3, {
  null: [0, 'NFSPROC3_NULL', xdr.void, xdr.void, 'idempotent'],
  getattr: [1, 'NFSPROC3_GETATTR', getattr3argsXdr, getattr3resXdr, 'idempotent'],
  setattr: [2, 'NFSPROC3_SETATTR', setattr3argsXdr, setattr3resXdr],
  lookup: [3, 'NFSPROC3_LOOKUP', lookup3argsXdr, lookup3resXdr, 'idempotent'],
  access: [4, 'NFSPROC3_ACCESS', access3argsXdr, access3resXdr, 'idempotent'],
  readlink: [5, 'NFSPROC3_READLINK', readlink3argsXdr, readlink3resXdr, 'idempotent'],
  read: [6, 'NFSPROC3_READ', read3argsXdr, read3resXdr, 'idempotent'],
  write: [7, 'NFSPROC3_WRITE', write3argsXdr, write3resXdr, 'idempotent'],
  create: [8, 'NFSPROC3_CREATE', create3argsXdr, create3resXdr],
  mkdir: [9, 'NFSPROC3_MKDIR', mkdir3argsXdr, mkdir3resXdr],
  symlink: [10, 'NFSPROC3_SYMLINK', symlink3argsXdr, symlink3resXdr],
  mknod: [11, 'NFSPROC3_MKNOD', mknod3argsXdr, mknod3resXdr],
  remove: [12, 'NFSPROC3_REMOVE', remove3argsXdr, remove3resXdr],
  rmdir: [13, 'NFSPROC3_RMDIR', rmdir3argsXdr, rmdir3resXdr],
  rename: [14, 'NFSPROC3_RENAME', rename3argsXdr, rename3resXdr],
  link: [15, 'NFSPROC3_LINK', link3argsXdr, link3resXdr],
  readdir: [16, 'NFSPROC3_READDIR', readdir3argsXdr, readdir3resXdr, 'idempotent'],
  readdirplus: [17, 'NFSPROC3_READDIRPLUS', readdirplus3argsXdr, readdirplus3resXdr, 'idempotent'],
  fsstat: [18, 'NFSPROC3_FSSTAT', fsstat3argsXdr, fsstat3resXdr, 'idempotent'],
  fsinfo: [19, 'NFSPROC3_FSINFO', fsinfo3argsXdr, fsinfo3resXdr, 'idempotent'],
  pathconf: [20, 'NFSPROC3_PATHCONF', pathconf3argsXdr, pathconf3resXdr, 'idempotent'],
  commit: [21, 'NFSPROC3_COMMIT', commit3argsXdr, commit3resXdr, 'idempotent'],
})

/** Calls version 3 of NFS_PROGRAM: each method is a procedure on the other side. */
export interface NfsV3Client {
  /** Does nothing. */
  null(options?: RpcCallOptions): Promise<void>
  /** What is known of a file. */
  getattr(argument: GETATTR3args, options?: RpcCallOptions): Promise<GETATTR3res>
  /** Changes what is known of a file. */
  setattr(argument: SETATTR3args, options?: RpcCallOptions): Promise<SETATTR3res>
  /** The handle of a name in a directory. */
  lookup(argument: LOOKUP3args, options?: RpcCallOptions): Promise<LOOKUP3res>
  /** What the caller may do with a file. */
  access(argument: ACCESS3args, options?: RpcCallOptions): Promise<ACCESS3res>
  /** Where a symbolic link leads. */
  readlink(argument: READLINK3args, options?: RpcCallOptions): Promise<READLINK3res>
  /** Bytes of a file. */
  read(argument: READ3args, options?: RpcCallOptions): Promise<READ3res>
  /** Puts bytes into a file. */
  write(argument: WRITE3args, options?: RpcCallOptions): Promise<WRITE3res>
  /** Makes a file. */
  create(argument: CREATE3args, options?: RpcCallOptions): Promise<CREATE3res>
  /** Makes a directory. */
  mkdir(argument: MKDIR3args, options?: RpcCallOptions): Promise<MKDIR3res>
  /** Makes a symbolic link. */
  symlink(argument: SYMLINK3args, options?: RpcCallOptions): Promise<SYMLINK3res>
  /** Makes a device, a socket or a pipe. */
  mknod(argument: MKNOD3args, options?: RpcCallOptions): Promise<MKNOD3res>
  /** Removes a file. */
  remove(argument: REMOVE3args, options?: RpcCallOptions): Promise<REMOVE3res>
  /** Removes a directory. */
  rmdir(argument: RMDIR3args, options?: RpcCallOptions): Promise<RMDIR3res>
  /** Moves a file. */
  rename(argument: RENAME3args, options?: RpcCallOptions): Promise<RENAME3res>
  /** Makes a hard link. */
  link(argument: LINK3args, options?: RpcCallOptions): Promise<LINK3res>
  /** The names in a directory. */
  readdir(argument: READDIR3args, options?: RpcCallOptions): Promise<READDIR3res>
  /** The names in a directory, with handles and attributes. */
  readdirplus(argument: READDIRPLUS3args, options?: RpcCallOptions): Promise<READDIRPLUS3res>
  /** How full a file system is. */
  fsstat(argument: FSSTAT3args, options?: RpcCallOptions): Promise<FSSTAT3res>
  /** What a file system can do, and the sizes that it likes. */
  fsinfo(argument: FSINFO3args, options?: RpcCallOptions): Promise<FSINFO3res>
  /** The bounds that POSIX asks for. */
  pathconf(argument: PATHCONF3args, options?: RpcCallOptions): Promise<PATHCONF3res>
  /** Brings what was written to stable storage. */
  commit(argument: COMMIT3args, options?: RpcCallOptions): Promise<COMMIT3res>
}
export const NfsV3Client = rpcClientClass<NfsV3Client>('NfsV3Client', nfsV3Procedures)

/** The methods that a server of version 3 of NFS_PROGRAM implements. */
export interface NfsV3Service {
  /** What is known of a file. */
  getattr(argument: GETATTR3args, context: RpcContext): Awaitable<GETATTR3res>
  /** Changes what is known of a file. */
  setattr(argument: SETATTR3args, context: RpcContext): Awaitable<SETATTR3res>
  /** The handle of a name in a directory. */
  lookup(argument: LOOKUP3args, context: RpcContext): Awaitable<LOOKUP3res>
  /** What the caller may do with a file. */
  access(argument: ACCESS3args, context: RpcContext): Awaitable<ACCESS3res>
  /** Where a symbolic link leads. */
  readlink(argument: READLINK3args, context: RpcContext): Awaitable<READLINK3res>
  /** Bytes of a file. */
  read(argument: READ3args, context: RpcContext): Awaitable<READ3res>
  /** Puts bytes into a file. */
  write(argument: WRITE3args, context: RpcContext): Awaitable<WRITE3res>
  /** Makes a file. */
  create(argument: CREATE3args, context: RpcContext): Awaitable<CREATE3res>
  /** Makes a directory. */
  mkdir(argument: MKDIR3args, context: RpcContext): Awaitable<MKDIR3res>
  /** Makes a symbolic link. */
  symlink(argument: SYMLINK3args, context: RpcContext): Awaitable<SYMLINK3res>
  /** Makes a device, a socket or a pipe. */
  mknod(argument: MKNOD3args, context: RpcContext): Awaitable<MKNOD3res>
  /** Removes a file. */
  remove(argument: REMOVE3args, context: RpcContext): Awaitable<REMOVE3res>
  /** Removes a directory. */
  rmdir(argument: RMDIR3args, context: RpcContext): Awaitable<RMDIR3res>
  /** Moves a file. */
  rename(argument: RENAME3args, context: RpcContext): Awaitable<RENAME3res>
  /** Makes a hard link. */
  link(argument: LINK3args, context: RpcContext): Awaitable<LINK3res>
  /** The names in a directory. */
  readdir(argument: READDIR3args, context: RpcContext): Awaitable<READDIR3res>
  /** The names in a directory, with handles and attributes. */
  readdirplus(argument: READDIRPLUS3args, context: RpcContext): Awaitable<READDIRPLUS3res>
  /** How full a file system is. */
  fsstat(argument: FSSTAT3args, context: RpcContext): Awaitable<FSSTAT3res>
  /** What a file system can do, and the sizes that it likes. */
  fsinfo(argument: FSINFO3args, context: RpcContext): Awaitable<FSINFO3res>
  /** The bounds that POSIX asks for. */
  pathconf(argument: PATHCONF3args, context: RpcContext): Awaitable<PATHCONF3res>
  /** Brings what was written to stable storage. */
  commit(argument: COMMIT3args, context: RpcContext): Awaitable<COMMIT3res>
}
/** The dispatch table of version 3 of NFS_PROGRAM, to be registered with a server. */
export function nfsV3Service(service: NfsV3Service): RpcService {
  return rpcService('NFS_PROGRAM', 100003, 3, nfsV3Procedures, service)
}
