/**
 * The order in which a program tries the addresses of a name: RFC 6724 §6, with the default tables of the GNU C library. These
 * follow RFC 3484, and put unique local IPv6 addresses before IPv4. Rules 3, 4 and 7 need kinds of addresses that a node does not have.
 */
import {
  type IpAddress,
  isLinkLocal,
  isLoopback,
  type Prefix,
  parsePrefix,
  prefixContains,
} from '../../base/address/address.ts'

export interface AddressCandidate {
  readonly address: IpAddress
  /** The source address for this destination, with its prefix length. Null if there is no route. */
  readonly source: Prefix | null
}

interface Policy {
  readonly precedence: number
  readonly label: number
}

const IPV4: Policy = { precedence: 10, label: 4 }
const OTHER_IPV6: Policy = { precedence: 40, label: 1 }
const SITE_LOCAL = parsePrefix('fec0::/10')!
/** The policy table. The first match wins. */
const POLICIES: readonly (readonly [Prefix, Policy])[] = [
  [parsePrefix('::1/128')!, { precedence: 50, label: 0 }],
  [parsePrefix('::/96')!, { precedence: 20, label: 3 }],
  [parsePrefix('2002::/16')!, { precedence: 30, label: 2 }],
  [parsePrefix('2001::/32')!, { precedence: 40, label: 7 }],
  [parsePrefix('fc00::/7')!, { precedence: 40, label: 6 }],
  [SITE_LOCAL, { precedence: 40, label: 5 }],
]

const SCOPE_LINK = 2
const SCOPE_SITE = 5
const SCOPE_GLOBAL = 14

const policyOf = (address: IpAddress): Policy =>
  address.family === 4
    ? IPV4
    : (POLICIES.find(([prefix]) => prefixContains(prefix, address))?.[1] ?? OTHER_IPV6)

function scopeOf(address: IpAddress): number {
  if (isLoopback(address) || isLinkLocal(address)) return SCOPE_LINK
  return prefixContains(SITE_LOCAL, address) ? SCOPE_SITE : SCOPE_GLOBAL
}

/**
 * Length of the common prefix, at most the source's prefix length (§2.2). As in the C library, IPv4 counts only within
 * the source's subnet.
 */
function commonBits(source: Prefix, address: IpAddress): number {
  if (prefixContains(source, address)) return source.length
  if (address.family === 4) return 0
  const i = address.words.findIndex((word, at) => word !== source.address.words[at])
  return 32 * i + Math.clz32(address.words[i]! ^ source.address.words[i]!)
}

/** A destination's rank under each rule. Higher wins. */
function ranksOf({ address, source }: AddressCandidate): readonly number[] {
  const { precedence, label } = policyOf(address)
  const scope = scopeOf(address)
  if (source === null) return [0, 0, 0, precedence, -scope, 0]
  return [
    1, // Rule 1: avoid unusable destinations.
    Number(scope === scopeOf(source.address)), // Rule 2: prefer matching scope.
    Number(label === policyOf(source.address).label), // Rule 5: prefer matching label.
    precedence, // Rule 6. It also separates the families, so that rule 9 compares within one.
    -scope, // Rule 8: prefer smaller scope.
    commonBits(source, address), // Rule 9: use the longest matching prefix.
  ]
}

/** Sorts destinations. Ties keep their order (rule 10). */
export function sortDestinations<T extends AddressCandidate>(destinations: readonly T[]): T[] {
  return destinations.toSorted((a, b) => {
    const otherRanks = ranksOf(b)
    return ranksOf(a).reduce((order, rank, rule) => order || otherRanks[rule]! - rank, 0)
  })
}
