// A layer with memory of its own: it copies each packet that crosses its border, in both directions.
import { copymsg, freemsg, M_DATA, putnext } from 'putnext/streams'

function put(q, mp) {
  if (mp.type !== M_DATA) return putnext(q, mp)
  const own = copymsg(mp)
  freemsg(mp)
  if (own !== null) putnext(q, own)
}

export const copy = {
  name: 'copy',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => ({}),
  close: () => {},
  read: { put },
  write: { put },
}
