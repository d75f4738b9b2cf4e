// Elections: write the rule by which a member votes, as in Raft. A candidate with a majority of the votes leads.
// Check it with: putnext course check elections

/**
 * Returns true if this member gives its vote to the candidate. Change `memory` as needed: it stays between calls.
 *
 *   memory.term       the highest term that this member has seen; 0 at first
 *   memory.votedFor   the candidate that got its vote in that term, or null
 *   memory.entries    the number of entries in its log
 *   request           { candidate, term, entries }: a name, the term that it wants to lead, and the length of its log
 *
 * A term must never have two leaders, and a leader must have every entry that a majority has.
 * Requests may come late, and come again if the answer was lost.
 * (Here all logs are beginnings of one log. Raft also compares the terms of their last entries.)
 */
export function vote(memory, request) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
