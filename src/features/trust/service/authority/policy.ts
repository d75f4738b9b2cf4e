/** The names and addresses that a certificate may contain. Every node loads this file with the declaration. */
import {
  formatAddress,
  parseAddress,
  parsePrefix,
  prefixContains,
} from '../../../../stack/base/address/address.ts'

const LABEL = '[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?'
/** The last label begins with a letter, so that no client reads the name as an address, as it would `0x7f.1`. */
const DNS_NAME = new RegExp(`^(?:\\*\\.)?(?:${LABEL}\\.)*(?=[a-z])${LABEL}$`)
const DNS_NAME_LENGTH_MAX = 253

export const isAddress = (name: string): boolean => parseAddress(name) !== null

/** The one spelling of an address, or of a DNS name that may begin with `*.`; null if the text is neither. */
export function canonicalSubject(text: string): string | null {
  const address = text.includes('%') ? null : parseAddress(text)
  if (address !== null) return formatAddress(address).replace(/^::ffff:(?=.*\.)/, '')
  const name = text.replace(/[A-Z]/g, letter => letter.toLowerCase())
  return name.length <= DNS_NAME_LENGTH_MAX && DNS_NAME.test(name) ? name : null
}

export const isNamePattern = (text: string): boolean =>
  canonicalSubject(text) !== null || parsePrefix(text) !== null

/**
 * @param patterns - names, `*.DOMAIN` for all names below a domain, addresses, and prefixes
 * @param name - canonical
 */
export function matchesPolicy(patterns: readonly string[], name: string): boolean {
  const address = parseAddress(name)
  return patterns.some(pattern => {
    const exact = canonicalSubject(pattern)
    if (exact === null) return address !== null && prefixContains(parsePrefix(pattern)!, address)
    return exact === name || (address === null && exact.startsWith('*.') && name.endsWith(exact.slice(1)))
  })
}

/** True if a certificate for `name`, which may be a wildcard, is also valid for `other`. */
export const nameCovers = (name: string, other: string): boolean =>
  name === other || name === other.replace(/^[^.]+/, '*')
