/** The programs that a client of the file server calls. */
export { type Begun, CacheV1Client } from './cache/cache-types.ts'
export { Mountstat3, MountV3Client } from './protocol/mount3-types.ts'
export * from './protocol/names.ts'
export {
  Createmode3,
  type Fattr3,
  type FSINFO3resok,
  type FSSTAT3resok,
  Ftype3,
  type NfsFh3,
  Nfsstat3,
  type Nfstime3,
  NfsV3Client,
  type PostOpAttr,
  type PostOpFh3,
  type Sattr3,
  StableHow,
  TimeHow,
} from './protocol/nfs3-types.ts'
