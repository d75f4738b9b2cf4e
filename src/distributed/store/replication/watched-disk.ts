/** Notices a disk that hangs: requests wait, and none is completed. Linux calls this a hung task. */
import type { TimeSource } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Disk, DiskFile, DiskLock, OpenMode } from '../../../stack/machine/disk.ts'

/** Least time without a completed request after which a disk hangs, in ms. */
const HUNG_MS = 3_000
/** A disk that has proved slow gets this many times its usual wait, up to the limit in ms. */
const SLOW_FACTOR = 3
const HUNG_MS_MAX = 30_000
/** Number of syncs for which a slow one is remembered. */
const SLOW_SYNC_WINDOW = 16
/** Interval of the checks, in ms. They are counted, so that a pause of the process is not blamed on the disk. */
const CHECK_MS = 250

type Request = 'read' | 'write' | 'sync'

interface SlowSync {
  readonly ms: number
  /** When it ended, and the number of syncs until then. */
  readonly at: Instant
  readonly syncs: number
}

export interface WatchedDiskOptions {
  readonly disk: Disk
  /** Only requests for this folder count. A quorum device's folder is on another disk. */
  readonly folder: string
  readonly time: TimeSource
  /** In place of {@link HUNG_MS}, if it is longer. */
  readonly hungMs: number
  readonly onHung: (waitedMs: number) => void
  readonly onRecovered: () => void
}

export class WatchedDisk implements Disk {
  isHung = false
  private readonly options: WatchedDiskOptions
  private readonly timer = new Timer(() => this.check())
  private reads = 0
  private writes = 0
  private hasProgressed = false
  private waitedMs = 0
  /** The last two slow syncs. One alone does not predict the next. */
  private slowSyncs: readonly SlowSync[] = []
  private syncs = 0
  /** Ends the wait of {@link unlessHung}. */
  private ending: PromiseWithResolvers<false> | null = null

  constructor(options: WatchedDiskOptions) {
    this.options = options
  }

  /** Waits for the last work on this disk. @returns false if the disk hangs; the work continues when it returns */
  async unlessHung(work: Promise<void>): Promise<boolean> {
    const hangs = (this.ending ??= Promise.withResolvers<false>()).promise
    if (this.isHung) this.arm()
    try {
      return await Promise.race([work.then(() => true), hangs])
    } finally {
      if (this.reads + this.writes === 0) this.options.time.timers.cancel(this.timer)
    }
  }

  private get limitMs(): number {
    const [older, newer] = this.slowSyncs
    const isSlow = newer !== undefined && this.syncs - older!.syncs <= SLOW_SYNC_WINDOW
    const slowMs = isSlow ? SLOW_FACTOR * Math.min(older!.ms, newer.ms) : 0
    return Math.max(HUNG_MS, this.options.hungMs, Math.min(HUNG_MS_MAX, slowMs))
  }

  private arm(): void {
    const { clock, timers } = this.options.time
    if (!this.timer.armed) timers.arm(this.timer, after(clock.now(), milliseconds(CHECK_MS)))
  }

  private check(): void {
    if (this.reads + this.writes === 0) return
    if (!this.hasProgressed) this.waitedMs += CHECK_MS
    this.hasProgressed = false
    if (this.waitedMs < this.limitMs) return this.arm()
    if (!this.isHung) {
      this.isHung = true
      this.options.onHung(this.waitedMs)
    }
    if (this.ending === null) return
    this.options.disk.giveUp?.()
    this.ending.resolve(false)
  }

  /** @internal */
  watch<T>(request: Request, work: Promise<T>): Promise<T> {
    if (request === 'read') this.reads++
    else this.writes++
    if (!this.isHung) this.arm()
    const since = this.options.time.clock.now()
    const end = (): void => this.completed(request, since)
    work.then(end, end)
    return work
  }

  private completed(request: Request, since: Instant): void {
    if (request === 'read') this.reads--
    else this.writes--
    if (request === 'sync') this.noteSync(since)
    // The host's cache may answer reads while the device takes no writes.
    if (request === 'read' && this.writes > 0) return
    this.waitedMs = 0
    this.hasProgressed = true
    if (!this.isHung) return
    this.isHung = false
    this.arm()
    this.options.onRecovered()
  }

  private noteSync(since: Instant): void {
    const at = this.options.time.clock.now()
    const slow = { ms: (at - since) / 1_000, at, syncs: ++this.syncs }
    // Syncs that have waited together count as one.
    if (slow.ms >= HUNG_MS / SLOW_FACTOR && since >= (this.slowSyncs.at(-1)?.at ?? 0))
      this.slowSyncs = [...this.slowSyncs.slice(-1), slow]
  }

  private isWatched(path: string): boolean {
    const { folder } = this.options
    return path === folder || path.startsWith(`${folder}/`)
  }

  private watchAt<T>(path: string, request: Request, work: Promise<T>): Promise<T> {
    return this.isWatched(path) ? this.watch(request, work) : work
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    const opening = this.options.disk.open(path, mode)
    if (!this.isWatched(path)) return opening
    return this.watch('read', opening).then(file => watchedFile(file, this))
  }

  rename(from: string, to: string): Promise<void> {
    return this.watchAt(from, 'write', this.options.disk.rename(from, to))
  }

  link(from: string, to: string): Promise<void> {
    return this.watchAt(from, 'write', this.options.disk.link(from, to))
  }

  remove(path: string): Promise<void> {
    return this.watchAt(path, 'write', this.options.disk.remove(path))
  }

  makeFolder(path: string): Promise<void> {
    return this.watchAt(path, 'write', this.options.disk.makeFolder(path))
  }

  list(folder: string): Promise<string[]> {
    return this.watchAt(folder, 'read', this.options.disk.list(folder))
  }

  syncFolder(path: string): Promise<void> {
    return this.watchAt(path, 'sync', this.options.disk.syncFolder(path))
  }

  lock(path: string): Promise<DiskLock> {
    return this.watchAt(path, 'read', this.options.disk.lock(path))
  }

  freeBytes(folder: string): number {
    return this.options.disk.freeBytes?.(folder) ?? 0
  }
}

const watchedFile = (file: DiskFile, disk: WatchedDisk): DiskFile => ({
  read: (into, position) => disk.watch('read', file.read(into, position)),
  write: (data, position) => disk.watch('write', file.write(data, position)),
  writeDurably: (data, position) => disk.watch('sync', file.writeDurably(data, position)),
  size: () => disk.watch('read', file.size()),
  resize: bytes => disk.watch('write', file.resize(bytes)),
  sync: () => disk.watch('sync', file.sync()),
  close: () => disk.watch('read', file.close()),
})
