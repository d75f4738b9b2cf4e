/**
 * Checks and parses incoming segments (RFC 9293 §3.10.7), and dispatches each to its connection, half-open record,
 * TIME-WAIT record or listener, if there is one. Never throws, and always frees or queues the message.
 */

import { viewOf } from '../../../base/bytes.ts'
import { fold } from '../../../base/checksum.ts'
import {
  IPPROTO_TCP,
  IPV4_HEADER_SIZE,
  TCP_DATA_OFFSET,
  TCP_HEADER_SIZE,
  TCP_SEQUENCE,
} from '../../../base/wire.ts'
import { freeb, freemsg } from '../../../streams/mblk/alloc.ts'
import {
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_CSUM_VALID,
  OFFLOAD_GSO,
} from '../../../streams/mblk/mblk.ts'
import { dropEmptyHead, messageBytes } from '../../../streams/mblk/message.ts'
import { pullupmsg } from '../../../streams/mblk/pullup.ts'
import { sumMessage } from '../../../streams/mblk/sum.ts'
import { ESTABLISHED, SYN_SENT } from '../../../transport/states.ts'
import {
  FAMILY,
  FLAGS,
  isUnitdata,
  LOCAL,
  REMOTE,
  TRAFFIC_CLASS,
  UD_NOT_UNICAST,
} from '../../../transport/unitdata.ts'
import { addressSum4, ipv4TypeOfService } from '../../wire/ipv4.ts'
import { ACKNOWLEDGMENT, TCP_HEADER_MAX, tcpHeaderBytes, URGENT } from '../../wire/tcp.ts'
import { pseudoHeaderSum } from '../../wire/udp.ts'
import { timeWaitIn } from '../close/input-time-wait.ts'
import type { TcpCounter } from '../counters.ts'
import { failConnection } from '../host.ts'
import { halfOpenIn, listenIn } from '../open/handshake.ts'
import { synSentIn } from '../open/input-syn-sent.ts'
import { readOptions } from '../options.ts'
import type { Segment } from '../segment.ts'
import type { Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { closedIn } from './input-closed.ts'
import { synchronizedIn } from './input-synchronized.ts'

/** @param mp - consumed: an UNITDATA_IND from IP, followed by the TCP header and data */
export function segmentIn(tcp: Tcp, mp: Mblk): void {
  tcp.counters['segments-in']++
  if (!isUnitdata(mp)) return drop(tcp, mp, 'indication-malformed')
  const total = mp.cont === null ? 0 : messageBytes(mp.cont)
  if (total < TCP_HEADER_SIZE) return drop(tcp, mp, 'header-truncated')
  if (!pullUpHeader(mp, total)) return drop(tcp, mp, 'no-buffers')
  const data = mp.cont!
  const headerBytes = tcpHeaderBytes(data.bytes, data.rptr, data.wptr, total)
  if (typeof headerBytes === 'string') return drop(tcp, mp, headerBytes)
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  if ((data.offload & (OFFLOAD_CSUM_NEEDED | OFFLOAD_CSUM_VALID)) === 0) {
    // Verify the checksum (MUST-3), unless an offload bit shows that the device did so or that the data never left this
    // host (docs/internals/stack.md).
    if (sumMessage(data, 0, total, pseudoHeaderSum(words, at, total, IPPROTO_TCP)) !== 0xffff)
      return drop(tcp, mp, 'checksum-wrong')
  }
  // MUST-57: silently drop any segment sent to a broadcast or multicast address.
  if ((words[at + FLAGS]! & UD_NOT_UNICAST) !== 0) return drop(tcp, mp, 'not-unicast')
  const seg = tcp.segment
  seg.words = words
  seg.at = at
  seg.family = words[at + FAMILY]!
  seg.ports = portsAt(data, data.rptr)
  readHeader(tcp, seg, data, headerBytes, words[at + TRAFFIC_CLASS]!)
  if (isLand(seg)) return drop(tcp, mp, 'land')
  mp.cont = null
  stripHeader(tcp, seg, data, headerBytes, total)
  dispatch(tcp, seg)
  freeUnused(seg)
  freeb(mp)
}

/**
 * The established connection for a valid segment, or null. Changes nothing.
 * @param mp - an IPv4 packet without options
 * @param total - bytes after the IP header
 */
export function establishedFor(tcp: Tcp, mp: Mblk, total: number, remote: number, local: number): Tcb | null {
  const at = mp.rptr + IPV4_HEADER_SIZE
  if (typeof tcpHeaderBytes(mp.bytes, at, mp.wptr, mp.wptr - at) === 'string') return null
  const tcb = tcp.connections.find4(remote, local, portsAt(mp, at))
  if (tcb === null || tcb.state !== ESTABLISHED) return null
  if ((mp.offload & (OFFLOAD_CSUM_NEEDED | OFFLOAD_CSUM_VALID)) !== 0) return tcb
  const pseudo = fold(addressSum4(remote, local) + IPPROTO_TCP + total)
  return sumMessage(mp, IPV4_HEADER_SIZE, total, pseudo) === 0xffff ? tcb : null
}

/** {@link segmentIn} after {@link establishedFor}. The segment record gets no addresses. @param mp - consumed */
export function establishedIn(tcp: Tcp, tcb: Tcb, mp: Mblk, total: number): void {
  tcp.counters['segments-in']++
  const seg = tcp.segment
  const trafficClass = ipv4TypeOfService(mp.bytes, mp.rptr)
  mp.rptr += IPV4_HEADER_SIZE
  const headerBytes = (mp.bytes[mp.rptr + TCP_DATA_OFFSET]! >> 4) << 2
  readHeader(tcp, seg, mp, headerBytes, trafficClass)
  stripHeader(tcp, seg, mp, headerBytes, total)
  synchronizedIn(tcp, tcb, seg)
  freeUnused(seg)
}

function freeUnused(seg: Segment): void {
  if (seg.data !== null) freemsg(seg.data)
  seg.data = null
}

/** `localPort << 16 | remotePort` of the header at `at`. */
function portsAt({ bytes }: Mblk, at: number): number {
  const word = viewOf(bytes).getInt32(at)
  return (word << 16) | (word >>> 16)
}

/**
 * Pulls the whole header, with options, into the first block; modules may have split it. @returns false if no block is
 * free
 */
function pullUpHeader(mp: Mblk, total: number): boolean {
  const data = mp.cont!
  const have = data.wptr - data.rptr
  if (have >= TCP_HEADER_MAX || have === total) return true
  if (have >= TCP_HEADER_SIZE && (data.bytes[data.rptr + 12]! >> 4) << 2 <= have) return true
  mp.cont = pullupmsg(data, Math.min(total, TCP_HEADER_MAX))
  return mp.cont !== null
}

function readHeader(tcp: Tcp, seg: Segment, data: Mblk, headerBytes: number, trafficClass: number): void {
  const { bytes, rptr } = data
  const view = viewOf(bytes)
  seg.seq = view.getInt32(rptr + TCP_SEQUENCE)
  seg.ack = view.getInt32(rptr + ACKNOWLEDGMENT)
  const flagsAndWindow = view.getInt32(rptr + TCP_DATA_OFFSET)
  seg.control = (flagsAndWindow >> 16) & 0xff
  seg.window = flagsAndWindow & 0xffff
  seg.urgent = view.getInt16(rptr + URGENT) & 0xffff
  seg.ecn = trafficClass & 3
  readOptions(tcp.counters, seg, bytes, rptr + TCP_HEADER_SIZE, rptr + headerBytes, tcp.settings.mssMin)
}

/** Strips the TCP header and stores the payload in `seg`. */
function stripHeader(tcp: Tcp, seg: Segment, data: Mblk, headerBytes: number, total: number): void {
  const { counters } = tcp
  const length = total - headerBytes
  seg.length = length
  seg.gsoSize = 0
  seg.data = null
  if (length === 0) {
    freemsg(data)
    return
  }
  // The segment size that the device reports may be wrong; it is used only for estimates.
  if ((data.offload & OFFLOAD_GSO) !== 0 && data.gsoSize > 0 && data.gsoSize < length) {
    seg.gsoSize = data.gsoSize
    counters['super-segments-in']++
  }
  counters['bytes-in'] += length
  data.rptr += headerBytes
  data.offload = 0
  data.csumStart = 0
  data.csumOffset = 0
  data.gsoSize = 0
  data.markBits = 0
  if (data.rptr === data.wptr) data = dropEmptyHead(data)
  data.at = null
  seg.data = data
}

/** Whether source and destination are identical, including the port: a LAND attack, or a device that echoes. */
function isLand({ words, at, ports }: Segment): boolean {
  return (
    ports >>> 16 === (ports & 0xffff) &&
    words[at + REMOTE + 3] === words[at + LOCAL + 3] &&
    words[at + REMOTE + 2] === words[at + LOCAL + 2] &&
    words[at + REMOTE + 1] === words[at + LOCAL + 1] &&
    words[at + REMOTE] === words[at + LOCAL]
  )
}

function dispatch(tcp: Tcp, seg: Segment): void {
  const { words, at, ports } = seg
  const tcb = tcp.connections.find(words, at, ports)
  if (tcb !== null) {
    try {
      if (tcb.state === SYN_SENT) synSentIn(tcp, tcb, seg)
      else synchronizedIn(tcp, tcb, seg)
    } catch (error) {
      failConnection(tcp.host, tcb, error)
    }
    return
  }
  const half = tcp.halfOpen.find(words, at, ports)
  if (half >= 0) return halfOpenIn(tcp, half, seg)
  const waiting = tcp.timeWait.find(words, at, ports)
  if (waiting >= 0) return timeWaitIn(tcp, waiting, seg)
  const listener = tcp.listeners.find(words, at, ports >>> 16, ports & 0xffff)
  if (listener !== null) return listenIn(tcp, listener, seg)
  closedIn(tcp, seg, tcp.connectionDefaults)
}

/** @param mp - consumed */
function drop(tcp: Tcp, mp: Mblk, reason: TcpCounter): void {
  tcp.counters[reason]++
  freemsg(mp)
}
