// @ts-check
// A correct module that uses most calls on messages. Each packet gets a header and a trailer, which the peer removes.
// Outgoing packets wait for a timer, and the last one is kept.
import * as s from 'putnext/streams'

const HEADER_BYTES = 6
const TRAILER = Uint8Array.of(1, 2, 3)

/** @typedef {s.Queue<{ timer: s.Timer, held: s.Mblk[], last: s.Mblk | null }>} Q */

/** @param {Q} q @param {s.Mblk} mp */
function writePut(q, mp) {
  if (mp.type !== s.M_DATA) return s.putnext(q, mp)
  const { arena, clock, timers } = q.stream.runtime
  if (q.state.last !== null) s.freemsg(q.state.last)
  q.state.last = s.dupmsg(mp)
  const framed = s.prepend(mp, HEADER_BYTES)
  if (framed === null) return
  s.bytes(framed).fill(7, framed.rptr, framed.rptr + HEADER_BYTES)
  const trailer = s.messageFrom(arena, TRAILER, 0, TRAILER.length, 'stack')
  if (trailer === null) return s.freemsg(framed)
  s.linkb(framed, trailer)
  q.state.held.push(framed)
  if (!q.state.timer.armed) timers.arm(q.state.timer, s.after(clock.now(), s.milliseconds(1)))
}

/** @param {Q} q */
function sendHeld(q) {
  for (const mp of q.state.held.splice(0)) {
    s.putnext(q, mp)
  }
}

/** @param {Q} q @param {s.Mblk} mp */
function readPut(q, mp) {
  if (s.controlCode(mp) === s.CTL_LINK_INFO) {
    s.maskLinkCapabilities(mp, s.LINK_CSUM | s.LINK_TSO4 | s.LINK_TSO6 | s.LINK_USO | s.LINK_TRUSTED)
    s.narrowLink(mp, HEADER_BYTES + TRAILER.length)
  }
  if (mp.type !== s.M_DATA) return s.putnext(q, mp)
  if (s.msgdsize(mp) < 40) return s.freemsg(mp)
  s.adjmsg(mp, -TRAILER.length)
  const joined = s.pullupmsg(mp, 30)
  if (joined === null) return
  s.putnext(q, s.unprepend(joined, HEADER_BYTES))
}

/** @type {s.ModuleInfo<Q['state']>} */
export const framing = {
  name: 'framing',
  packets: 'none',
  hiwat: 65_536,
  lowat: 16_384,
  open: q => ({ timer: q.stream.runtime.timer(q, () => sendHeld(q.other)), held: [], last: null }),
  close({ state, stream }) {
    stream.runtime.timers.cancel(state.timer)
    for (const mp of [...state.held, state.last]) if (mp !== null) s.freemsg(mp)
  },
  read: { put: readPut },
  write: { put: writePut },
}
