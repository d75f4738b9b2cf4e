/** Reads the unverified certificates of the peer of one of Node's TLS sockets. */
import type { TLSSocket } from 'node:tls'

/**
 * `getPeerCertificate` ends Node 24.16 with SIGSEGV for a curve such as brainpool. `getPeerX509Certificate` does not,
 * but Node 20 and 24.16 leak the authorities' certificates at each call. So only versions that may crash use it.
 */
const MAY_CRASH = Number.parseInt(process.versions.node, 10) > 22

/** Call it only once for a socket: Node may consume the chain. @returns DER, the holder's certificate first */
export function peerChainOf(socket: TLSSocket): Uint8Array[] {
  type Link = { readonly raw?: Uint8Array; readonly issuerCertificate?: Link | undefined }
  const chain = new Set<Link>()
  let at: Link | undefined = MAY_CRASH ? socket.getPeerX509Certificate() : socket.getPeerCertificate(true)
  for (; at?.raw !== undefined && !chain.has(at); at = at.issuerCertificate) chain.add(at)
  return [...chain].map(({ raw }) => raw!)
}
