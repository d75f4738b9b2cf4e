/**
 * The DNS server of a node, on UDP, TCP and TLS. A UDP query is answered in the same turn, unless it is forwarded.
 *
 * A name that has only subdomains, such as `_tcp.lan`, gets an empty answer instead of NXDOMAIN (RFC 8020).
 */

import { u16 } from '../../stack/base/bytes.ts'
import {
  type Counters,
  declareCounters,
  NO_MEMORY,
  OVERRUN,
  PROTOCOL,
  TALLY,
} from '../../stack/base/counters.ts'
import { dropRepliesAfterHangup, UdpEndpoint } from '../../stack/socket/endpoint.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { allocb, freemsg } from '../../stack/streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { pullupmsg } from '../../stack/streams/mblk/pullup.ts'
import { FLAGS, REMOTE_PORT, UD_NOT_UNICAST } from '../../stack/transport/unitdata.ts'
import { DnsAnswers, type DnsZone, DROP, FORWARD } from './answers.ts'
import { HEADER_BYTES, MESSAGE_BYTES_MAX, RCODE, UDP_BYTES } from './constants.ts'
import type { ServerAddress } from './exchange.ts'
import { Forwarder } from './forwarder.ts'
import { readName } from './names-text.ts'
import { DnsStreams } from './streams.ts'

export interface DnsServerOptions {
  readonly zone: DnsZone
  /** Port on UDP and TCP without TLS; null for none. */
  readonly port: number | null
  /** Port of DNS over TLS, on a node with `trust`. */
  readonly tlsPort?: number | null
  /** Servers to which queries for all other names are forwarded. */
  readonly forward: readonly ServerAddress[]
}

const COUNTERS = declareCounters({
  answered: TALLY,
  forwarded: TALLY,
  'forward-failed': PROTOCOL,
  dropped: PROTOCOL,
  'refused-full': OVERRUN,
  'no-buffers': NO_MEMORY,
})

export class DnsServer {
  readonly counters: Counters<(typeof COUNTERS.names)[number]>
  private readonly host: SocketHost
  private readonly zone: DnsZone
  private readonly answers: DnsAnswers
  private readonly endpoint: UdpEndpoint | null = null
  private readonly streams: DnsStreams[] = []
  private readonly forwarder: Forwarder | null

  /** @throws StackError `ERR_ADDR_IN_USE`; nothing stays open then */
  constructor(host: SocketHost, { zone, port, tlsPort = null, forward }: DnsServerOptions) {
    this.counters = host.runtime.drops.counters(COUNTERS, 'dns')
    const { runtime } = host
    this.host = host
    this.zone = zone
    this.forwarder = forward.length === 0 ? null : new Forwarder(host, forward)
    this.answers = new DnsAnswers(zone, runtime.arena, this.forwarder !== null)
    const answer = (query: Uint8Array) => this.answerStream(query)
    try {
      if (tlsPort !== null) this.streams.push(new DnsStreams(runtime, { port: tlsPort }, answer))
      if (port === null) return
      this.endpoint = UdpEndpoint.open(runtime, { bind: { port } }, 'dns')
      dropRepliesAfterHangup(this.endpoint)
      this.endpoint.onMessage = mp => this.receive(mp)
      this.streams.push(new DnsStreams(runtime, { port, service: null }, answer))
    } catch (error) {
      this.close()
      throw error
    }
  }

  /** Discards the prepared answers after the zone has changed. */
  invalidate(): void {
    this.answers.invalidate()
  }

  private receive(mp: Mblk): void {
    const { words } = mp.dblk.arena
    const at = mp.rptr >> 2
    // Source addresses are easily forged, so never answer broadcast or multicast queries.
    if (mp.cont === null || words[at + REMOTE_PORT] === 0 || (words[at + FLAGS]! & UD_NOT_UNICAST) !== 0)
      return this.drop(mp, 'dropped')
    if (mp.cont.cont !== null) mp.cont = pullupmsg(mp.cont, -1)
    const query = mp.cont
    const reply = query === null ? null : allocb(this.host.runtime.arena, UDP_BYTES, HEADROOM_BYTES)
    if (query === null || reply === null) return this.drop(mp, 'no-buffers')
    const { bytes } = query.dblk
    const length = this.answers.answer(bytes, query.rptr, query.wptr, reply.dblk.bytes, reply.wptr, UDP_BYTES)
    if (length === FORWARD) return this.forward(mp, query, reply)
    if (length === DROP) {
      freemsg(reply)
      return this.drop(mp, 'dropped')
    }
    reply.wptr += length
    freemsg(query)
    mp.cont = reply
    this.send(mp)
  }

  private send(mp: Mblk): void {
    if (this.endpoint!.reply(mp)) this.counters.answered++
    else this.drop(mp, 'refused-full')
  }

  private drop(mp: Mblk, reason: 'dropped' | 'refused-full' | 'no-buffers'): void {
    this.counters[reason]++
    freemsg(mp)
  }

  /** Forwards a query, keeping its control block until the answer arrives. @param reply - block for the answer */
  private forward(mp: Mblk, query: Mblk, reply: Mblk): void {
    // Copy explicitly: on the kernel's sockets the bytes are a Buffer, whose `slice` makes no copy.
    const queryBytes = new Uint8Array(query.dblk.bytes.subarray(query.rptr, query.wptr))
    const limit = Math.min(this.answers.question.udpBytes, UDP_BYTES)
    freemsg(query)
    mp.cont = reply
    void this.queryUpstream(queryBytes, limit).then(answer => {
      if (this.endpoint!.stream.isClosed) return freemsg(mp)
      reply.dblk.bytes.set(answer, reply.wptr)
      reply.wptr += answer.length
      this.send(mp)
    })
  }

  private async queryUpstream(query: Uint8Array, limit: number): Promise<Uint8Array> {
    this.counters.forwarded++
    const answer = await this.forwarder!.forward(query, limit)
    if (answer !== null) return this.fixAncestorNxdomain(answer)
    this.counters['forward-failed']++
    const failed = new Uint8Array(UDP_BYTES)
    this.answers.question.read(query, 0, query.length)
    return failed.subarray(0, this.answers.refuse(query, 0, failed, 0, RCODE.SERVFAIL))
  }

  /**
   * Turns a forwarded NXDOMAIN into NOERROR if the name is an ancestor of one of our hosts. Upstream servers do not
   * know our hosts, and NXDOMAIN would deny all names below it (RFC 8020).
   */
  private fixAncestorNxdomain(answer: Uint8Array): Uint8Array {
    if ((answer[3]! & 15) !== RCODE.NXDOMAIN || u16(answer, 6) !== 0) return answer
    const name = readName(answer, HEADER_BYTES, 0, answer.length)?.name
    if (name !== undefined && this.zone.hasNamesBelow(name)) answer[3] = (answer[3]! & ~15) | RCODE.NOERROR
    return answer
  }

  /** @returns null if the message must not be answered */
  private async answerStream(query: Uint8Array): Promise<Uint8Array | null> {
    const into = new Uint8Array(MESSAGE_BYTES_MAX)
    const length = this.answers.answer(query, 0, query.length, into, 0, into.length, true)
    if (length === DROP) {
      this.counters.dropped++
      return null
    }
    this.counters.answered++
    return length === FORWARD ? this.queryUpstream(query, MESSAGE_BYTES_MAX) : into.subarray(0, length)
  }

  close(): void {
    this.host.runtime.drops.release(this.counters)
    this.endpoint?.close()
    for (const streams of this.streams) streams.close()
    this.forwarder?.close()
  }
}
