/**
 * Shows the node's links as the network interfaces of an unmodified program, since its sockets can bind only to those.
 */
import { syncBuiltinESMExports } from 'node:module'
import os, { type NetworkInterfaceInfo } from 'node:os'
import { formatV4Word, formatV6Words, maskWord, parsePrefix } from '../../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import type { LinkAddresses } from '../../transport/link-addresses.ts'
import type { RelayLink } from './link.ts'

export function interceptInterfaces(link: RelayLink): void {
  os.networkInterfaces = () => toNetworkInterfaces(link.requestSync({ kind: 'links' }).value ?? [])
  syncBuiltinESMExports()
}

export const toNetworkInterfaces = (
  links: readonly LinkAddresses[],
): Record<string, NetworkInterfaceInfo[]> =>
  Object.fromEntries(
    links
      .filter(({ addresses }) => addresses.length > 0)
      .map(each => [each.name, each.addresses.map(cidr => toInterfaceInfo(each, cidr))]),
  )

/** Describes an address in the format of node:os. */
function toInterfaceInfo({ index, isLoopback, mac }: LinkAddresses, cidr: string): NetworkInterfaceInfo {
  const { address: parsed, length } = parsePrefix(cidr)!
  const address = cidr.slice(0, cidr.indexOf('/'))
  const rest = { mac: mac ?? '00:00:00:00:00:00', internal: isLoopback, cidr }
  if (parsed.family === 4)
    return { address, netmask: formatV4Word(maskWord(length)), family: 'IPv4', ...rest }
  const word = (i: number): number => maskWord(length - 32 * i)
  const netmask = formatV6Words(word(0), word(1), word(2), word(3))
  const scopeid = parsed.words[0] === LINK_LOCAL_WORD ? index : 0
  return { address, netmask, family: 'IPv6', ...rest, scopeid }
}
