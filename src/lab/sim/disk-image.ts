/**
 * A virtual disk's contents: the durable state, and the newer state that reads show. Data becomes durable per sector,
 * names per folder.
 */
import { posix } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import type { Random } from '../../stack/base/prng.ts'
import { FileHistory } from './file-history.ts'
import { SparseBytes } from './sparse-bytes.ts'

/** Sector size in bytes: the unit in which a disk loses or keeps data, and in which a write is torn. */
const SECTOR_BYTES = 512
const ROOTS: readonly string[] = ['/', '.']

/** The data that a sync has to make durable. @sealed */
export interface SyncRequest {
  readonly serial: number
  readonly size: number
  /** End of the range that was asked for. */
  readonly end: number
  /** Runs of adjacent sectors, by position. A new journal segment is one run of 32,768 sectors. */
  readonly runs: ReadonlyMap<number, SparseBytes>
}

export class Inode {
  /** The content that reads show. */
  private bytes = new SparseBytes()
  size = 0
  /** The durable content; zeros beyond its end. */
  private readonly stable = new SparseBytes()
  private stableSize = 0
  /** Sectors that the disk may not have yet. */
  private readonly dirty = new Set<number>()
  private readonly history = new FileHistory()
  /** Counts changes and syncs. */
  private serial = 0
  private keptSerial = 0

  get hasUnsyncedData(): boolean {
    return this.dirty.size > 0
  }

  read(into: Uint8Array, position: number): number {
    const count = Math.max(0, Math.min(into.length, this.size - position))
    this.bytes.read(into.subarray(0, count), position)
    return count
  }

  write(data: Uint8Array, position: number): void {
    if (data.length === 0) return
    const end = position + data.length
    const sizeMin = end > this.size ? Math.max(position, this.size) + 1 : this.size
    this.record(position, end, sizeMin, Math.max(end, this.size))
    if (end > this.size) this.setSize(end)
    this.bytes.write(data, position)
    this.markDirty(position, end)
  }

  resize(size: number): void {
    if (size === this.size) return
    this.record(size, this.size, size, size)
    this.setSize(size)
  }

  /** Records a change that is about to replace the bytes from `position` to `end`. */
  private record(position: number, end: number, sizeMin: number, size: number): void {
    const change = { serial: ++this.serial, sizeBefore: this.size, sizeMin, size }
    const to = Math.min(end, this.size)
    // The first change is never undone: the durable content is the state before it.
    if (position >= to || this.history.isEmpty) this.history.add(change)
    else this.history.add({ ...change, replaced: { position, bytes: this.bytes.slice(position, to) } })
  }

  private setSize(size: number): void {
    makeRoom(this.bytes, size)
    this.bytes.clear(Math.min(size, this.size), Math.max(size, this.size))
    this.markDirty(Math.min(size, this.size), Math.max(size, this.size))
    this.size = size
  }

  private markDirty(start: number, end: number): void {
    for (let at = start - (start % SECTOR_BYTES); at < end; at += SECTOR_BYTES) this.dirty.add(at)
  }

  /** The data that a sync beginning now has to make durable, for a range or the whole file. */
  beginSync(start = 0, end = Number.POSITIVE_INFINITY): SyncRequest {
    const bounds: { from: number; to: number }[] = []
    for (const at of this.dirty) {
      if (at + SECTOR_BYTES <= start || at >= end) continue
      const last = bounds.at(-1)
      if (last?.to === at) last.to += SECTOR_BYTES
      else bounds.push({ from: at, to: at + SECTOR_BYTES })
    }
    return {
      serial: ++this.serial,
      size: this.size,
      end,
      runs: new Map(bounds.map(({ from, to }) => [from, this.bytes.slice(from, to)])),
    }
  }

  persist(request: SyncRequest): void {
    // A sync that a later one has overtaken must not bring older data back.
    const { serial, size, end, runs } = request.serial < this.keptSerial ? this.beginSync() : request
    this.keptSerial = serial
    makeRoom(this.stable, size)
    for (const [from, run] of runs) {
      this.stable.set(run, from)
      // A sector that was written again during the sync stays dirty.
      const isUnchanged = this.bytes.has(run, from)
      for (let at = 0; at < run.length; at += SECTOR_BYTES)
        if (isUnchanged || this.bytes.has(run.slice(at, at + SECTOR_BYTES), from + at))
          this.dirty.delete(from + at)
    }
    this.stableSize = this.history.settle(serial, size, end)
  }

  /** Simulates a failed sync: the host marks the pages clean, so reads return data that is not on the disk. */
  dropDirty(): void {
    this.dirty.clear()
  }

  /** Leaves the file as it was at some moment since its last sync, or only with the size that it had then. */
  losePower(random: Random): void {
    const isInOrder = random.below(2) === 0
    if (this.dirty.size === 0 && this.history.isEmpty) {
      // After a failed sync, reads have shown data that the disk never got.
      this.restart(this.size)
      return
    }
    const crashPoint = this.history.choose(random, this.size)
    const size = crashPoint?.size ?? this.stableSize
    makeRoom(this.stable, size)
    // Sectors that reach the disk out of order may be newer than the size.
    if (crashPoint && (isInOrder || random.below(2) === 0))
      for (const { replaced } of crashPoint.later)
        if (replaced) this.bytes.set(replaced.bytes, replaced.position)
    if (!isInOrder) {
      // A truncation has freed sectors. Those that the file got afterwards hold zeros, unless they are the same ones.
      if (crashPoint && random.below(2) === 0) this.stable.clear(crashPoint.cutAt)
      // A quarter of the time, only the size has reached the disk.
      if (random.below(4) > 0) this.tear(random, size)
    } else if (crashPoint) for (const at of this.dirty) this.stable.set(this.sector(at, size), at)
    this.restart(size)
  }

  /** Loses each write since the last sync, but keeps a truncation. */
  loseUnsynced(): void {
    this.restart(Math.min(this.stableSize, this.history.smallestSize))
  }

  /** Gives each dirty sector its own fate. */
  private tear(random: Random, size: number): void {
    for (const at of this.dirty) {
      const data = this.sector(at, size)
      const outcome = random.below(4)
      if (at >= size || outcome === 0) continue
      // A third of the surviving sectors are written whole. The rest are torn at a random byte, keeping either part.
      const tear = random.below(data.length + 1)
      const [from, to] = outcome === 1 ? [0, tear] : outcome === 2 ? [tear, data.length] : [0, data.length]
      this.stable.set(data.slice(from, to), at + from)
    }
  }

  private sector(at: number, size: number): SparseBytes {
    return this.bytes.slice(at, Math.min(size, at + SECTOR_BYTES))
  }

  /** Makes reads show the durable content, up to `size`. */
  private restart(size: number): void {
    this.stable.clear(size)
    this.stableSize = this.size = size
    this.bytes = this.stable.slice()
    this.dirty.clear()
    this.history.clear()
  }

  copy(): Inode {
    const copy = new Inode()
    copy.resize(this.size)
    copy.bytes.set(this.bytes.slice(0, this.size), 0)
    copy.persist(copy.beginSync())
    return copy
  }

  /** Flips one random bit, as on an aging disk. */
  rot(random: Random, start = 0, end = this.size): void {
    if (start === end) return
    const at = start + random.below(end - start)
    const bit = 1 << random.below(8)
    this.bytes.flip(at, bit)
    this.stable.flip(at, bit)
  }
}

function makeRoom(bytes: SparseBytes, size: number): void {
  if (bytes.length < size) bytes.length = Math.max(size, bytes.length * 2, SECTOR_BYTES)
}

type Entry = Inode | 'folder'
/** An atomic change of names, and the folder it belongs to. */
interface Change {
  readonly serial: number
  readonly folder: string
  readonly names: readonly (readonly [path: string, entry: Entry | null])[]
}

export class DiskImage {
  private names = new Map<string, Entry>()
  private stable = new Map<string, Entry>()
  /** Changes that no sync of their folder has made durable yet. */
  private pending: Change[] = []
  /** Number of changes of names so far. */
  changeCount = 0

  /** Total size of all files. */
  get bytes(): number {
    return this.inodes.reduce((sum, { size }) => sum + size, 0)
  }

  /** All inodes. A file with two names appears once. */
  private get inodes(): readonly Inode[] {
    return [...new Set(this.files.map(({ inode }) => inode))]
  }

  get files(): readonly { readonly path: string; readonly inode: Inode }[] {
    return [...this.names].flatMap(([path, inode]) => (inode === 'folder' ? [] : [{ path, inode }]))
  }

  /** The files that a power loss may change, rename, remove or bring back. */
  get atRisk(): ReadonlySet<Inode> {
    const names = this.pending.flatMap(change => change.names)
    const entries = names.map(([path, entry]) => entry ?? this.stable.get(path))
    const written = this.inodes.filter(inode => inode.hasUnsyncedData)
    return new Set([...written, ...entries.filter(entry => entry instanceof Inode)])
  }

  /** @throws StackError `ERR_NOT_FOUND` */
  find(path: string): Inode {
    const entry = this.names.get(posix.normalize(path))
    if (entry === undefined || entry === 'folder') throw missing(path)
    return entry
  }

  has(path: string): boolean {
    return this.names.has(posix.normalize(path))
  }

  make(path: string, inode = new Inode()): Inode {
    const name = posix.normalize(path)
    if (this.names.has(name)) throw new StackError('ERR_ALREADY', `${path} exists`)
    this.change([[name, inode]], name)
    return inode
  }

  rename(from: string, to: string): void {
    const name = posix.normalize(to)
    const inode = this.find(from)
    this.change(
      [
        [posix.normalize(from), null],
        [name, inode],
      ],
      name,
    )
  }

  link(from: string, to: string): void {
    const name = posix.normalize(to)
    const inode = this.find(from)
    if (this.names.has(name)) throw new StackError('ERR_ALREADY', `${to} exists`)
    this.change([[name, inode]], name)
  }

  remove(path: string): void {
    this.find(path)
    const name = posix.normalize(path)
    this.change([[name, null]], name)
  }

  makeFolder(path: string): void {
    const name = posix.normalize(path)
    if (this.isFolder(name)) return
    this.makeFolder(posix.dirname(name))
    this.names.set(name, 'folder')
    this.stable.set(name, 'folder')
  }

  list(folder: string): string[] {
    const name = posix.normalize(folder)
    if (!this.isFolder(name)) throw missing(folder)
    // The prefix only saves time.
    const prefix = name === '.' ? '' : name
    return [...this.names.keys()]
      .filter(path => path.startsWith(prefix) && posix.dirname(path) === name)
      .map(path => posix.basename(path))
      .sort()
  }

  /** @param changeCount - its value when the sync began */
  syncFolder(path: string, changeCount = this.changeCount): void {
    const name = posix.normalize(path)
    this.persist(({ serial, folder }) => folder === name && serial <= changeCount)
  }

  /** Makes the changes of one name durable, and those of its file's other names. */
  syncName(path: string): void {
    const name = posix.normalize(path)
    const named = this.names.get(name)
    this.persist(({ names }) => names.some(([other, entry]) => other === name || entry === named))
  }

  /** Makes the renames from other folders into this one durable. */
  syncMovesInto(path: string): void {
    const name = posix.normalize(path)
    this.persist(
      ({ folder, names }) => folder === name && names.some(([from]) => posix.dirname(from) !== name),
    )
  }

  syncAll(): void {
    this.persist(() => true)
    for (const inode of this.inodes) inode.persist(inode.beginSync())
  }

  /** Records a change, in the folder of the name that is added or removed. */
  private change(names: Change['names'], path: string): void {
    const folder = posix.dirname(path)
    if (!this.isFolder(folder)) throw missing(folder)
    this.pending.push({ serial: ++this.changeCount, folder, names })
    apply(names, this.names)
  }

  private isFolder(name: string): boolean {
    return ROOTS.includes(name) || this.names.get(name) === 'folder'
  }

  private persist(isDurable: (change: Change) => boolean): void {
    const durable = new Set(this.pending.filter(isDurable))
    if (durable.size === 0) return
    for (const { names } of durable) apply(names, this.stable)
    // A rename touches two folders. An earlier change that becomes durable later must not undo a newer one.
    const newer = new Set<string>()
    const left: Change[] = []
    for (const change of this.pending.toReversed())
      if (durable.has(change)) for (const [path] of change.names) newer.add(path)
      else left.push({ ...change, names: change.names.filter(([path]) => !newer.has(path)) })
    this.pending = left.reverse()
  }

  /** Copies the state that reads show now. A file with two names becomes two files. */
  copy(): DiskImage {
    const copy = new DiskImage()
    for (const [path, entry] of this.names) {
      const copied = entry === 'folder' ? entry : entry.copy()
      copy.names.set(path, copied)
      copy.stable.set(path, copied)
    }
    return copy
  }

  /** Replaces the contents with a copy of `backup`. */
  restore(backup: DiskImage): void {
    const { names, stable } = backup.copy()
    this.names = names
    this.stable = stable
    this.pending = []
  }

  /**
   * @param random - null to lose all unsynced data. A change of names is then kept only if its file loses data, so a
   * file that was renamed before its sync replaces the old one
   */
  losePower(random: Random | null): void {
    this.persist(({ names }) =>
      random
        ? random.below(2) === 0
        : names.some(([, entry]) => entry instanceof Inode && entry.hasUnsyncedData),
    )
    this.pending = []
    this.names = new Map()
    // A name is lost if its folder is. Sorting puts folders before their contents.
    for (const [path, entry] of [...this.stable].sort(([a], [b]) => (a < b ? -1 : 1)))
      if (this.isFolder(posix.dirname(path))) this.names.set(path, entry)
      else this.stable.delete(path)
    for (const inode of this.inodes)
      if (random) inode.losePower(random)
      else inode.loseUnsynced()
  }
}

function apply(names: Change['names'], to: Map<string, Entry>): void {
  for (const [path, entry] of names)
    if (entry === null) to.delete(path)
    else to.set(path, entry)
}

const missing = (path: string): StackError => new StackError('ERR_NOT_FOUND', `there is no ${path}`)
