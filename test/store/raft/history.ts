/** What all members did, and what can never be: the five promises of Raft (its Figure 3), and reads that are not stale. */

import type { Entry, Raft } from '../../../src/distributed/store/raft/index.ts'
import { assert } from '../../../src/stack/base/errors.ts'
import type { DiskLog } from './disk-log.ts'

/** More terms than a run has entries would be a problem of its own. */
const TERMS_MAX = 1 << 20

interface Known {
  readonly entry: Entry
  readonly previousTerm: number
}

export class History {
  /** What is committed, by index. */
  readonly committed: Entry[] = [{ term: 0, data: new Uint8Array(0) }]
  /** All entries that any log ever had, by index and term. */
  private readonly known = new Map<number, Known>()
  private readonly leaders = new Map<number, bigint>()
  private latestTerm = 0
  /** The last entry whose success somebody was told, or that a read has seen. */
  seenIndex = 0
  reads = 0
  writes = 0

  /** Log matching: entries with the same index and term are the same, and so are those before them. */
  appended(index: number, entry: Entry, previousTerm: number): void {
    const id = index * TERMS_MAX + entry.term
    const known = this.known.get(id)
    if (known === undefined) this.known.set(id, { entry, previousTerm })
    else
      assert(
        known.entry.data === entry.data && known.previousTerm === previousTerm,
        `two logs differ at entry ${index} of term ${entry.term}`,
      )
  }

  /** Election safety and leader completeness. */
  leads(id: bigint, term: number, log: DiskLog): void {
    const before = this.leaders.get(term)
    if (before === id) return
    assert(before === undefined, `term ${term} has two leaders, ${before} and ${id}`)
    this.leaders.set(term, id)
    // Who wins late, when a later term has begun, need not have what that one committed.
    if (term < this.latestTerm) return
    this.latestTerm = term
    const last = this.committed.length - 1
    if (last <= log.baseIndex) return
    assert(
      log.termAt(last) === this.committed[last]!.term,
      `leader ${id} of term ${term} lacks the committed entry ${last}`,
    )
  }

  /** State machine safety: everybody applies the same. */
  applied(id: bigint, from: number, raft: Raft, log: DiskLog): void {
    const to = raft.commitIndex
    assert(to >= from, `member ${id} takes back what it applied`)
    for (let index = Math.max(from, log.baseIndex) + 1; index <= to; index++) {
      const term = log.termAt(index)
      const known = this.committed[index]
      if (known !== undefined)
        assert(known.term === term, `member ${id} applies something else as entry ${index}`)
      else {
        assert(index === this.committed.length, `member ${id} applies entry ${index} before those before it`)
        assert(term !== null, `member ${id} applies entry ${index}, which it does not have`)
        this.committed.push(log.read(index)[0]!)
      }
    }
  }

  wrote(index: number): void {
    this.writes++
    this.seenIndex = Math.max(this.seenIndex, index)
  }

  /** @param seenBefore - what had been seen when the read began */
  read(id: bigint, index: number, seenBefore: number): void {
    this.reads++
    assert(index >= seenBefore, `member ${id} reads entry ${index}, but ${seenBefore} was seen before`)
    this.seenIndex = Math.max(this.seenIndex, index)
  }
}
