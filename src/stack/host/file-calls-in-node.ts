/**
 * The subset of `file-calls` that Node can do without the shim: no other identities, handles, special files or locks.
 */
import fs from 'node:fs'

type Call = (numbers: readonly number[], name: string, data: string, pieces: readonly Uint8Array[]) => unknown

const itself = (fd = -1): string => `/proc/self/fd/${fd}`
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')
const below = (fd: number | undefined, name: string): Buffer =>
  bytes(name === '' ? itself(fd) : `${itself(fd)}/${name}`)
/** Resolves a descriptor's real path, for calls that would mishandle the descriptor's symbolic link in /proc. */
const pathOf = (fd?: number): Buffer => fs.readlinkSync(itself(fd), 'buffer')

/**
 * Converts a timestamp to seconds for Node. Nanosecond values of 10^9 or more mean "now" or "unchanged". Adds 0.4 µs
 * because Node truncates to microseconds.
 */
function secondsOf(seconds: number, nanoseconds: number, beforeMs: number): string {
  const special = nanoseconds % 2 === 1 ? Date.now() : beforeMs
  return ((nanoseconds < 1e9 ? seconds + Math.floor(nanoseconds / 1e3) / 1e6 : special / 1e3) + 4e-7).toFixed(
    7,
  )
}

const CALLS: Readonly<Record<string, Call>> = {
  open: ([fd, flags = 0, mode], name) => fs.openSync(below(fd, name), flags, mode),
  access: ([fd, mode]) => fs.accessSync(itself(fd), mode),
  mkdir: ([fd, mode], name) => fs.mkdirSync(below(fd, name), mode),
  symlink: ([fd], name, target) => fs.symlinkSync(bytes(target), below(fd, name)),
  link: ([fd, directory], name) => fs.linkSync(pathOf(fd), below(directory, name)),
  rename: ([from, to], name, newName) => fs.renameSync(below(from, name), below(to, newName)),
  unlink: ([fd, isDirectory], name) => (isDirectory ? fs.rmdirSync : fs.unlinkSync)(below(fd, name)),
  readlink: ([fd]) => fs.readlinkSync(pathOf(fd), 'latin1'),
  chown: ([fd, uid = -1, gid = -1]) => fs.chownSync(itself(fd), uid, gid),
  chmod: ([fd, mode = 0]) => fs.chmodSync(itself(fd), mode),
  setTimes: ([fd = -1, accessed = 0, accessedNs = 0, modified = 0, modifiedNs = 0]) => {
    const { atimeMs, mtimeMs } = fs.fstatSync(fd)
    fs.utimesSync(
      itself(fd),
      secondsOf(accessed, accessedNs, atimeMs),
      secondsOf(modified, modifiedNs, mtimeMs),
    )
  },
  truncate: ([fd = -1, size]) => fs.ftruncateSync(fd, size),
  write: ([fd = -1, offset], _name, _data, pieces) => fs.writevSync(fd, pieces as Uint8Array[], offset),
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
  throw Object.assign(new Error(`${code}: ${operation} needs the native shim`), { code })
}
