/** State shared by all endpoints of one stack. */

import type { IpAddress } from '../../base/address/address.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { AnyQueue } from '../../streams/module.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { EPHEMERAL_FIRST, EPHEMERAL_LAST, type PortRange } from '../../transport/ephemeral-ports.ts'
import type { GroupChoice } from '../../transport/groups.ts'
import type { LinkAddresses } from '../../transport/link-addresses.ts'
import type { NewFlow } from '../../transport/new-flow.ts'
import { ALL_PORTS } from '../../transport/port-share.ts'
import type { IpFastPath } from '../ip/fast-path.ts'
import { UDP_COUNTERS, type UdpCounters } from './counters.ts'
import { Demux } from './demux.ts'
import type { UdpState } from './endpoint.ts'

/** UDP's direct calls to IP, as opposed to messages. */
export interface SourceChoice {
  /** Whether a program may bind to the address. */
  isLocal(address: IpAddress): boolean
  /** Whether the address is 255.255.255.255, or the broadcast address of one of our subnets. */
  isBroadcast?(address: IpAddress): boolean
  /** The source address of packets to `remote`, or null if no route leads there. */
  sourceFor(remote: IpAddress, flow?: NewFlow): IpAddress | null
  /**
   * Adds the zone to a link-local address (`base/address/zone.ts`). @throws StackError `ERR_BAD_ADDRESS` for an unknown
   * link
   */
  withZone?(address: IpAddress): IpAddress
  /** The links of this stack, for programs that ask for the interfaces of their host. */
  links?(): readonly LinkAddresses[]
}

/** A user's header in place of UDP's (`custom-format.ts`). */
export interface DatagramFormat {
  /** @param mp - consumed: an UNITDATA_IND from IP */
  input(mp: Mblk): void
  /** @param mp - consumed: a request that is complete but for its header */
  output(e: UdpState, mp: Mblk): void
}

export class Udp {
  readonly runtime: Runtime
  readonly demux: Demux
  readonly counters: UdpCounters
  /** All endpoints, bound or not. */
  readonly endpoints = new Set<UdpState>()
  ports: PortRange = { first: EPHEMERAL_FIRST, last: EPHEMERAL_LAST }
  portShare = ALL_PORTS
  /** False for the sockets of a user's protocol that has ports of its own. */
  sharesUdpPorts = true
  /** For simulated hosts: Linux's rules for groups, and for the port after a disconnect. */
  mimicsLinux = false
  /** Write queue of the lower side, `putnext(lower, mp)` goes to IP; null while nothing is linked. */
  lower: AnyQueue | null = null
  fastPath: IpFastPath | null = null
  format: DatagramFormat | null = null
  sources: SourceChoice | null = null
  groups: GroupChoice | null = null
  /** The endpoint whose request IP is currently processing. */
  sending: UdpState | null = null
  /** Queue of endpoints whose requests are waiting for room in IP. */
  private firstWaiting: UdpState | null = null
  private lastWaiting: UdpState | null = null

  constructor(runtime: Runtime, name = 'udp') {
    this.counters = runtime.drops.counters(UDP_COUNTERS, name)
    this.runtime = runtime
    this.demux = new Demux(runtime.identity.int32())
  }

  /** Appends an endpoint to the wait queue. */
  enqueueWaiter(e: UdpState): void {
    if (e.waiting) return
    e.waiting = true
    e.nextWaiting = null
    if (this.lastWaiting === null) this.firstWaiting = e
    else this.lastWaiting.nextWaiting = e
    this.lastWaiting = e
  }

  /** Dequeues the first waiting endpoint. */
  dequeueWaiter(): UdpState | null {
    const e = this.firstWaiting
    if (e === null) return null
    this.firstWaiting = e.nextWaiting
    if (this.firstWaiting === null) this.lastWaiting = null
    e.nextWaiting = null
    e.waiting = false
    return e
  }

  /** Removes an endpoint from the wait queue. */
  removeWaiter(e: UdpState): void {
    if (!e.waiting) return
    let before: UdpState | null = null
    for (let each = this.firstWaiting; each !== e; each = each!.nextWaiting) before = each
    if (before === null) this.firstWaiting = e.nextWaiting
    else before.nextWaiting = e.nextWaiting
    if (this.lastWaiting === e) this.lastWaiting = before
    e.nextWaiting = null
    e.waiting = false
  }
}
