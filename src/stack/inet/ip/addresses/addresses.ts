/**
 * The stack's addresses, and the classification of any address as local, broadcast, multicast member, invalid and so
 * on. `destinations.ts` caches the result per destination.
 *
 * MLD does not report the group of a router's subnet-router anycast address, so a snooping switch may hide that address
 * from neighbours. Several links may have the same link-local address.
 */

import {
  formatPrefix,
  type IpAddress,
  isLoopback,
  isLoopbackV4,
  isLoopbackV6,
  isMapped,
  isMulticast,
  isMulticastV4,
  isMulticastV6,
  isThisNetworkV4,
  isUnspecified,
  isUnspecifiedV6,
  LIMITED_BROADCAST,
  MAPPED_WORD,
  maskWord,
  network,
  type Prefix,
  parseAddress,
  sameAddress,
} from '../../../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../../../base/address/zone.ts'
import { StackError } from '../../../base/errors.ts'
import type { IpInterface } from './interfaces.ts'

/** Maximum addresses per stack. */
export const ADDRESSES_MAX = 2_048

/** 127.255.255.255, the broadcast address of the loopback. */
export const LOOPBACK_BROADCAST = 0x7fff_ffff

/** Kinds of addresses, from this stack's point of view. */
export const KIND_UNREACHABLE = 0
/** One of our own addresses. */
export const KIND_LOCAL = 1
/** Another host's address, with a route to it. */
export const KIND_UNICAST = 2
/** The limited broadcast address, or the broadcast address of one of our subnets. */
export const KIND_BROADCAST = 3
/** A multicast group that every host is in, or that an endpoint has joined. */
export const KIND_JOINED_GROUP = 4
/** Any other multicast group. */
export const KIND_MULTICAST = 5
/** 127.0.0.0/8 or ::1: never on a wire. */
export const KIND_LOOPBACK = 6
/** Can be neither source nor destination of a packet. */
export const KIND_INVALID = 7
/** A link-local address whose zone matches none of our links. */
export const KIND_ZONE_UNKNOWN = 8
/** On a gateway, in place of `KIND_UNREACHABLE`: delivered here, and valid as a source (`../../foreign.ts`). */
export const KIND_FOREIGN = 9

/**
 * `own`: announced to neighbours, and used as the source of our packets.
 * `virtual`: announced at once, because another node may have had the address.
 * `silent`: not announced, because another node answers for the address.
 * A `virtual` or `silent` address is used as a source only in replies to packets sent to that address.
 */
export type AddressRole = 'own' | 'virtual' | 'silent'

export interface OwnAddress {
  readonly interface: IpInterface
  readonly prefix: Prefix
  readonly role: AddressRole
}

/** Why an interface cannot have an address; null if it can. */
export function addressFault(
  { address, length }: Prefix,
  isOnLoopback: boolean,
  isTunnel = false,
): string | null {
  if (isUnspecified(address) || isMulticast(address)) return 'it is not a unicast address'
  if (isLoopback(address) !== isOnLoopback) return 'loopback addresses belong on the loopback interface, only'
  const [w0, w1, w2, w3] = address.words
  if (address.family === 6) return isMapped(w0, w1, w2) ? 'it is an IPv4 address; write it as one' : null
  if (isThisNetworkV4(w3) || w3 === LIMITED_BROADCAST) return 'it is reserved'
  if (length > 30 || isTunnel) return null
  if ((w3 & ~maskWord(length)) === 0) return 'it is the address of the subnet'
  return (w3 | maskWord(length)) === -1 ? 'it is the broadcast of the subnet' : null
}

function checkAddress(owner: IpInterface, prefix: Prefix): void {
  const fault = addressFault(prefix, owner.loopback, owner.isTunnel)
  if (fault !== null)
    throw new StackError(
      'ERR_BAD_ADDRESS',
      `${formatPrefix(prefix)} cannot be an address of ${owner.name}: ${fault}`,
    )
}

export class AddressTable {
  private list: OwnAddress[] = []
  /** The addresses by each of their {@link indexKeys}, in the order of the list. Null until it is needed again. */
  private index: Index | null = null

  get all(): readonly OwnAddress[] {
    return this.list
  }

  /** The addresses of one interface. */
  onLink(link: IpInterface): readonly OwnAddress[] {
    return this.byKey(link)
  }

  private byKey(key: Key): readonly OwnAddress[] {
    this.index ??= this.list.reduce(addToIndex, new Map())
    return this.index.get(key) ?? NONE
  }

  /** Call it when a link's `lanLength` has changed. */
  reindex(): void {
    this.index = null
  }

  /**
   * @throws StackError `ERR_BAD_ADDRESS` if it is not a valid host address, `ERR_ADDR_IN_USE` if it is already assigned
   */
  add(owner: IpInterface, prefix: Prefix, role: AddressRole = 'own'): OwnAddress {
    const { address } = prefix
    const text = formatPrefix(prefix)
    checkAddress(owner, prefix)
    const [w0] = address.words
    // Link-local addresses such as fe80::1 need to be unique only per link.
    const isTaken = (own: OwnAddress): boolean =>
      sameAddress(own.prefix.address, address) && (w0 !== LINK_LOCAL_WORD || own.interface === owner)
    if (this.list.some(isTaken))
      throw new StackError('ERR_ADDR_IN_USE', `${text}: this stack has the address already`)
    if (this.list.length >= ADDRESSES_MAX)
      throw new StackError('ERR_NO_BUFFERS', `a stack has at most ${ADDRESSES_MAX} addresses`)
    const own = { interface: owner, prefix, role }
    this.list.push(own)
    if (this.index !== null) addToIndex(this.index, own)
    return own
  }

  /** @returns null if that interface has no such address */
  remove(owner: IpInterface, address: IpAddress): OwnAddress | null {
    const own = this.list.find(each => each.interface === owner && sameAddress(each.prefix.address, address))
    if (own === undefined) return null
    this.list = this.list.filter(each => each !== own)
    this.reindex()
    return own
  }

  /** Gives an address of that interface another prefix length. @returns its former prefix @throws StackError */
  resize(owner: IpInterface, prefix: Prefix): Prefix {
    checkAddress(owner, prefix)
    const own = this.list.find(
      each => each.interface === owner && sameAddress(each.prefix.address, prefix.address),
    )!
    this.list = this.list.map(each => (each === own ? { interface: owner, prefix, role: own.role } : each))
    this.reindex()
    return own.prefix
  }

  removeAll(owner: IpInterface): void {
    this.list = this.list.filter(each => each.interface !== owner)
    this.reindex()
  }

  /** Finds the interface that has an address. Null if none does, or if the text is not an address. */
  interfaceOf(text: string): IpInterface | null {
    const address = parseAddress(text)
    const own = this.list.find(each => address !== null && sameAddress(each.prefix.address, address))
    return own?.interface ?? null
  }

  /** Finds the interface that has an IPv4 address. The loopback has all of 127.0.0.0/8. */
  ownerOf4(word: number): IpInterface | null {
    for (const own of this.list) {
      const { family, words } = own.prefix.address
      if (family === 4 && (own.interface.loopback ? isLoopbackV4(word) : words[3] === word))
        return own.interface
    }
    return null
  }

  has(address: IpAddress): boolean {
    return this.list.some(own => sameAddress(own.prefix.address, address))
  }

  /** The kind of an address; `KIND_UNICAST` if it is another host's, whether or not there is a route. */
  kindOf(w0: number, w1: number, w2: number, w3: number): number {
    return isMapped(w0, w1, w2) ? this.kindOf4(w3) : this.kindOf6(w0, w1, w2, w3)
  }

  private kindOf4(word: number): number {
    if (word === LIMITED_BROADCAST || word === LOOPBACK_BROADCAST) return KIND_BROADCAST
    if (isLoopbackV4(word)) return KIND_LOOPBACK
    // RFC 1122 §3.2.1.3: 224.0.0.1 is the group of all hosts.
    if (isMulticastV4(word)) return word === (0xe0000001 | 0) ? KIND_JOINED_GROUP : KIND_MULTICAST
    // 240.0.0.0/4 is reserved (RFC 1112 §4), but Linux routes it, and private networks use it.
    if (isThisNetworkV4(word)) return KIND_INVALID
    for (const { prefix } of this.byKey(keyOf4(word))) {
      if (prefix.address.family === 4 && prefix.address.words[3] === word) return KIND_LOCAL
    }
    return this.subnetOf(word) === null ? KIND_UNICAST : KIND_BROADCAST
  }

  /**
   * Finds our address whose subnet has `word` as its broadcast address: host bits all ones or, as on old hosts, all
   * zeros (RFC 1122 §3.3.6). Two-host subnets have no broadcast address (RFC 3021).
   */
  subnetOf(word: number): OwnAddress | null {
    for (const own of this.byKey(keyOf4(word))) {
      const { address } = own.prefix
      const length = own.interface.lanLength ?? own.prefix.length
      if (address.family !== 4 || length > 30 || own.interface.loopback || own.interface.isTunnel) continue
      const mask = maskWord(length)
      if (((word ^ address.words[3]) & mask) !== 0) continue
      if ((word & ~mask) === 0 || (word | mask) === -1) return own
    }
    return null
  }

  private kindOf6(w0: number, w1: number, w2: number, w3: number): number {
    if (isUnspecifiedV6(w0, w1, w2, w3)) return KIND_INVALID
    if (isLoopbackV6(w0, w1, w2, w3)) return KIND_LOOPBACK
    if (isMulticastV6(w0)) return this.isMember6(w0, w1, w2, w3) ? KIND_JOINED_GROUP : KIND_MULTICAST
    return this.ownerOf(w0, w1, w2, w3) === null ? KIND_UNICAST : KIND_LOCAL
  }

  /** Finds the interface that has an IPv6 address. For a link-local address without a zone, returns the first match. */
  ownerOf(w0: number, w1: number, w2: number, w3: number): IpInterface | null {
    for (const own of this.byKey(keyOf(w0, w1, w2, w3))) {
      const { family, words } = own.prefix.address
      if (family !== 6 || words[3] !== w3 || words[2] !== w2 || words[0] !== w0) continue
      if (words[1] === w1 || (w0 === LINK_LOCAL_WORD && own.interface.zone === w1)) return own.interface
    }
    return null
  }

  /**
   * Whether an address is the subnet-router anycast address of one of our IPv6 subnets (RFC 4291 §2.6.1), and is not
   * assigned as well.
   * @param link - consider only the subnets of this link
   */
  isAnycast(w0: number, w1: number, w2: number, w3: number, link: IpInterface | null = null): boolean {
    if ((w3 & 3) !== 0) return false
    for (const own of this.byKey(keyOf(w0, w1, w2, w3))) {
      const { address, length } = own.prefix
      const { words } = address
      if (!hasAnycast(own.prefix) || (link !== null && own.interface !== link)) continue
      const isZone = w0 === LINK_LOCAL_WORD && w1 === own.interface.zone
      if (
        (words[0] & maskWord(length)) === w0 &&
        (words[1] & maskWord(length - 32)) === (isZone ? 0 : w1) &&
        (words[2] & maskWord(length - 64)) === w2 &&
        (words[3] & maskWord(length - 96)) === w3
      )
        return this.ownerOf(w0, w1, w2, w3) === null
    }
    return false
  }

  /** RFC 4291 §2.8: all nodes (interface- and link-local), and the solicited-node groups of our addresses. */
  private isMember6(w0: number, w1: number, w2: number, w3: number): boolean {
    if (w1 !== 0) return false
    if ((w0 === (0xff020000 | 0) || w0 === (0xff010000 | 0)) && w2 === 0 && w3 === 1) return true
    if (w0 !== (0xff020000 | 0) || w2 !== 1 || w3 >>> 24 !== 0xff) return false
    return this.list.some(
      ({ prefix }) => prefix.address.family === 6 && ((prefix.address.words[3] ^ w3) & 0xffffff) === 0,
    )
  }
}

type Key = number | IpInterface
type Index = Map<Key, OwnAddress[]>
const NONE: readonly OwnAddress[] = []

/** Hashes an address without its zone. Addresses can share a key. */
const keyOf = (w0: number, w1: number, w2: number, w3: number): number =>
  Math.imul(Math.imul(w0 === LINK_LOCAL_WORD ? 0 : w0 ^ w1, 0x9e3779b1) ^ w2, 0x85ebca77) ^ w3
const keyOf4 = (word: number): number => keyOf(0, 0, MAPPED_WORD, word)

/** An address is found by its interface, by itself, and by its subnet's broadcast or anycast addresses. */
function indexKeys({ interface: link, prefix }: OwnAddress): Key[] {
  const { family, words } = prefix.address
  if (family === 6) return [link, keyOf(...words), keyOf(...network(prefix).address.words)]
  const mask = maskWord(link.lanLength ?? prefix.length)
  return [link, ...[words[3], words[3] & mask, words[3] | ~mask].map(keyOf4)]
}

function addToIndex(index: Index, own: OwnAddress): Index {
  for (const key of new Set(indexKeys(own))) if (!index.get(key)?.push(own)) index.set(key, [own])
  return index
}

/** Whether a subnet has a subnet-router anycast address. One of two addresses has none (RFC 6164). */
export const hasAnycast = ({ address, length }: Prefix): boolean => address.family === 6 && length < 127
