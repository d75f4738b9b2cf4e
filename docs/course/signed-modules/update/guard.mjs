// Drops packets that are too large.
import { freemsg, M_DATA, messageBytes, putnext } from 'putnext/streams'

const LARGEST_BYTES = 1500

export const guard = {
  name: 'guard',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => null,
  close() {},
  read: {
    put: (q, mp) => (mp.type === M_DATA && messageBytes(mp) > LARGEST_BYTES ? freemsg(mp) : putnext(q, mp)),
  },
  write: { put: putnext },
}
