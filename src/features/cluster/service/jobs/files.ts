/**
 * Job files on one node, stored by content hash. So an existing file is always the right one, and none is sent twice.
 */
import { createHash, type Hash as Digest } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { type FileHandle, mkdir, open, readdir, rename, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { StackError } from '../../../../stack/base/errors.ts'
import { CHUNK_BYTES, type FileChunk, type Hash, type LocalFile } from './jobs-types.ts'
import { FILE_BYTES_MAX, FILE_IDLE_MS } from './limits.ts'

const PART = '.part'
/** Maximum bytes copied from a local file in one call, and in one read. */
const LOCAL_COPY_BYTES = 64 * 1024 * 1024
const LOCAL_CHUNK_BYTES = 2 * 1024 * 1024

/** @throws StackError `ERR_MSG_TOO_LONG` */
export function checkSize(size: number): void {
  if (size > FILE_BYTES_MAX)
    throw new StackError('ERR_MSG_TOO_LONG', `a file of a job has at most ${FILE_BYTES_MAX} bytes`, {
      hint: 'let the program fetch larger ones itself',
    })
}

export class JobFiles {
  private readonly directory: string
  private readonly maxBytes: number
  /** The last pending write of each file: a write waits for the ones before it. */
  private readonly pendingWrites = new Map<string, Promise<unknown>>()
  /**
   * For each incoming file, the hash of its first `bytes` bytes, so that the file need not be read again at the end.
   */
  private readonly digests = new Map<string, { readonly digest: Digest; readonly bytes: number }>()
  private bytes = 0

  private constructor(directory: string, maxBytes: number) {
    this.directory = directory
    this.maxBytes = maxBytes
  }

  /** @param maxBytes - maximum total size of all files */
  static async open(directory: string, maxBytes: number): Promise<JobFiles> {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const files = new JobFiles(directory, maxBytes)
    await files.clean(new Set(), Number.NEGATIVE_INFINITY)
    return files
  }

  /** @returns the file's path; null if this node does not have it */
  async find(hash: Hash): Promise<string | null> {
    const path = join(this.directory, hash.toHex())
    return (await sizeOf(path)) === null ? null : path
  }

  /**
   * Stores the next chunk of a file. Several clients may send the same file; each chunk is stored once.
   * @returns the bytes stored so far; the file's size once it is complete and verified
   * @throws StackError `ERR_MSG_TOO_LONG`, `ERR_DISK_FULL`; `ERR_DAMAGED` if the content does not match the hash and
   * must be resent
   */
  put(chunk: FileChunk): Promise<number> {
    const name = chunk.hash.toHex()
    const done = (this.pendingWrites.get(name) ?? Promise.resolve()).then(() => this.writeChunk(name, chunk))
    const turn = done.catch(() => {})
    this.pendingWrites.set(name, turn)
    void turn.then(() => {
      if (this.pendingWrites.get(name) === turn) this.pendingWrites.delete(name)
    })
    return done
  }

  private async writeChunk(name: string, { size, offset, bytes }: FileChunk): Promise<number> {
    const path = join(this.directory, name)
    const known = this.digests.get(name)
    if (known === undefined && (await sizeOf(path)) !== null) {
      // Touch the file: the caller will need it soon.
      const now = new Date()
      await utimes(path, now, now).catch(() => {})
      return size
    }
    checkSize(size)
    const part = path + PART
    const have = known?.bytes ?? (await sizeOf(part)) ?? 0
    // The whole file must fit: a partial file would only waste space.
    if (this.bytes + size - have > this.maxBytes)
      throw new StackError(
        'ERR_DISK_FULL',
        `the files of jobs have ${this.maxBytes} bytes here, which is the limit`,
        {
          hint: 'files that no job needs are deleted after ten minutes; services.jobs.filesBytes sets the limit',
        },
      )
    if (offset !== have || (bytes.length === 0 && size > 0)) return have
    if (have + bytes.length > size)
      throw new StackError('ERR_BAD_ARGUMENT', 'more bytes arrived than the file has')
    // Data received before this process started is on disk, but this process has not hashed it.
    const digest = known?.digest ?? (await digestOf(have === 0 ? null : part))
    // Drop the cached digest first: on a full disk, the write may be partial.
    this.digests.delete(name)
    try {
      if (have === 0) await mkdir(this.directory, { recursive: true, mode: 0o700 }).catch(throwFileError)
      await withFile(part, 'a', async file => {
        for (let done = 0; done < bytes.length;) done += (await file.write(bytes, done)).bytesWritten
      })
    } catch (error) {
      // The part would keep the disk full, and the node unhealthy.
      await rm(part, { force: true }).catch(() => {})
      this.bytes -= have
      throw error
    }
    digest.update(bytes)
    this.bytes += bytes.length
    const now = have + bytes.length
    if (now < size) {
      this.digests.set(name, { digest, bytes: now })
      return now
    }
    if (digest.digest('hex') !== name || (await sizeOf(part)) !== size) {
      await rm(part, { force: true })
      this.bytes -= size
      throw new StackError('ERR_DAMAGED', 'the file does not match its hash', {
        hint: 'it changed while it was sent: send it again',
      })
    }
    // The name vouches for the content, also after a crash.
    await withFile(part, 'r+', file => file.datasync())
    await rename(part, path)
    return size
  }

  /**
   * Copies the next part of a file that is on this machine.
   * @returns the bytes stored so far; unchanged if the file cannot be read
   * @throws StackError as {@link put}
   */
  async copyLocal({ hash, size, path }: LocalFile): Promise<number> {
    let have = await this.put({ hash, size, offset: 0, bytes: new Uint8Array(0) })
    if ((await sizeOf(path)) !== size) return have
    const buffer = Buffer.allocUnsafe(Math.min(size, LOCAL_CHUNK_BYTES))
    for (const end = Math.min(size, have + LOCAL_COPY_BYTES); have < end;) {
      const bytes = await readChunk(path, have, buffer).catch(() => null)
      if (bytes === null || bytes.length === 0) return have
      have = await this.put({ hash, size, offset: have, bytes: bytes.subarray(0, size - have) })
    }
    return have
  }

  /** @throws StackError `ERR_NOT_FOUND` */
  async read(hash: Hash, offset: number): Promise<Uint8Array> {
    const path = await this.find(hash)
    if (path === null) throw new StackError('ERR_NOT_FOUND', 'this node does not have the file')
    return readChunk(path, offset)
  }

  /** Removes files that no job needs and that have not been requested lately. @param needed - hashes, as hex */
  async clean(needed: ReadonlySet<string>, nowMs: number): Promise<void> {
    let bytes = 0
    for (const name of await readdir(this.directory)) {
      const path = join(this.directory, name)
      const found = await stat(path).catch(() => null)
      if (found === null) continue
      if (!needed.has(name) && nowMs - found.mtimeMs > FILE_IDLE_MS) {
        await rm(path, { force: true })
        this.digests.delete(name.slice(0, -PART.length))
      } else bytes += found.size
    }
    this.bytes = bytes
  }
}

async function withFile<T>(
  path: string,
  flags: string,
  action: (file: FileHandle) => Promise<T>,
): Promise<T> {
  await using file = await open(path, flags, 0o600).catch(throwFileError)
  return await action(file).catch(throwFileError)
}

function throwFileError(error: NodeJS.ErrnoException): never {
  if (error.code === 'ENOSPC' || error.code === 'EDQUOT')
    throw new StackError('ERR_DISK_FULL', 'the disk of the node is full', {
      cause: error,
      hint: 'make room in its directory for jobs, or submit the job through another node',
    })
  throw error
}

async function sizeOf(path: string): Promise<number | null> {
  return (await stat(path).catch(() => null))?.size ?? null
}

/** @param buffer - buffer to read into */
export const readChunk = (
  path: string,
  offset: number,
  buffer: Uint8Array = Buffer.allocUnsafe(CHUNK_BYTES),
): Promise<Uint8Array> =>
  withFile(path, 'r', async file => {
    const { bytesRead } = await file.read(buffer, 0, buffer.length, offset)
    return buffer.subarray(0, bytesRead)
  })

/**
 * @param path - null for an empty digest
 * @param onProgress - called with the number of bytes read so far
 * @returns the SHA-256 of a file, open for further updates
 */
export async function digestOf(path: string | null, onProgress?: (bytes: number) => void): Promise<Digest> {
  const digest = createHash('sha256')
  if (path === null) return digest
  let read = 0
  for await (const bytes of createReadStream(path, { highWaterMark: CHUNK_BYTES })) {
    digest.update(bytes as Uint8Array)
    read += (bytes as Uint8Array).length
    onProgress?.(read)
  }
  return digest
}
