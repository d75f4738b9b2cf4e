// Signed modules: decide whether a node may run a module that it is offered.
// Check it with: putnext course check signed-modules
import { createHash, verify } from 'node:crypto'

/** Reads a signature file of "putnext module sign", such as original/guard.mjs.minisig. It checks nothing. */
export function readSignature(file) {
  const [, second, third, fourth] = file.split('\n')
  const comment = third.slice('trusted comment: '.length)
  const { name, version } = Object.fromEntries(comment.split('\t').map(field => field.split(':')))
  return {
    codeSignature: Buffer.from(second, 'base64').subarray(10),
    comment: Buffer.from(comment),
    commentSignature: Buffer.from(fourth, 'base64'),
    name,
    version: Number(version),
  }
}

export const hashOf = code => createHash('blake2b512').update(code).digest()

/**
 * Returns true if the node may run the offered module.
 *
 *   offer        { code, signatureFile }, two texts as they came over the network
 *   trustedKey   the public key in the node's own file
 *   versions     a Map for you, empty at first, which the node keeps between calls
 *
 * The author signs twice: `hashOf(code)`, and then `Buffer.concat([codeSignature, comment])`. The comment has the
 * module's name and version; versions are whole numbers here.
 *
 *   verify(null, bytes, publicKey, signature)   true if the holder of this key signed the bytes
 *
 * Old versions have known bugs: the node never goes back to one. It may load the same version again.
 */
export function admit({ code, signatureFile }, trustedKey, versions) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
