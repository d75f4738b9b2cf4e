/**
 * Cached access to a server's whole files, for programs that must keep working while it is unreachable. A Putnext
 * server guarantees with leases that a cached file is still valid. With other servers, each read compares attributes
 * (close-to-open consistency).
 */
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { Fattr3 } from '../service/protocol/nfs3-types.ts'
import { ChangeSender } from './change-sender.ts'
import { isStatus, isUnavailable, withChange } from './failure.ts'
import { type FileLease, FileLeases } from './file-leases.ts'
import { fileVersion } from './file-stat.ts'
import { Files } from './files.ts'
import { type QueuedChange, QueuedChanges, sha256 } from './queued-changes.ts'
import type { FilesOptions } from './server-link.ts'
import type { FileLocation } from './walk.ts'

const CACHE_BYTES = 64 * 1024 * 1024
const CACHED_FILES = 4_096
/** Most files whose version is remembered, including files that are no longer cached. */
const SEEN_FILES = 65_536
const TIMEOUT_MS = 5_000
/** Interval at which a leased file is revalidated anyway, in ms. Leases do not cover changes that bypass the server. */
const REVALIDATE_MS = 30_000

/**
 * A change made while disconnected could not be applied: another client changed the file too, or the server refused.
 */
export interface Conflict {
  readonly path: string
  /**
   * Path at which this client's version was saved; the other version stays at `path`. Null if the server refused; see
   * `error`. A refused change stays queued, and is sent again until the server accepts it.
   */
  readonly copy: string | null
  readonly bytes: Uint8Array
  readonly error: StackError | null
}

/** Options of {@link CachedFiles.connect}. */
export interface CachedFilesOptions extends FilesOptions {
  /**
   * Folder for changes not yet sent to the server. If the program exits first, the next one that uses this folder sends
   * them.
   */
  readonly directory: string
  /** Maximum size of the cache, in bytes. Default: 64 MiB. */
  readonly cacheBytes?: number
  /** Maximum size of unsent changes, in bytes. They are also held in memory. Default: 64 MiB. */
  readonly changesBytes?: number
  /** If it throws, the error becomes a warning of the process, and no change is lost. */
  readonly onConflict: (conflict: Conflict) => void
}

interface CacheEntry {
  readonly bytes: Uint8Array
  readonly version: string
  /** Leases that keep this entry valid; null if the server must be asked each time. */
  readonly leases: readonly FileLease[] | null
  /** When the entry was last validated with the server. */
  readonly checkedAt: Instant
}

/**
 * An NFS client that caches whole files, for programs that must keep working while the server is unreachable. Create
 * one with {@link CachedFiles.connect}.
 *
 * A Putnext server uses leases to guarantee that a cached file is still valid. With other servers, each read compares
 * the file's attributes (close-to-open consistency).
 *
 * A Putnext server recalls the leases before it changes a file, and waits up to 6 s for a client that does not respond.
 * If a local program changes the exported directory directly, clients see the change within 30 s. The cache keeps up to
 * 4,096 files. A server grants leases to 1,024 clients, each on 8,192 files.
 *
 * If the program exits, the next program with the same URL and `directory` sends the queued writes. To give one up,
 * stop the program and delete its `.change` file, whose second line names the path.
 *
 * A queued write that the server refuses is reported once to `onConflict`, and tried again at intervals of up to 8 s.
 * Writes to other files go on.
 */
export class CachedFiles {
  /** Uncached access, for all other operations. The cache treats changes made this way like another client's. */
  readonly files: Files
  private readonly leases: FileLeases
  private readonly options: CachedFilesOptions
  /** Cached files, least recently used first. */
  private readonly cached = new Map<string, CacheEntry>()
  /** The version of each file that this client last read or wrote. */
  private readonly versions = new BoundedMap<string, string>(SEEN_FILES)
  private readonly changes: QueuedChanges
  private bytes = 0
  private readonly sender: ChangeSender
  /** Number of writes that are being added to the queue. */
  private queuing = 0
  private isClosed = false

  private constructor(files: Files, leases: FileLeases, changes: QueuedChanges, options: CachedFilesOptions) {
    this.files = files
    this.leases = leases
    this.options = options
    this.changes = changes
    this.sender = new ChangeSender(changes, files.runtime, {
      send: (path, change) => this.reconcile(path, change),
      onRefused: (path, { bytes }, error) => void this.report({ path, copy: null, bytes, error }),
    })
    this.sender.wake()
  }

  /**
   * Connects like `Files.connect`. A server that does not answer within `patienceMs` (here 5,000 by default) counts as
   * unreachable.
   */
  static async connect(host: SocketHost, place: string, options: CachedFilesOptions): Promise<CachedFiles> {
    const files = await Files.connect(host, place, { patienceMs: TIMEOUT_MS, ...options })
    let changes: QueuedChanges | null = null
    try {
      changes = await QueuedChanges.open(options.directory, place, options.changesBytes ?? CACHE_BYTES)
      const leases = new FileLeases(await files.caller(), host.runtime)
      await leases.begin()
      return new CachedFiles(files, leases, changes, options)
    } catch (error) {
      files.close()
      await changes?.close()
      throw error
    }
  }

  /** Paths of the files with unsent changes. */
  get waiting(): readonly string[] {
    return this.changes.paths
  }

  /**
   * Reads a whole file, from the cache if that is known to be valid or the server is unreachable. Do not modify the
   * result.
   */
  async read(path: string): Promise<Uint8Array> {
    const queued = this.changes.get(path)
    if (queued !== undefined) return queued.bytes
    const cached = this.cached.get(path)
    if (cached !== undefined && this.isFresh(cached)) {
      this.cache(path, cached)
      return cached.bytes
    }
    try {
      return (await this.fetch(path, cached)).bytes
    } catch (error) {
      if (cached === undefined || !isUnavailable(error)) {
        if (!isUnavailable(error)) this.forget(path)
        throw error
      }
      return cached.bytes
    }
  }

  private isFresh({ leases, checkedAt }: CacheEntry): boolean {
    const isOld = this.files.runtime.clock.now() >= after(checkedAt, milliseconds(REVALIDATE_MS))
    return leases !== null && !isOld && this.leases.isValid(leases)
  }

  private async fetch(path: string, cached: CacheEntry | undefined): Promise<CacheEntry> {
    const checkedAt = this.files.runtime.clock.now()
    const seen = this.versions.get(path)
    const before = await this.files.find(path)
    const held = before.trail === null ? null : await this.leases.hold(before.trail)
    // Look it up again: it may have changed before the leases began.
    const location = held === null ? before : await this.files.find(path)
    const isSame = held !== null && isSameRoute(before, location)
    const version = fileVersion(location.attributes)
    const bytes = cached?.version === version ? cached.bytes : await this.files.read(path)
    const now: CacheEntry = { bytes, version, leases: isSame ? held : null, checkedAt }
    // Do not overwrite a newer version that this client wrote meanwhile.
    if (this.versions.get(path) === seen) this.cache(path, now)
    return now
  }

  /**
   * Writes a whole file, or stores it locally while the server is unreachable.
   * @param data - owned by the cache from now on: do not change it
   * @returns true if the data is on the server's stable storage; false if it is on this host's
   */
  async write(path: string, data: string | Uint8Array): Promise<boolean> {
    const bytes = typeof data === 'string' ? Buffer.from(data) : data
    const isDirect = this.queuing === 0 && !this.sender.mustQueue(path)
    let mayHaveRun = false
    if (isDirect)
      try {
        await this.put(path, bytes)
        return true
      } catch (error) {
        if (!isUnavailable(error) || this.isClosed) throw error
        mayHaveRun = (error as StackError).mayHaveRun
      }
    this.queuing++
    try {
      await this.changes.enqueue(path, bytes, this.versions.get(path) ?? null, isDirect)
    } catch (error) {
      throw withChange(error, mayHaveRun)
    } finally {
      this.queuing--
    }
    this.sender.wake()
    return false
  }

  /** @returns the server's new version; null if another client has already changed the file again */
  private async put(path: string, bytes: Uint8Array): Promise<string | null> {
    const checkedAt = this.files.runtime.clock.now()
    const before = this.versions.get(path)
    const version = await this.files.writeVersion(path, bytes)
    if (version !== null) this.cache(path, { bytes, version, leases: null, checkedAt })
    // Drop the cache entry, unless this client saw another version during the write: that one may be current.
    else if (this.versions.get(path) === before) this.forget(path)
    return version
  }

  /**
   * Resolves once all changes have been sent to the server, or `close` was called.
   * @throws FilesError if the server refuses a change, which stays {@link waiting}; all others have been sent then
   */
  synced(): Promise<void> {
    return this.sender.synced()
  }

  /**
   * Sends a locally stored change, unless another client has changed the file.
   * @returns the version to use as the base of any newer local change
   */
  private async reconcile(path: string, change: QueuedChange): Promise<string | null> {
    const { bytes, base, sent } = change
    const checkedAt = this.files.runtime.clock.now()
    const existing = await this.attributesAt(path)
    const version = existing && fileVersion(existing)
    let isUnchanged = version === base
    if (!isUnchanged && version !== null) {
      // An earlier attempt may have succeeded without an answer.
      const found = await this.files.read(path)
      if (Buffer.compare(found, bytes) === 0) {
        this.cache(path, { bytes, version, leases: null, checkedAt })
        return version
      }
      isUnchanged = sent.length > 0 && sent.includes(sha256(found))
    }
    if (isUnchanged) {
      // Send the newest version. Mark it as sent first: the server may store it even if no reply arrives.
      const latest = this.changes.get(path) ?? change
      latest.isSent = true
      return this.put(path, latest.bytes)
    }
    this.forget(path)
    const copy = `${path}.conflict-${(this.files.runtime.identity.int32() >>> 0).toString(16).padStart(8, '0')}`
    // The copy has neither the file's group nor its ACL, so only a private one is safe.
    await this.files.write(copy, bytes, 0o600)
    void this.report({ path, copy, bytes, error: null })
    // A change written meanwhile is based on the same version, so it conflicts, too.
    return base
  }

  private async attributesAt(path: string): Promise<Fattr3 | null> {
    try {
      return (await this.files.find(path)).attributes
    } catch (error) {
      if (isStatus(error, 'NFS3ERR_NOENT')) return null
      throw error
    }
  }

  private async report(conflict: Conflict): Promise<void> {
    try {
      await this.options.onConflict(conflict)
    } catch (error) {
      const location = conflict.copy === null ? 'still queued' : `in ${conflict.copy}`
      process.emitWarning(
        `onConflict failed for ${conflict.path}, whose change is ${location}: ${String(error)}`,
      )
    }
  }

  private cache(path: string, cached: CacheEntry): void {
    this.forget(path)
    this.versions.set(path, cached.version)
    this.cached.set(path, cached)
    this.bytes += cached.bytes.length
    const { cacheBytes = CACHE_BYTES } = this.options
    for (const oldest of this.cached.keys()) {
      if (this.bytes <= cacheBytes && this.cached.size <= CACHED_FILES) return
      this.drop(oldest)
    }
  }

  private forget(path: string): void {
    this.versions.delete(path)
    this.drop(path)
  }

  private drop(path: string): void {
    this.bytes -= this.cached.get(path)?.bytes.length ?? 0
    this.cached.delete(path)
  }

  /** Changes that are still {@link waiting} stay in the folder, for the next program. */
  async close(): Promise<void> {
    this.isClosed = true
    this.sender.close()
    await this.leases.close()
    this.files.close()
    await this.changes.close()
  }
}

function isSameRoute(a: FileLocation, b: FileLocation): boolean {
  if (b.trail === null || a.trail?.length !== b.trail.length) return false
  return b.trail.every(({ data }, at) => Buffer.compare(data, a.trail![at]!.data) === 0)
}
