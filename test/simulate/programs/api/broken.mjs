import { freemsg, M_DATA, putnext } from 'putnext/streams'
import drop from './drop.mjs'

function put(q, mp) {
  if (mp.type !== M_DATA) return putnext(q, mp)
  freemsg(mp)
  throw new Error('a broken module')
}

export default { ...drop, name: 'broken', write: { put } }
