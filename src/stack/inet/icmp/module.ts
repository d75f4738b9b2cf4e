/**
 * The "icmp" multiplexor. Above it are echo endpoints; below it is one IP stream for protocols 1 and 58. The first
 * stream opened is for control (`{ control: true }`), and IP is linked below that stream. Every other stream is an
 * endpoint with its own identifier.
 * An endpoint sends an UNITDATA_REQ followed by the payload, and the module builds the echo request. The request sets
 * FAMILY and REMOTE, and has the sequence number in REMOTE_PORT. The endpoint receives either an UNITDATA_IND with the
 * same fields followed by the reply's payload, or an ERROR_IND with the sequence number in REMOTE_PORT. LOCAL_PORT is
 * always the identifier.
 * Echo requests to this stack never come here: IP answers them.
 */

import type { Counters } from '../../base/counters.ts'
import { StackError } from '../../base/errors.ts'
import { ICMP_HEADER_SIZE, IPPROTO_ICMP, IPPROTO_ICMPV6 } from '../../base/wire.ts'
import { driverFlush, headFlush } from '../../streams/flush.ts'
import { answerIoctl, readIoctl } from '../../streams/ioctl.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED } from '../../streams/mblk/mblk.ts'
import { prepend } from '../../streams/mblk/message.ts'
import { M_DATA, M_FLUSH, M_IOCTL, M_PROTO } from '../../streams/mblk/types.ts'
import { type AnyQueue, builtIn, type DriverInfo, type LowerInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext, getq, putbq, putq, type Queue, qenable } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { ERROR_NEXT_HEADER, ERROR_PROTOCOL_UNREACHABLE } from '../../transport/path-errors.ts'
import {
  ERROR_CODE,
  ERROR_IND,
  FAMILY,
  isUnitdata,
  KIND,
  LOCAL_PORT,
  PROTOCOL,
  REJECT_REQ,
  REMOTE_PORT,
  UNITDATA_IND,
  UNITDATA_REQ,
} from '../../transport/unitdata.ts'
import {
  emitIcmp,
  ICMP4_ECHO_REQUEST,
  ICMP6_ECHO_REQUEST,
  icmpIdentifier,
  icmpSequence,
} from '../wire/icmp.ts'
import { ICMP_COUNTERS } from './counters.ts'

/** Where the checksum lies in an ICMP message. */
const CHECKSUM_OFFSET = 2
const IDENTIFIERS = 65_536
/** Maximum echo endpoints per stack. */
export const ECHO_ENDPOINTS_MAX = 4_096

/** State shared by all echo endpoints of one stack. */
class IcmpState {
  readonly runtime: Runtime
  readonly counters: Counters<(typeof ICMP_COUNTERS.names)[number]>
  /** Read queues of the endpoints, by identifier. */
  readonly endpoints = new Map<number, AnyQueue>()
  /** Write queue of the lower side; null while IP is not linked. */
  lower: AnyQueue | null = null

  constructor(runtime: Runtime) {
    this.counters = runtime.drops.counters(ICMP_COUNTERS, 'icmp')
    this.runtime = runtime
  }
}

/** State of one upper stream: its identifier, or -1 for the control stream. */
interface Endpoint {
  readonly identifier: number
}

/** The driver of one stack's echo endpoints. Register it with the stack's runtime. */
export function makeIcmpDriver(runtime: Runtime): DriverInfo<Endpoint> {
  const icmp = new IcmpState(runtime)
  return builtIn({
    name: 'icmp',
    driver: true,
    isConnectionless: true,
    streamKind: () => 'control',
    hiwat: 64 * 1024,
    lowat: 16 * 1024,
    open: (q, options) => open(icmp, q, options),
    close: q => {
      if (q.state.identifier >= 0) icmp.endpoints.delete(q.state.identifier)
    },
    read: { put: putnext },
    write: { put: (q, mp) => writePut(icmp, q, mp), service: q => writeService(icmp, q) },
    lower: makeLower(icmp),
    counters: () => icmp.counters,
    describe: state => ({ identifier: state.identifier, identifiers: [...icmp.endpoints.keys()] }),
  })
}

function open(icmp: IcmpState, q: Queue<Endpoint>, options: unknown): Endpoint {
  const { control = false, identifier } = (options ?? {}) as { control?: unknown; identifier?: unknown }
  if (typeof control !== 'boolean')
    throw new StackError('ERR_BAD_CONFIG', 'icmp: control has to be true or false')
  if (control) return { identifier: -1 }
  if (identifier !== undefined && !(Number.isInteger(identifier) && Number(identifier) >>> 16 === 0))
    throw new StackError('ERR_BAD_CONFIG', 'icmp: identifier has to be 0 to 65,535')
  if (icmp.endpoints.size >= ECHO_ENDPOINTS_MAX)
    throw new StackError('ERR_NO_BUFFERS', 'icmp: too many endpoints')
  const assigned = identifier === undefined ? freeIdentifier(icmp) : (identifier as number)
  if (icmp.endpoints.has(assigned))
    throw new StackError('ERR_ADDR_IN_USE', `icmp: another endpoint has the identifier ${assigned}`)
  icmp.endpoints.set(assigned, q)
  return { identifier: assigned }
}

/** Picks an unused identifier at random, so that an attacker who cannot see our packets cannot forge replies. */
function freeIdentifier(icmp: IcmpState): number {
  for (;;) {
    const identifier = icmp.runtime.identity.below(IDENTIFIERS)
    if (!icmp.endpoints.has(identifier)) return identifier
  }
}

function drop(icmp: IcmpState, mp: Mblk, reason: (typeof ICMP_COUNTERS.names)[number]): void {
  icmp.counters[reason]++
  freemsg(mp)
}

// ---- from programs to IP

function writePut(icmp: IcmpState, q: Queue<Endpoint>, mp: Mblk): void {
  if (mp.type === M_FLUSH) return driverFlush(q, mp)
  if (mp.type === M_IOCTL) return answerRequest(q, mp)
  if (mp.type !== M_PROTO) return drop(icmp, mp, 'request-malformed')
  const { lower } = icmp
  if (q.first !== null || (lower !== null && !canputnext(lower))) return putq(q, mp)
  request(icmp, q.state.identifier, mp)
}

/** Answers an ioctl. Kept separate, because the closure would make the caller allocate a V8 context on every call. */
function answerRequest(q: Queue<Endpoint>, mp: Mblk): void {
  const { command } = readIoctl(mp)
  answerIoctl(q, mp, () => {
    if (command === 'icmp.name') return { identifier: q.state.identifier }
    throw new StackError('ERR_IOCTL', `icmp knows no request "${command}"`, { hint: 'try icmp.name' })
  })
}

function writeService(icmp: IcmpState, q: Queue<Endpoint>): void {
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    if (icmp.lower !== null && !canputnext(icmp.lower)) return putbq(q, mp)
    request(icmp, q.state.identifier, mp)
  }
}

/** Makes the echo request and sends it. @param mp - consumed */
function request(icmp: IcmpState, identifier: number, mp: Mblk): void {
  const payload = mp.cont
  const { words } = icmp.runtime.arena
  const at = mp.rptr >> 2
  if (!isUnitdata(mp) || payload === null || identifier < 0 || words[at + KIND] !== UNITDATA_REQ)
    return drop(icmp, mp, 'request-malformed')
  if (icmp.lower === null) return drop(icmp, mp, 'not-linked')
  mp.cont = null
  payload.type = M_DATA
  payload.offload = payload.markBits = 0
  const message = prepend(payload, ICMP_HEADER_SIZE)
  if (message === null) return drop(icmp, mp, 'no-buffers')
  const isV4 = words[at + FAMILY] === 4
  const sequence = words[at + REMOTE_PORT]! & 0xffff
  const type = isV4 ? ICMP4_ECHO_REQUEST : ICMP6_ECHO_REQUEST
  emitIcmp(message.dblk.bytes, message.rptr, type, 0, (identifier << 16) | sequence)
  message.offload = OFFLOAD_CSUM_NEEDED
  message.csumStart = 0
  message.csumOffset = CHECKSUM_OFFSET
  words[at + PROTOCOL] = isV4 ? IPPROTO_ICMP : IPPROTO_ICMPV6
  words[at + LOCAL_PORT] = identifier
  words[at + REMOTE_PORT] = sequence
  mp.cont = message
  icmp.counters['requests-out']++
  putnext(icmp.lower, mp)
}

// ---- from IP to programs

function makeLower(icmp: IcmpState): LowerInfo<null> {
  return {
    hiwat: 64 * 1024,
    lowat: 16 * 1024,
    read: { put: (q, mp) => lowerReadPut(icmp, q, mp) },
    write: { put: putnext, service: () => enableEndpoints(icmp) },
    link: (_upper: AnyQueue, q: Queue<null>) => {
      if (icmp.lower !== null) throw new StackError('ERR_ALREADY', 'icmp: IP is linked below already')
      icmp.lower = q.other
      return null
    },
    unlink: () => {
      icmp.lower = null
      enableEndpoints(icmp)
    },
  }
}

function enableEndpoints(icmp: IcmpState): void {
  for (const q of icmp.endpoints.values()) if (q.other.first !== null) qenable(q.other)
}

function lowerReadPut(icmp: IcmpState, q: AnyQueue, mp: Mblk): void {
  if (mp.type === M_FLUSH) return headFlush(q, mp)
  if (!isUnitdata(mp)) return drop(icmp, mp, 'indication-malformed')
  const kind = icmp.runtime.arena.words[(mp.rptr >> 2) + KIND]
  if (kind === UNITDATA_IND) return matchesFamily(mp) ? reply(icmp, mp) : refuse(icmp, mp)
  if (kind === ERROR_IND) return error(icmp, mp)
  return drop(icmp, mp, 'indication-malformed')
}

function matchesFamily(mp: Mblk): boolean {
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  return (words[at + FAMILY] === 4) === (words[at + PROTOCOL] === IPPROTO_ICMP)
}

/** ICMPv6 in IPv4, or the reverse, is an unknown protocol. IP has checked nothing of it. */
function refuse(icmp: IcmpState, mp: Mblk): void {
  const { lower } = icmp
  if (lower === null || !canputnext(lower)) return drop(icmp, mp, 'indication-malformed')
  icmp.counters['indication-malformed']++
  const { words } = icmp.runtime.arena
  const at = mp.rptr >> 2
  words[at + KIND] = REJECT_REQ
  words[at + ERROR_CODE] = words[at + FAMILY] === 4 ? ERROR_PROTOCOL_UNREACHABLE : ERROR_NEXT_HEADER
  putnext(lower, mp)
}

/** Handles an echo reply. IP has already verified its checksum. */
function reply(icmp: IcmpState, mp: Mblk): void {
  const data = mp.cont
  if (data === null || data.wptr - data.rptr < ICMP_HEADER_SIZE) return drop(icmp, mp, 'indication-malformed')
  const identifier = icmpIdentifier(data.bytes, data.rptr)
  const to = icmp.endpoints.get(identifier)
  if (to === undefined) return drop(icmp, mp, 'reply-unclaimed')
  if (!canputnext(to)) return drop(icmp, mp, 'endpoint-full')
  const { words } = icmp.runtime.arena
  const at = mp.rptr >> 2
  words[at + LOCAL_PORT] = identifier
  words[at + REMOTE_PORT] = icmpSequence(data.bytes, data.rptr)
  data.rptr += ICMP_HEADER_SIZE
  icmp.counters['replies-in']++
  putnext(to, mp)
}

function error(icmp: IcmpState, mp: Mblk): void {
  const to = icmp.endpoints.get(icmp.runtime.arena.words[(mp.rptr >> 2) + LOCAL_PORT]!)
  if (to === undefined) return drop(icmp, mp, 'error-unclaimed')
  if (!canputnext(to)) return drop(icmp, mp, 'endpoint-full')
  icmp.counters['errors-in']++
  putnext(to, mp)
}
