import { M_DATA, putnext } from '../../src/stack/checks/index.ts'

/** @type {import('../../src/stack/streams/module.ts').PutProcedure<undefined>} */
const put = (q, mp) => {
  if (mp.type === M_DATA) throw new Error('on purpose')
  putnext(q, mp)
}

export default { name: 'wall', hiwat: 2, lowat: 1, open() {}, close() {}, read: { put }, write: { put } }
