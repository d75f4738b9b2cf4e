/** Addresses that move between nodes. Only the node that currently provides the service answers for them. */
import { parseAddress, prefixContains, sameAddress } from '../../../base/address/address.ts'
import { StackError } from '../../../base/errors.ts'
import type { Stream } from '../../../streams/stream.ts'
import { addAddress, removeAddress } from '../control.ts'
import type { Ip } from '../ip.ts'
import type { OwnAddress } from './addresses.ts'

export interface LinkOfAddress {
  readonly name: string
  readonly isUp: boolean
  readonly stream: Stream
  /** Whether the address is in a subnet of the link. */
  readonly isOnLink: boolean
  /** Whether it is a fixed address of this stack. */
  readonly isOwn: boolean
  /** Whether this link has it as a virtual address. */
  readonly isHeld: boolean
}

/** Returns the link that has a fixed address, or that leads to another address, even if that link is down. */
export function linkOf({ addresses, interfaces, routes }: Ip, text: string): LinkOfAddress | null {
  const address = read(text)
  const had = addresses.all.find(({ prefix }) => sameAddress(prefix.address, address))
  const own = had?.role === 'own' ? had.interface : undefined
  // A virtual address brings a route to itself, which says nothing about where it belongs.
  const ownLength = had?.role === 'virtual' ? had.prefix.length : -1
  const covering = routes.all.filter(
    ({ prefix, origin }) =>
      prefixContains(prefix, address) && !(origin === 'connected' && prefix.length === ownLength),
  )
  // A shorter prefix, such as a default route on another link, is no substitute.
  const best = covering.filter(({ prefix }) => prefix.length === covering[0]!.prefix.length)
  const route = best.find(each => each.interface.up) ?? best[0]
  const link = own ?? route?.interface ?? interfaces.find(each => each !== null && !each.loopback)
  if (!link) return null
  return {
    name: link.name,
    isUp: link.up,
    stream: link.out.stream,
    isOnLink: route !== undefined && route.gateway === null && route.prefix.length > 0,
    isOwn: own !== undefined,
    isHeld: had?.role === 'virtual' && had.interface === link,
  }
}

/**
 * Answers for an address from now on, and announces it to neighbours at once.
 * @param text - may have a prefix length
 * @throws StackError `ERR_ADDR_IN_USE` if it is one of this stack's own addresses, `ERR_NETWORK_UNREACHABLE` without a
 * link
 */
export function holdAddress(ip: Ip, text: string, link?: string): void {
  const [address = '', length = read(address).family === 4 ? 32 : 128] = text.split('/')
  link ??= linkOf(ip, address)?.name
  if (link === undefined)
    throw new StackError('ERR_NETWORK_UNREACHABLE', `${text}: there is no link that could have it`)
  addAddress(ip, link, `${address}/${length}`, 'virtual')
}

export function heldAddress(ip: Ip, text: string): OwnAddress | undefined {
  const address = read(text)
  return ip.addresses.all.find(each => each.role === 'virtual' && sameAddress(each.prefix.address, address))
}

/** Stops answering for an address. Harmless if this stack does not hold it. */
export function releaseAddress(ip: Ip, text: string): void {
  const own = heldAddress(ip, text)
  if (own !== undefined) removeAddress(ip, own.interface.name, text)
}

function read(text: string): NonNullable<ReturnType<typeof parseAddress>> {
  const address = parseAddress(text)
  if (address === null)
    throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not an IP address`)
  return address
}
