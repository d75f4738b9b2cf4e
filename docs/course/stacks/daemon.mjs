// A model of a layer that is a process of its own. A packet is copied into the process, and waits there until the
// scheduler runs it. Computing takes no virtual time, so a timer stands for that wait.
import { copymsg, freemsg, getq, M_DATA, putnext, putq, RD, WR } from 'putnext/streams'

/** Time until a busy machine runs the process, in microseconds. */
const WAIT_US = 10_000

function put(q, mp) {
  if (mp.type !== M_DATA) return putnext(q, mp)
  const own = copymsg(mp)
  freemsg(mp)
  if (own !== null) putq(q, own)
}

function wake(q) {
  const { timers, clock } = q.stream.runtime
  if (q.first !== null && !q.state.timer.armed) timers.arm(q.state.timer, clock.now() + WAIT_US)
}

function run(q) {
  for (const side of [RD(q), WR(q)]) for (let mp = getq(side); mp !== null; mp = getq(side)) putnext(side, mp)
}

export const daemon = {
  name: 'daemon',
  hiwat: 65_536,
  lowat: 16_384,
  open: q => ({ timer: q.stream.runtime.timer(q, () => run(q)) }),
  close: q => q.stream.runtime.timers.cancel(q.state.timer),
  read: { put, service: wake },
  write: { put, service: wake },
}
