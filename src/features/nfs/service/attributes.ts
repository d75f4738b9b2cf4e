/** Converts a file's attributes from the file system's form to the protocol's. */
import type { BigIntStats } from 'node:fs'
import {
  type Fattr3,
  Ftype3,
  type Nfstime3,
  type PostOpAttr,
  type PreOpAttr,
  type WccAttr,
} from './protocol/nfs3-types.ts'

const SECOND_NS = 1_000_000_000n
const FORMAT = 0o170000
/** File types by mode bits. A Map rather than an object, because Biome rewrites octal keys incorrectly. */
const TYPES = new Map<number, Ftype3>([
  [0o100000, Ftype3.NF3REG],
  [0o040000, Ftype3.NF3DIR],
  [0o060000, Ftype3.NF3BLK],
  [0o020000, Ftype3.NF3CHR],
  [0o120000, Ftype3.NF3LNK],
  [0o140000, Ftype3.NF3SOCK],
  [0o010000, Ftype3.NF3FIFO],
])

/** Converts a time. Times before 1970 cannot be represented, and become 0. */
export function nfsTimeOf(ns: bigint): Nfstime3 {
  if (ns < 0n) return { seconds: 0, nseconds: 0 }
  return { seconds: Number(BigInt.asUintN(32, ns / SECOND_NS)), nseconds: Number(ns % SECOND_NS) }
}

export function typeOf(mode: bigint): Ftype3 {
  return TYPES.get(Number(mode) & FORMAT) ?? Ftype3.NF3REG
}

/** @param fsid - file system ID; the same on every server of an export */
export function attributesOf(stats: BigIntStats, fsid: bigint): Fattr3 {
  const { rdev } = stats
  return {
    type: typeOf(stats.mode),
    mode: Number(stats.mode) & 0o7777,
    nlink: Number(stats.nlink),
    uid: Number(stats.uid),
    gid: Number(stats.gid),
    size: Number(stats.size),
    used: Number(stats.blocks) * 512,
    // Split major and minor as Linux's makedev(3) combines them.
    rdev: {
      specdata1: Number(((rdev >> 8n) & 0xfffn) | ((rdev >> 32n) & 0xfffff000n)),
      specdata2: Number((rdev & 0xffn) | ((rdev >> 12n) & 0xffffff00n)),
    },
    fsid,
    fileid: stats.ino,
    atime: nfsTimeOf(stats.atimeNs),
    mtime: nfsTimeOf(stats.mtimeNs),
    ctime: nfsTimeOf(stats.ctimeNs),
  }
}

export const NO_ATTRIBUTES = { attributesFollow: false } as const

export function postOpAttr(stats: BigIntStats | null, fsid: bigint): PostOpAttr {
  return stats === null ? NO_ATTRIBUTES : { attributesFollow: true, attributes: attributesOf(stats, fsid) }
}

export function before(stats: BigIntStats | null): PreOpAttr {
  if (stats === null) return NO_ATTRIBUTES
  const attributes: WccAttr = {
    size: Number(stats.size),
    mtime: nfsTimeOf(stats.mtimeNs),
    ctime: nfsTimeOf(stats.ctimeNs),
  }
  return { attributesFollow: true, attributes }
}
