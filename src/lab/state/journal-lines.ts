/** Reads the lines of a journal's file from an offset on, in chunks of a bounded size. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { attempt, unless } from '../../node/base/attempt.ts'

const LINE_FEED = 0x0a
const CHUNK_BYTES = 256 * 1_024
/** Enough of the first line for the lab's name and its random id. */
const HEAD_BYTES = 160

/** @returns null for a line torn by a crash; the object it announced was never created */
function parseLine<Entry>(line: string): Entry | null {
  const entry = attempt(() => JSON.parse(line))
  return typeof entry?.kind === 'string' ? entry : null
}

export class JournalLines<Entry> {
  /** Offset of the next read, in bytes. */
  position = 0
  private readonly fd: number

  constructor(path: string) {
    this.fd = openSync(path, 'r')
  }

  /** @returns null if there is no such file */
  static open<Entry>(path: string): JournalLines<Entry> | null {
    return unless('ENOENT', () => new JournalLines<Entry>(path)) ?? null
  }

  get size(): number {
    return fstatSync(this.fd).size
  }

  get isRemoved(): boolean {
    return fstatSync(this.fd).nlink === 0
  }

  /** The file's first bytes, which distinguish it from the journal of another lab with the same name. */
  get head(): string {
    return this.bytesAt(0, HEAD_BYTES).toString('latin1')
  }

  /** Yields the entries after `position`, except one that is still being written. */
  *read(): Generator<Entry> {
    const { size } = this
    for (let length = CHUNK_BYTES; this.position < size;) {
      const bytes = this.bytesAt(this.position, Math.min(length, size - this.position))
      // Zeros are the hole that old entries have left.
      const holeEnd = bytes.lastIndexOf(0) + 1
      const end = Math.max(holeEnd, bytes.lastIndexOf(LINE_FEED) + 1)
      if (end === 0 && bytes.length < length) return
      if (end === 0) length *= 2
      this.position += end
      const parts =
        holeEnd === 0
          ? [[0, end]]
          : [
              [0, bytes.indexOf(0)],
              [holeEnd, end],
            ]
      for (const [from, to] of parts)
        for (const line of bytes.toString('utf8', from, to).split('\n')) {
          const entry = line === '' ? null : parseLine<Entry>(line)
          if (entry !== null) yield entry
        }
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.fd)
  }

  private bytesAt(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length)
    return bytes.subarray(0, readSync(this.fd, bytes, 0, length, position))
  }
}
