/**
 * What a zero-copy call answers on a dead connection, if the program listens for errors. No single answer ends every
 * loop: `while (socket.putmsg(next()))` needs a false, and a loop that only tries again needs an exception.
 */

const DISCARDS_MAX = 256
const CALLS_MAX = 65_536

/** The calls that each sender has made on its dead connection. A field would cost each idle connection memory. */
export const deadSends = new WeakMap<object, number>()

/** Counts a call, and answers it. */
export function answerDeadSend(sender: object): 'discard' | 'refuse' | 'throw' {
  const calls = (deadSends.get(sender) ?? 0) + 1
  deadSends.set(sender, calls)
  if (calls <= DISCARDS_MAX) return 'discard'
  return calls <= CALLS_MAX ? 'refuse' : 'throw'
}
