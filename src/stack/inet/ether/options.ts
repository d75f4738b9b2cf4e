/** Validation of the "ether" module's options. */

import { parseAddress } from '../../base/address/address.ts'
import { isHostMac, type MacAddress, parseMac } from '../../base/address/mac.ts'
import { StackError } from '../../base/errors.ts'
import { checkKnownKeys } from '../../base/text/did-you-mean.ts'
import type { PermanentNeighbour } from './neighbours.ts'

/** Most permanent entries per link. The rest of the table stays free for other addresses. */
export const PERMANENT_MAX = 768

export interface EtherOptions {
  /** The hardware address, as `02:00:5e:10:00:01`; a locally administered one by default. */
  readonly mac?: string
  /** Accept IPv6 addresses and routes from routers (RFC 4861, RFC 4862). Off by default. */
  readonly slaac?: boolean
  /** Ask a DHCP server for an IPv4 address and routes (RFC 2131); off by default. */
  readonly dhcp?: boolean
  /**
   * Announce the link's addresses as soon as a first probe goes unanswered, and check for duplicates afterwards; off by
   * default.
   */
  readonly eager?: boolean
  /**
   * MAC addresses of neighbours by IP address, which are never asked for. With this option, the addresses that the link
   * starts with are not probed for duplicates, and are announced only if `eager` is set.
   * @internal
   */
  readonly neighbours?: Readonly<Record<string, string>>
  /** This host's name for DHCP servers, and often for the DNS too; none by default. */
  readonly hostName?: string
}

export interface CheckedEtherOptions {
  readonly mac: MacAddress | null
  readonly slaac: boolean
  readonly dhcp: boolean
  readonly eager: boolean
  readonly neighbours: readonly PermanentNeighbour[] | null
  readonly hostName: string
}

const KEYS: readonly string[] = [
  'mac',
  'slaac',
  'dhcp',
  'eager',
  'neighbours',
  'hostName',
] satisfies (keyof EtherOptions)[]

const bad = (text: string): StackError => new StackError('ERR_BAD_CONFIG', `ether: ${text}`)

/** @throws StackError `ERR_BAD_CONFIG` naming the option */
export function checkEtherOptions(options: unknown): CheckedEtherOptions {
  if (options !== undefined && (typeof options !== 'object' || options === null))
    throw bad(`options have to be { ${KEYS.join(', ')} }`)
  const given = (options ?? {}) as Record<string, unknown>
  checkKnownKeys('ether', given, KEYS)
  const { mac, slaac = false, dhcp = false, eager = false, hostName = '' } = given
  if (typeof slaac !== 'boolean') throw bad('slaac has to be true or false')
  if (typeof dhcp !== 'boolean') throw bad('dhcp has to be true or false')
  if (typeof eager !== 'boolean') throw bad('eager has to be true or false')
  if (typeof hostName !== 'string') throw bad('hostName has to be text')
  const neighbours = given.neighbours === undefined ? null : readNeighbours(given.neighbours)
  return { mac: mac === undefined ? null : readMac(mac), slaac, dhcp, eager, neighbours, hostName }
}

/** @throws StackError `ERR_BAD_CONFIG` */
export function readNeighbours(table: unknown): PermanentNeighbour[] {
  if (typeof table !== 'object' || table === null) throw bad('neighbours has to be { ADDRESS: MAC }')
  const entries = Object.entries(table)
  if (entries.length > PERMANENT_MAX) throw bad(`neighbours may have at most ${PERMANENT_MAX} addresses`)
  return entries.map(([text, mac]) => {
    // The table belongs to one link, so it has no zones.
    const address = parseAddress(text.split('%')[0]!)
    if (address === null) throw bad(`neighbours has to list addresses, not ${JSON.stringify(text)}`)
    return { address: address.words, mac: readMac(mac) }
  })
}

function readMac(mac: unknown): MacAddress {
  const parsed = typeof mac === 'string' ? parseMac(mac) : null
  if (parsed !== null && isHostMac(parsed)) return parsed
  const text = JSON.stringify(mac)
  throw bad(`mac has to be the hardware address of one host, as 02:00:5e:10:00:01, not ${text}`)
}
