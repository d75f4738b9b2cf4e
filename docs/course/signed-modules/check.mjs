import { ok } from 'node:assert/strict'
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { withScratchNode } from '../../../dist/course/scratch-node.js'
import { formatClaims } from '../../../dist/trust/signatures/claims.js'
import { makeSignature, publicKeyWord } from '../../../dist/trust/signatures/minisign.js'

export const labs = {
  signed: 'lab.yaml',
  unchecked: '../../examples/labs/attacks/6-altered-module.yaml',
}
export const opening = { filter: { kinds: ['trust', 'fault', 'finding'] } }

const [author, mallory] = [generateKeyPairSync('ed25519'), generateKeyPairSync('ed25519')]
/** The number by which a signature names its key. Mallory gives hers the same. */
const id = randomBytes(8)

/** A module, and its signature as "putnext module sign" writes it. */
function signed({ privateKey }, version, name = 'guard') {
  const code = `// Version ${version}.
import { putnext } from 'putnext/streams'
const side = { put: putnext }
export default { name: '${name}', hiwat: 65536, lowat: 16384, open: () => null, close() {}, read: side, write: side }`
  const comment = formatClaims({ putnext: '1', file: `${name}.mjs`, name, version })
  return {
    name,
    code,
    signatureFile: makeSignature(Buffer.from(code), { id, key: privateKey }, comment, true),
  }
}

/** Offers modules to the student, and to a node that trusts the author. @param offers - each with advice */
function compare({ admit }, ...offers) {
  const trusted = [publicKeyWord({ id, key: author.publicKey })]
  const versions = new Map()
  return withScratchNode({ modules: { trusted } }, async (node, directory) => {
    for (const [at, [{ name, code, signatureFile }, advice]] of offers.entries()) {
      mkdirSync(join(directory, `${at}`))
      const path = join(directory, `${at}`, `${name}.mjs`)
      writeFileSync(path, code)
      writeFileSync(`${path}.minisig`, signatureFile)
      const refusal = await node.reloadModules(path).then(
        () => null,
        error => (error.code === 'ERR_ACCESS' ? error : Promise.reject(error)),
      )
      const isAdmitted = Boolean(await admit({ code, signatureFile }, author.publicKey, versions))
      const verdicts = isAdmitted
        ? 'you admit a module that Putnext refuses'
        : 'you refuse a module that Putnext runs'
      ok(isAdmitted === (refusal === null), `${verdicts}: ${advice}`)
    }
  })
}

const good = (version, name) => [signed(author, version, name), `it is the author's version ${version}`]

/** The author's version 1, whose comment Mallory has edited. */
function relabelled() {
  const offer = signed(author, 1)
  const signatureFile = offer.signatureFile.replace('version:1', 'version:99')
  return [{ ...offer, signatureFile }, 'Mallory made version 1 into 99, so verify the comment too']
}

export const checks = {
  "the author's modules run": exercise => compare(exercise, good(2), good(10), good(10)),

  'changed code does not run': exercise => {
    const offer = signed(author, 1)
    const code = offer.code.replace('put: putnext', 'put() {}')
    return compare(exercise, [{ ...offer, code }, 'its code was changed after signing, so verify its hash'])
  },

  "Mallory's own signature is worth nothing": exercise =>
    compare(exercise, [signed(mallory, 1), 'Mallory signed it, so verify with the trusted key']),

  'an old version does not come back': exercise =>
    compare(
      exercise,
      good(2),
      [signed(author, 1, 'other'), 'each name has its own versions'],
      [signed(author, 1), 'version 2 ran before this version 1, so remember the version'],
      relabelled(),
    ),

  'a refused offer changes nothing': exercise =>
    compare(
      exercise,
      relabelled(),
      [signed(author, 3), 'the version 99 before it was forged, so remember only a verified version'],
      [signed(author, 1), 'it is older than version 3'],
      [signed(author, 2), 'it is older than version 3, so do not remember a version that you refuse'],
    ),
}
