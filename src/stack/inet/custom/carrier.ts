/** The stream of IP or UDP below a user's protocol. Input comes from the run queue, never from within a send. */

import { formatAddress, type IpAddress, resolveDestination } from '../../base/address/address.ts'
import {
  type Counters,
  declareCounters,
  PROTOCOL,
  plainCounters,
  REQUESTED,
  SPLIT,
  TALLY,
} from '../../base/counters.ts'
import { StackError } from '../../base/errors.ts'
import {
  IPPROTO_UDP,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
  IPV6_MTU_MIN,
  PACKET_BYTES_MAX,
  UDP_HEADER_SIZE,
} from '../../base/wire.ts'
import { lend } from '../../checks/lend.ts'
import { SHORTAGES } from '../../streams/health/drops.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { linkb } from '../../streams/mblk/message.ts'
import { INSPECT } from '../../streams/mblk/print.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext, getq } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { Stream } from '../../streams/stream.ts'
import { type ProtocolHost, protocolHosts } from '../../transport/custom.ts'
import { formatSocketName, type SocketName, socketNameOf } from '../../transport/names.ts'
import { describePathError } from '../../transport/path-errors.ts'
import * as unit from '../../transport/unitdata.ts'
import { FAMILY, LOCAL, LOCAL_PORT, REMOTE, REMOTE_PORT } from '../../transport/unitdata.ts'
import { freeLent } from './checks.ts'
import type { ProtocolClaim } from './types.ts'

/** Bytes of input that may wait for the protocol. */
const INPUT_BYTES = 1024 * 1024
export const COUNTERS = declareCounters({
  'packets-in': TALLY,
  'packets-out': TALLY,
  'send-dropped': SPLIT,
  'errors-in': TALLY,
  malformed: PROTOCOL,
  'not-admitted': REQUESTED,
  // The payload of datagrams, or that of connections without retransmissions.
  'bytes-in': TALLY,
  'bytes-out': TALLY,
})

export class WordPath {
  /** The first words of a control block. */
  readonly words = new Int32Array(unit.TRAFFIC_CLASS + 1)

  get local(): SocketName {
    return this.name(LOCAL, LOCAL_PORT)
  }

  get remote(): SocketName {
    return this.name(REMOTE, REMOTE_PORT)
  }

  private name(at: number, port: number): SocketName {
    const w = this.words
    return socketNameOf(w[FAMILY] as 4 | 6, w[at]!, w[at + 1]!, w[at + 2]!, w[at + 3]!, w[port]!)
  }

  copy(): WordPath {
    const path = new WordPath()
    path.words.set(this.words)
    return path
  }

  hash(): number {
    const { words } = this
    let hash = 0
    for (let i = 0; i < words.length; i++) hash = Math.imul(hash ^ words[i]!, 0x9e3779b1) ^ (hash >>> 15)
    return hash ^ (hash >>> 16)
  }

  equals({ words }: WordPath): boolean {
    for (let i = 0; i < words.length; i++) if (words[i] !== this.words[i]) return false
    return true
  }

  [INSPECT](): string {
    return `ProtocolPath { ${formatSocketName(this.local)} to ${formatSocketName(this.remote)} }`
  }
}

export interface CarrierUser {
  /** Whether paths have the link, hop limit and traffic class of their packet. Such a path is unfit for sending. */
  readonly readsHeader?: boolean
  /** @param path - overwritten by the next packet @param data - lent */
  input(path: WordPath, data: Mblk, isUnicast: boolean): void
  /** @param code - see `path-errors.ts` @param quote - lent; null unless ICMP reports the error */
  error(path: WordPath, code: number, quote: Mblk | null): void
}

export class ProtocolCarrier {
  readonly runtime: Runtime
  readonly host: ProtocolHost
  readonly counters: Counters<(typeof COUNTERS.names)[number]>
  /** The local UDP port; 0 directly over IP. */
  readonly port: number = 0
  private readonly protocol: number
  readonly stream: Stream
  private readonly from = new WordPath()

  /** @throws StackError `ERR_ADDR_IN_USE` */
  constructor(
    runtime: Runtime,
    name: string,
    claim: ProtocolClaim,
    user: CarrierUser,
    counters = plainCounters(COUNTERS),
  ) {
    this.runtime = runtime
    this.host = protocolHosts.get(runtime)!
    this.counters = counters
    this.protocol = 'ip' in claim ? claim.ip : 0
    if ('ip' in claim)
      this.stream = Stream.open(runtime, 'ip', { name, options: { protocols: [claim.ip], quotes: true } })
    else {
      this.stream = Stream.open(runtime, 'udp', { name, options: { bind: { port: claim.udp } } })
      const endpoint = this.stream.driverState as { port: number; wantsErrors: boolean }
      endpoint.wantsErrors = true
      this.port = endpoint.port
    }
    this.stream.setReadLimits(INPUT_BYTES, INPUT_BYTES)
    this.stream.onReadable = () => this.read(user)
  }

  private read(user: CarrierUser): void {
    const { from, counters } = this
    const { words } = this.runtime.arena
    const fieldsEnd = user.readsHeader ? from.words.length : unit.INTERFACE
    for (let mp = getq(this.stream.top); mp !== null; mp = getq(this.stream.top)) {
      const at = unit.unitdataAt(mp)
      const kind = unit.isUnitdata(mp) ? words[at + unit.KIND] : 0
      for (let i = FAMILY; i < fieldsEnd; i++) from.words[i] = words[at + i]!
      if (kind === unit.ERROR_IND) {
        counters['errors-in']++
        user.error(from, words[at + unit.ERROR_CODE]!, mp.cont && lend(mp.cont))
        if (mp.cont !== null) freeLent(mp.cont)
        mp.cont = null
      } else if (kind === unit.UNITDATA_IND && mp.cont !== null) {
        counters['packets-in']++
        const isUnicast = (words[at + unit.FLAGS]! & unit.UD_NOT_UNICAST) === 0
        user.input(from, lend(mp.cont), isUnicast)
        freeLent(mp.cont)
        mp.cont = null
      }
      freemsg(mp)
    }
  }

  /** @param data - consumed; null if there was no block for it @returns false if it was dropped here */
  send({ words: path }: WordPath, data: Mblk | null, flags = 0): boolean {
    const { arena } = this.runtime
    const down = this.stream.top.other
    const hasRoom = data !== null && !this.stream.isClosed && canputnext(down)
    const request = hasRoom ? unit.allocUnitdata(arena, unit.UNITDATA_REQ) : null
    if (request === null || data === null) {
      this.counters['send-dropped']++
      // A full way out is back-pressure, of which the caller learns.
      if (data === null || hasRoom) this.runtime.drops.at(SHORTAGES, this.stream.name)['no-buffers']++
      if (data !== null) freemsg(data)
      return false
    }
    const at = unit.unitdataAt(request)
    for (let i = FAMILY; i < path.length; i++) arena.words[at + i] = path[i]!
    arena.words[at + unit.PROTOCOL] = this.protocol
    arena.words[at + unit.FLAGS] = flags
    data.offload = data.gsoSize = data.markBits = 0
    linkb(request, data)
    this.counters['packets-out']++
    putnext(down, request)
    return true
  }

  /** @param localPort - as in `NewFlow` @throws StackError `ERR_NETWORK_UNREACHABLE` */
  pathTo(address: IpAddress, port: number, local: IpAddress | null = null, localPort = 0): WordPath {
    const remote = this.host.withZone(resolveDestination(address, local))
    const source = this.host.sourceFor(remote, { protocol: IPPROTO_UDP, localPort, remotePort: port })
    if (source === null || (local ?? source).family !== remote.family)
      throw new StackError('ERR_NETWORK_UNREACHABLE', `no route to ${formatAddress(remote)}`)
    const path = new WordPath()
    path.words.set([remote.family, 0, port, this.port, ...remote.words, ...(local ?? source).words], FAMILY)
    return path
  }

  /** @param linkMtu - of a path that is bound to a link */
  payloadMax({ words: w }: WordPath, linkMtu = 0): number {
    const mtu =
      linkMtu || this.host.pathMtu(w[FAMILY]!, w[REMOTE]!, w[REMOTE + 1]!, w[REMOTE + 2]!, w[REMOTE + 3]!)
    const headers = (w[FAMILY] === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE) + (this.port && UDP_HEADER_SIZE)
    return Math.min(mtu || IPV6_MTU_MIN, PACKET_BYTES_MAX) - headers
  }

  /** The largest payload that IP can carry in fragments. The length field of IPv6 does not count its header. */
  fragmentedMax({ words }: WordPath): number {
    return PACKET_BYTES_MAX - (words[FAMILY] === 4 ? IPV4_HEADER_SIZE : 0) - (this.port && UDP_HEADER_SIZE)
  }

  close(): void {
    this.stream.close()
  }
}

export function pathError(code: number): StackError {
  const { error, text } = describePathError(code)
  return new StackError(error, text)
}
