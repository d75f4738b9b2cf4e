/**
 * The subset of `file-calls` that Node can do without the shim: no other identities, handles, special files or locks.
 */
import fs from 'node:fs'
import { utimesSeconds } from './times.ts'

type Call = (numbers: readonly number[], name: string, data: string, chunks: readonly Uint8Array[]) => unknown

const fdPath = (fd = -1): string => `/proc/self/fd/${fd}`
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')
const childPath = (fd: number | undefined, name: string): Buffer =>
  bytes(name === '' ? fdPath(fd) : `${fdPath(fd)}/${name}`)
/** Resolves a descriptor's real path, for calls that would mishandle the descriptor's symbolic link in /proc. */
const realPath = (fd?: number): Buffer => fs.readlinkSync(fdPath(fd), 'buffer')

/**
 * Converts a timestamp to seconds for Node, as text: it takes a negative number for "now". Nanosecond values of 10^9 or
 * more mean "now" or "unchanged".
 */
function formatSeconds(seconds: number, nanoseconds: number, beforeNs: bigint): string {
  if (nanoseconds < 1e9) return String(utimesSeconds(seconds, nanoseconds))
  const ns = nanoseconds % 2 === 1 ? BigInt(Date.now()) * 1_000_000n : beforeNs
  return String(utimesSeconds(Number(ns / 1_000_000_000n), Number(ns % 1_000_000_000n)))
}

const CALLS: Readonly<Record<string, Call>> = {
  open: ([fd, flags = 0, mode], name) => fs.openSync(childPath(fd, name), flags, mode),
  access: ([fd, mode]) => fs.accessSync(fdPath(fd), mode),
  mkdir: ([fd, mode], name) => fs.mkdirSync(childPath(fd, name), mode),
  symlink: ([fd], name, target) => fs.symlinkSync(bytes(target), childPath(fd, name)),
  link: ([fd, directory], name) => fs.linkSync(realPath(fd), childPath(directory, name)),
  rename: ([from, to], name, newName) => fs.renameSync(childPath(from, name), childPath(to, newName)),
  unlink: ([fd, isDirectory], name) => (isDirectory ? fs.rmdirSync : fs.unlinkSync)(childPath(fd, name)),
  readlink: ([fd]) => fs.readlinkSync(realPath(fd), 'latin1'),
  chown: ([fd, uid = -1, gid = -1]) => fs.chownSync(fdPath(fd), uid, gid),
  chmod: ([fd, mode = 0]) => fs.chmodSync(fdPath(fd), mode),
  setTimes: ([fd = -1, accessed = 0, accessedNs = 0, modified = 0, modifiedNs = 0]) => {
    const { atimeNs, mtimeNs } = fs.fstatSync(fd, { bigint: true })
    fs.utimesSync(
      fdPath(fd),
      formatSeconds(accessed, accessedNs, atimeNs),
      formatSeconds(modified, modifiedNs, mtimeNs),
    )
  },
  truncate: ([fd = -1, size]) => fs.ftruncateSync(fd, size),
  write: ([fd = -1, offset], _name, _data, chunks) => fs.writevSync(fd, chunks as Uint8Array[], offset),
}

/** @throws the same errors as `node:fs` */
export function callInNode(
  operation: string,
  user: Uint32Array,
  numbers: BigInt64Array,
  ...rest: [name: string, data: string, pieces: readonly Uint8Array[]]
): number | string {
  const call = CALLS[operation]
  if (call !== undefined && user.length === 0)
    return (call(Array.from(numbers, Number), ...rest) ?? 0) as number | string
  const code = call === undefined ? 'ENOTSUP' : 'EACCES'
  throw Object.assign(new Error(`${code}: ${operation} needs the native addon`), { code })
}
