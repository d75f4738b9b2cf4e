/** Hosts and ports as text, and the lookup of hosts in a table, ignoring case and a trailing dot (RFC 4343, hosts(5)). */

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

/**
 * Splits `HOST`, `HOST:PORT` or `[ADDRESS]:PORT`, and removes the brackets. The caller checks the port's range.
 * @param form - `needsPort`: so IPv6 needs no brackets; `anyPort`: the port need not be digits
 * @returns nothing for other text, such as an IPv6 address without brackets
 */
export function splitHostPort(text: string, form?: 'needsPort' | 'anyPort'): [host?: string, port?: string] {
  const [, bracketed, plain, port] = /^(?:\[(.+)\]|(.+?))(?::([^:]*))?$/s.exec(text) ?? []
  if (form === 'needsPort' ? port === undefined : plain?.includes(':')) return []
  if (form !== 'anyPort' && port !== undefined && !/^\d+$/.test(port)) return []
  const host = bracketed ?? plain
  return host === undefined ? [] : port === undefined ? [host] : [host, port]
}

/** Writes `HOST:PORT`, or `[ADDRESS]:PORT` for IPv6. */
export const joinHostPort = (host: string, port: number | string): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`

/** True for a port that can be called: 1 to 65535. */
export const isPort = (port: number): boolean => Number.isInteger(port) && port >= 1 && port <= 65_535

/** Splits `[ADDRESS:]HOST_PORT:PORT`. The caller checks the values; a missing port is NaN. */
export function splitPortMapping(text: string): { address: string; port: number; to: number } {
  const [to, port, ...rest] = text.split(':').reverse()
  const address = rest.reverse().join(':')
  return {
    address: address.replace(/^\[(.*)\]$/, '$1') || '127.0.0.1',
    port: Number(port || Number.NaN),
    to: Number(to),
  }
}

const V6_WORDS = 8

/** The name for a PTR query of an address. */
export function reverseName(words: readonly number[], family: 4 | 6): string {
  if (family === 4) {
    const word = words[3]!
    return `${word & 255}.${(word >>> 8) & 255}.${(word >>> 16) & 255}.${word >>> 24}.in-addr.arpa`
  }
  const hex = words.map(word => (word >>> 0).toString(16).padStart(V6_WORDS, '0')).join('')
  return `${[...hex].reverse().join('.')}.ip6.arpa`
}
