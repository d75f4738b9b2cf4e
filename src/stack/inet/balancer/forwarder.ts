/** Forwards packets of known connections: unchanged, translated, or as ICMP errors that quote translated packets. */

import { putI32 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import {
  ICMP_HEADER_SIZE,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  TCP_HEADER_SIZE,
  UDP_HEADER_SIZE,
} from '../../base/wire.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { ERROR_HOST_UNREACHABLE } from '../../transport/path-errors.ts'
import { sendIcmpError } from '../icmp/send-error.ts'
import { KIND_LOCAL } from '../ip/addresses/addresses.ts'
import { mayForward, pass } from '../ip/input/forward.ts'
import type { Ip } from '../ip/ip.ts'
import { makeWritable } from '../ip/output/checksum-offload.ts'
import { DEST_INTERFACE, DEST_KIND, nextHopOf } from '../ip/routing/destinations.ts'
import { setIcmpChecksum } from '../wire/icmp.ts'
import { addressSum6 } from '../wire/ipv6.ts'
import { type Backends, THIS_NODE } from './backends.ts'
import type { BalancerCounters } from './counters.ts'
import { BACKEND, type Flows, LOCAL, NEW_PORTS, PARTNER, PORTS, REMOTE } from './flows.ts'
import { rewriteAddresses, rewritePorts } from './translate.ts'

export class BalancerForwarder {
  private readonly ip: Ip
  private readonly flows: Flows
  private readonly backends: Backends
  private readonly counters: BalancerCounters

  constructor(ip: Ip, flows: Flows, backends: Backends, counters: BalancerCounters) {
    this.ip = ip
    this.flows = flows
    this.backends = backends
    this.counters = counters
  }

  /** Direct return: the backend has the virtual address too, and answers the client by itself. */
  sendDirect(
    backend: number,
    mp: Mblk,
    family: number,
    headerBytes: number,
    size: number,
    wasCut: boolean,
  ): Mblk | null {
    const { backends, ip } = this
    this.lookUp(backend)
    // This node is the backend.
    if (backends.links[backend] === THIS_NODE) return mp
    if (backends.routers[backend] !== 0) {
      this.counters['backend-not-on-link']++
      sendIcmpError(ip, mp, ERROR_HOST_UNREACHABLE, 0)
      return null
    }
    const out = ip.interfaces[backends.links[backend]!] ?? null
    if (!mayForward(ip, mp, family, headerBytes, size, out, wasCut)) return null
    const writable = makeWritable(mp, headerBytes)
    if (writable === null) ip.counters['no-buffers']++
    else pass(ip, writable, family, size, out!, this.backends.hops[backend]!)
    return null
  }

  /**
   * Caches the route to a backend until routes change. The shared route cache will not do: clients would evict the
   * entry.
   */
  private lookUp(backend: number): void {
    const { backends, ip } = this
    const { destinations } = ip
    if (backends.versions[backend] === destinations.version) return
    const at = this.findRoute(backends.addresses, 4 * backend)
    const { table } = destinations
    const isOwn = table[at + DEST_KIND] === KIND_LOCAL
    backends.links[backend] = isOwn ? THIS_NODE : table[at + DEST_INTERFACE]!
    backends.routers[backend] = nextHopOf(table, at)
    backends.versions[backend] = destinations.version
  }

  private findRoute(words: Int32Array, at: number): number {
    return this.ip.destinations.find(words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!, 0)
  }

  sendTranslated(
    flow: number,
    mp: Mblk,
    family: number,
    protocol: number,
    headerBytes: number,
    size: number,
    wasCut: boolean,
  ): Mblk | null {
    const { ip } = this
    const { words } = this.flows
    const backend = words[flow + BACKEND]!
    let link = 0
    let nextHop = 0
    let names = words
    let destination = 0
    if (backend >= 0) {
      names = this.backends.addresses
      destination = 4 * backend
      this.lookUp(backend)
      link = this.backends.links[backend]!
      nextHop = this.backends.routers[backend]!
    } else destination = words[flow + PARTNER]! + REMOTE
    if (backend < 0 || link === THIS_NODE) {
      const { table } = ip.destinations
      const at = this.findRoute(names, destination)
      link = table[at + DEST_INTERFACE]!
      nextHop = nextHopOf(table, at)
    }
    const out = ip.interfaces[link] ?? null
    if (!mayForward(ip, mp, family, headerBytes, size, out, wasCut)) return null
    const pullupBytes = headerBytes + (protocol === IPPROTO_TCP ? TCP_HEADER_SIZE : UDP_HEADER_SIZE)
    const writable = makeWritable(mp, pullupBytes)
    if (writable === null) {
      ip.counters['no-buffers']++
      return null
    }
    const { rptr, dblk, offload } = writable
    const { bytes } = dblk
    const change = rewriteAddresses(bytes, rptr, family, words, flow + LOCAL, names, destination)
    rewritePorts(bytes, rptr + headerBytes, protocol, offload, words[flow + NEW_PORTS]!, change)
    pass(ip, writable, family, size, out!, nextHop)
    return null
  }

  /** @param partner - the flow of the quoted packet, as its sender sees it */
  forwardError(
    partner: number,
    mp: Mblk,
    family: number,
    headerBytes: number,
    size: number,
    quotedBytes: number,
  ): Mblk | null {
    const { ip } = this
    const { words } = this.flows
    const { table } = ip.destinations
    const route = this.findRoute(words, partner + REMOTE)
    const out = ip.interfaces[table[route + DEST_INTERFACE]!] ?? null
    const nextHop = nextHopOf(table, route)
    if (!mayForward(ip, mp, family, headerBytes, size, out, false)) return null
    const quoteAt = headerBytes + ICMP_HEADER_SIZE
    const writable = makeWritable(mp, quoteAt + quotedBytes + 8)
    if (writable === null) {
      ip.counters['no-buffers']++
      return null
    }
    this.counters['errors-passed']++
    const { bytes } = writable.dblk
    const { rptr } = writable
    const ports = words[partner + PORTS]!
    rewriteAddresses(bytes, rptr + quoteAt, family, words, partner + REMOTE, words, partner + LOCAL)
    putI32(bytes, rptr + quoteAt + quotedBytes, ports)
    rewriteAddresses(bytes, rptr, family, words, partner + LOCAL, words, partner + REMOTE)
    const length = size - headerBytes
    const pseudo = family === 4 ? 0 : fold(addressSum6(bytes, rptr) + IPPROTO_ICMPV6 + length)
    setIcmpChecksum(bytes, rptr + headerBytes, 0)
    setIcmpChecksum(bytes, rptr + headerBytes, ~fold(sumMessage(writable, headerBytes, length, pseudo)))
    pass(ip, writable, family, size, out!, nextHop)
    return null
  }
}
