/** One link below IP, as IP sees it. */

import { type AddressWords, type IpAddress, type Prefix, parsePrefix } from '../../../base/address/address.ts'
import type { MacAddress } from '../../../base/address/mac.ts'
import { hasZone, LINK_LOCAL_WORD, linkZone } from '../../../base/address/zone.ts'
import { StackError } from '../../../base/errors.ts'
import { MTU_DEFAULT, MTU_MAX, MTU_MIN } from '../../../base/wire.ts'
import {
  LINK_CSUM,
  LINK_FRAMES,
  LINK_TRUSTED,
  LINK_TSO4,
  LINK_TSO6,
  LINK_USO,
} from '../../../streams/link-info.ts'
import type { AnyQueue } from '../../../streams/module.ts'

/** Maximum links per IP instance. The filter keeps a link's number in nine bits. */
export const INTERFACES_MAX = 511

export interface InterfaceOptions {
  /** Interface name of 1 to 15 characters, as in the kernel: letters, digits, `_ . -`. */
  readonly name: string
  /** Addresses with their prefix lengths: `10.77.1.2/24`. */
  readonly addresses?: readonly string[]
  /** Upper limit on packet size, even if the link's MTU is larger. */
  readonly mtu?: number
  /** Packets on this link come from this stack, so our own source addresses are not martians. */
  readonly loopback?: boolean
  /** A tunnel has no broadcasts, so the first and last address of its subnet are ordinary ones. */
  readonly isTunnel?: boolean
  readonly source?: SourceOptions | undefined
}

/** Makes a link's packets to other subnets come from the addresses of another link. */
export interface SourceOptions {
  readonly link: string
  /** Prefixes that count as subnets of the outgoing link. */
  readonly except?: readonly string[] | undefined
}

/** A module that announces a link's addresses to the neighbours on that link. */
export interface AddressAnnouncer {
  /** The link's own hardware address. */
  readonly mac: MacAddress
  /** @param isTaken - the address was taken over from another node, so announce it at once */
  addressAdded(address: IpAddress, isTaken: boolean): void
  addressRemoved(address: IpAddress): void
  /** Called when forwarding or a prefix length has changed, on which a router's anycast addresses depend. */
  anycastChanged(): void
  /**
   * @param sources - the sources whose datagrams to the group are wanted: null for all, empty if the group has no
   * members left
   */
  groupChanged(group: AddressWords, sources: readonly AddressWords[] | null): void
  /** Called when the link is unlinked from IP. */
  detached(): void
}

/** What the DHCP server and the IPv6 routers of a link have advertised, apart from addresses and routes. */
export interface AdvertisedSettings {
  /** 0 for none, as are the next two. */
  readonly mtu4: number
  readonly mtu6: number
  readonly hopLimit: number
  /** The addresses that were derived from prefixes, each with the routers that advertise its prefix. */
  readonly sources: readonly {
    readonly words: AddressWords
    readonly isDeprecated: boolean
    readonly routers: readonly AddressWords[]
  }[]
}

export class IpInterface {
  /** Interface number used in control blocks, starting at 1. */
  readonly index: number
  readonly name: string
  /** Zone number that this link's link-local addresses carry (`base/address/zone.ts`). */
  readonly zone: number
  readonly loopback: boolean
  readonly isTunnel: boolean
  readonly source: { readonly link: string; readonly except: readonly Prefix[] } | null
  /** Write queue of the multiplexor's lower side: `putnext(out, mp)` sends. */
  readonly out: AnyQueue
  /** Largest packet to send: the link's or the configured MTU, whichever is less. */
  mtu: number
  /** The same for IPv4, which a DHCP server may lower (RFC 2132 §5.1). */
  mtu4: number
  /** The same for IPv6, which a router may lower (RFC 4861 §6.3.4). */
  mtu6: number
  advertised: AdvertisedSettings = { mtu4: 0, mtu6: 0, hopLimit: 0, sources: [] }
  /** `LINK_*` bits. */
  capabilities = 0
  up = true
  /** Whether it leads to a kernel above the stack, and so to no other host. @internal */
  isKernelLink = false
  /** Null on a link without neighbours. */
  announcer: AddressAnnouncer | null = null
  /** Prefix length for broadcasts, if this link stands for a LAN. Its addresses have no route to their subnet. */
  lanLength: number | null = null
  packetsIn = 0
  packetsOut = 0
  private linkMtu = MTU_MAX
  private readonly mtuLimit: number

  constructor(index: number, options: InterfaceOptions, out: AnyQueue) {
    this.index = index
    this.name = options.name
    this.zone = linkZone(options.name)
    this.loopback = options.loopback ?? false
    this.isTunnel = options.isTunnel === true
    const { source } = options
    this.source = source
      ? { link: source.link, except: (source.except ?? []).flatMap(text => parsePrefix(text) ?? []) }
      : null
    this.out = out
    this.mtuLimit = options.mtu ?? MTU_MAX
    this.mtu = this.mtu4 = this.mtu6 = Math.min(this.mtuLimit, MTU_DEFAULT)
  }

  mtuOf(family: number): number {
    return family === 4 ? this.mtu4 : this.mtu6
  }

  /** Routes have to be looked up again after this. */
  advertise(advertised: AdvertisedSettings): void {
    this.advertised = advertised
    this.mtu4 = Math.min(this.mtu, advertised.mtu4 || MTU_MAX)
    this.mtu6 = Math.min(this.mtu, advertised.mtu6 || MTU_MAX)
  }

  /**
   * Returns the second word of an address received on this link, with the zone added. On the loopback, the header
   * already has it.
   */
  zonedWord(w0: number, w1: number): number {
    return w0 === LINK_LOCAL_WORD && !this.loopback ? this.zone : w1
  }

  /**
   * Returns the second word of an address sent on this link, without the zone. A multicast group's zone serves only to
   * select the link, so it is removed even on the loopback.
   */
  wireWord(w0: number, w1: number): number {
    return hasZone(w0) && (!this.loopback || w0 !== LINK_LOCAL_WORD) ? 0 : w1
  }

  /** Applies the properties that the link reports. @returns whether routes have to be looked up again */
  applyLinkInfo(mtu: number, capabilities: number, up: boolean): boolean {
    this.linkMtu = Math.min(Math.max(mtu, MTU_MIN), MTU_MAX)
    const before = this.mtu
    const wasUp = this.up
    this.mtu = Math.min(this.linkMtu, this.mtuLimit)
    this.advertise(this.advertised)
    this.capabilities = capabilities
    this.up = up
    return this.mtu !== before || this.up !== wasUp
  }
}

const NAME = /^[A-Za-z0-9_.-]{1,15}$/
const CAPABILITY_NAMES: readonly (readonly [number, string])[] = [
  [LINK_CSUM, 'csum'],
  [LINK_TSO4, 'tso4'],
  [LINK_TSO6, 'tso6'],
  [LINK_USO, 'uso'],
  [LINK_TRUSTED, 'trusted'],
  [LINK_FRAMES, 'frames'],
]

export function capabilityNames(capabilities: number): string[] {
  return CAPABILITY_NAMES.filter(([bit]) => (capabilities & bit) !== 0).map(([, name]) => name)
}

export interface CheckedOptions extends InterfaceOptions {
  readonly prefixes: readonly Prefix[]
}

/** @throws StackError `ERR_BAD_CONFIG` */
export function checkInterfaceOptions(options: unknown): CheckedOptions {
  const bad = (text: string): never => {
    throw new StackError('ERR_BAD_CONFIG', `link below ip: ${text}`)
  }
  if (typeof options !== 'object' || options === null) return bad('options with a name are needed')
  const { name, addresses = [], mtu, loopback } = options as InterfaceOptions
  if (typeof name !== 'string' || !NAME.test(name)) bad(`bad interface name ${JSON.stringify(name)}`)
  if (mtu !== undefined && !(Number.isInteger(mtu) && mtu >= MTU_MIN && mtu <= MTU_MAX))
    bad(`mtu has to be ${MTU_MIN} to ${MTU_MAX}`)
  if (loopback !== undefined && typeof loopback !== 'boolean') bad('loopback has to be true or false')
  if (!Array.isArray(addresses)) bad('addresses has to be a list')
  const prefixes = addresses.map(text => {
    const prefix = typeof text === 'string' ? parsePrefix(text) : null
    return prefix ?? bad(`bad address ${JSON.stringify(text)}`)
  })
  return { ...(options as InterfaceOptions), prefixes }
}
