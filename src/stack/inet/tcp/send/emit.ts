/** Builds and sends a connection's segments: control block, header, options and payload (RFC 9293 §3.1, §3.10). */

import { ceilDiv } from '../../../base/quotient.ts'
import {
  ACK,
  ECE,
  IPPROTO_TCP,
  IPV4_HEADER_SIZE,
  PACKET_BYTES_MAX,
  RST,
  SYN,
  TCP_CSUM_OFFSET,
  TCP_HEADER_SIZE,
} from '../../../base/wire.ts'
import { allocHeader, freeb, freemsg } from '../../../streams/mblk/alloc.ts'
import {
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
  type UniqueMblk,
} from '../../../streams/mblk/mblk.ts'
import { SYN_RECEIVED } from '../../../transport/states.ts'
import {
  allocUnitdata,
  FAMILY,
  FLAGS,
  HOP_LIMIT,
  LOCAL,
  LOCAL_PORT,
  PROTOCOL,
  REMOTE,
  REMOTE_PORT,
  TRAFFIC_CLASS,
  UD_DONT_FRAGMENT,
  UNITDATA_REQ,
} from '../../../transport/unitdata.ts'
import { emitTcp } from '../../wire/tcp.ts'
import { announcedMss } from '../open/start.ts'
import { writeOptions, writeSynOptions } from '../options.ts'
import { ackSent } from '../receive/ack-policy.ts'
import { sackBlocks } from '../receive/receive-queue.ts'
import { receiveWindow } from '../receive/receive-window.ts'
import { markUrgent } from '../receive/urgent.ts'
import { ecnFlags } from '../syn-options.ts'
import { F_ACK_NOW, F_ECE_OUT, F_SACK, F_TIMESTAMPS, F_URGENT_OUT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/**
 * Pseudo-flag in `control` of {@link emitSegment}, not a header bit. Marks new data as ECN-capable (RFC 3168 §6.1.2).
 */
export const ECT = 2 << 8
/** The same with the codepoint ECT(1), for L4S (RFC 9331 §4.1). */
export const ECT1 = 1 << 8
const ECN_BITS = 3

const blocks = new Int32Array(8)

/**
 * Sends one segment, or a super-segment if `length` is more than `sndMss`. Carries the acknowledgment, the window and,
 * where they fit, SACK blocks; calls `ackSent`.
 * @param control - header bits, and {@link ECT} or {@link ECT1}
 * @param payload - consumed; exactly `length` bytes
 * @returns false if no block was left: nothing went out
 */
export function emitSegment(
  tcp: Tcp,
  tcb: Tcb,
  seq: number,
  control: number,
  payload: Mblk | null,
  length: number,
): boolean {
  let sacks = tcb.rcv !== null && (tcb.flags & F_SACK) !== 0 ? sackBlocks(tcp, tcb, blocks) : 0
  if (sacks > 0 && length > 0 && length + 4 + 8 * sacks > tcb.sndMss) {
    // A full segment has no room for SACK blocks, so send them in a separate ACK (RFC 2018 §4).
    if ((tcb.flags & F_ACK_NOW) !== 0) emitSegment(tcp, tcb, bareSeq(tcb), ACK, null, 0)
    sacks = 0
  }
  const header = allocHeader(tcp.arena)
  if (header === null) return noBuffers(tcp, payload)
  const window = receiveWindow(tcp, tcb)
  const bytes = header.dblk.bytes
  const at = header.rptr
  const withTimestamps = (tcb.flags & F_TIMESTAMPS) !== 0
  let size = TCP_HEADER_SIZE
  if (withTimestamps || sacks > 0) {
    const tsValue = (tcp.nowMs + tcb.tsOffset) | 0
    size += writeOptions(bytes, at + size, withTimestamps, tsValue, tcb.tsRecent, blocks, sacks)
  }
  const ece = (tcb.flags & F_ECE_OUT) !== 0 ? ECE : 0
  const { ports } = tcb
  const field = window >> (tcb.scales >> 8)
  emitTcp(bytes, at, ports >>> 16, ports & 0xffff, seq, tcb.rcvNxt, size, (control & 0xff) | ece, field)
  if ((tcb.flags & F_URGENT_OUT) !== 0 && tcb.flight !== null) markUrgent(tcb.flight, bytes, at, seq)
  header.wptr = at + size
  header.cont = payload
  const isPacket = IPV4_HEADER_SIZE + size + length <= PACKET_BYTES_MAX
  const straight =
    (isPacket ? tcp.host.fastPathFor?.(tcb, size + Math.min(length, tcb.sndMss)) : null) ?? null
  const request = straight === null ? connectionRequest(tcp, tcb, control) : null
  if (request !== null) request.cont = header
  else if (straight === null) return noBuffers(tcp, header)
  markOffload(header, tcb.family, length, tcb.sndMss)
  count(tcp, tcb, length, header.gsoSize, control)
  // Update the state first: a link within the process may answer during `transmit`.
  if ((control & ACK) !== 0) ackSent(tcp, tcb, window, length > 0)
  if (straight === null) tcp.host.transmit(request!)
  else straight.send(header, size, length, tcb.settings.ttl, trafficClassOf(tcb, control))
  return true
}

const trafficClassOf = ({ settings }: Tcb, control: number): number =>
  (settings.trafficClass & ~ECN_BITS) | (control >> 8)

function count(tcp: Tcp, tcb: Tcb, length: number, gsoSize: number, control: number): void {
  const { counters } = tcp
  if (length === 0) {
    counters['segments-out']++
    if (control === ACK) counters['pure-acks-out']++
    return
  }
  tcb.lastOutAt = tcp.clockMs
  counters['bytes-out'] += length
  if (gsoSize > 0) {
    counters['segments-out'] += ceilDiv(length, gsoSize)
    counters['super-segments-out']++
  } else counters['segments-out']++
}

function noBuffers(tcp: Tcp, payload: Mblk | null): false {
  tcp.counters['no-buffers']++
  if (payload !== null) freemsg(payload)
  return false
}

/** Leaves the checksum to IP, and marks data longer than one MSS for segmentation. */
export function markOffload(header: Mblk, family: number, length: number, mss: number): void {
  header.offload = OFFLOAD_CSUM_NEEDED
  header.csumStart = 0
  header.csumOffset = TCP_CSUM_OFFSET
  if (length <= mss) return
  header.offload = OFFLOAD_CSUM_NEEDED | (family === 4 ? OFFLOAD_GSO_TCP4 : OFFLOAD_GSO_TCP6)
  header.gsoSize = mss
}

/** The control block for a segment of this connection. */
function connectionRequest(tcp: Tcp, tcb: Tcb, control: number): UniqueMblk | null {
  const request = allocUnitdata(tcp.arena, UNITDATA_REQ)
  if (request === null) return null
  const { words } = tcp.arena
  const at = request.rptr >> 2
  words[at + FAMILY] = tcb.family
  words[at + PROTOCOL] = IPPROTO_TCP
  words[at + REMOTE_PORT] = tcb.ports & 0xffff
  words[at + LOCAL_PORT] = tcb.ports >>> 16
  words[at + REMOTE] = tcb.remote0
  words[at + REMOTE + 1] = tcb.remote1
  words[at + REMOTE + 2] = tcb.remote2
  words[at + REMOTE + 3] = tcb.remote3
  words[at + LOCAL] = tcb.local0
  words[at + LOCAL + 1] = tcb.local1
  words[at + LOCAL + 2] = tcb.local2
  words[at + LOCAL + 3] = tcb.local3
  words[at + HOP_LIMIT] = tcb.settings.ttl
  words[at + TRAFFIC_CLASS] = trafficClassOf(tcb, control)
  words[at + FLAGS] = UD_DONT_FRAGMENT
  return request
}

/**
 * Sequence number for a segment without data: SND.NXT, capped at the window's edge, beyond which the peer would ignore
 * the segment. SND.NXT can lie there after the peer shrank its window (MUST-34), or during a one-byte probe. An excess
 * due only to window-scale rounding is not capped.
 */
function bareSeq(tcb: Tcb): number {
  const { flight, sndNxt } = tcb
  if (flight === null) return sndNxt
  const edge = (tcb.sndUna + tcb.sndWnd) | 0
  const beyond = (sndNxt - edge) | 0
  return beyond > 0 && (flight.probing || beyond >> tcb.sndScale > 0) ? edge : sndNxt
}

/**
 * Sends a pure ACK immediately. Usually, set `F_ACK_NOW` and schedule the connection instead.
 * @returns false if no block was left
 */
export function emitAck(tcp: Tcp, tcb: Tcb): boolean {
  return emitSegment(tcp, tcb, bareSeq(tcb), ACK, null, 0)
}

/**
 * Sends RST with ACK for an aborted connection (RFC 9293 §3.10.5). The peer accepts it with any window (MUST-66), but
 * only at exactly the next sequence number.
 */
export function emitTcbReset(tcp: Tcp, tcb: Tcb): void {
  tcp.counters['resets-out']++
  emitSegment(tcp, tcb, bareSeq(tcb), RST | ACK, null, 0)
}

/** Sends a SYN in SYN-SENT, or a SYN-ACK in SYN-RECEIVED (simultaneous open), with options, at `sndUna`. */
export function emitSyn(tcp: Tcp, tcb: Tcb): void {
  const request = connectionRequest(tcp, tcb, 0)
  const header = request === null ? null : allocHeader(tcp.arena)
  if (request === null || header === null) {
    if (request !== null) freeb(request)
    noBuffers(tcp, null)
    return
  }
  const isSynAck = tcb.state === SYN_RECEIVED
  const window = receiveWindow(tcp, tcb)
  const bytes = header.dblk.bytes
  const at = header.rptr
  const remote = (request.rptr >> 2) + REMOTE
  const syn = tcp.outgoingSyn
  syn.options = tcb.options
  syn.mss = announcedMss(tcp, tcb.family, tcb.settings.maxSegment, tcp.arena.words, remote)
  syn.tsValue = (tcp.nowMs + tcb.tsOffset) | 0
  syn.tsEcho = isSynAck ? tcb.tsRecent : 0
  const size = TCP_HEADER_SIZE + writeSynOptions(bytes, at + TCP_HEADER_SIZE, syn)
  const control = (isSynAck ? SYN | ACK : SYN) | ecnFlags(syn.options, isSynAck)
  emitTcp(
    bytes,
    at,
    tcb.localPort,
    tcb.remotePort,
    tcb.sndUna,
    isSynAck ? tcb.rcvNxt : 0,
    size,
    control,
    window,
  )
  header.wptr = at + size
  request.cont = header
  markOffload(header, tcb.family, 0, tcb.sndMss)
  tcp.counters['segments-out']++
  if (isSynAck) ackSent(tcp, tcb, window, false)
  else tcb.rcvAdv = (tcb.rcvNxt + window) | 0
  tcp.host.transmit(request)
}
