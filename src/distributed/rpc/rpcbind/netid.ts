/** The transports of RFC 1833 that this stack has, by the names that netconfig(5) gives them. */
import { IPPROTO_TCP, IPPROTO_UDP } from '../../../stack/base/wire.ts'

export type NetidTransport = 'udp' | 'tcp'

export interface Netid {
  readonly name: 'udp' | 'tcp' | 'udp6' | 'tcp6'
  readonly transport: NetidTransport
  readonly family: 4 | 6
  /** IP protocol number, by which the port mapper names transports: 6 or 17. */
  readonly protocol: number
  /** `nc_semantics`: 1 for datagrams, 3 for connections with orderly release. */
  readonly semantics: number
  /** `nc_protofmly` */
  readonly familyName: 'inet' | 'inet6'
}

const NC_TPI_CLTS = 1
const NC_TPI_COTS_ORD = 3

function netid(name: Netid['name'], transport: NetidTransport, family: 4 | 6): Netid {
  const [protocol, semantics] =
    transport === 'udp' ? [IPPROTO_UDP, NC_TPI_CLTS] : [IPPROTO_TCP, NC_TPI_COTS_ORD]
  return { name, transport, family, protocol, semantics, familyName: family === 4 ? 'inet' : 'inet6' }
}

export const NETIDS: readonly Netid[] = [
  netid('udp', 'udp', 4),
  netid('tcp', 'tcp', 4),
  netid('udp6', 'udp', 6),
  netid('tcp6', 'tcp', 6),
]

/** @returns null for a transport that this stack does not support, such as `local` */
export function netidNamed(name: string): Netid | null {
  return NETIDS.find(one => one.name === name) ?? null
}

export function netidOf(transport: NetidTransport, family: 4 | 6): Netid {
  return NETIDS.find(one => one.transport === transport && one.family === family)!
}

/** The netid for a protocol number of the port mapper. @returns null for any protocol but TCP and UDP */
export function netidOfProtocol(protocol: number): Netid | null {
  return NETIDS.find(one => one.family === 4 && one.protocol === protocol) ?? null
}
