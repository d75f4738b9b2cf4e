// Central management: write the part of a node that follows its centre.
// Check it with: putnext course check management

/**
 * Runs from a node's start to its end, and keeps the node as its centre wants it.
 *
 *   await centre.ask({ seen, applied, refused })
 *     reports the node's state, and waits until the centre has another assignment than `seen`. It returns that as
 *     { id, values, isBlank }, or null after some seconds without one. It throws while the centre is away.
 *       seen      the id of the last assignment that came, or null
 *       applied   the id of the one that is in force, or null
 *       refused   a text that says why `seen` is not in force, or null
 *     `isBlank` is true if the centre has never been configured, as after the loss of its disk.
 *
 *   await node.apply(values)   puts values in force. If it throws, the node keeps those that it had
 *   node.hasValues             true while some values are in force, also from before this start
 *   await node.sleep(ms)       time is virtual here, so do not use `setTimeout`
 */
export async function follow(centre, node) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
