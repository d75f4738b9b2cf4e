/** The sockets by which a node keeps its ports from the kernel's programs, in memory that its processors share. */
import { withLock } from '../../tasks/lock.ts'

const LOCK = 0
/** Word with the end of the rows that were ever used. */
const END = 1
/** A bit for each place that was ever taken. */
const TAKEN = 2
const FIRST_ROW = TAKEN + (2 * 65_536) / 32
const [SLOT, KEY, FD, USERS, ROW_WORDS] = [0, 1, 2, 3, 4]

/** One number for a protocol and a port. */
export const portSlot = (isUdp: boolean, port: number): number => (isUdp ? 65_536 : 0) + port

export class PlaceholderTable {
  private readonly words: Int32Array

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory)
  }

  markTaken(slot: number): void {
    Atomics.or(this.words, TAKEN + (slot >> 5), 1 << (slot & 31))
  }

  wasTaken(slot: number): boolean {
    return (this.words[TAKEN + (slot >> 5)]! & (1 << (slot & 31))) !== 0
  }

  /** Adds a user to a row of this place whose key fits. @returns the row, or -1 */
  share(slot: number, fits: (key: number) => boolean): number {
    const { words } = this
    for (let row = FIRST_ROW; row < words[END]!; row += ROW_WORDS) {
      if (words[row + SLOT] !== slot || words[row + USERS] === 0 || !fits(words[row + KEY]!)) continue
      words[row + USERS]!++
      return row
    }
    return -1
  }

  /** @returns the row, or -1 if the table is full */
  add(slot: number, key: number, fd: number): number {
    const { words } = this
    for (let row = FIRST_ROW; row + ROW_WORDS <= words.length; row += ROW_WORDS) {
      if (words[row + USERS] !== 0) continue
      words.set([slot, key, fd, 1], row)
      words[END] = Math.max(words[END]!, row + ROW_WORDS)
      return row
    }
    return -1
  }

  slotOf(row: number): number {
    return this.words[row + SLOT]!
  }

  /** @returns the descriptor to close if this was the row's last user, or -1 */
  leave(row: number): number {
    return --this.words[row + USERS]! === 0 ? this.words[row + FD]! : -1
  }

  /** All calls that concern rows need the lock. */
  locked<T>(work: () => T): T {
    return withLock(this.words, LOCK, work)
  }
}
