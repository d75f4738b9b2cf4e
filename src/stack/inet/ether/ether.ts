/**
 * State of one Ethernet link: its neighbours, own addresses and queued packets. `input.ts` handles incoming frames,
 * `output.ts` outgoing packets, and `module.ts` wraps them as a module.
 */
import {
  type AddressWords,
  type Family,
  formatAddress,
  formatPrefix,
  type IpAddress,
  isMapped,
  sameAddress,
} from '../../base/address/address.ts'
import { formatMac, MAC_BROADCAST, type MacAddress } from '../../base/address/mac.ts'
import { LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import { StackError } from '../../base/errors.ts'
import type { Instant } from '../../base/time.ts'
import type { Timer } from '../../base/timers.ts'
import { ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { Queue } from '../../streams/queue.ts'
import { ERROR_HOST_UNREACHABLE } from '../../transport/path-errors.ts'
import { sendIcmpError } from '../icmp/send-error.ts'
import { mergedSources } from '../ip/addresses/groups.ts'
import type { AddressAnnouncer, IpInterface } from '../ip/addresses/interfaces.ts'
import { addAddress, clearPathMtu, removeAddress } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import { selectSource } from '../ip/routing/source-selection.ts'
import { sendArpRequest } from './arp-send.ts'
import { type ClaimHost, type ClaimMode, Claims } from './claims.ts'
import { DeadGateways } from './dead-gateways.ts'
import { FrameLink } from './frame-link.ts'
import { LinkGroups } from './groups.ts'
import { deriveLinkLocal } from './interface-identifier.ts'
import type { AddressSource, LearnedConfiguration, NameServers } from './link-configurer.ts'
import { LostAddresses } from './lost-addresses.ts'
import { markReleased } from './marks.ts'
import { sendAdvertisement, sendSolicitation } from './ndp-send.ts'
import { NEIGHBOURS_MAX, type NeighbourHost, Neighbours, type PermanentNeighbour } from './neighbours.ts'
import type { Routers } from './routers.ts'
import { WaitingPackets } from './waiting-packets.ts'

/** Type of `reroute` in `output.ts`, declared here to avoid an import cycle. */
type Reroute = (ether: Ether, mp: Mblk) => boolean

/** Shortest time between two reactions to a returning carrier, in µs. */
const LINK_UP_INTERVAL = 1_000_000

export class Ether extends FrameLink implements NeighbourHost, ClaimHost, AddressAnnouncer {
  readonly ip: Ip
  readonly neighbours: Neighbours
  readonly claims: Claims
  readonly waiting: WaitingPackets
  /** By entry, the packets that found no room while it is resolved. They were lost anyway unless it answers. */
  readonly overflows = new Map<number, number>()
  readonly groups: LinkGroups
  private readonly deadGateways = new DeadGateways(this)
  readonly lostAddresses = new LostAddresses()
  private readonly reroute: Reroute
  /** The IP interface. Null until the stream is linked below IP. */
  link: IpInterface | null = null
  /** The generated link-local address. Null if the configuration supplies one. */
  private linkLocal: string | null = null
  /** Null unless the link accepts router advertisements. */
  slaac: Routers | null = null
  /** The DHCP client. Null unless DHCP is enabled. */
  dhcp: AddressSource | null = null
  /** Null unless the link has one of these two. */
  learned: LearnedConfiguration | null = null
  /** Called for each answer of a neighbour, and for each new hardware address. */
  onNeighbour: ((entry: number, isConfirmed: boolean) => void) | null = null
  closed = false
  hasCarrier = true
  /** Whether the state machines have yet to be notified that the carrier is back, and the earliest time for that. */
  private isLinkUpDue = false
  private linkUpNotBefore = 0
  /** Whether the link has a table of permanent neighbours, which implies that they have its addresses too. */
  private hasStaticNeighbours = false
  /** True while such a link takes the addresses that it starts with. */
  private isAddingInitialAddresses = false
  private readonly isEager: boolean
  private readonly timer: Timer

  /** @param isEager - announce addresses to neighbours at once */
  constructor(ip: Ip, q: Queue<Ether>, mac: MacAddress, isEager: boolean, reroute: Reroute) {
    super(q.other, mac)
    this.reroute = reroute
    this.isEager = isEager
    this.ip = ip
    const { identity } = ip.runtime
    this.neighbours = new Neighbours(this, identity, ip.runtime.recent)
    this.claims = new Claims(this, identity)
    this.groups = new LinkGroups(this)
    this.waiting = new WaitingPackets(`${q.holderName} (waiting)`, NEIGHBOURS_MAX)
    this.timer = ip.runtime.timer(q, now => {
      if (this.isLinkUpDue) this.linkUp(now)
      for (const core of [
        this.deadGateways,
        this.neighbours,
        this.lostAddresses,
        // A probe that cannot leave would prove nothing.
        this.hasCarrier && !this.isLinkUpDue ? this.claims : null,
        this.groups,
        this.slaac,
        this.dhcp,
      ]) {
        const at = core?.expire(now) ?? -1
        if (at >= 0) this.schedule(at)
      }
    })
  }

  /** The data path's cached current time. */
  get now(): number {
    return this.ip.runtime.recent[0]!
  }

  /** @param neighbours - null if the link has no such table */
  setPermanent(neighbours: readonly PermanentNeighbour[] | null): void {
    if (neighbours !== null || this.hasStaticNeighbours)
      this.neighbours.setPermanent(neighbours ?? [], this.ip.now())
    this.hasStaticNeighbours = neighbours !== null
  }

  /** Called when the stream has been linked below IP as interface `link`. */
  attach(link: IpInterface): void {
    if (this.link === link) return
    this.link = link
    link.announcer = this
    const own = this.ip.addresses.all.filter(each => each.interface === link)
    this.isAddingInitialAddresses = this.hasStaticNeighbours
    for (const { prefix, role } of own)
      if (role !== 'silent') this.addressAdded(prefix.address, role === 'virtual')
    if (!own.some(({ prefix }) => prefix.address.words[0] === LINK_LOCAL_WORD)) this.addLinkLocal(link)
    this.isAddingInitialAddresses = false
    for (const joined of this.ip.groups.all)
      if (joined.link === link.index) this.groupChanged(joined.words, mergedSources(joined))
    this.slaac?.start(this.ip.now())
    this.dhcp?.start()
  }

  /** Called with each report of the link below. */
  setCarrier(isUp: boolean): void {
    if (isUp === this.hasCarrier) return
    this.hasCarrier = this.isLinkUpDue = isUp
    if (isUp) this.schedule(this.ip.now())
  }

  /** The link may be on another network now. Each state machine checks what it knows, at its own rate. */
  private linkUp(now: number): void {
    if (now < this.linkUpNotBefore) return this.schedule(this.linkUpNotBefore)
    this.isLinkUpDue = false
    this.linkUpNotBefore = now + LINK_UP_INTERVAL
    if (this.link === null) return
    this.neighbours.flushResolved()
    for (const core of [this.deadGateways, this.lostAddresses, this.claims, this.groups, this.dhcp])
      core?.linkUp(now)
    this.slaac?.start(now)
    clearPathMtu(this.ip)
  }

  /** RFC 4291 §2.1: every IPv6 link needs a link-local address, and neighbour discovery relies on it. */
  private addLinkLocal(link: IpInterface): void {
    const text = deriveLinkLocal(this.mac)
    if (this.tryToAdd(link, `${text}/64`, 'ether.no-link-local')) this.linkLocal = text
  }

  /** @param event - logged if IP refuses the address */
  private tryToAdd(link: IpInterface, prefix: string, event: string): boolean {
    try {
      addAddress(this.ip, link.name, prefix)
      return true
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      this.ip.runtime.event('warn', event, `${link.name}: ${error.message}`)
      return false
    }
  }

  close(): void {
    this.closed = true
    const { link, linkLocal } = this
    this.slaac?.clear()
    this.dhcp?.clear()
    this.learned?.update()
    if (link !== null) link.announcer = null
    if (link !== null && linkLocal !== null) removeAddress(this.ip, link.name, linkLocal)
    this.detached()
    this.ip.runtime.timers.cancel(this.timer)
    this.waiting.close()
  }

  /** Name servers learned from a DHCP server and from routers. */
  nameServers(): NameServers {
    return this.learned?.names ?? { servers: [], search: [] }
  }

  tapControl(mp: Mblk, isSent: boolean): void {
    if (this.link !== null) this.ip.runtime.watcher?.packet(this.link.name, mp, isSent)
  }

  /**
   * True for an address of the link's own or of a known neighbour. A watcher is not shown the claims to others: a
   * hundred nodes receive 140,000 of them when they start.
   */
  isOwnOrNeighbour(w0: number, w1: number, w2: number, w3: number): boolean {
    return this.claims.find(w0, w1, w2, w3) !== null || this.neighbours.find(w0, w1, w2, w3) >= 0
  }

  // ---- IP reports the link's addresses

  addressAdded(address: IpAddress, isTaken: boolean): void {
    this.lostAddresses.remove(formatAddress(address))
    this.claims.add(address, this.ip.now(), isTaken ? 'shared' : this.claimMode())
    this.groups.syncAddresses(this.isAddingInitialAddresses)
  }

  private claimMode(): ClaimMode {
    if (this.isAddingInitialAddresses) return this.isEager ? 'taken' : 'known'
    return this.isEager ? 'eager' : 'usual'
  }

  addressRemoved(address: IpAddress): void {
    this.claims.remove(address)
    this.groups.syncAddresses()
    if (formatAddress(address) === this.linkLocal) this.linkLocal = null
  }

  anycastChanged(): void {
    this.groups.syncAddresses()
  }

  groupChanged(group: AddressWords, sources: readonly AddressWords[] | null): void {
    this.groups.change(group, sources)
  }

  detached(): void {
    this.slaac?.clear()
    this.dhcp?.clear()
    this.learned?.forget()
    this.lostAddresses.clear()
    this.link = null
    this.linkLocal = null
    this.claims.clear()
    this.groups.clear()
  }

  // ---- what the cores ask

  schedule(at: number): void {
    if (this.closed) return
    if (!this.timer.armed || at < this.timer.at) this.ip.runtime.timers.arm(this.timer, at as Instant)
  }

  solicit(entry: number, wasKnown: boolean): void {
    const { neighbours } = this
    const target = neighbours.address(entry)
    const mac = wasKnown ? { high: neighbours.macHigh(entry), low: neighbours.macLow(entry) } : null
    const isV4 = isV4Neighbour(neighbours, entry)
    const source = this.sourceFor(isV4 ? 4 : 6, target)
    if (isV4) sendArpRequest(this, source?.[3] ?? 0, target[3], mac ?? MAC_BROADCAST)
    // Without a source address, the solicitation would be a duplicate address probe.
    else if (source !== null) sendSolicitation(this, source, target, mac)
  }

  /** Picks our source address on this link for messages to a neighbour. */
  sourceFor(family: Family, target: AddressWords): AddressWords | null {
    const { ip, link } = this
    if (link === null) return null
    const own = ip.addresses.all.filter(each => each.interface === link)
    return selectSource(own, family, target, link)?.prefix.address.words ?? null
  }

  /** Our link-local address, used towards routers. Null if there is none. */
  get linkLocalAddress(): AddressWords | null {
    const own = this.claims.all.find(({ address }) => address.words[0] === LINK_LOCAL_WORD)
    return own?.address.words ?? null
  }

  resolved(entry: number): void {
    const { neighbours, waiting } = this
    markReleased(this, entry, 'resolved')
    this.counters['waiting-overflow'] += this.overflows.get(entry) ?? 0
    this.overflows.delete(entry)
    for (let mp = waiting.shift(entry); mp !== null; mp = waiting.shift(entry)) {
      // A gateway's address need not be of the packet's version.
      const type = mp.bytes[mp.rptr]! >> 4 === 4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6
      this.send(mp, neighbours.macHigh(entry), neighbours.macLow(entry), type)
    }
  }

  onConfirmed(entry: number): void {
    this.deadGateways.onConfirmed(this.neighbours.address(entry))
    this.onNeighbour?.(entry, true)
  }

  moved(entry: number): void {
    this.onNeighbour?.(entry, false)
  }

  onUnsolicited(address: AddressWords): void {
    this.deadGateways.onUnsolicited(address, this.now)
  }

  unresolved(entry: number): void {
    this.counters['neighbours-unanswered']++
    this.overflows.delete(entry)
    markReleased(this, entry, 'unresolved')
    const isAvoided = this.deadGateways.onUnreachable(this.neighbours.address(entry), this.ip.now())
    for (let mp = this.waiting.takeAll(entry); mp !== null;) {
      const { next } = mp
      mp.next = null
      if (this.link === null) freemsg(mp)
      else if (!isAvoided || !this.reroute(this, mp))
        sendIcmpError(this.ip, mp, ERROR_HOST_UNREACHABLE, 0, this.link.zone)
      mp = next
    }
  }

  onEvicted(entry: number): void {
    this.counters['neighbours-evicted']++
    this.overflows.delete(entry)
    this.counters['waiting-dropped'] += this.waiting.drop(entry)
  }

  probe({ family, words }: IpAddress): void {
    if (family === 4) sendArpRequest(this, 0, words[3], MAC_BROADCAST)
    else sendSolicitation(this, null, words, null)
  }

  announce({ family, words }: IpAddress): void {
    if (family === 4) sendArpRequest(this, words[3], words[3], MAC_BROADCAST)
    else sendAdvertisement(this, words, null, this.ip.forwarding, true)
  }

  onAddressLost(address: IpAddress, macHigh: number, macLow: number): void {
    const { ip, link } = this
    if (link === null) return
    this.counters['addresses-lost']++
    const text = formatAddress(address)
    const isLeased = address.family === 4 && this.learned?.has(text) === true
    if (!isLeased) this.lostAddresses.add(text, this.makeRestore(link, address), ip.now())
    removeAddress(ip, link.name, text)
    ip.runtime.event(
      'error',
      'ether.duplicate',
      `${link.name}: ${formatMac(macHigh, macLow)} has the address ${text} already, so this node gave it up; give one of them another address`,
    )
    if (isLeased) this.dhcp?.onAddressLost()
    else this.learned?.update()
  }

  /** @returns a function that gives the link one of its present addresses again */
  private makeRestore(link: IpInterface, address: IpAddress): () => void {
    const { ip, learned } = this
    const text = formatAddress(address)
    if (learned?.has(text)) return () => learned.retry(text)
    if (text === this.linkLocal) return () => this.addLinkLocal(link)
    const { prefix } = ip.addresses.all.find(
      own => own.interface === link && sameAddress(own.prefix.address, address),
    )!
    return () => void this.tryToAdd(link, formatPrefix(prefix), 'ether.not-configured')
  }

  onAddressDefended(address: IpAddress, macHigh: number, macLow: number): void {
    this.counters['addresses-defended']++
    const isVirtual = this.ip.addresses.all.some(
      each => each.role === 'virtual' && sameAddress(each.prefix.address, address),
    )
    const description = isVirtual
      ? 'a virtual address that this node has; that is usual while it moves, and wrong only if it goes on'
      : 'an address of this node; give one of them another address'
    this.ip.runtime.event(
      'warn',
      'ether.conflict',
      `${this.link?.name}: ${formatMac(macHigh, macLow)} claims ${formatAddress(address)}, ${description}`,
    )
  }
}

const isV4Neighbour = (neighbours: Neighbours, entry: number): boolean =>
  isMapped(neighbours.word(entry, 0), neighbours.word(entry, 1), neighbours.word(entry, 2))
