// Signed modules: decide whether a node may run a module that it is offered.
// Check it with: putnext course check signed-modules
import { verify } from 'node:crypto'

/** Returns the bytes that an author signs. Name and version are among them, so they cannot be changed either. */
export const signedBytes = ({ name, version, code }) => Buffer.from(JSON.stringify([name, version, code]))

/**
 * Returns true if the node may run the offered module.
 *
 *   offer        { name, version, code, signature, signerKey }, as it came over the network; `version` is a number
 *   trustedKey   the public key in the node's own file
 *   versions     a Map for you, empty at first, which the node keeps between calls
 *
 *   verify(null, bytes, publicKey, signature)   true if the holder of this key signed the bytes
 *
 * Old versions have known bugs: the node never goes back to one. It may load the same version again.
 */
export function admit(offer, trustedKey, versions) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
