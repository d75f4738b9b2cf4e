/**
 * An exclusive lock on a file, with or without the native shim. Every way takes the kernel's flock(2) on a file that
 * this process keeps open. So all of them exclude each other, in any namespace, and no lock outlives its holder.
 */
import { once } from 'node:events'
import { constants } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { delimiter } from 'node:path'
import { StackError } from '../../base/errors.ts'
import { type Advice, ERRNO, hostError, linuxHint, orThrow } from '../host-error.ts'
import { findProgram } from '../privilege.ts'
import { type Shim, shimHint } from '../shim.ts'

const { O_CREAT, O_NONBLOCK, O_RDWR } = constants
/** Makes open(2) take a flock(2) on these systems. Node has no name for it. */
const O_EXLOCK = 0x20
const HAS_EXLOCK: readonly string[] = ['darwin', 'freebsd', 'netbsd', 'openbsd']

const BUSY: Advice = {
  EAGAIN: { meaning: 'another process uses it', code: 'ERR_BUSY', hint: 'end that process first' },
}

/** Opens and locks a file. @returns null if it is locked already */
type TryLock = (path: string, mode: number) => Promise<FileHandle | null>

/**
 * Creates the file if it is missing.
 * @returns the open file; closing it releases the lock, as the end of the process does
 * @throws StackError `ERR_BUSY`; `ERR_SHIM_MISSING` if there is neither a shim nor another way that excludes
 */
export async function lockFile(path: string, mode: number, shim: Shim | null): Promise<FileHandle> {
  const tryLock = shim === null ? withVerification(portableMethod(path)) : lockViaShim(shim)
  const file = await tryLock(path, mode)
  if (file === null) throw hostError(`lock ${path}`, ERRNO.EAGAIN, BUSY)
  return file
}

function portableMethod(path: string): TryLock {
  if (HAS_EXLOCK.includes(process.platform)) return lockViaOpenFlag
  const program = findProgram(['flock'], ['/usr/bin', '/bin', process.env['PATH'] ?? ''].join(delimiter))
  if (program === null) throw noLockError(path, 'there is no program flock')
  return openThenLock(fd => runFlock(program, fd, path))
}

/** A second attempt must fail. Where a system only emulates flock(2), the lock may have ended with the program. */
const withVerification =
  (tryLock: TryLock): TryLock =>
  async (path, mode) => {
    const file = await tryLock(path, mode)
    if (file === null) return null
    try {
      const second = await tryLock(path, mode)
      if (second === null) return file
      await second.close()
      throw noLockError(path, 'a lock on this file system does not keep others out')
    } catch (error) {
      await file.close()
      throw error
    }
  }

const openThenLock =
  (lock: (fd: number, path: string) => boolean | Promise<boolean>): TryLock =>
  async (path, mode) => {
    const file = await open(path, O_RDWR | O_CREAT, mode)
    let isHeld = false
    try {
      isHeld = await lock(file.fd, path)
      return isHeld ? file : null
    } finally {
      if (!isHeld) await file.close()
    }
  }

const lockViaShim = (shim: Shim): TryLock =>
  openThenLock((fd, path) => {
    const result = shim.fileLock(fd)
    if (result === -ERRNO.EAGAIN) return false
    orThrow(result, `lock ${path}`)
    return true
  })

const lockViaOpenFlag: TryLock = (path, mode) =>
  open(path, O_RDWR | O_CREAT | O_EXLOCK | O_NONBLOCK, mode).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'EAGAIN') return null
    throw error
  })

/** The lock belongs to the open file, which flock(1) inherits as its descriptor 3. So it stays when the program ends. */
async function runFlock(program: string, fd: number, path: string): Promise<boolean> {
  const { spawn } = await import('node:child_process')
  let output = ''
  try {
    const child = spawn(program, ['-x', '-n', '3'], { stdio: ['ignore', 'ignore', 'pipe', fd] })
    child.stderr?.setEncoding('utf8').on('data', text => {
      output += text
    })
    const [status, signal] = await once(child, 'close')
    if (status === 0) return true
    // Both util-linux and BusyBox are silent about a file that is locked already.
    if (status === 1 && output === '') return false
    output ||= `it ended with ${signal ?? status}`
  } catch (error) {
    output = (error as Error).message
  }
  throw noLockError(path, `${program} failed: ${output.trim()}`)
}

function noLockError(path: string, reason: string): StackError {
  const hint =
    process.platform === 'linux'
      ? `install flock (util-linux or BusyBox) and use a local disk; or, for the native addon, ${shimHint()}`
      : linuxHint()
  return new StackError('ERR_SHIM_MISSING', `cannot lock ${path} without the native addon: ${reason}`, {
    hint,
  })
}
