/**
 * The "udp" multiplexor (RFC 768). The first stream opened is its control stream, below which IP's stream for protocol
 * 17 is linked. Each later stream is an endpoint. Requests and data go down, and indications and errors come up, all
 * with the control block of `transport/unitdata.ts`.
 */

import { StackError } from '../../base/errors.ts'
import { makeHangup } from '../../streams/condition.ts'
import { driverFlush, headFlush } from '../../streams/flush.ts'
import { answerIoctl, readIoctl } from '../../streams/ioctl.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { M_DATA, M_FLUSH, M_IOCTL, M_PROTO } from '../../streams/mblk/types.ts'
import { type AnyQueue, builtIn, type DriverInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext, FLUSHALL, flushq, getq, putq, type Queue, WR } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { fields, integer } from '../../transport/arguments.ts'
import type { GroupChoice } from '../../transport/groups.ts'
import { splitAboveUdp } from '../../transport/split-unitdata.ts'
import { readOpen } from '../../transport/udp-options.ts'
import { ERROR_IND, isUnitdata, KIND, UNITDATA_IND } from '../../transport/unitdata.ts'
import type { IpFastPath } from '../ip/fast-path.ts'
import { recordOwner, unclaim } from './claims.ts'
import { applyOptions, request } from './control.ts'
import { SEND_LIMITS, type UdpCounters } from './counters.ts'
import { type EndpointCounters, UdpState } from './endpoint.ts'
import { leaveAll } from './groups.ts'
import { datagramIn, errorIn } from './input.ts'
import { datagramOut } from './output.ts'
import { type SourceChoice, Udp } from './state.ts'

/** High-water mark in bytes for requests queued on an endpoint while IP is full. */
const SEND_HIWAT = 256 * 1024
const SEND_LOWAT = 64 * 1024
/** Most bytes that may wait in IP after endpoints have closed. */
const LEFT_BYTES_MAX = 4 * SEND_HIWAT
/** Maximum requests that one endpoint sends before the next waiting endpoint is served. */
const TURN_MESSAGES = 16

/** State of the control stream. */
export class UdpControl {
  readonly q: AnyQueue
  readonly udp: Udp

  constructor(q: AnyQueue, udp: Udp) {
    this.q = q
    this.udp = udp
  }
}

type UdpStream = UdpState | UdpControl

/** Options of the link below the control stream. */
export interface UdpLinkOptions {
  readonly straight?: IpFastPath
  readonly sources?: SourceChoice
  /** If unset, endpoints cannot join multicast groups. */
  readonly groups?: GroupChoice
}

/** The driver "udp" of one stack. */
export const udpDriver = (): DriverInfo<UdpStream> => datagramMultiplexor('udp')

/**
 * A driver with a table of ports of its own.
 * @param isSocket - false if only the streams that ask for it count their data as payload
 */
export function datagramMultiplexor(name: string, isSocket = true): DriverInfo<UdpStream> {
  let udp: Udp | null = null
  let control: UdpControl | null = null
  const stateFor = (runtime: Runtime): Udp => {
    udp ??= new Udp(runtime, name)
    if (udp.runtime !== runtime) throw new StackError('ERR_PLUMBING', 'this udp belongs to another stack')
    return udp
  }
  return builtIn({
    name,
    driver: true,
    isConnectionless: true,
    isSocket,
    streamKind: state => (state instanceof UdpState ? 'datagram' : 'control'),
    splitDatagrams: splitAboveUdp,
    hiwat: SEND_HIWAT,
    lowat: SEND_LOWAT,
    open(q, options) {
      const state = stateFor(q.stream.runtime)
      if (control !== null) return openEndpoint(state, q, options)
      control = new UdpControl(q, state)
      return control
    },
    close(q) {
      const stream = q.state
      if (stream instanceof UdpState) closeEndpoint(udp!, stream)
      else {
        control = null
        hangUpEndpoints(udp!)
      }
    },
    read: { put: putnext },
    write: {
      put: (q, mp) => {
        if (q.state instanceof UdpState) endpointPut(udp!, q, q.state, mp)
        else controlPut(udp!, q, mp)
      },
      service: q => {
        if (q.state instanceof UdpState && !q.state.waiting) drain(udp!, q.state)
      },
    },
    lower: {
      hiwat: SEND_HIWAT,
      lowat: SEND_LOWAT,
      read: { put: (q, mp) => lowerPut(udp!, q, mp) },
      write: { put: putnext, service: () => serveWaitQueue(udp!) },
      link(upper, q, options) {
        linkIp(udp!, upper, q, options as UdpLinkOptions | undefined)
        return udp!
      },
      unlink: () => unlinkIp(udp!),
    },
    counters: (state): UdpCounters | EndpointCounters =>
      state instanceof UdpState ? state.counters : udp!.counters,
    describe: state =>
      state instanceof UdpState
        ? state.describe()
        : { linked: udp!.lower !== null, ports: udp!.ports, endpoints: describeAll(udp!) },
  })
}

function describeAll(udp: Udp): object[] {
  return [...udp.endpoints].map(e => e.describe())
}

// ---- endpoints

function openEndpoint(udp: Udp, q: Queue<UdpStream>, options: unknown): UdpState {
  const given = readOpen(options)
  const e = new UdpState(q, given.family, given.reuseAddress === true, given.ipv6Only === true)
  e.reusePort = given.reusePort === true
  recordOwner(udp, e)
  try {
    applyOptions(udp, e, given as never)
  } catch (error) {
    unclaim(udp, e)
    udp.demux.remove(e)
    throw error
  }
  udp.endpoints.add(e)
  return e
}

/** The queued datagrams of a closing endpoint count as sent, so IP gets them although it is full. */
function flushOnClose(udp: Udp, e: UdpState): void {
  const q = WR(e.q)
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    if (udp.lower === null || udp.lower.next!.forward.count < LEFT_BYTES_MAX) datagramOut(udp, e, mp)
    else {
      udp.runtime.drops.at(SEND_LIMITS, 'udp')['send-full']++
      freemsg(mp)
    }
  }
}

function closeEndpoint(udp: Udp, e: UdpState): void {
  flushOnClose(udp, e)
  leaveAll(udp, e)
  unclaim(udp, e)
  udp.demux.remove(e)
  udp.removeWaiter(e)
  udp.endpoints.delete(e)
}

function endpointPut(udp: Udp, q: Queue<UdpStream>, e: UdpState, mp: Mblk): void {
  switch (mp.type) {
    case M_PROTO:
    case M_DATA:
      // Send at once only if no datagram is queued, and IP either has room or is not linked.
      if (q.first === null && (udp.lower === null || canputnext(udp.lower))) return datagramOut(udp, e, mp)
      udp.counters['send-waited']++
      putq(q, mp)
      return udp.enqueueWaiter(e)
    case M_FLUSH:
      return driverFlush(q, mp)
    case M_IOCTL:
      return answerRequest(udp, q, e, mp)
    default:
      freemsg(mp)
  }
}

/** A separate function, because its closure would make the caller allocate a context on every call. */
function answerRequest(udp: Udp, q: Queue<UdpStream>, e: UdpState, mp: Mblk): void {
  const { command, argument } = readIoctl(mp)
  answerIoctl(q, mp, () => request(udp, e, command, argument))
}

/** Sends an endpoint's queued requests, up to `TURN_MESSAGES`. @returns false if some remain */
function drain(udp: Udp, e: UdpState): boolean {
  const q = WR(e.q)
  for (let i = 0; i < TURN_MESSAGES; i++) {
    if (udp.lower !== null && !canputnext(udp.lower)) break
    const mp = getq(q)
    if (mp === null) return true
    datagramOut(udp, e, mp)
  }
  if (q.first !== null) udp.enqueueWaiter(e)
  return q.first === null
}

/** Serves the waiting endpoints round-robin while IP has room. */
function serveWaitQueue(udp: Udp): void {
  while (udp.lower !== null && canputnext(udp.lower)) {
    const e = udp.dequeueWaiter()
    if (e === null) return
    drain(udp, e)
  }
}

// ---- the control stream

function controlPut(udp: Udp, q: Queue<UdpStream>, mp: Mblk): void {
  if (mp.type === M_FLUSH) return driverFlush(q, mp)
  if (mp.type !== M_IOCTL) return freemsg(mp)
  const { command, argument } = readIoctl(mp)
  answerIoctl(q, mp, () => {
    if (command !== 'udp.ports')
      throw new StackError('ERR_IOCTL', `the control stream of udp does not know "${command}"`)
    const given = fields(command, argument, ['first', 'last'])
    const first = integer(command, 'first', given['first'], 1, 65_535)
    const last = integer(command, 'last', given['last'], first, 65_535)
    udp.ports = { first, last }
    return udp.ports
  })
}

// ---- the stream of IP below

function linkIp(udp: Udp, upper: AnyQueue, q: AnyQueue, options: UdpLinkOptions | undefined): void {
  if (!(upper.state instanceof UdpControl))
    throw new StackError('ERR_PLUMBING', 'udp: link the stream of ip below the control stream')
  if (udp.lower !== null) throw new StackError('ERR_BUSY', 'udp: a stream of ip is linked already')
  udp.lower = WR(q)
  udp.fastPath = options?.straight ?? null
  udp.sources = options?.sources ?? null
  udp.groups = options?.groups ?? null
}

/** Detaches UDP from IP. The endpoints' datagrams are refused from then on. */
function unlinkIp(udp: Udp): void {
  udp.lower = null
  udp.sources = null
  udp.groups = null
  for (const e of udp.endpoints) e.groups = []
  for (let e = udp.dequeueWaiter(); e !== null; e = udp.dequeueWaiter()) flushq(WR(e.q), FLUSHALL)
}

function lowerPut(udp: Udp, q: AnyQueue, mp: Mblk): void {
  if (isUnitdata(mp)) {
    const kind = mp.dblk.arena.words[(mp.rptr >> 2) + KIND]
    if (kind === UNITDATA_IND) return udp.format === null ? datagramIn(udp, mp) : udp.format.input(mp)
    if (kind === ERROR_IND) return errorIn(udp, mp)
  }
  if (mp.type === M_FLUSH) return headFlush(q, mp)
  if (mp.type === M_PROTO) udp.counters['indication-malformed']++
  freemsg(mp)
}

/** Hangs up all endpoints, because the control stream and the link to IP are gone. */
function hangUpEndpoints(udp: Udp): void {
  for (const e of udp.endpoints) {
    const mp = makeHangup(udp.runtime.arena)
    if (mp !== null) putnext(e.q, mp)
  }
}
