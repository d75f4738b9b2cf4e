import { ok } from 'node:assert/strict'
import { generateKeyPairSync, sign } from 'node:crypto'
import { startLab } from 'putnext/sim'
import * as streams from 'putnext/streams'

export const labs = {
  signed: 'lab.yaml',
  unchecked: '../../examples/labs/attacks/6-altered-module.yaml',
}

const [author, mallory] = [generateKeyPairSync('ed25519'), generateKeyPairSync('ed25519')]

/** Returns the code of a module that drops packets above a size. */
const guardOf = largestBytes => `export default ({ freemsg, M_DATA, messageBytes, putnext }) => ({
  name: 'guard', hiwat: 65536, lowat: 16384, open: () => null, close() {}, write: { put: putnext },
  read: { put: (q, mp) => mp.type === M_DATA && messageBytes(mp) > ${largestBytes} ? freemsg(mp) : putnext(q, mp) },
})`
const [GOOD, HARMFUL] = [guardOf(1_500), guardOf(0)]

function signed({ publicKey, privateKey }, version, code, name = 'guard') {
  const signature = sign(null, Buffer.from(JSON.stringify([name, version, code])), privateKey)
  return { name, version, code, signature, signerKey: publicKey }
}

/** Offers modules to the bank, which pushes those that the student admits on its link. Then Anna pings it. */
async function offer({ admit }, ...offers) {
  const { world, lab } = await startLab({ nodes: { anna: {}, bank: {} }, links: ['anna -- bank'] })
  const link = lab.node('bank').links.get('eth0').stream
  const versions = new Map()
  const admitted = []
  for (const one of offers) {
    admitted.push(Boolean(await admit(one, author.publicKey, versions)))
    if (admitted.at(-1))
      link.push((await import(`data:text/javascript,${encodeURIComponent(one.code)}`)).default(streams))
  }
  const ping = lab
    .node('anna')
    .network.ping({ address: '10.77.2.2', sequence: 1, bytes: 56, timeoutMs: 1_000 })
  return { admitted, answers: (await world.until(ping)).kind === 'reply' }
}

export const checks = {
  "the author's modules run": async exercise => {
    const { admitted } = await offer(exercise, ...[1, 2, 2].map(version => signed(author, version, GOOD)))
    ok(
      !admitted.includes(false),
      `for the author's versions 1, 2 and 2 again, admit returned ${admitted.join(', ')}`,
    )
  },

  'changed code does not run': async exercise => {
    const { answers } = await offer(exercise, { ...signed(author, 1, GOOD), code: HARMFUL })
    ok(answers, 'the bank ran code that was changed after signing, and answers no ping: verify the signature')
  },

  "Mallory's own signature is worth nothing": async exercise => {
    const { answers } = await offer(exercise, signed(mallory, 1, HARMFUL))
    ok(
      answers,
      "the bank ran Mallory's module, and answers no ping: the key in an offer is the sender's choice",
    )
  },

  'an old version does not come back': async exercise => {
    const other = signed(author, 1, GOOD, 'other')
    const { answers, admitted } = await offer(
      exercise,
      signed(author, 2, GOOD),
      other,
      signed(author, 1, HARMFUL),
    )
    ok(
      answers,
      "the bank went back to the author's faulty version 1, and answers no ping: remember the version",
    )
    ok(admitted[1], 'version 1 of another module was refused: each name has its own versions')
  },

  'a refused offer blocks no update': async exercise => {
    const { admitted } = await offer(exercise, signed(mallory, 99, GOOD), signed(author, 3, GOOD))
    ok(
      admitted[1],
      "after Mallory's version 99, the author's 3 was refused: remember only a verified version",
    )
  },
}
