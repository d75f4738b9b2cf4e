// Certificates: decide whether a server is the one that you called.
// Check it with: putnext course check certificates
import { verify } from 'node:crypto'

/**
 * Returns true if the server has proved that it is `name`.
 *
 *   chain       the server's certificate, then that of its issuer, and so on; without the root
 *   proof       the server's signature over your challenge
 *   root        the one certificate that you trust
 *   challenge   random bytes that you sent
 *   nowMs       the time of day, in ms since 1970
 *
 * Certificates are X509Certificate of node:crypto:
 *
 *   one.publicKey                             the key that it is about
 *   one.verify(key)                           true if the holder of this key signed it
 *   one.ca                                    true if its holder may issue certificates
 *   one.checkHost(name)                       undefined unless it is for this name
 *   Date.parse(one.validFrom), …validTo       its first and last moment
 *   verify('sha256', bytes, key, signature)   true if the holder of this key signed the bytes
 */
export function isProved({ chain, proof }, { root, name, challenge, nowMs }) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
