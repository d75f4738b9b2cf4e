/** Chooses among a host's connections. */
import { addressBytes } from './address.ts'

export interface ConnectionFilter {
  /** Only the connections with this local port. */
  readonly port?: number | undefined
  /** Only those with one of these remote addresses. */
  readonly peers?: readonly string[] | undefined
}

const MAPPED = Buffer.from('00000000000000000000ffff', 'hex')

/** @returns a test for a local port and a remote address of 4 or 16 bytes, which may be a mapped one */
export function connectionMatcher({
  port,
  peers,
}: ConnectionFilter): (port: number, peer: Uint8Array) => boolean {
  const wanted = peers?.map(addressBytes)
  return (localPort, peer) => {
    const plain = MAPPED.equals(peer.subarray(0, MAPPED.length)) ? peer.subarray(MAPPED.length) : peer
    return (
      localPort === (port ?? localPort) && (wanted?.some(one => Buffer.compare(one, plain) === 0) ?? true)
    )
  }
}
