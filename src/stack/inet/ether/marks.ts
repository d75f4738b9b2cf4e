/** Marks of packets that wait for a neighbour's hardware address. */
import { formatAddress, fromWords, isMapped } from '../../base/address/address.ts'
import { formatMac, type MacAddress } from '../../base/address/mac.ts'
import { HELD_NAME } from '../../base/mark.ts'
import type { Ip } from '../ip/ip.ts'
import type { Neighbours } from './neighbours.ts'
import type { WaitingPackets } from './waiting-packets.ts'

interface ResolvingLink {
  readonly ip: Ip
  readonly mac: MacAddress
  readonly neighbours: Neighbours
  readonly waiting: WaitingPackets
}

function describeNeighbour({ mac, neighbours }: ResolvingLink, entry: number) {
  const words = neighbours.address(entry)
  const family = isMapped(words[0], words[1], words[2]) ? 4 : 6
  const key = formatAddress(fromWords(family, ...words))
  const name = `${HELD_NAME} ${formatMac(mac.high, mac.low)} ${key}`
  return { key, name, protocol: family === 4 ? 'ARP' : 'neighbour discovery' }
}

export function markHeld(link: ResolvingLink, entry: number): void {
  const { watcher } = link.ip.runtime
  if (watcher === null) return
  const { key, name, protocol } = describeNeighbour(link, entry)
  watcher.mark({ kind: 'link', text: `holds a packet back until ${protocol} finds ${key}`, key, name })
}

export function markReleased(link: ResolvingLink, entry: number, outcome: 'resolved' | 'unresolved'): void {
  const { watcher } = link.ip.runtime
  if (watcher === null || link.waiting.peek(entry) === null) return
  const { key, name, protocol } = describeNeighbour(link, entry)
  const mark = { kind: 'link', key, because: [name] } as const
  watcher.mark(
    outcome === 'resolved'
      ? { ...mark, text: `has the hardware address of ${key}, and sends the packets that waited` }
      : { ...mark, text: `gives up: ${key} does not answer ${protocol}`, misses: key },
  )
}
