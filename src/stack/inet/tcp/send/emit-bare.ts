/** Sends segments that have no control block: replies to stray segments, and for half-open and TIME-WAIT records. */

import { ACK, FIN, IPPROTO_TCP, RST, SYN, TCP_HEADER_SIZE } from '../../../base/wire.ts'
import { allocHeader, freeb } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { type ConnectionSettings, ipMarks } from '../../../transport/settings.ts'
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
import {
  HO_FAMILY,
  HO_IRS,
  HO_ISS,
  HO_LOCAL,
  HO_OPTIONS,
  HO_PORTS,
  HO_REMOTE,
  HO_TS_OFFSET,
  HO_TS_RECENT,
  HO_WINDOW,
} from '../open/half-open.ts'
import type { Listener } from '../open/listener.ts'
import { announcedMss } from '../open/start.ts'
import { writeOptions, writeSynOptions } from '../options.ts'
import type { Segment } from '../segment.ts'
import { ecnFlags } from '../syn-options.ts'
import type { Tcp } from '../tcp.ts'
import { markOffload } from './emit.ts'

const NO_BLOCKS = new Int32Array(0)

/**
 * A segment under construction, with its destination and options. {@link finish} writes the fixed header and sends it.
 */
class Draft {
  request: Mblk | null = null
  header: Mblk | null = null
  ports = 0
}
const draft = new Draft()

/**
 * Allocates the blocks for a segment between the addresses in a control block or record.
 * @param remote - word index of the peer's address
 * @param local - word index of our address
 * @param marks - {@link ipMarks} of the program's settings, which apply to every segment (MUST-48, MUST-49)
 * @returns the header's bytes, to be written from `draft.header.rptr`; null if no block is left
 */
function begin(
  tcp: Tcp,
  family: number,
  from: Int32Array,
  remote: number,
  local: number,
  ports: number,
  marks: number,
): Uint8Array | null {
  const request = allocUnitdata(tcp.arena, UNITDATA_REQ)
  const header = request === null ? null : allocHeader(tcp.arena)
  if (request === null || header === null) {
    if (request !== null) freeb(request)
    tcp.counters['no-buffers']++
    return null
  }
  const { words } = tcp.arena
  const at = request.rptr >> 2
  words[at + FAMILY] = family
  words[at + PROTOCOL] = IPPROTO_TCP
  words[at + REMOTE_PORT] = ports & 0xffff
  words[at + LOCAL_PORT] = ports >>> 16
  for (let i = 0; i < 4; i++) {
    words[at + REMOTE + i] = from[remote + i]!
    words[at + LOCAL + i] = from[local + i]!
  }
  words[at + HOP_LIMIT] = marks & 0xff
  words[at + TRAFFIC_CLASS] = marks >> 8
  words[at + FLAGS] = UD_DONT_FRAGMENT
  draft.request = request
  draft.header = header
  draft.ports = ports
  return header.dblk.bytes
}

function finish(
  tcp: Tcp,
  family: number,
  seq: number,
  ack: number,
  control: number,
  window: number,
  size: number,
): void {
  const request = draft.request!
  const header = draft.header!
  const { ports } = draft
  const at = header.rptr
  emitTcp(header.dblk.bytes, at, ports >>> 16, ports & 0xffff, seq, ack, size, control, window)
  header.wptr = at + size
  markOffload(header, family, 0, 0)
  request.cont = header
  draft.request = null
  draft.header = null
  tcp.counters['segments-out']++
  tcp.host.transmit(request)
}

/**
 * Sends a reset for a segment that belongs to no connection (RFC 9293 §3.10.7.1). Rate-limited, and never in reply to a
 * reset.
 * @param settings - those of the socket that the segment was for, or the stack's defaults
 */
export function emitReset(tcp: Tcp, seg: Segment, settings: ConnectionSettings): void {
  if ((seg.control & RST) !== 0) return
  if (!mayReset(tcp)) {
    tcp.counters['resets-limited']++
    return
  }
  tcp.counters['resets-out']++
  const marks = ipMarks(settings)
  if ((seg.control & ACK) !== 0) return emitBare(tcp, seg, marks, seg.ack, 0, RST, 0, false, 0, 0)
  const length = seg.length + ((seg.control & SYN) !== 0 ? 1 : 0) + ((seg.control & FIN) !== 0 ? 1 : 0)
  emitBare(tcp, seg, marks, 0, (seg.seq + length) | 0, RST | ACK, 0, false, 0, 0)
}

/** Rate-limits resets, so that a scan or a flood from forged addresses is not reflected. */
function mayReset(tcp: Tcp): boolean {
  if (((tcp.nowMs - tcp.resetsAt) | 0) >= 1_000 || ((tcp.nowMs - tcp.resetsAt) | 0) < 0) {
    tcp.resetsAt = tcp.nowMs
    tcp.resetsLeft = tcp.settings.resetsPerSecond
  }
  if (tcp.resetsLeft <= 0) return false
  tcp.resetsLeft--
  return true
}

/**
 * Sends a segment without payload to the sender of `seg`.
 * @param marks - {@link ipMarks}
 * @param window - value of the window field, already scaled
 * @param timestamps - whether to include the timestamp option with `tsValue` and `tsEcho`
 */
export function emitBare(
  tcp: Tcp,
  seg: Segment,
  marks: number,
  seq: number,
  ack: number,
  control: number,
  window: number,
  timestamps: boolean,
  tsValue: number,
  tsEcho: number,
): void {
  const bytes = begin(tcp, seg.family, seg.words, seg.at + REMOTE, seg.at + LOCAL, seg.ports, marks)
  if (bytes === null) return
  const at = draft.header!.rptr + TCP_HEADER_SIZE
  const options = timestamps ? writeOptions(bytes, at, true, tsValue, tsEcho, NO_BLOCKS, 0) : 0
  finish(tcp, seg.family, seq, ack, control, window, TCP_HEADER_SIZE + options)
}

/** Sends the SYN-ACK for a half-open record (`HO_*` in half-open.ts), using the current listener settings and link. */
export function emitSynAck(tcp: Tcp, index: number, { settings }: Listener): void {
  const { words } = tcp.halfOpen
  const family = words[index + HO_FAMILY]!
  const remote = index + HO_REMOTE
  const mss = announcedMss(tcp, family, settings.maxSegment, words, remote)
  const ports = words[index + HO_PORTS]!
  const bytes = begin(tcp, family, words, remote, index + HO_LOCAL, ports, ipMarks(settings))
  if (bytes === null) return
  const syn = tcp.outgoingSyn
  syn.options = words[index + HO_OPTIONS]!
  syn.mss = mss
  syn.tsValue = (tcp.nowMs + words[index + HO_TS_OFFSET]!) | 0
  syn.tsEcho = words[index + HO_TS_RECENT]!
  const size = TCP_HEADER_SIZE + writeSynOptions(bytes, draft.header!.rptr + TCP_HEADER_SIZE, syn)
  const control = SYN | ACK | ecnFlags(syn.options, true)
  const ack = (words[index + HO_IRS]! + 1) | 0
  finish(tcp, family, words[index + HO_ISS]!, ack, control, words[index + HO_WINDOW]!, size)
}

/**
 * Answers `seg` with a SYN cookie, a SYN-ACK that has no record.
 * @param settings - the listener's settings
 * @param window - unscaled, at most 65,535
 * @param options - an option set
 */
export function emitSynAckTo(
  tcp: Tcp,
  seg: Segment,
  settings: ConnectionSettings,
  iss: number,
  window: number,
  options: number,
  tsValue: number,
): void {
  const remote = seg.at + REMOTE
  const mss = announcedMss(tcp, seg.family, settings.maxSegment, seg.words, remote)
  const bytes = begin(tcp, seg.family, seg.words, remote, seg.at + LOCAL, seg.ports, ipMarks(settings))
  if (bytes === null) return
  const syn = tcp.outgoingSyn
  syn.options = options
  syn.mss = mss
  syn.tsValue = tsValue
  syn.tsEcho = seg.tsValue
  const size = TCP_HEADER_SIZE + writeSynOptions(bytes, draft.header!.rptr + TCP_HEADER_SIZE, syn)
  finish(tcp, seg.family, iss, (seg.seq + 1) | 0, SYN | ACK | ecnFlags(options, true), window, size)
}
