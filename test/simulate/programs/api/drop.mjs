import { freemsg, M_DATA, putnext } from 'putnext/streams'

export default {
  name: 'drop',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => null,
  close() {},
  read: { put: putnext },
  write: { put: (q, mp) => (mp.type === M_DATA ? freemsg(mp) : putnext(q, mp)) },
}
