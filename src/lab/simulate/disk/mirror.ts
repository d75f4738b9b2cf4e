/**
 * Mirrors a host's real folder on a {@link DiskImage}, which has the rules for what a power loss keeps. The mirror holds
 * only the names and contents that calls have touched. A difference that no call explains counts as synced.
 */
import fs from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { attempt } from '../../../node/base/attempt.ts'
import type { Random } from '../../../stack/base/prng.ts'
import { DiskImage, Inode, type SyncRequest } from '../../sim/disk-image.ts'

/** Saved, since programs may replace them. */
const { lstatSync, readdirSync, readFileSync, readlinkSync } = fs

const MIB = 2 ** 20
/** Amount of changes after which all is synced, as a kernel does when its cache fills, in bytes. */
const WRITE_BACK_BYTES = 32 * MIB
/** Amount that one change of a name counts for, in bytes. */
const NAME_BYTES = 1_024
const CONTENT_BYTES_MAX = 128 * MIB

export type NameKind = 'file' | 'folder' | 'link' | 'other'

/**
 * How closely a path is compared with its mirror. `size` trusts a content whose size is right. `all` reads all
 * contents at and below the path, and `mirrored` only those that the mirror has.
 */
export type CompareDepth = 'name' | 'size' | 'mirrored' | 'all'

/** A file, folder or symbolic link. The content of a link is its target. */
export class MirrorEntry extends Inode {
  readonly kind: NameKind
  /** The disk image's folder for a folder's names. Being independent of the path, it lets a folder be renamed. */
  readonly place: string
  mode = 0
  /** The real file's inode number, when it was last compared. */
  ino = 0
  /** False while only the real file has the content. A power loss then leaves it alone. */
  isMirrored = false
  /** Serial of the newest complete sync of the whole file. */
  private syncedSerial = 0

  constructor(kind: NameKind, imageFolder: string) {
    super()
    this.kind = kind
    this.place = imageFolder
  }

  content(from = 0, to = this.size): Buffer {
    const bytes = Buffer.alloc(to - from)
    this.read(bytes, from)
    return bytes
  }

  /** A sync has nothing left to do once a later one of the whole file is complete. */
  override persist(request: SyncRequest): void {
    if (request.serial < this.syncedSerial) return
    if (request.end === Number.POSITIVE_INFINITY) this.syncedSerial = request.serial
    super.persist(request)
  }

  sync(from?: number, to?: number): void {
    this.persist(this.beginSync(from, to))
  }
}

interface NameStat {
  readonly kind: NameKind
  readonly size: number
  readonly mode: number
  readonly ino: number
  readonly nlink: number
}

export function statOf(path: string): NameStat | undefined {
  // The program's own call reports a path that is too long, or leads through a file.
  const stats = attempt(() => lstatSync(path, { throwIfNoEntry: false }))
  if (stats === undefined) return undefined
  const rare = stats.isSymbolicLink() ? 'link' : 'other'
  const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'folder' : rare
  return { kind, size: stats.size, mode: stats.mode & 0o7777, ino: stats.ino, nlink: stats.nlink }
}

/** Returns true for two names of one existing file. */
export function isSameFile(a: string, b: string): boolean {
  const [one, other] = [a, b].map(path => statOf(path) && lstatSync(path, { bigint: true }))
  return one !== undefined && one.ino === other?.ino && one.dev === other.dev
}

/** All paths are real ones: absolute, at or below `root`, and without symbolic links among their folders. */
export class FolderMirror {
  readonly host: string
  readonly root: string
  /** Number of files that the host has opened for writing, or changed in another way. */
  changedFiles = 0
  private readonly image = new DiskImage()
  private readonly top = new MirrorEntry('folder', '/0')
  private folders = 0
  private changedBytes = 0

  constructor(host: string, root: string) {
    this.host = host
    this.root = root
    this.image.makeFolder(this.top.place)
  }

  /**
   * Brings the mirror of `path` and of the folders above it up to date.
   * @param isUnsynced - true if the differences are the effect of the host's latest call
   */
  compare(path: string, depth: CompareDepth, isUnsynced: boolean): MirrorEntry | undefined {
    if (path !== this.root) this.compare(dirname(path), 'name', isUnsynced)
    return this.compareBelow(path, depth, isUnsynced)
  }

  private compareBelow(path: string, depth: CompareDepth, isUnsynced: boolean): MirrorEntry | undefined {
    const entry = path === this.root ? this.top : this.compareEntry(path, depth, isUnsynced)
    if (entry?.kind !== 'folder' || depth === 'name' || depth === 'size') return entry
    const names = new Set([...this.image.list(entry.place), ...(statOf(path) ? readdirSync(path) : [])])
    for (const name of [...names].sort()) this.compareBelow(join(path, name), depth, isUnsynced)
    return entry
  }

  private compareEntry(path: string, depth: CompareDepth, isUnsynced: boolean): MirrorEntry | undefined {
    const key = this.keyOf(path)
    if (key === undefined) return undefined
    const real = statOf(path)
    let entry = this.find(path)
    const isNew = entry?.kind !== real?.kind
    if (isNew) {
      this.charge(NAME_BYTES)
      if (entry) this.remove(key)
      entry = real && (this.findLinked(real, path) ?? new MirrorEntry(real.kind, `/${++this.folders}`))
      if (entry) this.image.make(key, entry)
      if (entry?.kind === 'folder') this.image.makeFolder(entry.place)
      if (!isUnsynced) this.syncName(path)
    }
    if (!entry || !real) return undefined
    entry.mode = real.mode
    entry.ino = real.ino
    if (entry.kind === 'folder') return entry
    const isTrusted = depth === 'name' || (depth === 'size' && entry.isMirrored && entry.size === real.size)
    if (entry.kind === 'other' || (depth === 'mirrored' && !entry.isMirrored)) this.syncName(path)
    else if (!isTrusted || (isNew && isUnsynced)) this.compareContent(path, entry, real.size, isUnsynced)
    return entry
  }

  /** Finds a file under another name, if the link is older than the mirror. Both names share writes and syncs. */
  private findLinked({ kind, ino, nlink }: NameStat, path: string): MirrorEntry | undefined {
    if (kind !== 'file' || nlink < 2) return undefined
    if (!this.image.files.some(({ inode }) => (inode as MirrorEntry).ino === ino)) return undefined
    return [...this.list()].find(([other, entry]) => entry.ino === ino && isSameFile(other, path))?.[1]
  }

  private remove(key: string): void {
    const { kind, place } = this.image.find(key) as MirrorEntry
    this.image.remove(key)
    if (kind !== 'folder') return
    // The program can no longer sync this folder, so a file that was moved here could come back for ever.
    this.image.syncMovesInto(place)
    for (const name of this.image.list(place)) this.remove(`${place}/${name}`)
  }

  private compareContent(path: string, entry: MirrorEntry, size: number, isUnsynced: boolean): void {
    this.checkSize(size)
    if (!entry.isMirrored) this.changedFiles++
    const content = entry.kind === 'link' ? readlinkSync(path, 'buffer') : readFileSync(path)
    if (entry.isMirrored && content.equals(entry.content())) return
    this.rewrite(entry, content)
    if (!isUnsynced || entry.kind === 'link') entry.sync()
    if (!isUnsynced) this.syncName(path)
  }

  private rewrite(entry: MirrorEntry, content: Buffer): void {
    this.charge(content.length)
    entry.resize(0)
    entry.write(content, 0)
    entry.isMirrored = true
  }

  /** Records a copy over `path`. It truncates and writes, even if the file had the same content. */
  copyOver(path: string): void {
    const entry = this.find(path)
    if (entry?.kind === 'file') this.rewrite(entry, readFileSync(path))
  }

  /** Records a call that gave the entry at `from` the name `to`. */
  name(call: 'rename' | 'link', from: string, to: string): void {
    const [source, target] = [this.keyOf(from), this.keyOf(to)]
    // Renaming a file to another of its names does nothing.
    if (!source || !target || !this.find(from) || this.find(from) === this.find(to)) return
    this.charge(NAME_BYTES)
    const replaced = this.find(to)
    if (replaced?.kind === 'folder') this.image.syncMovesInto(replaced.place)
    this.image[call](source, target)
  }

  /** Begins an `fsync`, which covers no later change. @returns the function that ends it, with or without success */
  beginSync(entry: MirrorEntry): (isDone: boolean) => void {
    const { changeCount } = this.image
    const request = entry.kind === 'folder' ? undefined : entry.beginSync()
    return isDone => {
      if (!isDone) return
      if (request) entry.persist(request)
      else this.image.syncFolder(entry.place, changeCount)
    }
  }

  /** Protects `path` from a power loss, until the host changes it again. */
  exempt(path: string): void {
    const entry = this.find(path)
    if (entry) entry.isMirrored = false
    this.syncName(path)
  }

  /** Accounts for a change that is about to be made. */
  charge(bytes: number): void {
    this.changedBytes += bytes
    if (this.changedBytes <= WRITE_BACK_BYTES) return
    this.changedBytes = bytes
    this.checkSize(Math.max(bytes, this.image.bytes))
    this.image.syncAll()
  }

  private checkSize(bytes: number): void {
    if (bytes > CONTENT_BYTES_MAX)
      throw new Error(`it changes files of more than ${CONTENT_BYTES_MAX / MIB} MiB. Test with less data`)
  }

  get filesAtRisk(): number {
    return [...this.image.atRisk].filter(entry => (entry as MirrorEntry).kind !== 'folder').length
  }

  losePower(random: Random | null): void {
    this.image.losePower(random)
  }

  /** @returns the entries by path, each folder before its contents */
  list(): Map<string, MirrorEntry> {
    const all = new Map<string, MirrorEntry>()
    // A lost rename can leave a folder with two names, or inside itself. It keeps the first.
    const seen = new Set<MirrorEntry>()
    const visit = (folder: string, { place }: MirrorEntry): void => {
      for (const name of this.image.list(place)) {
        const entry = this.image.find(`${place}/${name}`) as MirrorEntry
        if (seen.has(entry)) continue
        all.set(join(folder, name), entry)
        if (entry.kind !== 'folder') continue
        seen.add(entry)
        visit(join(folder, name), entry)
      }
    }
    visit(this.root, this.top)
    return all
  }

  private syncName(path: string): void {
    for (let at = path; at !== this.root; at = dirname(at)) {
      const key = this.keyOf(at)
      if (key !== undefined) this.image.syncName(key)
    }
  }

  private find(path: string): MirrorEntry | undefined {
    if (path === this.root) return this.top
    const key = this.keyOf(path)
    return key !== undefined && this.image.has(key) ? (this.image.find(key) as MirrorEntry) : undefined
  }

  /** @returns the path in the disk image, if the mirror has the folder of `path` */
  private keyOf(path: string): string | undefined {
    const folder = path === this.root ? undefined : this.find(dirname(path))
    return folder?.kind === 'folder' ? `${folder.place}/${basename(path)}` : undefined
  }
}
