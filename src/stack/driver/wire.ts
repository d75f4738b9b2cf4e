/**
 * The "wire" driver: a link between two streams of one process, in one runtime or two. Messages written at one end wait
 * on the other end's read queue until that end's run queue serves it, so one stack never calls into the other. Flow
 * control spans the wire: a full far end stops the writer, and enables the writer again after draining.
 */

import {
  type Counters,
  declareCounters,
  PROTOCOL,
  plainCounters,
  REQUESTED,
  SPLIT,
  TALLY,
} from '../base/counters.ts'
import { StackError } from '../base/errors.ts'
import { ETHERNET_HEADER_SIZE, MTU_MAX, MTU_MIN, UDP_CSUM_OFFSET } from '../base/wire.ts'
import { makeHangup } from '../streams/condition.ts'
import { type PacedDriver, SHORTAGES } from '../streams/health/drops.ts'
import {
  LINK_CSUM,
  LINK_FRAMES,
  LINK_TRUSTED,
  LINK_TSO4,
  LINK_TSO6,
  LINK_USO,
  type LinkInfo,
  makeLinkInfo,
} from '../streams/link-info.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import { freeTagBytes } from '../streams/mblk/datagrams.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { clearSendOnly } from '../streams/mblk/only-sent.ts'
import { copymsg } from '../streams/mblk/pullup.ts'
import { isHighPriority, M_DATA, M_FLUSH, M_PCPROTO, M_PROTO } from '../streams/mblk/types.ts'
import { type AnyDriver, type AnyQueue, builtIn, type DriverInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import {
  bandOf,
  bcanput,
  bcanputnext,
  getq,
  putbq,
  putq,
  QUEUE_MESSAGES_MAX,
  type Queue,
  qenable,
} from '../streams/queue.ts'
import { fitsRead, holdsRead, readCost } from '../streams/read-bound.ts'
import { driverControl } from './driver-control.ts'

export const WIRE_MTU_DEFAULT = 1_500
/** All offloads: there is no physical medium, so nothing needs segmenting or checksumming. */
export const WIRE_CAPABILITIES = LINK_CSUM | LINK_TSO4 | LINK_TSO6 | LINK_USO | LINK_TRUSTED

const HIWAT = 1024 * 1024
const LOWAT = 256 * 1024

/** Options of {@link makeWire}. */
export interface WireOptions {
  /**
   * Largest packet in bytes, 68 (RFC 791) to 65,535; 1,500 by default. Longer ones are dropped, except GSO packets.
   */
  readonly mtu?: number
  /** Carry Ethernet frames, for the "ether" module. The MTU then applies to the packets inside. */
  readonly frames?: boolean
  /** `LINK_*` bits reported to both ends; {@link WIRE_CAPABILITIES} by default. */
  readonly capabilities?: number
  /**
   * Keep each end up even while the other end is closed, as behind a switch. An end may then be closed and reopened;
   * its peer merely receives nothing meanwhile. By default the link is up while both ends are open, and hangs up when
   * either closes.
   */
  readonly alwaysUp?: boolean
  /**
   * Called before an end passes a packet up, for receivers that need time per packet. If it returns false, the packet
   * stays queued, and the callback's owner must enable the queue later. By default all packets go up at once.
   */
  readonly takes?: (q: AnyQueue) => boolean
}

const COUNTERS = declareCounters({
  'messages-out': TALLY,
  'dropped-no-peer': REQUESTED,
  'dropped-too-long': PROTOCOL,
  'dropped-overrun': SPLIT,
  'dropped-no-buffers': SPLIT,
})

/** One end of a wire. It exists as long as the wire does, whether or not it is open. @sealed */
export interface WireEnd extends PacedDriver {
  /** The read queue while this end is open. */
  q: Queue<WireEnd> | null
  peer: WireEnd | null
  /** The other end was closed. This end is unusable until it is closed too. */
  hungUp: boolean
  /** True from a pause of the other end's node until it has read its backlog. */
  isPeerPaused: boolean
  /** The other end's arena, if it differs from ours. Messages are then copied into it. */
  copiesTo: Arena | null
  readonly alwaysUp: boolean
  readonly takes: ((q: AnyQueue) => boolean) | null
  readonly mtu: number
  /** Maximum message size in bytes, except for GSO packets. */
  readonly messageBytesMax: number
  readonly capabilities: number
  readonly counters: Counters<(typeof COUNTERS.names)[number]>
}

/**
 * Makes a wire. Each of the two drivers opens one end, for one stream at a time. Between runtimes that share an arena,
 * messages pass without a copy. Otherwise each message is copied into the receiver's arena, so that a receiver that
 * does not read ties up only its own memory.
 * @throws StackError `ERR_BAD_CONFIG` for an MTU out of range
 */
export function makeWire(options: WireOptions = {}): readonly [AnyDriver, AnyDriver] {
  const mtu = options.mtu ?? WIRE_MTU_DEFAULT
  if (!Number.isInteger(mtu) || mtu < MTU_MIN || mtu > MTU_MAX)
    throw new StackError('ERR_BAD_CONFIG', `wire: mtu must be ${MTU_MIN} to ${MTU_MAX}, not ${mtu}`)
  const frames = options.frames ?? false
  const make = (): WireEnd => ({
    q: null,
    peer: null,
    hungUp: false,
    isPeerHeld: false,
    isPeerPaused: false,
    copiesTo: null,
    alwaysUp: options.alwaysUp ?? false,
    takes: options.takes ?? null,
    mtu,
    messageBytesMax: frames ? mtu + ETHERNET_HEADER_SIZE : mtu,
    capabilities: (options.capabilities ?? WIRE_CAPABILITIES) | (frames ? LINK_FRAMES : 0),
    counters: plainCounters(COUNTERS),
  })
  const [a, b] = [make(), make()]
  a.peer = b
  b.peer = a
  return [endDriver(a), endDriver(b)]
}

function endDriver(end: WireEnd): DriverInfo<WireEnd> {
  return builtIn({
    driver: true,
    isConnectionless: true,
    name: 'wire',
    hiwat: HIWAT,
    lowat: LOWAT,
    open: q => openEnd(end, q),
    close: () => closeEnd(end),
    read: { put: putnext, service: readService },
    write: { put: writePut, service: writeService },
    counters: ({ counters }) => counters,
    describe: state => linkInfo(state),
  })
}

const linkInfo = (end: WireEnd): LinkInfo => ({
  mtu: end.mtu,
  capabilities: end.capabilities,
  up: end.alwaysUp || (end.peer!.q !== null && !end.hungUp),
})

function openEnd(end: WireEnd, q: Queue<WireEnd>): WireEnd {
  const peerQueue = end.peer!.q
  if (end.q !== null)
    throw new StackError('ERR_BUSY', 'this end of the wire is open already: a wire has two ends')
  if (end.peer!.hungUp)
    throw new StackError('ERR_BUSY', 'the other end of the wire has hung up: close it, then open both')
  const { arena } = q.stream.runtime
  const peerArena = peerQueue?.stream.runtime.arena ?? arena
  end.copiesTo = peerArena === arena ? null : peerArena
  end.peer!.copiesTo = peerArena === arena ? null : arena
  end.q = q
  end.hungUp = end.peer!.isPeerHeld = end.peer!.isPeerPaused = false
  if (peerQueue !== null && !end.alwaysUp)
    sendUp(peerQueue, makeLinkInfo(peerQueue.stream.runtime.arena, linkInfo(end.peer!)))
  return end
}

function closeEnd(end: WireEnd): void {
  const peerQueue = end.peer!.q
  end.q = null
  end.hungUp = false
  if (peerQueue === null) return
  if (!end.alwaysUp) {
    end.peer!.hungUp = true
    sendUp(peerQueue, makeHangup(peerQueue.stream.runtime.arena))
  }
  enableWriter(end.peer!)
}

/** Marks the receiver of a stream as paused, so that its backlog is no deviation. Does nothing for other drivers. */
export function holdWireEnd({ bottom }: AnyQueue['stream']): void {
  const peer = (bottom.state as Partial<WireEnd> | null)?.peer
  if (peer) peer.isPeerHeld = peer.isPeerPaused = true
}

/** Queues a message on an end's read queue. That end's run queue passes the message up later. */
function sendUp(peerQueue: Queue<WireEnd>, mp: Mblk | null): void {
  if (mp !== null) putq(peerQueue, mp)
}

function writePut(q: Queue<WireEnd>, mp: Mblk): void {
  const end = q.state
  switch (mp.type) {
    case M_DATA:
      if (mp.gsoSize === 0 && isTooLong(end, mp)) return drop(end, mp, 'dropped-too-long')
      break
    case M_PROTO:
    case M_PCPROTO:
      break
    case M_FLUSH:
      driverControl(q, mp, linkInfo(end))
      return enableWriter(end.peer!)
    default:
      return driverControl(q, mp, linkInfo(end))
  }
  const peerQueue = end.peer!.q
  if (peerQueue === null) return drop(end, mp, 'dropped-no-peer')
  if (isHighPriority(mp)) {
    if (peerQueue.zero.messages >= QUEUE_MESSAGES_MAX) {
      if (!end.isPeerHeld) q.stream.runtime.drops.at(SHORTAGES, q.stream.name).overrun++
      return drop(end, mp, 'dropped-overrun')
    }
  } else if (q.first !== null || !bcanput(peerQueue, mp.band)) return putq(q, mp)
  send(end, peerQueue, mp)
}

function writeService(q: Queue<WireEnd>): void {
  const end = q.state
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    const peerQueue = end.peer!.q
    if (peerQueue === null) drop(end, mp, 'dropped-no-peer')
    else if (bcanput(peerQueue, mp.band)) send(end, peerQueue, mp)
    else return putbq(q, mp)
  }
}

function send(end: WireEnd, peerQueue: Queue<WireEnd>, mp: Mblk): void {
  const { copiesTo } = end
  if (copiesTo !== null) {
    const copy = copymsg(mp, 'stack', copiesTo)
    if (copy === null) {
      // The memory is the receiver's. A paused node frees none.
      if (!end.isPeerPaused)
        peerQueue.stream.runtime.drops.at(SHORTAGES, peerQueue.stream.name)['no-buffers']++
      return drop(end, mp, 'dropped-no-buffers')
    }
    freemsg(mp)
    mp = copy
  } else clearSendOnly(mp)
  // A mark is no part of the packet, so no link carries it.
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) bp.markBits = 0
  end.counters['messages-out']++
  putq(peerQueue, mp)
}

function drop(end: WireEnd, mp: Mblk, reason: (typeof COUNTERS.names)[number]): void {
  end.counters[reason]++
  freemsg(mp)
}

function readService(q: Queue<WireEnd>): void {
  if (holdsRead(q)) return
  const { takes, capabilities } = q.state
  let passed = 0
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    // Only UDP has no flow control, and needs a bound.
    const cost = mp.csumOffset === UDP_CSUM_OFFSET ? readCost(mp, (capabilities & LINK_FRAMES) !== 0) : 0
    passed += cost
    if (!fitsRead(passed, cost)) {
      putbq(q, mp)
      qenable(q)
      break
    }
    const isFull = !isHighPriority(mp) && !bcanputnext(q, mp.band)
    if (isFull || (takes !== null && mp.type === M_DATA && !takes(q))) {
      putbq(q, mp)
      q.state.peer!.isPeerHeld = true
      break
    }
    putnext(q, mp)
  }
  if (q.first === null) q.state.peer!.isPeerHeld = q.state.peer!.isPeerPaused = false
  enableWriter(q.state.peer!)
}

/** Back-enables this end's writer if the band that it waits for has drained in the far queue. */
function enableWriter(end: WireEnd): void {
  const peerQueue = end.peer!.q
  const waiting = end.q?.other.first ?? null
  if (waiting === null) return
  if (peerQueue === null || !bandOf(peerQueue, waiting.band).wantsWriter) qenable(end.q!.other)
}

/** VLAN tags do not count against the MTU. */
function isTooLong({ capabilities, messageBytesMax }: WireEnd, mp: Mblk): boolean {
  const excess = messageBytes(mp) - messageBytesMax
  return excess > 0 && ((capabilities & LINK_FRAMES) === 0 || excess > freeTagBytes(mp))
}
