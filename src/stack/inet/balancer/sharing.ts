/**
 * Shares connections with another balancer of the same farm. That balancer cannot derive the backend of translated
 * connections, or of connections that are not on the backend that the Maglev table picks. For all other connections it
 * can derive the backend, but does not know that they exist, so it could not notify waiting clients that their backend
 * died. The state is shared in pages of the flow table, and only changed pages are written again.
 */

import { IPPROTO_UDP } from '../../base/wire.ts'
import { PacketAddresses } from '../ip/packet-addresses.ts'
import {
  BACKEND,
  CLOSING,
  DATAGRAMS,
  FLOW_WORDS,
  type Flows,
  LOCAL,
  OPEN,
  OPENING,
  PAGE_FLOWS,
  PARTNER,
  PORTS,
  PROTOCOL,
  REMOTE,
  STATE,
} from './flows.ts'
import type { VirtualService } from './virtual-service.ts'

/** The part of a balancer that sharing needs. */
interface FlowSharingHost {
  readonly flows: Flows
  readonly now: number
  find(address: ArrayLike<number>, port: number, protocol: number): VirtualService | null
  addTranslated(
    packet: PacketAddresses,
    ports: number,
    protocol: number,
    state: number,
    backend: number,
    port: number,
    now: number,
  ): number
}

/** A connection, as one balancer sends it to another. */
export interface SharedFlow {
  /** IP protocol number: 6 (TCP) or 17 (UDP). */
  readonly protocol: number
  /** The client's address, as four words. */
  readonly client: readonly number[]
  /** Four words: the virtual address. */
  readonly address: readonly number[]
  /** Client port in the high 16 bits, service port in the low 16. */
  readonly ports: number
  readonly backend: string
  /** Whether either end has finished sending. */
  readonly isClosing: boolean
  /** The source port that the backend sees for the client. 0 for direct return. */
  readonly via: number
}

/** @returns the pages that changed since the previous call */
export function takeChangedPages({ flows }: FlowSharingHost): number[] {
  const { changedPages } = flows
  const changed: number[] = []
  for (let page = 0; page < changedPages.length; page++) if (changedPages[page] === 1) changed.push(page)
  changedPages.fill(0)
  return changed
}

/**
 * @param isPlaced - list the open flows that are on the backend that the Maglev table picks, instead of the flows that
 * the table does not predict
 */
export function sharedFlows(balancer: FlowSharingHost, page: number, isPlaced: boolean): SharedFlow[] {
  const { words } = balancer.flows
  const shared: SharedFlow[] = []
  const end = Math.min(words.length, (page + 1) * PAGE_FLOWS * FLOW_WORDS)
  for (let at = page * PAGE_FLOWS * FLOW_WORDS; at < end; at += FLOW_WORDS) {
    const backend = words[at + BACKEND]!
    const state = words[at + STATE]!
    const partner = words[at + PARTNER]!
    if (state === 0 || state === OPENING || backend < 0) continue
    if (isPlaced && (state !== OPEN || partner >= 0)) continue
    const client = [
      words[at + REMOTE]!,
      words[at + REMOTE + 1]!,
      words[at + REMOTE + 2]!,
      words[at + REMOTE + 3]!,
    ] as const
    const address = [
      words[at + LOCAL]!,
      words[at + LOCAL + 1]!,
      words[at + LOCAL + 2]!,
      words[at + LOCAL + 3]!,
    ] as const
    const ports = words[at + PORTS]!
    const protocol = words[at + PROTOCOL]!
    const service = balancer.find(address, ports & 0xffff, protocol)
    if (service === null) continue
    if ((partner < 0 && service.choose(...client, ports) === backend) !== isPlaced) continue
    const name = service.nameOf(backend)
    if (name === '') continue
    const via = partner < 0 ? 0 : words[partner + PORTS]! & 0xffff
    const isClosing = state === CLOSING
    shared.push({ protocol, client, address, ports, backend: name, isClosing, via })
  }
  return shared
}

/** Adopts another balancer's connections, if their backends exist here. @returns the number adopted */
export function adoptFlows(balancer: FlowSharingHost, shared: readonly SharedFlow[]): number {
  const { flows, now } = balancer
  const packet = new PacketAddresses()
  let count = 0
  for (const { protocol, client, address, ports, backend: name, isClosing, via } of shared) {
    const service = balancer.find(address, ports & 0xffff, protocol)
    const backend = service?.numberOf(name) ?? -1
    if (service === null || backend < 0 || service.translates !== via > 0) continue
    packet.source0 = client[0]!
    packet.source1 = client[1]!
    packet.source2 = client[2]!
    packet.source3 = client[3]!
    packet.destination0 = address[0]!
    packet.destination1 = address[1]!
    packet.destination2 = address[2]!
    packet.destination3 = address[3]!
    const state = protocol === IPPROTO_UDP ? DATAGRAMS : OPEN
    const known = flows.find(packet, ports, protocol)
    if (known >= 0) flows.remove(known)
    const flow =
      via === 0
        ? flows.add(packet, ports, protocol, state, backend, now)
        : balancer.addTranslated(packet, ports, protocol, state, backend, via, now)
    if (isClosing) flows.halfClose(flow)
    count++
  }
  return count
}
