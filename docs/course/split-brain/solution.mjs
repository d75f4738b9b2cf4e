// Split brain: write the quorum device of a store with two nodes. Its consent lets one of them go on alone.
// Check it with: putnext course check split-brain

/*
 * The device has none of the data. To know which nodes have all writes, it keeps a list of them: the holders. A leader
 * makes a new list whenever it loses or regains the other node, and each list has a larger `epoch` than those before.
 *
 * `memory` is { term, votedFor, epoch, holders }. Change it as needed. Two functions return true to consent:
 *
 *   hold(memory, { leader, term, epoch, holders })
 *     The leader of `term` wants to go on with only these holders. It acknowledges no write until you consent, and
 *     does not ask again afterwards. It may have been replaced meanwhile, and its request may come late or twice.
 *
 *   vote(memory, { candidate, term, epoch })
 *     A node misses its leader, and wants to lead `term`. `epoch` is that of the newest list in its log.
 *     If that list is newer than yours, the node has caught up since. A term must never have two leaders.
 */
// The hole begins.
export function hold(memory, { leader, term, epoch, holders }) {
  if (term < memory.term || epoch < memory.epoch) return false
  Object.assign(memory, { term, votedFor: leader, epoch, holders })
  return true
}

export function vote(memory, { candidate, term, epoch }) {
  const isFree = term > memory.term || (term === memory.term && memory.votedFor === candidate)
  const hasAll = epoch > memory.epoch || (epoch === memory.epoch && memory.holders.includes(candidate))
  if (!isFree || !hasAll) return false
  Object.assign(memory, { term, votedFor: candidate })
  return true
}
// The hole ends.
