/** Marks of a member's log: entries that it appends, copies, commits and discards. */
import type { Mark } from '../../../stack/base/mark.ts'
import type { Raft } from './core.ts'
import { leadName, type MemberMarksOptions } from './election-marks.ts'
import { readMembers } from './members.ts'
import type { Members } from './raft-types.ts'
import type { RecentLog } from './recent-log.ts'

/** Most entries of one turn that get a mark each. More get one mark together. */
const SINGLE_ENTRIES = 32

export type EntryLabel = Pick<Mark, 'text' | 'key'>

export interface EntryMarksOptions extends MemberMarksOptions {
  readonly describe: (command: Uint8Array) => EntryLabel
}

const entryName = (member: bigint, term: number | null, index: number): string =>
  `${member} has ${term} ${index}`
const formatSpan = (first: number, last: number): string =>
  first === last ? `entry ${last}` : `entries ${first} to ${last}`

function formatMembers({ all, voters, witness }: Members): string {
  const list = (ids: readonly bigint[]): string =>
    all.flatMap(({ id, address }) => (ids.includes(id) ? [address] : [])).join(', ')
  if (witness !== null && witness.holders.length > 0)
    return `${list(witness.holders)} and the quorum device are the majority`
  const learners = list(all.map(({ id }) => id).filter(id => !voters.includes(id)))
  return `the voters are ${list(voters)}${witness === null ? '' : ', with a quorum device'}${learners && `; ${learners} without a vote`}`
}

export class EntryMarks {
  private readonly core: Raft
  private readonly log: RecentLog
  private readonly options: EntryMarksOptions
  /** Last index and commit index at the last turn. */
  private stored: number
  private committed: number

  constructor(core: Raft, log: RecentLog, options: EntryMarksOptions) {
    this.core = core
    this.log = log
    this.options = options
    // The founding entry is written before the member runs.
    this.stored = log.durableIndex === 1 ? 0 : log.durableIndex
    this.committed = core.commitIndex
  }

  /** Marks the changes since the last turn. Call it before the turn's messages leave and its entries are applied. */
  markChanges(): void {
    const { core, log, stored, committed } = this
    const retainedCount = Math.min(stored, log.takeTruncated())
    this.stored = log.lastIndex
    this.committed = core.commitIndex
    const { watcher } = this.options.target
    if (watcher === null) return
    if (retainedCount < stored)
      watcher.mark({
        kind: 'entry',
        text: `discards ${formatSpan(retainedCount + 1, stored)}, which no majority had`,
      })
    for (const [first, last] of this.spans(retainedCount, log.lastIndex))
      watcher.mark(this.storedMark(first, last))
    if (core.role !== 'leader') return
    for (const [first, last] of this.spans(committed, core.commitIndex))
      watcher.mark({ ...this.spanMark('commits', first, last), because: [this.lastCopy(last)] })
  }

  private spans(before: number, last: number): [first: number, last: number][] {
    if (last <= before) return []
    if (last - before > SINGLE_ENTRIES || before + 1 < this.log.firstIndex) return [[before + 1, last]]
    return Array.from({ length: last - before }, (_, at) => [before + 1 + at, before + 1 + at])
  }

  private spanMark(verb: string, first: number, last: number): Mark {
    const start = `${verb} ${formatSpan(first, last)}`
    if (first < last || first < this.log.firstIndex) return { kind: 'entry', text: start }
    const words = this.describe(this.log.dataAt(last))
    return { kind: 'entry', ...words, text: `${start}: ${words.text}` }
  }

  private describe(data: Uint8Array): EntryLabel {
    if (data.length === 0) return { text: 'empty, to confirm the entries before it' }
    const members = readMembers(data)
    return members === null ? this.options.describe(data) : { text: formatMembers(members) }
  }

  private storedMark(first: number, last: number): Mark {
    const { id, leader, term } = this.core
    const entryTerm = this.log.termAt(last)
    const name = entryName(id, entryTerm, last)
    if (leader === id) {
      const isFirst = first <= 2 || this.log.termAt(first - 1) !== term
      return { ...this.spanMark('appends', first, last), name, because: isFirst ? [leadName(id, term)] : [] }
    }
    const mark = { ...this.spanMark('copies', first, last), name }
    if (leader === null) return mark
    return { ...mark, because: [entryTerm === term ? entryName(leader, term, last) : leadName(leader, term)] }
  }

  /** Name of a follower's mark for an entry, or the leader's own if no other voter has it. */
  private lastCopy(index: number): string {
    const { core } = this
    const holder = core.members.voters.find(id => id !== core.id && core.matchOf(id) >= index)
    return entryName(holder ?? core.id, this.log.termAt(index), index)
  }
}
