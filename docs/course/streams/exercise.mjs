// STREAMS: a module that holds messages back while the next one is full.
// Check it with: putnext course check streams
import {
  canputnext,
  flushAsAsked,
  getq,
  isHighPriority,
  M_FLUSH,
  putbq,
  putnext,
  putq,
} from 'putnext/streams'

// Each message must be passed on or queued, once.
//
//   putnext(q, mp)   passes it to the next module
//   canputnext(q)    is false while the next queue is full
//   putq(q, mp)      appends it to this module's queue, and schedules `service`
//   getq(q)          takes the first message off this queue; null if it is empty
//   putbq(q, mp)     puts it back in front; `service` runs again when the next queue has room
//   q.first          is null if this queue is empty
//
// Write two functions. `putOrdinary` gets each ordinary message: it passes it on at once if it may.
// `service` runs later, and passes on the messages that had to wait.

// The hole begins.
function putOrdinary(q, mp) {
  throw new Error('the hole is not filled yet')
}

function service(q) {}
// The hole ends.

/** Urgent messages, such as a flush or a hang-up, overtake all others. */
function put(q, mp) {
  if (!isHighPriority(mp)) return putOrdinary(q, mp)
  if (mp.type === M_FLUSH) flushAsAsked(q, mp)
  putnext(q, mp)
}

export const buffer = {
  name: 'buffer',
  hiwat: 16_384,
  lowat: 4_096,
  open: () => ({}),
  close: () => {},
  read: { put, service },
  write: { put, service },
}
