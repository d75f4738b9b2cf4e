// Split brain: decide whether this side of a partition may go on.
// Check it with: putnext course check split-brain

/**
 * Returns true if this node may go on serving. Every node calls it after a fault, and two sides must never both go on.
 *
 *   members           the names of all nodes of the cluster
 *   reachable         those that answered this node's pings, with its own name
 *   await reserve()   asks the quorum device. It returns true for the first side that asks, and false for any other.
 *                     It throws if the device does not answer
 */
export async function mayGoOn({ members, reachable, reserve }) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
