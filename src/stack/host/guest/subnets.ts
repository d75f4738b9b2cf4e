/** The addresses of a guest and its gateway, in subnets that the host does not use. */

import {
  type Family,
  formatAddress,
  formatPrefix,
  network,
  type Prefix,
  parsePrefix,
  prefixContains,
} from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'

const numbered = (count: number, at: (i: number) => string): string[] =>
  Array.from({ length: count }, (_, i) => at(i))

/** Subnets in the order of choice. The spare ones lie far from the first, whose neighbours a host often reaches too. */
const CANDIDATES: Record<Family, readonly string[]> = {
  4: [
    '10.0.2.0/24',
    ...numbered(16, i => `${['10.213', '172.29', '192.168', '100.127'][i % 4]}.${240 + (i >> 2)}.0/24`),
  ],
  6: ['fd00:2::/64', ...numbered(16, i => `fd9c:71e4:b3a2:${i + 1}::/64`)],
}
export const DEFAULT_SUBNETS: readonly string[] = [CANDIDATES[4][0]!, CANDIDATES[6][0]!]
/** Ranges with another meaning, among them those of stand-in addresses. */
const RESERVED = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '198.18.0.0/15',
  '224.0.0.0/3',
  '::/3',
  '2001:2::/48',
  'fe00::/7',
]

const toPrefix = (text: string): Prefix => parsePrefix(text)!
const overlap = (a: Prefix, b: Prefix): boolean =>
  a.address.family === b.address.family && (prefixContains(a, b.address) || prefixContains(b, a.address))

/** The address of a subnet that ends in these digits, as 10.0.2.100 and fd00:2::100 do. */
export function addressIn(subnet: string, digits: number): string {
  const { family, words } = toPrefix(subnet).address
  const last = Number.parseInt(`${digits}`, family === 4 ? 10 : 16)
  return formatAddress({ family, words: [words[0], words[1], words[2], words[3] + last] })
}

export const gatewayIn = (subnet: string): string => addressIn(subnet, 2)
export const guestIn = (subnet: string): string => addressIn(subnet, 100)
/** The source address of a program's flows from its own localhost to a port of the host. */
export const localhostAlias = (gateway: string): string => gateway.replace(/\w+$/, '127')
export const withPrefixLength = (address: string): string => `${address}/${address.includes(':') ? 64 : 24}`

/** @returns the subnet in its usual spelling @throws StackError `ERR_BAD_ARGUMENT` */
export function checkSubnet(text: string): string {
  const prefix = parsePrefix(text)
  const fits = prefix !== null && prefix.length === (prefix.address.family === 4 ? 24 : 64)
  if (fits && formatPrefix(network(prefix)) === formatPrefix(prefix) && !text.includes('%'))
    if (!RESERVED.some(reserved => overlap(toPrefix(reserved), prefix))) return formatPrefix(prefix)
  throw new StackError('ERR_BAD_ARGUMENT', `"${text}" cannot be the subnet`, {
    hint: 'give a private /24 or /64 that the host does not need, as 192.168.99.0/24 or fd00:99::/64',
  })
}

/**
 * The first choice that overlaps no route, or else the one with the widest routes: few of their addresses are in use.
 * VPNs split the default route into halves, so those count as default routes.
 */
export function freeSubnet(choices: readonly string[], routes: readonly string[]): string {
  const taken = routes.map(toPrefix).filter(({ length }) => length > 1)
  let best = { choice: choices[0]!, length: Number.POSITIVE_INFINITY }
  for (const choice of choices) {
    const prefix = toPrefix(choice)
    const length = taken.reduce(
      (most, route) => (overlap(route, prefix) ? Math.max(most, route.length) : most),
      0,
    )
    if (length === 0) return choice
    if (length < best.length) best = { choice, length }
  }
  return best.choice
}

export const FALLBACK_SUBNETS: readonly string[] = CANDIDATES[4].slice(1)

/**
 * @param given - at most one subnet of each family, which is used whatever the routes are
 * @param routes - prefixes that the guest must still reach
 * @returns a subnet of IPv4, then one of IPv6
 */
export function chooseSubnets(given: readonly string[], routes: readonly string[]): string[] {
  const wanted = given.map(checkSubnet)
  return ([4, 6] as const).map(family => {
    const own = wanted.filter(subnet => subnet.includes(':') === (family === 6))
    if (own.length > 1)
      throw new StackError('ERR_BAD_ARGUMENT', `give one subnet of IPv${family}, not ${own.join(' and ')}`)
    // Inside another guest, the earlier choices are in use on its host, whose routes do not show here.
    const outer = CANDIDATES[family].findLastIndex(subnet =>
      routes.includes(`${guestIn(subnet)}/${family === 4 ? 32 : 128}`),
    )
    return (
      own[0] ??
      freeSubnet(
        outer + 1 < CANDIDATES[family].length ? CANDIDATES[family].slice(outer + 1) : CANDIDATES[family],
        routes,
      )
    )
  })
}
