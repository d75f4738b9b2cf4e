/** Follows a lab's journal, and reads each entry only once. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { entriesIn, type JournalEntry } from './journal.ts'

const LINE_FEED = 0x0a

export class JournalTail {
  private readonly fd: number
  /** Offset of the next read, in bytes. */
  private position: number

  constructor(path: string, from: 'start' | 'end') {
    this.fd = openSync(path, 'r')
    this.position = from === 'start' ? 0 : fstatSync(this.fd).size
  }

  /** True once the lab is gone, even if another lab has taken its name. */
  get isRemoved(): boolean {
    return fstatSync(this.fd).nlink === 0
  }

  /** @returns the entries since the last call, except one that is still being written */
  read(): JournalEntry[] {
    const bytes = Buffer.allocUnsafe(fstatSync(this.fd).size - this.position)
    if (bytes.length === 0) return []
    const read = bytes.subarray(0, readSync(this.fd, bytes, 0, bytes.length, this.position))
    const wholeBytes = read.lastIndexOf(LINE_FEED) + 1
    this.position += wholeBytes
    return entriesIn(read.toString('utf8', 0, wholeBytes))
  }

  close(): void {
    closeSync(this.fd)
  }
}
