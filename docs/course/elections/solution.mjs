// Elections: write the rule by which a member of Raft votes. A candidate with a majority of the votes leads.
// Check it with: putnext course check elections

/**
 * Returns true if this member gives its vote to the candidate. Change `term` and `votedFor` as needed: they go to the
 * member's disk before its answer leaves.
 *
 *   memory.term       the highest term that this member has seen, in any request; 0 at first
 *   memory.votedFor   the candidate that got its vote in that term, or null
 *   memory.last       { term, index } of the last entry in its log. An entry has the term of the leader that made it
 *   request           { candidate, term, last }: a name, the term that it wants to lead, and its own last entry
 *
 * A term must never have two leaders, and a leader must have every entry that was committed. So the candidate's log must
 * not be behind this member's: it ends with a later term, or with the same term and is at least as long.
 * Requests may come late, and come again if the answer was lost.
 */
export function vote(memory, request) {
  // The hole begins.
  if (request.term < memory.term) return false
  if (request.term > memory.term) {
    memory.term = request.term
    memory.votedFor = null
  }
  const lead = request.last.term - memory.last.term || request.last.index - memory.last.index
  if (lead < 0) return false
  memory.votedFor ??= request.candidate
  return memory.votedFor === request.candidate
  // The hole ends.
}
