/** A log whose latest changes a crash may take back, from some of them on, as those of a journal. */

import type { Vote } from '../../../src/distributed/store/journal/index.ts'
import type { LogEnd } from '../../../src/distributed/store/journal/log-index.ts'
import type { Entry, Members, RaftLog } from '../../../src/distributed/store/raft/index.ts'
import { assert } from '../../../src/stack/base/errors.ts'
import type { Random } from '../../../src/stack/base/prng.ts'

const ENTRIES_AT_ONCE = 3

export const isBehind = (one: LogEnd, other: LogEnd): boolean =>
  one.term < other.term || (one.term === other.term && one.index < other.index)

export interface Snapshot {
  readonly index: number
  readonly term: number
  readonly members: Members
}

type Change =
  | { readonly kind: 'entry'; readonly entry: Entry }
  | { readonly kind: 'truncate'; readonly index: number }
  | { readonly kind: 'behind'; readonly index: number; readonly term: number }
  | { readonly kind: 'vote'; readonly vote: Vote }

class Content {
  baseIndex = 0
  baseTerm = 0
  entries: Entry[] = []
  vote: Vote = { term: 0, candidate: 0n }

  get lastIndex(): number {
    return this.baseIndex + this.entries.length
  }

  termAt(index: number): number | null {
    return index === this.baseIndex ? this.baseTerm : (this.entries[index - this.baseIndex - 1]?.term ?? null)
  }

  make(change: Change): void {
    if (change.kind === 'entry') this.entries.push(change.entry)
    else if (change.kind === 'vote') this.vote = change.vote
    else if (change.kind === 'truncate') this.entries.length = change.index - this.baseIndex - 1
    else this.startBehind(change.index, change.term)
  }

  startBehind(index: number, term: number): void {
    this.entries = this.termAt(index) === term ? this.entries.slice(index - this.baseIndex) : []
    this.baseIndex = index
    this.baseTerm = term
  }

  copy(): Content {
    return Object.assign(new Content(), this, { entries: [...this.entries] })
  }
}

export class DiskLog implements RaftLog {
  durableIndex = 0
  durableTerm = 0
  /** Entries before this one are on the disk only. */
  inMemoryFrom = 1
  snapshot: Snapshot
  private now = new Content()
  private readonly disk = new Content()
  private changes: Change[] = []
  private nextDurable = 0

  /** Called for each entry that a disk gets. */
  private readonly onAppend: (index: number, entry: Entry, previousTerm: number) => void

  constructor(members: Members, onAppend: DiskLog['onAppend']) {
    this.snapshot = { index: 0, term: 0, members }
    this.onAppend = onAppend
  }

  get lastIndex(): number {
    return this.now.lastIndex
  }

  get baseIndex(): number {
    return this.now.baseIndex
  }

  get vote(): Vote {
    return this.now.vote
  }

  get durableVote(): Vote {
    return this.disk.vote
  }

  get isDirty(): boolean {
    return this.changes.length > 0
  }

  /** The disk has lost something of this, or all has come back meanwhile. */
  private had: LogEnd = { index: 0, term: 0 }

  get lost(): LogEnd | null {
    return isBehind(this.end, this.had) ? this.had : null
  }

  private get end(): LogEnd {
    return { index: this.lastIndex, term: this.termAt(this.lastIndex)! }
  }

  /** What survives any crash. */
  get durableEnd(): LogEnd {
    return { index: this.durableIndex, term: this.termAt(this.durableIndex)! }
  }

  termAt(index: number): number | null {
    return this.now.termAt(index)
  }

  append(term: number, data: Uint8Array): number {
    this.change({ kind: 'entry', entry: { term, data } })
    return this.lastIndex
  }

  truncate(index: number): void {
    assert(index > this.baseIndex && index <= this.lastIndex, 'only what is there is cut')
    this.change({ kind: 'truncate', index })
    this.keepDurableBelow(index)
  }

  keepVote(vote: Vote): void {
    this.change({ kind: 'vote', vote })
  }

  private change(change: Change): void {
    this.changes.push(change)
    this.now.make(change)
  }

  private keepDurableBelow(index: number): void {
    this.durableIndex = Math.min(this.durableIndex, index - 1)
    this.nextDurable = Math.min(this.nextDurable, index - 1)
  }

  entries(first: number): readonly Entry[] | null {
    return first < this.inMemoryFrom ? null : this.read(first)
  }

  /** A few at a time, so that a member may have some of them only. */
  read(first: number): readonly Entry[] {
    const at = first - this.baseIndex - 1
    return at < 0 ? [] : this.now.entries.slice(at, at + ENTRIES_AT_ONCE)
  }

  /** @returns what to call when the disk has all that there is now */
  flush(): () => void {
    const count = this.changes.length
    this.nextDurable = this.lastIndex
    const { term } = this.vote
    return () => {
      this.reach(count)
      this.durableIndex = this.nextDurable
      this.durableTerm = term
    }
  }

  /** What was done since the last flush is there up to some change; the rest is gone. */
  crash(random: Random): void {
    this.reach(random.below(this.changes.length + 1))
    this.open()
  }

  private reach(count: number): void {
    const { disk } = this
    for (const change of this.changes.splice(0, count)) {
      if (change.kind === 'entry')
        this.onAppend(disk.lastIndex + 1, change.entry, disk.termAt(disk.lastIndex)!)
      disk.make(change)
    }
  }

  private open(): void {
    const { index, term } = this.snapshot
    if (this.disk.termAt(index) !== term) this.disk.startBehind(index, term)
    this.changes = []
    this.now = this.disk.copy()
    this.durableIndex = this.nextDurable = this.lastIndex
    this.durableTerm = this.vote.term
  }

  /** The disk lost entries from `index` on, and the votes since some term: it has to be told that it may have forgotten. */
  forgetFrom(index: number, vote: Vote, members: Members): void {
    if (index <= this.disk.baseIndex) {
      this.snapshot = { index: 0, term: 0, members }
      Object.assign(this.disk, new Content())
    } else this.disk.entries.length = Math.min(this.disk.entries.length, index - this.disk.baseIndex - 1)
    this.disk.vote = vote
    this.open()
  }

  /** The disk lost entries from `index` on, and what was there is known. */
  loseFrom(index: number, had: LogEnd, members: Members): void {
    this.had = had
    this.forgetFrom(index, this.vote, members)
  }

  /** A snapshot of ours: the log may begin behind it. */
  compact(snapshot: Snapshot): void {
    this.snapshot = snapshot
    this.disk.startBehind(snapshot.index, snapshot.term)
    this.now.startBehind(snapshot.index, snapshot.term)
  }

  /** A snapshot that came from another member. */
  install(snapshot: Snapshot): void {
    const { index, term } = snapshot
    this.snapshot = snapshot
    if (this.termAt(index) === term) return
    this.change({ kind: 'behind', index, term })
    this.keepDurableBelow(index + 1)
  }
}
