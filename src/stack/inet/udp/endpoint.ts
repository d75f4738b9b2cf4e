/** UDP's state for one endpoint: its local address, its peer, its settings and its counters. */

import { fromWords, type IpAddress, isMapped } from '../../base/address/address.ts'
import {
  type Counters,
  declareCounters,
  plainCounters,
  REQUESTED,
  SPLIT,
  TALLY,
} from '../../base/counters.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { HEAD_HIWAT } from '../../streams/stream-head.ts'
import type { DatagramEnd, EndpointNames } from '../../transport/datagram-end.ts'
import type { GroupMember } from '../../transport/groups.ts'
import { type SocketName, socketNameOf } from '../../transport/names.ts'
import { ACCEPT_ANY, ACCEPT_EXACT, ACCEPT_NONE } from '../../transport/reuse-port.ts'
import { LOCAL, LOCAL_PORT, REMOTE, REMOTE_PORT } from '../../transport/unitdata.ts'

const ENDPOINT_COUNTERS = declareCounters({
  'in-datagrams': TALLY,
  'in-super-datagrams': TALLY,
  'out-datagrams': TALLY,
  'out-super-datagrams': TALLY,
  'receive-full': SPLIT,
  'arena-pressure': SPLIT,
  'send-refused': REQUESTED,
  'errors-indicated': TALLY,
})

export type EndpointCounters = Counters<(typeof ENDPOINT_COUNTERS.names)[number]>

/** One endpoint stream's state. */
export class UdpState implements DatagramEnd {
  /** Read queue of the driver's end of its stream: `putnext(q, mp)` goes to the program. */
  readonly q: AnyQueue
  /** Address family. 6 also accepts IPv4, as v4-mapped addresses, unless `ipv6Only` is set. */
  readonly family: 4 | 6
  reuseAddress: boolean
  reusePort = false
  readonly ipv6Only: boolean

  /** Whether ICMP errors are delivered although the endpoint is not connected, as with IP_RECVERR. */
  wantsErrors = false
  /** True for the port of tunnels. Its bytes are packets, and count as payload only once they are unwrapped. */
  isForTunnels = false
  /** Names its user for an error, if the stream's name does not. */
  holder: (() => string) | null = null

  /** Local port. 0 if not bound. */
  port = 0
  /** Local address as four int32 words, v4-mapped for IPv4. */
  local0 = 0
  local1 = 0
  local2 = 0
  local3 = 0
  accept4 = ACCEPT_NONE
  accept6 = ACCEPT_NONE
  /** The local address was chosen by `connect`, and is cleared on disconnect. */
  localByConnect = false
  /** The local address is a group or a broadcast address. It selects datagrams, but is never their source. */
  isBoundNonUnicast = false
  /** A disconnect gives the endpoint another port, as Linux does if it chose the first. */
  rebindsOnDisconnect = false

  /** The peer's port. 0 if not connected. */
  remotePort = 0
  remote0 = 0
  remote1 = 0
  remote2 = 0
  remote3 = 0

  /** TTL or hop limit of outgoing datagrams. 0 uses IP's default. */
  ttl = 0
  /** Full type of service or traffic class. */
  trafficClass = 0
  broadcast = false
  dontFragment = false
  /** The multicast groups that the endpoint has joined. */
  groups: readonly GroupMember[] = []
  /** TTL or hop limit of multicast datagrams. With 0 they do not leave this stack. */
  multicastTtl = 1
  /** Whether the endpoint's multicast datagrams are looped back to this stack. */
  multicastLoopback = true
  /** Outgoing link for multicast (0 lets routing choose), and the IPv4 address that selected it (0 for none). */
  multicastLink = 0
  multicastSource = 0
  multicastInterface = ''
  /** Whether the endpoint accepts super-datagrams unsplit. */
  superDatagrams = false
  receiveBytes = HEAD_HIWAT

  /** The next endpoint on the same port, in the same list of the demultiplexer. */
  nextOnPort: UdpState | null = null
  nextConnected: UdpState | null = null
  /** Whether the endpoint is queued until IP has room. */
  waiting = false
  nextWaiting: UdpState | null = null

  readonly counters: EndpointCounters = plainCounters(ENDPOINT_COUNTERS)

  constructor(q: AnyQueue, family: 4 | 6, reuseAddress: boolean, ipv6Only: boolean) {
    this.q = q
    this.family = family
    this.reuseAddress = reuseAddress
    this.ipv6Only = ipv6Only
  }

  get connected(): boolean {
    return this.remotePort !== 0
  }

  setLocal(address: IpAddress): void {
    const [w0, w1, w2, w3] = address.words
    this.local0 = w0
    this.local1 = w1
    this.local2 = w2
    this.local3 = w3
    const v4 = isMapped(w0, w1, w2)
    const any = v4 ? w3 === 0 : (w0 | w1 | w2 | w3) === 0
    this.accept4 = v4 ? (any ? ACCEPT_ANY : ACCEPT_EXACT) : any && !this.ipv6Only ? ACCEPT_ANY : ACCEPT_NONE
    this.accept6 = v4 ? ACCEPT_NONE : any ? ACCEPT_ANY : ACCEPT_EXACT
  }

  setRemote(address: IpAddress, port: number): void {
    const [w0, w1, w2, w3] = address.words
    this.remote0 = w0
    this.remote1 = w1
    this.remote2 = w2
    this.remote3 = w3
    this.remotePort = port
  }

  /** Sets the receive buffer size. */
  setReceiveBytes(size: number): void {
    this.receiveBytes = size
    this.q.stream.setReadLimits(size, size >> 2)
  }

  clearRemote(): void {
    this.remotePort = 0
    this.remote0 = this.remote1 = this.remote2 = this.remote3 = 0
  }

  /** The bound address; null if the endpoint is unbound or bound to the wildcard. */
  get localAddress(): IpAddress | null {
    if (!this.hasLocalAddress) return null
    return fromWords(
      this.accept4 === ACCEPT_EXACT ? 4 : 6,
      this.local0,
      this.local1,
      this.local2,
      this.local3,
    )
  }

  /** Whether the endpoint is bound to a specific address. */
  get hasLocalAddress(): boolean {
    return this.accept4 === ACCEPT_EXACT || this.accept6 === ACCEPT_EXACT
  }

  isLocal(words: Int32Array, at: number): boolean {
    return (
      words[at + LOCAL + 3] === this.local3 &&
      words[at + LOCAL + 2] === this.local2 &&
      words[at + LOCAL + 1] === this.local1 &&
      words[at + LOCAL] === this.local0
    )
  }

  /** Whether the endpoint accepts the local address in a control block of the family that `v4` selects. */
  acceptsAddress(words: Int32Array, at: number, v4: boolean): boolean {
    const accept = v4 ? this.accept4 : this.accept6
    return accept === ACCEPT_ANY || (accept === ACCEPT_EXACT && this.isLocal(words, at))
  }

  /** Whether a control block's addresses and ports match this endpoint and its peer. */
  isFromPeer(words: Int32Array, at: number, v4: boolean): boolean {
    return (
      words[at + REMOTE_PORT] === this.remotePort &&
      words[at + LOCAL_PORT] === this.port &&
      words[at + REMOTE + 3] === this.remote3 &&
      words[at + REMOTE + 2] === this.remote2 &&
      words[at + REMOTE + 1] === this.remote1 &&
      words[at + REMOTE] === this.remote0 &&
      this.acceptsAddress(words, at, v4)
    )
  }

  get localName(): SocketName {
    return socketNameOf(this.family, this.local0, this.local1, this.local2, this.local3, this.port)
  }

  get remoteName(): SocketName | null {
    if (!this.connected) return null
    return socketNameOf(this.family, this.remote0, this.remote1, this.remote2, this.remote3, this.remotePort)
  }

  get names(): EndpointNames {
    return { local: this.port === 0 ? null : this.localName, remote: this.remoteName }
  }

  /** Describes the endpoint as JSON, for display. */
  describe(): object {
    return {
      stream: this.q.stream.name,
      local: this.port === 0 ? null : this.localName,
      remote: this.remoteName,
      waitingMessages: this.q.next?.zero.messages ?? 0,
      waitingBytes: this.q.next?.zero.count ?? 0,
    }
  }
}
