/** The files of an NFS server, by their paths. */

import type { RpcCaller } from '../../../distributed/rpc/stub-types.ts'
import type { XdrOpaque } from '../../../distributed/rpc/xdr/index.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { resolveName } from '../../../stack/socket/connect-name.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { fromWireName, toWireName } from '../service/protocol/names.ts'
import { type Fattr3, Ftype3, Nfsstat3 } from '../service/protocol/nfs3-types.ts'
import { type ExportInfo, Exports } from './exports.ts'
import { FilesError, isStatus, withChange } from './failure.ts'
import { type FileStat, fileVersion, isUnwritten, toFileStat } from './file-stat.ts'
import { type FilesPlace, readPlace } from './nfs-url.ts'
import { readViews } from './reading.ts'
import { removeDirectory } from './removing.ts'
import { type FileSource, replaceFile } from './replacing.ts'
import { type FilesOptions, ServerLink } from './server-link.ts'
import type { Volume } from './volume.ts'
import { type FileLocation, type FileSlot, findSlot, walk } from './walk.ts'
import { writeInPlace } from './writing.ts'

/** Most bytes that {@link Files.read} returns in one buffer. */
const READ_BYTES_MAX = 2 ** 31
/** Maximum attempts to read a file that keeps being replaced during the read. */
const READS_MAX = 8

/** An entry of a directory listing: a file's name and attributes. */
export interface FileEntry extends FileStat {
  readonly name: string
}

/** How full the file system of an export is, in bytes. */
export interface Space {
  readonly total: number
  readonly free: number
  /** Free space available to the caller. */
  readonly available: number
}

/** The part of a file to read, as byte offsets. */
export interface ReadRange {
  readonly start?: number
  /** End offset, exclusive. */
  readonly end?: number
}

/**
 * The files of one server. Paths begin with the export: `/data/notes.txt`; without a leading slash they are relative to
 * the path given to {@link connect}. A refusal by the server is thrown as `FilesError`. Calls wait for an unreachable
 * server for up to `patienceMs`. A call that throws has changed nothing, unless the error's `mayHaveRun` is true.
 *
 * A server that restarts loses its cache of replies, so the client cannot tell whether an unanswered call ran:
 * - `rename` and `remove` are sent again if the name still leads to the same file. Otherwise the outcome is unknown.
 * - `mkdir` and `symlink` are sent again. If the name exists by then, the outcome is unknown.
 * - `write` and copies find out, and go on, unless another program has meanwhile removed or replaced the new file.
 * - `writeAt`, `truncate` and `setMode` are sent again. If the server refuses them, the outcome is unknown.
 *
 * An unknown outcome is an error with the code `ERR_CONN_RESET` and `mayHaveRun`. To claim a file among several
 * workers, rename it to a name that only your worker uses: that name then shows whether you have won.
 *
 * The client uses the port in the URL, or asks rpcbind. Without either, it tries 2049 for both NFS and MOUNT. A file
 * has up to 32 MiB of uncommitted data, and 4 concurrent calls.
 * @example
 * ```js
 * import { mkdtempSync, rmSync } from 'node:fs'
 * import { copyFiles, Files } from 'putnext/files'
 * import { checkNodeConfig, Node } from 'putnext/node'
 *
 * const directory = mkdtempSync('/tmp/files-')
 * const services = { nfs: { exports: { data: { directory, squash: 'none' } } } }
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', services }))
 * const files = await Files.connect(node, 'nfs://127.0.0.1/data')
 * await files.mkdir('notes')
 * await files.write('notes/a.txt', 'written whole, or not at all')
 * await copyFiles({ files, path: 'notes' }, `${directory}/copy`, { recursive: true })
 * for (const { name, size } of await files.list('copy')) console.log(name, size)
 * for await (const view of files.chunks('copy/a.txt', { end: 7 })) {
 *   console.log(Buffer.from(view.toBytes()).toString())
 *   view.free()
 * }
 * files.close()
 * await node.close()
 * rmSync(directory, { recursive: true })
 * ```
 * Output:
 * ```text
 * a.txt 28
 * written
 * ```
 */
export class Files {
  private readonly link: ServerLink
  private readonly exported: Exports
  private readonly base: string

  private constructor(link: ServerLink, base: string) {
    this.link = link
    this.exported = new Exports(link)
    this.base = base
  }

  /**
   * Connects to an NFS server.
   * @param host - a node, `kernelHost()`, or the result of `attach(path)`
   * @param place - `nfs://HOST[:PORT]/EXPORT/PATH`
   * @throws StackError immediately if the server is unreachable
   */
  static async connect(
    host: SocketHost,
    place: string | FilesPlace,
    options: FilesOptions = {},
  ): Promise<Files> {
    const { host: name, port, path } = typeof place === 'string' ? readPlace(place) : place
    const addresses = await resolveName(host, name)
    return new Files(await ServerLink.open(host, addresses, port, { serverName: name, ...options }), path)
  }

  /** The runtime of the host that the client uses. */
  get runtime(): Runtime {
    return this.link.host.runtime
  }

  /** Address, and port if one was given. */
  get server(): string {
    return this.link.name
  }

  /** Lists the directories that the server exports. */
  exports(): Promise<readonly ExportInfo[]> {
    return this.exported.list()
  }

  /** Returns the attributes of a file or directory. It follows symbolic links. */
  async stat(path: string): Promise<FileStat> {
    return toFileStat((await this.find(path)).attributes)
  }

  /** Like {@link stat}, but does not follow a final symbolic link. */
  async linkStat(path: string): Promise<FileStat> {
    return toFileStat((await this.find(path, false)).attributes)
  }

  /** The entries of a directory, by name; at most a million. */
  async list(path: string): Promise<FileEntry[]> {
    const { volume, handle } = await this.find(path)
    const listed = await volume.list(handle, this.absolutePath(path))
    return listed
      .map(({ name, attributes }) => ({ name: fromWireName(name), ...toFileStat(attributes) }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** A whole file, up to 2 GiB; {@link chunks} has no bound. */
  async read(path: string, range: ReadRange = {}): Promise<Uint8Array> {
    for (let times = 1; ; times++)
      try {
        return await this.readOnce(path, range)
      } catch (error) {
        // The file was replaced or truncated: read the new content.
        if (times >= READS_MAX || !isStatus(error, 'NFS3ERR_STALE', 'NFS3ERR_NOT_SYNC')) throw error
      }
  }

  private async readOnce(path: string, range: ReadRange): Promise<Uint8Array> {
    const parts: Uint8Array[] = []
    let bytes = 0
    for await (const view of this.chunks(path, range)) {
      bytes += view.length
      parts.push(view.toBytes())
      view.free()
      if (bytes > READ_BYTES_MAX)
        throw new StackError('ERR_NO_BUFFERS', `${path} is too large for one piece`, {
          hint: 'take it with chunks()',
        })
    }
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts, bytes)
  }

  /**
   * Yields a file's bytes in order, as zero-copy views of the received data. Free each view after use: they hold the
   * stack's limited memory.
   */
  async *chunks(path: string, { start = 0, end }: ReadRange = {}): AsyncGenerator<XdrOpaque> {
    const { volume, handle, attributes } = await this.find(path)
    if (attributes.type === Ftype3.NF3DIR) throw new FilesError(Nfsstat3.NFS3ERR_ISDIR, path)
    yield* readViews(volume, handle, path, attributes.size, start, end)
  }

  /**
   * Writes a whole file atomically. The data goes to a temporary `.putnext-…` file next to it, which is renamed once it
   * is on stable storage. `source` is bytes or an async iterable. Do not change the bytes until the promise settles.
   * @param source - lent until the promise is settled
   * @param mode - permissions of a new file. An existing file keeps its own, and its owner where that is permitted.
   */
  async write(path: string, source: string | FileSource, mode = 0o644): Promise<void> {
    await this.replace(path, typeof source === 'string' ? Buffer.from(source) : source, mode, false)
  }

  private async replace(
    path: string,
    source: FileSource,
    mode: number,
    isReported: boolean,
  ): Promise<Fattr3 | null> {
    const slot = await this.findSlot(path, true)
    if (path.endsWith('/')) throw new FilesError(Nfsstat3.NFS3ERR_ISDIR, path)
    return replaceFile(slot, source, mode, this.runtime, { returnsAttributes: isReported })
  }

  /** Overwrites or extends part of an existing file. @returns once the bytes are on stable storage */
  async writeAt(path: string, offset: number, bytes: Uint8Array): Promise<void> {
    const { volume, handle } = await this.find(path)
    await writeInPlace(volume, handle, path, offset, bytes)
  }

  /** Sets the size of a file, in bytes. */
  async truncate(path: string, size: number): Promise<void> {
    const { volume, handle } = await this.find(path)
    await volume.setSize(handle, size, path)
  }

  /** Sets the permission bits, as `chmod` does. */
  async setMode(path: string, mode: number): Promise<void> {
    const { volume, handle } = await this.find(path)
    await volume.setMode(handle, mode, path)
  }

  /** Creates a directory. Its parent must exist, and it must not. */
  async mkdir(path: string, mode = 0o755): Promise<void> {
    const { volume, dir, name, attributes } = await this.findSlot(path, false)
    if (attributes !== null) throw new FilesError(Nfsstat3.NFS3ERR_EXIST, path)
    await volume.mkdir(dir, name, mode, path)
  }

  /**
   * Creates a symbolic link at `path`.
   * @param target - the path that the link points to
   */
  async symlink(target: string, path: string): Promise<void> {
    const { volume, dir, name } = await this.findSlot(path, false)
    await volume.symlink(dir, name, toWireName(target), path)
  }

  /** Returns the path that a symbolic link points to. */
  async readlink(path: string): Promise<string> {
    const { volume, handle } = await this.find(path, false)
    return fromWireName(await volume.readlink(handle, path))
  }

  /** An existing file with the new name is replaced. */
  async rename(from: string, to: string): Promise<void> {
    const [source, target] = [await this.findSlot(from, false), await this.findSlot(to, false)]
    if (source.volume !== target.volume) throw new FilesError(Nfsstat3.NFS3ERR_XDEV, `${from} to ${to}`)
    await source.volume.rename(source.dir, source.name, target.dir, target.name, from, source.handle)
  }

  /** Removes a file, a symbolic link, or a directory that is empty. */
  async remove(path: string): Promise<void> {
    const { volume, dir, name, attributes, handle } = await this.findSlot(path, false)
    if (attributes === null) throw new FilesError(Nfsstat3.NFS3ERR_NOENT, path)
    if (attributes.type === Ftype3.NF3DIR) await volume.rmdir(dir, name, path, handle)
    else await volume.remove(dir, name, path, handle)
  }

  /**
   * Removes a directory recursively. Symbolic links are removed, not followed.
   * @returns the number of files and directories that this call is known to have removed
   */
  async removeTree(path: string): Promise<number> {
    const { volume, dir, name, handle } = await this.find(path, false)
    if (dir === null)
      throw new StackError('ERR_BAD_ARGUMENT', `${path} is an export, which stays as it is`, {
        hint: 'name a directory in it',
      })
    return removeDirectory(volume, dir, name, handle, path)
  }

  /** Returns the size and the free space of the file system that holds `path`. */
  async space(path: string): Promise<Space> {
    const { volume } = await this.exported.find(this.absolutePath(path))
    const { tbytes, fbytes, abytes } = await volume.space(path)
    return { total: tbytes, free: fbytes, available: abytes }
  }

  /** Closes the connections to the server. */
  close(): void {
    this.link.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  // ---- for code that copies directories, or caches files

  /** Returns the NFS connection, for calling other RPC programs on the same server. @internal */
  async caller(): Promise<RpcCaller> {
    return (await this.link.caller()).caller
  }

  /**
   * As {@link write}. @returns the file's new version; null if another client has already changed it
   * @internal
   */
  async writeVersion(path: string, bytes: Uint8Array): Promise<string | null> {
    const written = await this.replace(path, bytes, 0o644, true)
    try {
      const { attributes } = await this.find(path)
      return written !== null && isUnwritten(written, attributes) ? fileVersion(attributes) : null
    } catch (error) {
      if (error instanceof FilesError) return null
      throw withChange(error, true)
    }
  }

  /**
   * Looks up a path on the server. `follows` selects whether a final symbolic link is followed.
   * @throws FilesError
   * @internal
   */
  find(path: string, follows = true): Promise<FileLocation> {
    return this.withVolume(path, async (volume, names) => {
      const location = await walk(volume, names, path, follows || path.endsWith('/'))
      if (path.endsWith('/') && location.attributes.type !== Ftype3.NF3DIR)
        throw new FilesError(Nfsstat3.NFS3ERR_NOTDIR, path)
      return location
    })
  }

  /** Finds the directory and name of a file, which need not exist yet. @internal */
  findSlot(path: string, follows: boolean): Promise<FileSlot> {
    return this.withVolume(path, (volume, names) => findSlot(volume, names, path, follows))
  }

  /** Runs `action` in a path's export, and retries if the export was recreated and so has a new handle. */
  private async withVolume<R>(
    path: string,
    action: (volume: Volume, names: string[]) => Promise<R>,
  ): Promise<R> {
    for (let isRetry = false; ; isRetry = true) {
      const { volume, names } = await this.exported.find(this.absolutePath(path))
      try {
        return await action(volume, names)
      } catch (error) {
        if (isRetry || !isStatus(error, 'NFS3ERR_STALE', 'NFS3ERR_BADHANDLE')) throw error
        this.exported.forget(volume)
      }
    }
  }

  private absolutePath(path: string): string {
    return path.startsWith('/') ? path : `${this.base}/${path}`
  }
}
