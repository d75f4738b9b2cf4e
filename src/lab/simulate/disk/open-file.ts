/** Follows the calls on one descriptor of a mirrored file or folder. */
import fs from 'node:fs'
import type { FolderMirror, MirrorEntry } from './mirror.ts'

const { fstatSync, readSync } = fs
const { O_APPEND, O_DSYNC, O_RDWR, O_SYNC } = fs.constants

export class MirroredFile {
  /** The descriptor's offset, which Node cannot ask the kernel for. */
  position = 0
  readonly mirror: FolderMirror
  private readonly entry: MirrorEntry
  private readonly fd: number
  private readonly flags: number

  constructor(mirror: FolderMirror, entry: MirrorEntry, fd: number, flags: number) {
    this.mirror = mirror
    this.entry = entry
    this.fd = fd
    this.flags = flags
  }

  /**
   * Prepares for a write.
   * @param position - null for the descriptor's offset
   * @returns the function that records how many bytes were written
   */
  write(data: Uint8Array, position: number | null): (count: number) => void {
    const { entry, flags } = this
    const from = flags & O_APPEND ? entry.size : (position ?? this.position)
    this.verify(from, from + data.length)
    return count => {
      if (position === null) this.position = from + count
      if (!entry.isMirrored || count === 0) return
      this.mirror.charge(Math.max(count, from + count - entry.size))
      entry.write(data.subarray(0, count), from)
      if (flags & (O_SYNC | O_DSYNC)) entry.sync(from, from + count)
    }
  }

  /** Prepares for a truncation. @returns the function that records it */
  resize(size: number): () => void {
    const { entry } = this
    this.verify(size, entry.size)
    return () => {
      if (!entry.isMirrored) return
      this.mirror.charge(Math.max(0, size - entry.size))
      entry.resize(size)
    }
  }

  beginSync(): (isDone: boolean) => void {
    return this.mirror.beginSync(this.entry)
  }

  /** Gives the file up if an unseen write has changed the range that is about to be replaced, or the size. */
  private verify(from: number, to: number): void {
    const { entry, fd } = this
    entry.isMirrored &&= fstatSync(fd).size === entry.size
    const end = Math.min(to, entry.size)
    if (!entry.isMirrored || from >= end || !(this.flags & O_RDWR)) return
    const real = Buffer.alloc(end - from)
    readSync(fd, real, 0, real.length, from)
    entry.isMirrored = real.equals(entry.content(from, end))
  }
}
