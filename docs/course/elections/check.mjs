import { ok } from 'node:assert/strict'
import { Raft } from 'putnext/raft'
import { RaftKind } from '../../../dist/store/raft/raft-types.js'

export const labs = {
  nomination: '../../examples/labs/election.yaml',
  raft: '../../examples/labs/dying-leader.yaml',
}
export const opening = { filter: { kinds: ['election', 'vote', 'fault', 'finding'] } }

const [N1, N2, N3] = [1n, 2n, 3n]
const nameOf = id => (id === 0n ? null : `n${id}`)
const voters = [N1, N2, N3]
const all = voters.map(id => ({ id, name: nameOf(id), address: '', port: 0 }))
const GROUP = {
  members: { index: 0, members: { all, voters, leaving: [], removed: [], witness: null, level: 0 } },
  settings: { electionTimeout: 100_000, heartbeat: 25_000 },
  random: { int32: () => 0, below: () => 0, unit: () => 0 },
}

/** A log in memory. @param terms - those of its entries */
function logOf(terms = [], vote = { term: terms.at(-1) ?? 0, candidate: 0n }) {
  return {
    ...{ vote, baseIndex: 0 },
    get lastIndex() {
      return terms.length
    },
    get durableIndex() {
      return terms.length
    },
    get durableTerm() {
      return this.vote.term
    },
    termAt: index => (index === 0 ? 0 : (terms[index - 1] ?? null)),
    append: term => terms.push(term),
    truncate: index => terms.splice(index - 1),
    entries: first => terms.slice(first - 1).map(term => ({ term, data: new Uint8Array() })),
    keepVote(kept) {
      this.vote = kept
    },
  }
}

const startRaft = (id, log) => new Raft({ ...GROUP, id, log, now: 0 })

function sentBy(raft) {
  const { messages, messagesAfterFlush } = raft.take()
  return [...messages, ...messagesAfterFlush]
}

const memoryOf = log => ({
  term: log.vote.term,
  votedFor: nameOf(log.vote.candidate),
  last: { term: log.termAt(log.lastIndex), index: log.lastIndex },
})

const requestOf = ({ from, term, body: { vote } }) => ({
  candidate: nameOf(from),
  term,
  last: { term: vote.lastTerm, index: vote.lastIndex },
})

/** The student's member n2. @returns a function that answers a candidate's message */
function voterOf({ vote }, terms) {
  const memory = memoryOf(logOf(terms))
  return message => {
    const answer = (term, body) => ({ from: N2, to: message.from, term, body })
    // A pre-vote promises nothing, so this member lets every candidate try.
    if (message.body.kind === RaftKind.RAFT_PRE_VOTE)
      return answer(message.term, { kind: RaftKind.RAFT_PRE_VOTED, preVoted: true })
    const voted = Boolean(vote(memory, requestOf(message)))
    return answer(voted ? message.term : memory.term, { kind: RaftKind.RAFT_VOTED, voted })
  }
}

/** Lets a real member stand for the term after `term`. It reaches only n2. @returns a function that sends its request */
function stand(voter, id, term, terms = []) {
  const raft = startRaft(id, logOf([...terms], { term, candidate: 0n }))
  const toVoter = () => sentBy(raft).find(({ to }) => to === N2)
  const now = raft.pollAt
  raft.tick(now)
  raft.receive(voter(toVoter()), now)
  const request = toVoter()
  return ({ isAnswerLost = false } = {}) => {
    const answer = voter(request)
    if (!isAnswerLost) raft.receive(answer, now)
    return raft.role === 'leader'
  }
}

const wins = (...candidacy) => stand(...candidacy)()

/** Every combination of a few states of a voter and a few requests. */
function* smallCases() {
  const logs = [[], [1], [1, 1], [1, 1, 1], [1, 2]]
  for (const candidate of [0n, N1, N3])
    for (const own of logs)
      for (const term of [2, 3, 4])
        for (const other of logs) {
          // `isTransfer` makes the real member answer although it has only just started.
          const vote = { lastTerm: other.at(-1) ?? 0, lastIndex: other.length, isTransfer: true }
          const message = { from: N1, to: N2, term, body: { kind: RaftKind.RAFT_VOTE, vote } }
          yield { log: logOf(own, { term: 3, candidate }), message }
        }
}

const outcome = (isYes, { term, votedFor }) =>
  `says ${isYes ? 'yes' : 'no'}, and keeps the term ${term} and the vote ${votedFor}`

export const checks = {
  'each term has one leader': exercise => {
    const n2 = voterOf(exercise)
    ok(wins(n2, N1, 0), 'n1 is the first candidate of term 1, and got no majority: vote for it')
    ok(!wins(n2, N3, 0), 'n1 and n3 both lead term 1, since n2 voted for both: remember the vote')
    ok(wins(n2, N3, 1), 'n3 got no majority in term 2: a new term brings a new vote')
  },

  'a request of an old term gets no vote': exercise => {
    const n2 = voterOf(exercise)
    const late = stand(n2, N3, 0)
    ok(wins(n2, N1, 0), 'n1 is the first candidate of term 1, and got no majority')
    ok(wins(n2, N3, 1), 'n3 is the first candidate of term 2, and got no majority')
    ok(!late(), 'a late request made n3 a second leader of term 1: refuse older terms')
  },

  'a lost answer loses no vote': exercise => {
    const ask = stand(voterOf(exercise), N1, 0)
    ask({ isAnswerLost: true })
    ok(ask(), "n2's answer was lost, and n1 asked again: give the same candidate the same answer")
  },

  'a leader has every entry that was committed': exercise => {
    const n2 = voterOf(exercise, [1, 1])
    ok(!wins(n2, N3, 1, [1]), 'n3 leads without entry 2, which n1 and n2 have stored: compare the logs')
    ok(wins(n2, N1, 1, [1, 1]), 'n1 has all entries, and lost: a refused candidate must not use up the vote')
  },

  'a later entry counts for more than a longer log': exercise => {
    const hint = 'compare the terms of the last entries first'
    ok(
      !wins(voterOf(exercise, [1, 2]), N3, 2, [1, 1, 1]),
      `n3 leads with a long log of term 1, and will overwrite the committed entry of term 2: ${hint}`,
    )
    ok(
      wins(voterOf(exercise, [1, 1, 1]), N1, 2, [1, 2]),
      `n1 has the entry of term 2, and lost since its log is shorter: ${hint}`,
    )
  },

  "your member decides as Putnext's does, in 225 cases": ({ vote }) => {
    for (const { log, message } of smallCases()) {
      const [memory, request] = [memoryOf(log), requestOf(message)]
      const call = `vote(${JSON.stringify(memory)}, ${JSON.stringify(request)})`
      const yours = outcome(vote(memory, request), memory)
      const raft = startRaft(N2, log)
      raft.receive(message, 0)
      const real = outcome(sentBy(raft)[0].body.voted, memoryOf(log))
      ok(yours === real, `${call} ${yours}. Putnext's member ${real}`)
    }
  },
}
