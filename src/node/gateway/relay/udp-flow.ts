/** The datagrams between one port of the guest and one peer outside. */

import {
  declareCounters,
  NO_MEMORY,
  OVERRUN,
  PROTOCOL,
  REQUESTED,
  SPLIT,
  TALLY,
} from '../../../stack/base/counters.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import * as unit from '../../../stack/transport/unitdata.ts'
import { GATEWAY_FULL } from '../counters.ts'
import type { GatewayContext } from '../types.ts'
import { ENDS_WORDS, HOST_HOP_LIMIT, HOST_TRAFFIC_CLASS, type HostDatagrams } from './host-datagrams.ts'
import type { HostSockets } from './host-sockets.ts'
import { withRequest, withUdp } from './udp-packets.ts'

export const DATAGRAM_COUNTERS = declareCounters({
  flows: TALLY,
  expired: TALLY,
  'datagrams-out': TALLY,
  'datagrams-in': TALLY,
  'errors-in': TALLY,
  refused: REQUESTED,
  dropped: REQUESTED,
  'not-unicast': PROTOCOL,
  'flows-full': GATEWAY_FULL,
  'waiting-full': OVERRUN,
  'guest-full': OVERRUN,
  'send-failed': PROTOCOL,
  'no-buffers': NO_MEMORY,
  'ping-barred': SPLIT,
})

/** State that the flows of one gateway share. */
export interface DatagramContext {
  readonly gateway: GatewayContext
  readonly sockets: HostSockets
  readonly host: HostDatagrams
  /** Stream that takes requests to IP. */
  readonly ip: Stream
  readonly counters: Record<(typeof DATAGRAM_COUNTERS.names)[number], number>
  /** Size of the blocks that wait for verdicts, in bytes. */
  waitingBytes: number
}

/** By itself it is the flow of a published port's client, and shares that port's socket. */
export class RelayedFlow {
  readonly tuple: Int32Array
  /** Both ends of the host's socket. */
  readonly ends: Int32Array = new Int32Array(ENDS_WORDS)
  fd = -1
  idleSeconds = 0
  /** Idle time after which the flow ends, in s. RFC 4787 §4.3 asks for two minutes. */
  lifetimeSeconds = 120
  /** Hop limit and traffic class of the guest's latest datagram. */
  hopLimit = 1
  trafficClass = 0
  /** Whether the host may fragment that datagram. */
  mayFragment = true
  protected readonly shared: DatagramContext

  constructor(shared: DatagramContext, tuple: Int32Array) {
    this.shared = shared
    this.tuple = tuple
  }

  /** @param data - consumed */
  fromGuest(data: Mblk): void {
    this.shared.counters[this.send(data) < 0 ? 'send-failed' : 'datagrams-out']++
    freemsg(data)
  }

  /** @param data - consumed: the datagram that was just received */
  fromHost(data: Mblk): void {
    const { words } = this.shared.host
    this.idleSeconds = 0
    this.toGuest(data, words[HOST_HOP_LIMIT]!, words[HOST_TRAFFIC_CLASS]!)
  }

  close(): void {}

  protected send(data: Mblk): number {
    const { host } = this.shared
    host.words.set(this.ends)
    host.words[HOST_HOP_LIMIT] = this.hopLimit
    host.words[HOST_TRAFFIC_CLASS] = this.trafficClass
    return host.send(this.fd, data)
  }

  /** Gives a message the transport header of the way to the guest. */
  protected asReply(data: Mblk): Mblk | null {
    return withUdp(data, this.tuple[unit.LOCAL_PORT]!, this.tuple[unit.REMOTE_PORT]!)
  }

  protected toGuest(data: Mblk, hopLimit: number, trafficClass: number): void {
    const reply = this.asReply(data)
    const mp = reply && withRequest(reply, this.tuple, this.tuple[unit.PROTOCOL]!)
    if (mp !== null) {
      mp.dblk.arena.words[(mp.rptr >> 2) + unit.HOP_LIMIT] = hopLimit
      mp.dblk.arena.words[(mp.rptr >> 2) + unit.TRAFFIC_CLASS] = trafficClass
    }
    this.request(mp, 'datagrams-in')
  }

  protected request(mp: Mblk | null, counter: 'datagrams-in' | 'errors-in'): void {
    if (mp === null) this.shared.counters['no-buffers']++
    else if (this.shared.ip.putmsg(mp)) this.shared.counters[counter]++
    else this.drop(mp, 'guest-full')
  }

  protected drop(mp: Mblk, reason: keyof DatagramContext['counters']): void {
    this.shared.counters[reason]++
    freemsg(mp)
  }
}
