// A slow device: on the way down, it takes one packet off its queue every 50 ms.
import { getq, M_DATA, putnext, putq, WR } from 'putnext/streams'

const PACKET_US = 50_000

function begin(q) {
  const { timers, clock } = q.stream.runtime
  if (q.first !== null && !q.state.timer.armed) timers.arm(q.state.timer, clock.now() + PACKET_US)
}

function finish(q) {
  const mp = getq(q)
  if (mp !== null) putnext(q, mp)
  begin(q)
}

function put(q, mp) {
  if (mp.type !== M_DATA) return putnext(q, mp)
  putq(q, mp)
  begin(q)
}

export const slow = {
  name: 'slow',
  hiwat: 8_192,
  lowat: 2_048,
  open: q => ({ timer: q.stream.runtime.timer(q, () => finish(WR(q))) }),
  close: q => q.stream.runtime.timers.cancel(q.state.timer),
  read: { put: putnext },
  write: { put, service: begin },
}
