/** The options of the service `boot`, and the mistakes in them that a schema cannot see. Addresses are words. */

import type { OptionProblem } from '../../../node/services/declaration.ts'
import { maskWord, parseAddress, parsePrefix } from '../../../stack/base/address/address.ts'
import type { Labels } from '../../centre/service/protocol/messages.ts'

export const TFTP_PORT = 69
/** The port at which PXE firmware asks a proxy for its boot file. */
export const PXE_PORT = 4011
/** Most addresses in all pools together. */
export const POOL_ADDRESSES_MAX = 16_384

export interface SubnetConfig {
  readonly subnet: string
  readonly pool?: string | undefined
  readonly router?: string | undefined
  readonly dns: readonly string[]
  readonly domain?: string | undefined
  /** Lease time, in ms. */
  readonly lease: number
}

/** The properties that the service gives to a machine. */
export interface MachineTraits {
  readonly labels: Labels
  /** Groups of its certificate. */
  readonly groups: readonly string[]
  /** Further arguments of its kernel. */
  readonly arguments?: string | undefined
}

export interface MachineConfig extends MachineTraits {
  readonly mac: string
  readonly address?: string | undefined
}

export interface BootConfig {
  readonly directory: string
  readonly port: number
  readonly links: readonly string[]
  readonly dhcp: 'proxy' | false | readonly SubnetConfig[]
  readonly networks: readonly string[]
  readonly machines: Readonly<Record<string, MachineConfig>>
  readonly anyone: false | (MachineTraits & { readonly prefix: string })
  readonly arguments?: string | undefined
  readonly centre: readonly string[]
  readonly trusted: readonly string[]
}

/** An IPv4 network, with an address in it. */
export interface WordPrefix {
  readonly address: number
  readonly mask: number
}

/** @returns 0 unless the text is an IPv4 address */
export function parseAddressWord(text = ''): number {
  const address = parseAddress(text)
  return address?.family === 4 ? address.words[3] : 0
}

export function parseWordPrefix(text: string): WordPrefix | null {
  const prefix = parsePrefix(text)
  return prefix?.address.family === 4
    ? { address: prefix.address.words[3], mask: maskWord(prefix.length) }
    : null
}

export const isInNetwork = ({ address, mask }: WordPrefix, word: number): boolean =>
  ((address ^ word) & mask) === 0

/** Returns true if a host of the network may have the address. */
export const isHostIn = (prefix: WordPrefix, word: number): boolean =>
  isInNetwork(prefix, word) && (word & ~prefix.mask) !== 0 && (word | prefix.mask) !== -1

/** The first address of `FIRST-LAST`, and the number of addresses. */
export function parsePoolRange(pool: string | undefined): { readonly first: number; readonly count: number } {
  if (pool === undefined) return { first: 0, count: 0 }
  const [first = 0, last = 0] = pool.split('-').map(end => parseAddressWord(end.trim()))
  return { first, count: (last >>> 0) - (first >>> 0) + 1 }
}

export const subnetsOf = ({ dhcp }: BootConfig): readonly SubnetConfig[] =>
  typeof dhcp === 'object' ? dhcp : []

function subnetsProblem(subnets: readonly SubnetConfig[]): string | null {
  for (const [at, { subnet, pool, router }] of subnets.entries()) {
    const prefix = parseWordPrefix(subnet)!
    const { first, count } = parsePoolRange(pool)
    if (
      pool !== undefined &&
      (count < 1 || !isHostIn(prefix, first) || !isHostIn(prefix, (first + count - 1) | 0))
    )
      return `the pool ${pool} must go from a lower to a higher address of hosts in ${subnet}`
    if (router !== undefined && !isHostIn(prefix, parseAddressWord(router)))
      return `the router ${router} must be in ${subnet}`
    const other = subnets.find(
      (one, i) => i !== at && isInNetwork(prefix, parseWordPrefix(one.subnet)!.address),
    )
    if (other !== undefined) return `${subnet} overlaps ${other.subnet}: list each subnet once`
  }
  const total = subnets.reduce((sum, { pool }) => sum + parsePoolRange(pool).count, 0)
  return total > POOL_ADDRESSES_MAX
    ? `the pools may have ${POOL_ADDRESSES_MAX} addresses, not ${total}`
    : null
}

function machinesProblem(config: BootConfig, node: string): string | null {
  const subnets = subnetsOf(config).map(({ subnet }) => parseWordPrefix(subnet)!)
  const owners = new Map<string, string>()
  for (const [name, { mac, address }] of Object.entries(config.machines)) {
    if (name === node) return `${name} is this node: give the machine another name`
    for (const value of address === undefined ? [mac] : [mac, address]) {
      if (owners.has(value)) return `${owners.get(value)} and ${name} both have ${value}`
      owners.set(value, name)
    }
    if (
      address !== undefined &&
      subnets.length > 0 &&
      !subnets.some(one => isHostIn(one, parseAddressWord(address)))
    )
      return `the address ${address} of ${name} must be in a subnet under "dhcp"`
  }
  return null
}

export function bootProblem(config: BootConfig, node: { readonly name: string }): OptionProblem | null {
  const [dhcp, machines] = [subnetsProblem(subnetsOf(config)), machinesProblem(config, node.name)]
  if (dhcp !== null) return { key: 'dhcp', message: dhcp }
  return machines === null ? null : { key: 'machines', message: machines }
}
