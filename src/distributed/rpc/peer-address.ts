/** The address in the text that names a call's peer. */

/** @param peer - address and port, as `10.0.0.1:700` or `[::1]:700` @returns the address */
export function peerAddress(peer: string): string {
  const host = peer.slice(0, peer.lastIndexOf(':')).replace(/^\[|\]$/g, '')
  return host.replace(/^::ffff:(?=\d+\.)/, '')
}
