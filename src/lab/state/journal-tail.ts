/** Follows a lab's journal, and reads each entry only once. */
import { unless } from '../../node/base/attempt.ts'
import type { JournalEntry } from './journal.ts'
import { JournalLines } from './journal-lines.ts'

export class JournalTail {
  private readonly lines: JournalLines<JournalEntry>

  /** @param from - an offset in bytes */
  constructor(path: string, from: number | 'end') {
    this.lines = new JournalLines(path)
    this.lines.position = from === 'end' ? this.lines.size : from
  }

  /** @returns null if the lab is gone */
  static open(path: string, from: number | 'end'): JournalTail | null {
    return unless('ENOENT', () => new JournalTail(path, from)) ?? null
  }

  /** Offset of the next read, in bytes. */
  get position(): number {
    return this.lines.position
  }

  /** True once the lab is gone, even if another lab has taken its name. */
  get isRemoved(): boolean {
    return this.lines.isRemoved
  }

  /** @returns the entries since the last call, except one that is still being written */
  read(): JournalEntry[] {
    return [...this.lines.read()]
  }

  close(): void {
    this.lines[Symbol.dispose]()
  }
}
