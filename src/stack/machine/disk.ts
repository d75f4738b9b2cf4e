/**
 * The interface of a disk, and the disk of this host. A simulated machine has a virtual one.
 *
 * The guarantees of a disk, no stronger than real ones give:
 *
 * - Any part of unsynced data may survive a power failure, in any order; a written range may survive in parts.
 * - A new, renamed or removed name needs a sync of its folder.
 * - After a failed sync, reads may show data that the disk does not have, and a second sync proves nothing: the file is
 * lost for writing.
 * - Synced data may become corrupted. Code that stores data must check it.
 *
 * Errors are `StackError`s: `ERR_NOT_FOUND`, `ERR_ALREADY`, `ERR_ACCESS`, `ERR_DISK_FULL`, `ERR_BUSY` (locked),
 * `ERR_HOST` for a refusal by the device.
 */
import * as fs from 'node:fs'
import { dirname, resolve } from 'node:path'
import { promisify } from 'node:util'
import { StackError } from '../base/errors.ts'
import { lockFile } from '../host/file/lock.ts'
import { type Advice, hostError } from '../host/host-error.ts'
import { onProcessExit } from '../host/process/exit-hook.ts'
import { type Shim, tryShim } from '../host/shim.ts'

export interface DiskFile {
  /** @returns bytes read, fewer than asked for only at the end of the file */
  read(into: Uint8Array, position: number): Promise<number>
  /** Writes all of `data`, which must not change until this settles. After an error, any part may have been written. */
  write(data: Uint8Array, position: number): Promise<void>
  /**
   * Like {@link write}, but the range is durable when this resolves. Cheapest if the file does not have to grow.
   * @see {@link HostFile.writeDurably}
   */
  writeDurably(data: Uint8Array, position: number): Promise<void>
  size(): Promise<number>
  /**
   * Truncates the file or extends it with zeros. Reserves no disk space, so a later write may still fail. To append,
   * write at {@link size}.
   */
  resize(bytes: number): Promise<void>
  /** Makes all earlier writes durable. */
  sync(): Promise<void>
  close(): Promise<void>
}

/** Held until it is released, or its process ends. */
export interface DiskLock {
  release(): Promise<void>
}

/**
 * `read` opens an existing file for reading, `write` for reading and writing. `make` creates a file that must not
 * exist.
 */
export type OpenMode = 'read' | 'write' | 'make'

export interface Disk {
  open(path: string, mode: OpenMode): Promise<DiskFile>
  /** Renames atomically, replacing `to` if it exists. A crash leaves either the old or the new file. */
  rename(from: string, to: string): Promise<void>
  /**
   * Gives a file a second name. If several callers want the same name, even on different machines, exactly one gets it.
   * @throws StackError `ERR_ALREADY` if `to` exists
   */
  link(from: string, to: string): Promise<void>
  remove(path: string): Promise<void>
  /** Durably creates a folder and its parents. Succeeds if it already exists. */
  makeFolder(path: string): Promise<void>
  /** Names in a folder, sorted. */
  list(folder: string): Promise<string[]>
  /** Makes all earlier creations, renames and removals in the folder durable. */
  syncFolder(path: string): Promise<void>
  /** @throws StackError `ERR_BUSY` if the lock is already held */
  lock(path: string): Promise<DiskLock>
  /** Free space for a folder, in bytes; 0 if unknown. */
  freeBytes?(folder: string): number
  /** Lets the process end although the pending requests may never return. @internal */
  giveUp?(): void
}

const { O_CREAT, O_DSYNC, O_EXCL, O_RDONLY, O_RDWR } = fs.constants
const FLAGS: Readonly<Record<OpenMode, number>> = {
  read: O_RDONLY,
  write: O_RDWR,
  make: O_RDWR | O_CREAT | O_EXCL,
}
/** Only the owner reads what a node stores. */
const FILE_MODE = 0o600
const FOLDER_MODE = 0o700
/**
 * Synced writes run synchronously while they take less than this many ms, saving a thread pool call (about 50 us).
 * Slower ones use the pool, so that they do not block the event loop.
 */
const INLINE_MS_MAX = 0.4

/** Only Linux opens a file anew through one of its descriptors. */
const CAN_REOPEN = process.platform === 'linux' && fs.existsSync('/proc/self/fd')

const read = promisify(fs.read)
const write = promisify(fs.write)
const fdatasync = promisify(fs.fdatasync)
const close = promisify(fs.close)
const ftruncate = promisify(fs.ftruncate)
const fstat = promisify(fs.fstat)

const ADVICE: Advice = {
  ENOSPC: { meaning: 'the disk is full', hint: 'make room there, or name a folder on another disk' },
  ENOTDIR: {
    meaning: 'part of the path is a file, not a folder',
    hint: 'move it away, or name another folder',
  },
  EROFS: { meaning: 'the file system is read-only', hint: 'mount it for writing, or name another folder' },
  EACCES: {
    meaning: 'the user of this process lacks permission',
    hint: 'give that user the folder, or name another one',
  },
}

/** Requests of all disks that have not returned. */
let pending = 0
let hasAbandoned = false

export class HostDisk implements Disk {
  private readonly shim: Shim | null

  /** @param shim - null for a machine without devices; a lock then uses this host's shim, if it has one */
  constructor(shim: Shim | null) {
    this.shim = shim
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    return diskRequest(`open ${path}`, async () => {
      const fd = await promisify(fs.open)(path, FLAGS[mode], FILE_MODE)
      return new HostFile(path, fd, mode !== 'read')
    })
  }

  rename(from: string, to: string): Promise<void> {
    return diskRequest(`rename ${from} to ${to}`, () => fs.promises.rename(from, to))
  }

  link(from: string, to: string): Promise<void> {
    return diskRequest(`link ${from} to ${to}`, () => fs.promises.link(from, to))
  }

  remove(path: string): Promise<void> {
    return diskRequest(`remove ${path}`, () => fs.promises.unlink(path))
  }

  makeFolder(path: string): Promise<void> {
    return diskRequest(`make the folder ${path}`, async () => {
      const absolute = resolve(path)
      const first = await fs.promises.mkdir(absolute, { recursive: true, mode: FOLDER_MODE })
      if (first === undefined) return
      const top = dirname(first)
      for (let folder = dirname(absolute); folder.length >= top.length; folder = dirname(folder)) {
        await this.syncFolder(folder)
        if (folder === top) break
      }
    })
  }

  list(folder: string): Promise<string[]> {
    return diskRequest(`list ${folder}`, async () => (await fs.promises.readdir(folder)).sort())
  }

  syncFolder(path: string): Promise<void> {
    return diskRequest(`sync the folder ${path}`, async () => {
      const folder = await fs.promises.open(path, O_RDONLY)
      try {
        await folder.sync()
      } finally {
        await folder.close()
      }
    })
  }

  freeBytes(folder: string): number {
    try {
      const { bavail, bsize } = fs.statfsSync(folder)
      return bavail * bsize
    } catch {
      return 0
    }
  }

  /** Node joins its thread pool at exit, and so would wait for a request that hangs. Only a signal ends it then. */
  giveUp(): void {
    if (!hasAbandoned) onProcessExit(() => pending > 0 && process.kill(process.pid, 'SIGKILL'))
    hasAbandoned = true
  }

  lock(path: string): Promise<DiskLock> {
    return diskRequest(`lock ${path}`, async () => {
      const file = await lockFile(path, FILE_MODE, this.shim ?? tryShim())
      return { release: () => file.close() }
    })
  }
}

class HostFile implements DiskFile {
  private readonly path: string
  private readonly fd: number
  /** A second descriptor of the file with O_DSYNC, opened on the first durable write. */
  private syncedFd = -1
  /** Durations of the last two synced writes. One slow write alone does not predict the next. */
  private lastMs = 0
  private previousMs = 0
  private readonly isWritable: boolean
  /**
   * Number of operations in progress. `close` waits for them, since the descriptor's number could be reused for another
   * file.
   */
  private pendingOps = 0
  private isClosed = false
  private onIdle: (() => void) | null = null

  constructor(path: string, fd: number, isWritable: boolean) {
    this.path = path
    this.fd = fd
    this.isWritable = isWritable
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.use(`read ${this.path}`, async () => {
      for (let done = 0; ;) {
        const { bytesRead } = await read(this.fd, into, done, into.length - done, position + done)
        done += bytesRead
        if (bytesRead === 0 || done === into.length) return done
      }
    })
  }

  write(data: Uint8Array, position: number): Promise<void> {
    return this.use(`write ${this.path}`, () => writeAll(this.fd, data, position))
  }

  writeDurably(data: Uint8Array, position: number): Promise<void> {
    return this.use(`write ${this.path}`, async () => {
      if (!CAN_REOPEN) return writeAll(this.fd, data, position).then(() => fdatasync(this.fd))
      // Reopen through the descriptor, because the path may now name another file.
      if (this.syncedFd === -1 && this.isWritable)
        this.syncedFd = fs.openSync(`/proc/self/fd/${this.fd}`, O_RDWR | O_DSYNC)
      const start = performance.now()
      if (Math.min(this.lastMs, this.previousMs) < INLINE_MS_MAX) {
        for (let done = 0; done < data.length;)
          done += fs.writeSync(this.syncedFd, data, done, data.length - done, position + done)
      } else await writeAll(this.syncedFd, data, position)
      this.previousMs = this.lastMs
      this.lastMs = performance.now() - start
    })
  }

  size(): Promise<number> {
    return this.use(`look at ${this.path}`, async () => (await fstat(this.fd)).size)
  }

  resize(bytes: number): Promise<void> {
    return this.use(`resize ${this.path}`, () => ftruncate(this.fd, bytes))
  }

  sync(): Promise<void> {
    return this.use(`sync ${this.path}`, () => fdatasync(this.fd))
  }

  private async use<T>(action: string, act: () => Promise<T>): Promise<T> {
    if (this.isClosed) throw new StackError('ERR_STREAM_CLOSED', `cannot ${action}: it is closed`)
    this.pendingOps++
    try {
      return await diskRequest(action, act)
    } finally {
      if (--this.pendingOps === 0) this.onIdle?.()
    }
  }

  /** Waits for pending operations, then closes the file. */
  async close(): Promise<void> {
    if (this.isClosed) return
    this.isClosed = true
    if (this.pendingOps > 0)
      await new Promise<void>(resolve => {
        this.onIdle = resolve
      })
    if (this.syncedFd !== -1) await close(this.syncedFd)
    await close(this.fd)
  }
}

async function writeAll(fd: number, data: Uint8Array, position: number): Promise<void> {
  for (let done = 0; done < data.length;)
    done += (await write(fd, data, done, data.length - done, position + done)).bytesWritten
}

/** Runs `act`, and adds the description `action` to any error. */
async function diskRequest<T>(action: string, act: () => Promise<T>): Promise<T> {
  pending++
  try {
    return await act()
  } catch (cause) {
    const { errno } = cause as NodeJS.ErrnoException
    throw errno === undefined ? cause : hostError(action, -errno, ADVICE)
  } finally {
    pending--
  }
}
