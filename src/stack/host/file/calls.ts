/**
 * File system calls that Node lacks: relative to open directories, by kernel file handle, and as another user, so that
 * the kernel checks that user's permissions and quota.
 *
 * Names and other byte data are strings with one character per byte. `O_PATH` descriptors are accepted, except by
 * `read`, `write`, `truncate`, `seekData`, `lock` and `openHandle`. Errors have a `code` such as `ENOENT`, like those
 * of `node:fs`.
 */

import { ERRNO } from '../host-error.ts'
import { type ShimFiles, tryShim } from '../shim.ts'
import { callInNode } from './calls-in-node.ts'

/**
 * User id, group id and supplementary groups. A call fails with `EACCES` if the process may not assume this identity.
 */
export type Identity = Uint32Array
/** The identity of the process. */
export const OWN_IDENTITY: Identity = new Uint32Array(0)

/** Opens a file without access to its content. The value is the same on all architectures that Node supports. */
export const O_PATH = 0o10_000_000
/** Asks for a handle that only identifies a file, and cannot open it (Linux 6.5). */
export const AT_HANDLE_FID = 0x200

export type FileTime = readonly [seconds: number, nanoseconds: number]
export const TIME_NOW: FileTime = [0, 2 ** 30 - 1]
export const TIME_UNCHANGED: FileTime = [0, 2 ** 30 - 2]

/** See name_to_handle_at(2). */
export interface KernelHandle {
  readonly type: number
  readonly bytes: string
}

/** In the order of `F_RDLCK`, `F_WRLCK` and `F_UNLCK`. */
const LOCK_TYPES = ['shared', 'exclusive', 'none'] as const
export type LockType = (typeof LOCK_TYPES)[number]

/** In the order of `enum operation` in native-shims/files.c. */
const OPERATIONS = [
  ...['open', 'openHandle', 'handle', 'access', 'mkdir', 'mknod', 'symlink', 'link', 'rename', 'unlink'],
  ...['readlink', 'chown', 'chmod', 'setTimes', 'truncate', 'write', 'getAttribute', 'setAttribute'],
  ...['seekData', 'lock', 'testLock', 'read'],
] as const
type Operation = (typeof OPERATIONS)[number]

const ERROR_CODES = new Map(Object.entries(ERRNO).map(([code, number]) => [number, code]))
// These errno values have two names each, so pick one.
ERROR_CODES.set(ERRNO.EAGAIN, 'EAGAIN').set(ERRNO.ENOTSUP, 'ENOTSUP')

let cachedShim: ShimFiles | null | undefined

function shimOrNull(): ShimFiles | null {
  if (cachedShim === undefined) cachedShim = tryShim()
  return cachedShim
}

/** A call that has not been made yet. */
export class FileCall<T extends number | string = number> {
  private readonly operation: Operation
  private readonly values: Parameters<ShimFiles['fileCall']>

  constructor(
    operation: Operation,
    user: Identity,
    numbers: readonly (number | bigint)[],
    name = '',
    data = '',
    chunks: readonly Uint8Array[] = [],
  ) {
    const words = new BigInt64Array(numbers.length)
    for (let i = 0; i < numbers.length; i++) words[i] = BigInt(numbers[i]!)
    this.operation = operation
    this.values = [OPERATIONS.indexOf(operation), user, words, name, data, chunks]
  }

  /** Runs the call synchronously on this thread. */
  runSync(): T {
    const shim = shimOrNull()
    if (shim !== null) return this.checkResult(shim.fileCall(...this.values))
    const [, ...rest] = this.values
    return callInNode(this.operation, ...rest) as T
  }

  /** Runs the call on the thread pool. */
  async runAsync(): Promise<T> {
    const shim = shimOrNull()
    if (shim === null) return this.runSync()
    const result = await new Promise<number | string>(resolve => {
      const queued = shim.fileCallLater(...this.values, resolve)
      if (queued < 0) resolve(queued)
    })
    return this.checkResult(result)
  }

  private checkResult(result: number | string): T {
    if (typeof result === 'string' || result >= 0) return result as T
    const code = ERROR_CODES.get(-result) ?? 'EIO'
    throw Object.assign(new Error(`${code}: ${this.operation} ${this.values[3]}`.trim()), { code })
  }
}

export const fileCalls = {
  /** @param name - if empty, reopens the file of `fd` */
  open: (user: Identity, fd: number, name: string, flags: number, mode = 0): FileCall =>
    new FileCall('open', user, [fd, flags, mode], name),
  /** Opens with `O_PATH`; needs `CAP_DAC_READ_SEARCH`. @param mount - any open file of the same mount */
  openHandle: (mount: number, { type, bytes }: KernelHandle): FileCall =>
    new FileCall('openHandle', OWN_IDENTITY, [mount, type], '', bytes),
  /** @param mode - `R_OK`, `W_OK`, `X_OK` */
  access: (user: Identity, fd: number, mode: number): FileCall => new FileCall('access', user, [fd, mode]),
  mkdir: (user: Identity, directory: number, name: string, mode: number): FileCall =>
    new FileCall('mkdir', user, [directory, mode], name),
  /** @param mode - includes the file type bits */
  mknod: (user: Identity, directory: number, name: string, mode: number, major = 0, minor = 0): FileCall =>
    new FileCall('mknod', user, [directory, mode, major, minor], name),
  symlink: (user: Identity, directory: number, name: string, target: string): FileCall =>
    new FileCall('symlink', user, [directory], name, target),
  link: (user: Identity, fd: number, directory: number, name: string): FileCall =>
    new FileCall('link', user, [fd, directory], name),
  rename: (user: Identity, from: number, name: string, to: number, newName: string): FileCall =>
    new FileCall('rename', user, [from, to], name, newName),
  unlink: (user: Identity, directory: number, name: string, isDirectory: boolean): FileCall =>
    new FileCall('unlink', user, [directory, Number(isDirectory)], name),
  readlink: (fd: number): FileCall<string> => new FileCall('readlink', OWN_IDENTITY, [fd]),
  /** -1 leaves an id as it is. */
  chown: (user: Identity, fd: number, uid: number, gid: number): FileCall =>
    new FileCall('chown', user, [fd, uid, gid]),
  chmod: (user: Identity, fd: number, mode: number): FileCall => new FileCall('chmod', user, [fd, mode]),
  setTimes: (user: Identity, fd: number, accessed: FileTime, modified: FileTime): FileCall =>
    new FileCall('setTimes', user, [fd, ...accessed, ...modified]),
  truncate: (user: Identity, fd: number, size: number): FileCall =>
    new FileCall('truncate', user, [fd, size]),
  /** Reads the first 4,096 bytes. Some files of `/proc` check the user in each read. It needs the native addon. */
  read: (user: Identity, fd: number): FileCall<string> => new FileCall('read', user, [fd]),
  /** Writes up to 1,024 of the chunks, without a copy. */
  write: (user: Identity, fd: number, chunks: readonly Uint8Array[], offset: number): FileCall =>
    new FileCall('write', user, [fd, offset], '', '', chunks),
  /** Reads an extended attribute of up to 4,096 bytes. */
  getAttribute: (fd: number, name: string): FileCall<string> =>
    new FileCall('getAttribute', OWN_IDENTITY, [fd], name),
  /** @param value - empty removes the attribute */
  setAttribute: (fd: number, name: string, value: string, user: Identity = OWN_IDENTITY): FileCall =>
    new FileCall('setAttribute', user, [fd], name, value),
  /** Returns the offset of the next byte that is not in a hole. Fails with `ENXIO` if there is none. */
  seekData: (fd: number, offset: number): FileCall => new FileCall('seekData', OWN_IDENTITY, [fd, offset]),
  /**
   * Sets an open file description lock (`F_OFD_SETLK`). Fails with `EAGAIN` on a conflict. Length 0 means unbounded.
   */
  lock: (fd: number, type: LockType, offset: bigint, length: bigint): FileCall =>
    new FileCall('lock', OWN_IDENTITY, [fd, LOCK_TYPES.indexOf(type), offset, length]),
}

/** @returns a lock that conflicts with the given one, or null */
export function conflictingLock(
  fd: number,
  type: LockType,
  offset: bigint,
  length: bigint,
): { exclusive: boolean; offset: bigint; length: bigint } | null {
  const data = new FileCall<string>('testLock', OWN_IDENTITY, [
    fd,
    LOCK_TYPES.indexOf(type),
    offset,
    length,
  ]).runSync()
  const found = new BigInt64Array(Uint8Array.from(data, byte => byte.charCodeAt(0)).buffer)
  const foundType = LOCK_TYPES[Number(found[0])]
  return foundType === 'none'
    ? null
    : { exclusive: foundType === 'exclusive', offset: found[1]!, length: found[2]! }
}

/** @returns the handle of an open file and the id of its mount; null if the file system has no handles */
export function kernelHandleOf(fd: number, flags = 0): (KernelHandle & { readonly mountId: number }) | null {
  try {
    const data = new FileCall<string>('handle', OWN_IDENTITY, [fd, flags]).runSync()
    const head = Buffer.from(data.slice(0, 8), 'latin1')
    return { mountId: head.readInt32LE(0), type: head.readInt32LE(4), bytes: data.slice(8) }
  } catch (error) {
    // An older kernel does not know the flag, and a container may forbid the call.
    if (hasCode(error, 'ENOTSUP', 'EOVERFLOW', 'EINVAL', 'ENOSYS', 'EPERM')) return null
    throw error
  }
}

export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.includes((error as NodeJS.ErrnoException | null)?.code ?? '')
}

/** @returns a handler for `catch` that turns errors with these codes into null */
export function nullIf(...codes: readonly string[]): (error: unknown) => null {
  return error => {
    if (hasCode(error, ...codes)) return null
    throw error
  }
}
