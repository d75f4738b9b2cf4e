/** Host name lookup in a hosts table, ignoring case and a trailing dot (RFC 4343, hosts(5)). */

/** Lower case, without a final dot. */
export const canonicalName = (name: string): string => name.toLowerCase().replace(/\.$/, '')

/** The addresses of all entries that have this name, in any spelling. */
export function addressesOfHost(hosts: Readonly<Record<string, readonly string[]>>, name: string): string[] {
  const wanted = canonicalName(name)
  const spellings = Object.keys(hosts).filter(each => canonicalName(each) === wanted)
  return [...new Set(spellings.flatMap(each => hosts[each]!))]
}

/** The link that holds the own addresses of a lab's node: a wire whose other end is unused. */
export const SELF_LINK = 'self'

export const isLocalhost = (name: string): boolean => canonicalName(name) === 'localhost'
