/** Mistakes that somebody could make in the core of Raft. A seed of its campaigns finds each. */
import type { Mistake } from '../../support/sim/mistaken.ts'
import type { FaultName } from './faults.ts'

/** What finds a mistake soon: faults of these kinds, or all. */
interface Found extends Omit<Mistake, 'file'> {
  /** In `src/distributed/store/raft`. */
  readonly file: string
  /** The assertion in the core that stops it first. */
  readonly stoppedBy?: string
  readonly faults?: readonly FaultName[]
}

export const MISTAKES: readonly Found[] = [
  {
    name: 'a vote is told before it is durable',
    file: 'core.ts',
    right: 'this.self.sendAfterFlush(from, body)',
    wrong: 'this.self.outbox.send({ from: this.id, to: from, term, body })',
    faults: ['crashSoon', 'shortReigns'],
  },
  {
    name: 'a member votes twice in a term',
    file: 'core.ts',
    right: '(candidate === 0n || candidate === from)',
    wrong: 'true',
    stoppedBy: 'a member has one vote in a term',
  },
  {
    name: 'a candidate forgets that it voted for itself',
    file: 'core.ts',
    right: 'this.self.enterTerm(this.term + 1, this.id)',
    wrong: 'this.self.enterTerm(this.term + 1)',
    stoppedBy: 'a leader has voted for itself',
  },
  {
    name: 'a longer log wins, although its last entry is older',
    file: 'raft-state.ts',
    right: 'lastTerm > term || (lastTerm === term && lastIndex >= index)',
    wrong: 'lastIndex >= index',
  },
  {
    name: 'an entry of an earlier term is committed because a majority has it',
    file: 'leader.ts',
    right: 'index < this.firstIndex || index <= this.self.commitIndex',
    wrong: 'index <= this.self.commitIndex',
    stoppedBy: 'a leader commits only by an entry of its own term',
    faults: ['isolateLeader', 'heal', 'shortReigns'],
  },
  {
    name: 'a member whose disk lost entries votes as if it had never had them',
    file: 'raft-state.ts',
    right: 'this.log.lost ?? {',
    wrong: '{',
    faults: ['lose', 'crash'],
  },
  {
    name: 'a member whose disk lost entries leads without them',
    file: 'core.ts',
    right: 'return !this.hasLost && log.baseIndex',
    wrong: 'return !this.hasForgotten && log.baseIndex',
    faults: ['lose', 'crash'],
  },
  {
    name: 'a leader counts entries that a disk has lost',
    file: 'raft-state.ts',
    right: 'this.lacksEntries || this.log.isCut === true ? this.incarnation + ENTRIES_LOST : 0',
    wrong: '0',
    faults: ['lose', 'crash'],
  },
  {
    name: 'a leader counts itself before its own flush',
    file: 'replication.ts',
    right: 'this.own.match = this.self.log.durableIndex',
    wrong: 'this.own.match = this.self.log.lastIndex',
  },
  {
    name: 'a follower answers before its flush',
    file: 'follower.ts',
    right: 'this.reply(true, this.matched, true)',
    wrong: 'this.reply(true, this.matched)',
  },
  {
    name: 'a follower does not look at the term of the entry before',
    file: 'follower.ts',
    right: 'this.self.log.termAt(previousIndex) === previousTerm',
    wrong: 'this.self.log.lastIndex >= previousIndex',
  },
  {
    name: 'a follower takes entries for committed that the leader did not compare',
    file: 'follower.ts',
    right: 'Math.min(commit, last)',
    wrong: 'Math.min(commit, this.self.log.lastIndex)',
  },
  {
    name: 'a message that comes twice cuts what came later',
    file: 'follower.ts',
    right:
      'while (at < entries.length && first + at <= log.lastIndex && this.has(first + at, entries[at]!)) at++',
    wrong: 'while (at < entries.length && first + at <= this.settledIndex) at++',
  },
  {
    name: 'the members change before the leader has committed anything',
    file: 'leader.ts',
    right: 'private isChanging = true',
    wrong: 'private isChanging = false',
    faults: ['change', 'isolateLeader', 'heal'],
  },
  {
    name: 'members stay as an entry said that was cut',
    file: 'follower.ts',
    right: 'membership.truncate(first + at)',
    wrong: '',
    faults: ['change', 'isolateLeader', 'heal', 'shortReigns'],
  },
  {
    name: 'a follower does not take the members from its log',
    file: 'follower.ts',
    right: 'if (members !== null) membership.add({ index, members }, log.baseIndex)',
    wrong: '',
    faults: ['change', 'crash'],
  },
  {
    name: 'several voters change in one step',
    file: 'change-members.ts',
    right: 'moved > 1',
    wrong: 'moved > 64',
  },
  {
    name: 'of two groups, only the new one has to agree',
    file: 'quorum.ts',
    right: 'Math.min(majorityValue(voters, measure, holds), majorityValue(leaving, measure, holds))',
    wrong: 'majorityValue(voters, measure, holds)',
    faults: ['change', 'isolateLeader', 'heal'],
  },
  {
    name: 'who learns has a vote',
    file: 'replication.ts',
    right: 'this.voters = voters.map(peerOf)',
    wrong: 'this.voters = all.map(({ id }) => id).map(peerOf)',
    faults: ['change', 'isolateLeader', 'heal'],
  },
  {
    name: 'a snapshot comes without its members',
    file: 'core.ts',
    right: 'self.membership.restart(snapshot, self.log.lastIndex)',
    wrong: '',
    faults: ['change', 'compact', 'split', 'heal'],
  },
  {
    name: 'a removed leader goes on',
    file: 'leader.ts',
    right: 'if (!mayVote(members, id)) this.resign()',
    wrong: '',
    faults: ['change'],
  },
  {
    name: 'a read relies on messages that left before it began',
    file: 'rounds.ts',
    right: 'return this.confirmed === Number.POSITIVE_INFINITY ? this.sent : this.begin(now)',
    wrong: 'return this.sent',
  },
  {
    name: 'a new leader reads before it knows what is committed',
    file: 'leader.ts',
    right: 'const index = Math.max(this.self.commitIndex, this.firstIndex)',
    wrong: 'const index = this.self.commitIndex',
  },
  {
    name: 'a leader that slept counts its lease from when it reads the answers',
    file: 'leader.ts',
    right: 'peer.ackRound(round, now)',
    wrong: 'peer.ackRound(now, now)',
  },
  {
    name: 'a lease goes on after a transfer began',
    file: 'leader.ts',
    right: 'this.hasTransferred = true',
    wrong: '',
    faults: ['transfer', 'heal'],
  },
  {
    name: 'a member that has forgotten its votes votes',
    file: 'raft-state.ts',
    right: 'this.hasLostVote ? VOTE_LOST : candidate',
    wrong: 'candidate',
  },
  {
    name: 'what a member had before it forgot still counts',
    file: 'leader.ts',
    right: 'if (forgot === peer.lossId) return',
    wrong: 'return',
  },
  {
    name: 'a leader that nobody answers goes on',
    file: 'leader.ts',
    right: 'if (now >= this.stepDownAt) this.stepDown(now)',
    wrong: '',
  },
  {
    name: 'entries that were lost are not sent again',
    file: 'peer.ts',
    right: 'this.probe(next)',
    wrong: '',
  },
  {
    name: 'an election timeout that has grown stays long under the next leader',
    file: 'election-clock.ts',
    right: 'this.round = NO_ROUND\n    this.elections = 0',
    wrong: 'this.round = NO_ROUND',
    stoppedBy: 'still waits',
  },
]
