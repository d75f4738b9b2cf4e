/** A program reads /etc/hosts itself, so only an address of its own shows which of several names it has called. */

import { hostname } from 'node:os'
import { isLinkLocal, isMulticast, parseAddress } from '../../../stack/base/address/address.ts'
import { canonicalName } from '../../../stack/base/address/hosts.ts'
import { scopeOf } from '../rules/rules-scope.ts'
import { hostsAddress, hostsFile } from './dns-host.ts'
import { SYNTHETIC_MAX, syntheticAddress } from './name-cache.ts'

/** Most names that get a stand-in. */
const ALIASES_MAX = 65_536

/** Names of the hosts file and their real addresses, by stand-in. */
export type HostsAliases = ReadonlyMap<string, { readonly name: string; readonly address: string }>

/**
 * Gives a stand-in to each name but the first of an outside address. Addresses of the machine's own name stay, since
 * programs listen on them.
 * @returns no files if the guest can read the host's
 */
export function guestHosts(): { files: Record<string, string>; aliases: HostsAliases } {
  const { lines, names, addresses } = hostsFile()
  const own = addresses.get(canonicalName(hostname()))
  const aliases = new Map<string, { name: string; address: string }>()
  const syntheticAddresses = new Map<string, string>()
  for (const [address, all] of names) {
    const parsed = parseAddress(address)!
    const isLocal = scopeOf(parsed) === 'loopback' || isMulticast(parsed) || isLinkLocal(parsed)
    if (isLocal || own?.has(address)) continue
    for (const name of [...all].slice(1, 1 + ALIASES_MAX - aliases.size)) {
      // Lookups take their stand-ins from the other end of the range.
      const synthetic = syntheticAddress(SYNTHETIC_MAX - aliases.size, parsed.family)
      aliases.set(synthetic, { name, address })
      syntheticAddresses.set(`${address} ${name}`, synthetic)
    }
  }
  if (aliases.size === 0) return { files: {}, aliases }
  const text = lines.flatMap(([first = '', ...words]) => {
    const address = hostsAddress(first)
    const syntheticAddressOf = (word: string): string | undefined =>
      syntheticAddresses.get(`${address} ${canonicalName(word)}`)
    const unchanged = words.filter(word => syntheticAddressOf(word) === undefined)
    const moved = words.filter(syntheticAddressOf).map(word => `${syntheticAddressOf(word)} ${word}\n`)
    return unchanged.length > 0 ? [`${first} ${unchanged.join(' ')}\n`, ...moved] : moved
  })
  return { files: { '/etc/hosts': text.join('') }, aliases }
}
