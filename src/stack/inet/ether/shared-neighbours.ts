/**
 * Neighbours of a node with several processors. Only the first speaks ARP, neighbour discovery, DHCP, IGMP and MLD.
 * The others keep a cache, and ask the first where they would ask the link.
 */
import type { AddressWords } from '../../base/address/address.ts'
import { isGroupMac, parseMac } from '../../base/address/mac.ts'
import {
  ETHERNET_HEADER_SIZE,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
} from '../../base/wire.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../streams/module.ts'
import type { Queue } from '../../streams/queue.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import type { Ip } from '../ip/ip.ts'
import type { ShareOutbox } from '../share/outbox.ts'
import { FRAME, IS_CONFIRMED, MAC_HIGH, MAC_LOW, readNeighbour } from '../share/records.ts'
import { destinationHigh, destinationLow, etherType } from '../wire/ethernet.ts'
import { isDhcpReply } from './dhcp-packet.ts'
import { Ether } from './ether.ts'
import type { NameServers } from './link-configurer.ts'
import { makeEtherModule } from './module.ts'
import { isNdp } from './ndp-input.ts'
import { type EtherOptions, readNeighbours } from './options.ts'
import { reroute } from './output.ts'

/** An Ethernet link on any processor but the first. It sends nothing but IP packets. */
export class FollowerEther extends Ether {
  /** The name servers that the first processor has learned on this link. */
  names: NameServers = { servers: [], search: [] }
  private readonly outbox: ShareOutbox

  constructor(ip: Ip, q: Queue<Ether>, { mac, neighbours }: EtherOptions, outbox: ShareOutbox) {
    super(ip, q, parseMac(mac!)!, false, reroute)
    this.outbox = outbox
    if (neighbours !== undefined) this.setPermanent(readNeighbours(neighbours))
  }

  override attach(link: IpInterface): void {
    this.link = link
    link.announcer = this
  }

  override nameServers(): NameServers {
    return this.names
  }

  override addressAdded(): void {}
  override addressRemoved(): void {}
  override anycastChanged(): void {}
  override groupChanged(): void {}

  override solicit(entry: number): void {
    if (this.link !== null) this.outbox.sendWhoHas(this.link, this.neighbours.address(entry))
  }
}

/** The module "ether" for the first processor, which reports what it learns to the others. */
export function primaryModule(ip: Ip, outbox: ShareOutbox): ModuleInfo<Ether> {
  const info = makeEtherModule(ip)
  return builtIn<ModuleInfo<Ether>>({
    ...info,
    open(q, ...rest) {
      const ether = info.open(q, ...rest)
      const { neighbours } = ether
      ether.onNeighbour = (entry, isConfirmed) => {
        const [high, low] = [neighbours.macHigh(entry), neighbours.macLow(entry)]
        if (ether.link !== null)
          outbox.reportNeighbour(ether.link, neighbours.address(entry), high, low, isConfirmed)
      }
      return ether
    },
  })
}

/** The module "ether" for any processor but the first. */
export function followerModule(ip: Ip, outbox: ShareOutbox): ModuleInfo<Ether> {
  const info = makeEtherModule(ip)
  const { put } = info.read
  return builtIn<ModuleInfo<Ether>>({
    ...info,
    open: (q, options) => new FollowerEther(ip, q, options as EtherOptions, outbox),
    read: {
      put(q, mp) {
        const ether = q.state
        if (mp.type !== M_DATA || ether.link === null || !isForPrimary(ether, mp)) return put(q, mp)
        ether.counters['frames-in']++
        outbox.sendToPrimary(FRAME, ether.link, mp)
      },
    },
  })
}

/** False for a frame that carries an ordinary IP packet to this node, or that is for another host. */
function isForPrimary({ mac }: Ether, mp: Mblk): boolean {
  const { bytes, rptr } = mp
  const size = mp.wptr - rptr - ETHERNET_HEADER_SIZE
  if (size < 0 || isGroupMac(destinationHigh(bytes, rptr))) return true
  if (destinationHigh(bytes, rptr) !== mac.high || destinationLow(bytes, rptr) !== mac.low) return false
  const type = etherType(bytes, rptr)
  mp.rptr += ETHERNET_HEADER_SIZE
  const isOrdinary =
    type === ETHERTYPE_IPV4
      ? size >= IPV4_HEADER_SIZE && !isDhcpReply(mp)
      : type === ETHERTYPE_IPV6 && size > IPV6_HEADER_SIZE && !isNdp(mp)
  mp.rptr = rptr
  return !isOrdinary
}

/** On the first processor: answers from the cache if it can, and probes the neighbour, whose answer goes to all. */
export function answerWhoHas(ether: Ether, address: AddressWords): void {
  const { neighbours } = ether
  const entry = neighbours.find(...address)
  if (entry >= 0 && !neighbours.isIncomplete(entry)) ether.onNeighbour?.(entry, false)
  neighbours.probe(address, ether.ip.now())
}

/** On the others: applies a record `IS_AT`. A neighbour that this processor never asked for is not remembered. */
export function learnNeighbour({ neighbours, now }: Ether, words: Int32Array, at: number): void {
  const entry = neighbours.find(...readNeighbour(words, at))
  if (entry < 0) return
  neighbours.onAdvertisement(
    entry,
    words[at + MAC_HIGH]!,
    words[at + MAC_LOW]!,
    words[at + IS_CONFIRMED] === 1,
    true,
    now,
  )
}
