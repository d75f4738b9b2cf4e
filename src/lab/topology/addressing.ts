/** Allocates subnets from pools and host addresses from subnets. Addresses are text, both in and out. */

import { attempt } from '../../node/base/attempt.ts'
import { addressBytes, addressText, type IpPrefix, prefixBytes } from '../../stack/base/address/address.ts'
import { StackError } from '../../stack/base/errors.ts'

/** Strips the prefix length: `10.77.1.2/24` gives `10.77.1.2`. */
export function cidrAddress(cidr: string): string {
  const slash = cidr.indexOf('/')
  return slash < 0 ? cidr : cidr.slice(0, slash)
}

/** An IPv4 and an IPv6 prefix from which subnets are cut. */
export interface Pool {
  readonly ipv4: string
  readonly ipv6: string
}

/** Address pools for a lab whose file names no addresses. */
export const DEFAULT_POOLS = {
  /** One /24 and one /64 for each node. */
  nodes: { ipv4: '10.77.0.0/16', ipv6: 'fd77::/16' },
  /** One /30 and one /64 for each point-to-point link. */
  links: { ipv4: '10.76.0.0/16', ipv6: 'fd76::/16' },
  /** One /24 and one /64 for each segment. */
  segments: { ipv4: '10.78.0.0/16', ipv6: 'fd78::/16' },
} as const satisfies Record<string, Pool>

export type PoolName = keyof typeof DEFAULT_POOLS

/** Number of /24 subnets in a default pool. */
export const POOL_SUBNETS = 256

/** IPv4 pools in which a large lab continues when a default pool is used up. */
export const OVERFLOW_POOLS = { nodes: '10.80.0.0/14', segments: '10.112.0.0/12' } as const

export function familyOf(text: string): 4 | 6 {
  return text.includes(':') ? 6 : 4
}

function toInteger(bytes: Uint8Array): bigint {
  return bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n)
}

function integerToAddress(value: bigint, bytes: number): string {
  const out = new Uint8Array(bytes)
  for (let i = bytes - 1; i >= 0; i--, value >>= 8n) out[i] = Number(value & 0xffn)
  return addressText(out)
}

function networkOf({ address, length }: IpPrefix): bigint {
  const hostBits = BigInt(address.length * 8 - length)
  return (toInteger(address) >> hostBits) << hostBits
}

/** The network of `10.77.1.2/24` is `10.77.1.0/24`. */
export function subnetOf(cidr: string): string {
  const prefix = prefixBytes(cidr)
  return `${integerToAddress(networkOf(prefix), prefix.address.length)}/${prefix.length}`
}

/** The address in canonical form, for comparisons: `fd00:0::1/64` gives `fd00::1`. */
export function canonicalHost(cidr: string): string {
  return addressText(prefixBytes(cidr).address)
}

/** The prefix that holds one address only. */
export function asHostRoute(cidr: string): string {
  return `${cidrAddress(cidr)}/${familyOf(cidr) === 4 ? 32 : 128}`
}

export function prefixLength(cidr: string): number {
  return prefixBytes(cidr).length
}

/**
 * The n-th address of a subnet, with the subnet's prefix length.
 * @param n - 1 is the first host address
 * @throws {@link StackError} `ERR_BAD_CONFIG` if the subnet is too small
 */
export function hostAt(cidr: string, n: number): string {
  const prefix = prefixBytes(cidr)
  const bits = prefix.address.length * 8
  const value = networkOf(prefix) + BigInt(n)
  if (value >> BigInt(bits - prefix.length) !== networkOf(prefix) >> BigInt(bits - prefix.length)) {
    throw new StackError('ERR_BAD_CONFIG', `the subnet ${cidr} has no address number ${n}`)
  }
  return `${integerToAddress(value, prefix.address.length)}/${prefix.length}`
}

/**
 * The n-th subnet of a pool.
 * @param length - prefix length of the subnet, longer than the pool's
 * @throws {@link StackError} `ERR_BAD_CONFIG` if the pool is too small
 */
export function subnetAt(pool: string, length: number, n: number): string {
  const prefix = prefixBytes(pool)
  const bits = prefix.address.length * 8
  if (length < prefix.length || BigInt(n) >= 1n << BigInt(length - prefix.length)) {
    throw new StackError('ERR_BAD_CONFIG', `the pool ${pool} has no /${length} number ${n}`)
  }
  return `${integerToAddress(networkOf(prefix) + (BigInt(n) << BigInt(bits - length)), prefix.address.length)}/${length}`
}

/** The n-th IPv6 subnet in a readable form, with n in the group after the pool's prefix, as in `fd77:1::/64`. */
export function readableV6Subnet(pool: string, n: number): string {
  const { length } = prefixBytes(pool)
  const numbered = subnetAt(pool, Math.min(length + 16, 64), n)
  return `${cidrAddress(numbered)}/64`
}

/** A prefix as numbers: quick to compare with many others. */
export interface NumberedPrefix {
  /** Bits of an address: 32 or 128. */
  readonly bits: number
  readonly length: number
  /** The prefix's first address. */
  readonly start: bigint
}

export function numberPrefix(cidr: string): NumberedPrefix {
  const prefix = prefixBytes(cidr)
  return { bits: prefix.address.length * 8, length: prefix.length, start: networkOf(prefix) }
}

/** Clears an address's host bits for the given prefix length. */
export function prefixStart(address: bigint, bits: number, length: number): bigint {
  const hostBits = BigInt(bits - length)
  return (address >> hostBits) << hostBits
}

export function formatNumberedPrefix({ bits, length, start }: NumberedPrefix): string {
  return `${integerToAddress(start, bits / 8)}/${length}`
}

export function overlaps(a: NumberedPrefix, b: NumberedPrefix): boolean {
  if (a.bits !== b.bits) return false
  const hostBits = BigInt(a.bits - Math.min(a.length, b.length))
  return a.start >> hostBits === b.start >> hostBits
}

export const contains = (outer: NumberedPrefix, inner: NumberedPrefix): boolean =>
  outer.length <= inner.length && overlaps(outer, inner)

/** Sorts by family, then by address. */
export const byAddress = (a: NumberedPrefix, b: NumberedPrefix): number =>
  a.bits - b.bits || Number(a.start > b.start) - Number(a.start < b.start)

/** @returns two entries whose prefixes overlap; null if there are none */
export function findOverlap<T extends { readonly range: NumberedPrefix }>(all: readonly T[]): [T, T] | null {
  const sorted = all.toSorted((a, b) => byAddress(a.range, b.range))
  const at = sorted.findIndex(({ range }, i) => i > 0 && overlaps(sorted[i - 1]!.range, range))
  return at < 0 ? null : [sorted[at - 1]!, sorted[at]!]
}

/** True for `10.0.0.1/24` and `fd00::1/64`: an address with its length. */
export function isCidr(text: string): boolean {
  if (!text.includes('/')) return false
  return attempt(() => prefixBytes(text)) !== undefined
}

/** Whether all host bits are zero, so that the text names a network instead of a host. */
export function isNetwork(cidr: string): boolean {
  const { address, length } = prefixBytes(cidr)
  return (
    length < address.length * 8 && toInteger(addressBytes(cidrAddress(cidr))) === networkOf(prefixBytes(cidr))
  )
}
