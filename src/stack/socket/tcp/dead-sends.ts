/**
 * What a zero-copy call answers on a dead connection, if the program listens for errors. No single answer ends every
 * loop: `while (socket.putmsg(next()))` needs a false, and a loop that only tries again needs an exception.
 */

const DISCARDS_MAX = 256
const CALLS_MAX = 65_536

/** @param calls - made on the dead connection, including this one */
export function answerDeadSend(calls: number): 'discard' | 'refuse' | 'throw' {
  if (calls <= DISCARDS_MAX) return 'discard'
  return calls <= CALLS_MAX ? 'refuse' : 'throw'
}
