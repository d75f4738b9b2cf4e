/**
 * The files of one export: opens the file of a handle, and files by their names. No file stays open between calls.
 * Each step begins at an open directory and follows no symbolic link.
 */
import { type BigIntStats, closeSync, constants, openSync, readlinkSync } from 'node:fs'
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import {
  fileCalls,
  hasCode,
  type Identity,
  type KernelHandle,
  nullIf,
  O_PATH,
  OWN_IDENTITY,
} from '../../../stack/host/file/calls.ts'
import { NfsFailure } from './failure.ts'
import { PATH_FLAGS, procPath, READ_FLAGS, statsOf } from './file/host-files.ts'
import { Mount } from './file/key.ts'
import type { OpenFile } from './file/open-file.ts'
import { fitsInHandle, type HandleParts } from './handle.ts'
import { Nfsstat3 } from './protocol/nfs3-types.ts'
import { CACHED_MAX, Search } from './search.ts'
import { ThreadChoice } from './thread-choice.ts'

/** Depth at which a chain of remembered names is treated as a cycle. */
const DEPTH_MAX = 4_096
/** Number of names that always fit in one kernel path, however long each is. */
const NAMES_PER_PATH = 15
const DELETED = ' (deleted)'

/** Where a file was seen last. */
interface CachedLocation {
  readonly directory: string
  readonly name: string
  readonly mount: Mount
  /** The file's handle. It survives a rename, since clients treat a different handle as a different file. */
  handle: Uint8Array | null
}

export class Tree {
  readonly root: OpenFile
  /** The root, open for open_by_handle_at(2); -1 if that is not used. */
  private mountFd = -1
  /** Remembered files by key, least recently seen first. */
  private readonly locations = new BoundedMap<string, CachedLocation>(CACHED_MAX)
  private readonly lookups = new ThreadChoice()
  private readonly search: Search

  /** @param isHidden - whether a full search skips a name in the root @throws as open(2) */
  constructor(directory: string, isHidden: (name: string) => boolean) {
    const fd = openSync(directory, O_PATH | constants.O_DIRECTORY)
    const mount = new Mount(fd, '', null)
    const stats = statsOf(fd)
    this.root = { fd, stats, mount, path: [], ...mount.identify(fd, stats)! }
    this.search = new Search(this, isHidden)
  }

  /** Opens files by the kernel's handles from now on, if that is possible here. */
  useKernelHandles(): void {
    this.mountFd = openForHandles(this.root)
  }

  get usesKernelHandles(): boolean {
    return this.mountFd >= 0
  }

  /** @returns the kernel's handle of a file, if that can be given to clients and opened later */
  kernelHandleOf({ kernel, mount }: OpenFile): KernelHandle | null {
    const isUsable = this.usesKernelHandles && mount === this.root.mount && kernel !== null
    return isUsable && fitsInHandle(kernel) ? kernel : null
  }

  /** @returns the handle that clients already have for a file; `make` is called if there is none */
  handleOf({ key }: OpenFile, make: () => Uint8Array): Uint8Array {
    const seen = this.locations.get(key)
    if (seen === undefined) return make()
    seen.handle ??= make()
    return seen.handle
  }

  /** @throws NfsFailure NFS3ERR_STALE */
  async open(parts: HandleParts): Promise<OpenFile> {
    const { key, kernel, hints, isFormer } = parts
    let file: OpenFile | null
    if (isFormer) file = await this.search.findLegacy(key, hints ?? [])
    else if (kernel !== null && this.usesKernelHandles) file = await this.openByKernel(key, kernel)
    else file = await this.openByName(key, hints)
    if (file !== null && file.stats.nlink > 0n) return file
    if (file !== null) closeSync(file.fd)
    throw new NfsFailure(Nfsstat3.NFS3ERR_STALE)
  }

  /** Opens a file by the name under which it was seen last, or searches for it. */
  async openByName(key: string, hints: readonly number[] | null): Promise<OpenFile | null> {
    return (await this.openCached(key)) ?? this.search.find(key, hints)
  }

  /** Opens a name of a directory. `..` of the root is the root. @throws as open(2) */
  async lookUp(directory: OpenFile, name: string, user: Identity = OWN_IDENTITY): Promise<OpenFile> {
    const own = name === '..' && directory.key === this.root.key ? '.' : name
    return this.adopt(
      directory,
      own,
      await this.lookups.make(fileCalls.open(user, directory.fd, own, PATH_FLAGS)),
    )
  }

  /** @param fd - consumed; the open file for `name` in `directory` */
  adopt(directory: OpenFile, name: string, fd: number): OpenFile {
    try {
      const stats = statsOf(fd)
      let { path, mount } = directory
      if (name !== '.') path = path && (name === '..' ? path.slice(0, -1) : [...path, name])
      let id = mount.identify(fd, stats)
      if (id === null) {
        mount =
          name === '..' ? (mount.outer ?? mount) : new Mount(fd, path?.join('/') ?? directory.key, mount)
        id = mount.identify(fd, stats)
      }
      if (id === null) throw new NfsFailure(Nfsstat3.NFS3ERR_STALE)
      if (name !== '.' && name !== '..') {
        const handle = this.locations.get(id.key)?.handle ?? null
        this.locations.setNewest(id.key, { directory: directory.key, name, mount, handle })
      }
      return { fd, stats, mount, path, ...id }
    } catch (error) {
      closeSync(fd)
      throw error
    }
  }

  close(): void {
    closeSync(this.root.fd)
    if (this.usesKernelHandles) closeSync(this.mountFd)
  }

  /** @returns null if the file has not been seen, or is not there any more */
  async openCached(key: string): Promise<OpenFile | null> {
    const names = this.namesOf(key)
    if (names === null) return null
    let fd = fileCalls.open(OWN_IDENTITY, this.root.fd, '', O_PATH).runSync()
    for (let at = 0; at < names.length; at += NAMES_PER_PATH) {
      const from = fd
      const open = fileCalls.open(
        OWN_IDENTITY,
        from,
        names.slice(at, at + NAMES_PER_PATH).join('/'),
        PATH_FLAGS,
      )
      const next = await this.lookups
        .make(open)
        .catch(nullIf('ENOENT', 'ENOTDIR', 'ELOOP', 'EACCES'))
        .finally(() => closeSync(from))
      if (next === null) return null
      fd = next
    }
    // The path may contain a symbolic link by now. That is harmless if it leads to the same file, inside the export.
    return acceptOrClose(fd, stats => {
      const mount = this.locations.get(key)?.mount ?? this.root.mount
      const id = mount.identify(fd, stats)
      return id?.key === key && this.pathOf(fd) !== 'outside'
        ? { fd, stats, mount, path: names, ...id }
        : null
    })
  }

  private async openByKernel(key: string, kernel: KernelHandle): Promise<OpenFile | null> {
    const fd = await this.lookups
      .make(fileCalls.openHandle(this.mountFd, kernel))
      .catch(nullIf('ESTALE', 'ENOENT'))
    if (fd === null) return null
    return acceptOrClose(fd, stats => {
      const path = this.pathOf(fd)
      // The kernel knows where each directory is. For a file it may know no name, or any one of its hard links.
      const isDirectory = stats.isDirectory()
      const isSure = isDirectory || stats.nlink === 1n
      if (path === 'outside' ? isSure : path === 'detached' && isDirectory) return null
      const isKnown = typeof path !== 'string' && (isDirectory || path.at(-1)?.endsWith(DELETED) === false)
      return { fd, stats, key, kernel, mount: this.root.mount, path: isSure && isKnown ? path : null }
    })
  }

  /** Asks the kernel for an open file's path. @returns its segments from the export's root */
  private pathOf(fd: number): string[] | 'outside' | 'detached' | 'too long' {
    const read = (of: number): string => readlinkSync(procPath(of), 'latin1').replace(/\/?$/, '/')
    try {
      const [root, path] = [read(this.root.fd), read(fd)]
      if (path.startsWith(root)) return path.slice(root.length).split('/').slice(0, -1)
      return path === '/' || path.endsWith(`${DELETED}/`) ? 'detached' : 'outside'
    } catch (error) {
      if (hasCode(error, 'ENAMETOOLONG')) return 'too long'
      throw error
    }
  }

  private namesOf(key: string): string[] | null {
    const names: string[] = []
    for (let at = key; at !== this.root.key;) {
      const seen = this.locations.get(at)
      if (seen === undefined || names.push(seen.name) > DEPTH_MAX) return null
      this.locations.setNewest(at, seen)
      at = seen.directory
    }
    return names.reverse()
  }
}

/** Closes the descriptor unless `accept` returns a file for it. */
function acceptOrClose(fd: number, accept: (stats: BigIntStats) => OpenFile | null): OpenFile | null {
  let file: OpenFile | null = null
  try {
    file = accept(statsOf(fd))
    return file
  } finally {
    if (file === null) closeSync(fd)
  }
}

/** Tests opening by handle on the root itself, since it needs a privilege and file system support. */
function openForHandles({ fd, kernel }: OpenFile): number {
  if (kernel === null || !fitsInHandle(kernel)) return -1
  let mountFd = -1
  try {
    mountFd = fileCalls.open(OWN_IDENTITY, fd, '', READ_FLAGS).runSync()
    closeSync(fileCalls.openHandle(mountFd, kernel).runSync())
    return mountFd
  } catch {
    if (mountFd >= 0) closeSync(mountFd)
    return -1
  }
}
