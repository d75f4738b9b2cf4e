// Certificates: decide, during a handshake of TLS, whether a server's certificates are good for the name that you called.
// Check it with: putnext course check certificates

/**
 * Returns true if the chain shows that its first key belongs to `name`. TLS then makes the server prove that it has
 * the private key.
 *
 *   chain    the server's certificate, then that of its issuer, and so on. The server chooses them all
 *   root     the one certificate that you trust. An honest server leaves it out of its chain
 *   nowMs    the time of day, in ms since 1970
 *
 * Certificates are X509Certificate of node:crypto:
 *
 *   one.publicKey                          the key that it is about
 *   one.verify(key)                        true if the holder of this key signed it
 *   one.ca                                 true if its holder may issue certificates
 *   one.checkHost(name)                    undefined unless it is for this name
 *   Date.parse(one.validFrom), …validTo    its first and last moment
 */
export function isTrusted(chain, { root, name, nowMs }) {
  // The hole begins.
  const issuers = [...chain.slice(1), root]
  const isGood = (one, at) =>
    issuers[at].ca &&
    one.verify(issuers[at].publicKey) &&
    Date.parse(one.validFrom) <= nowMs &&
    nowMs <= Date.parse(one.validTo)
  return chain.every(isGood) && chain[0].checkHost(name) !== undefined
  // The hole ends.
}
