/** An endpoint's output: requests are checked and given to the socket of their source address. */

import type { IpAddress } from '../base/address/address.ts'
import { MAPPED_WORD } from '../base/address/address.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { M_DATA } from '../streams/mblk/types.ts'
import type { AnyQueue } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { canputnext, getq, putq, qenable } from '../streams/queue.ts'
import {
  ERROR_MALFORMED,
  ERROR_PORT_UNREACHABLE,
  ERROR_TOO_BIG,
  ERROR_ZONE,
} from '../transport/path-errors.ts'
import {
  allocUnitdata,
  ERROR_CODE,
  ERROR_IND,
  ERROR_MTU,
  FAMILY,
  FLAGS,
  isUnitdata,
  KIND,
  REMOTE,
  REMOTE_PORT,
  SEGMENT_SIZE_FIELD,
  UD_REFUSED_HERE,
  UDP_PAYLOAD_MAX_V4,
  UNITDATA_REQ,
} from '../transport/unitdata.ts'
import type { AddressCache } from './address-cache.ts'
import type { KernelUdpSocket } from './datagram-socket.ts'
import { indicationOf } from './errors.ts'
import type { KernelSockets } from './sockets.ts'

/** Maximum bytes pending in Node. Further requests wait on the write queue. */
const SEND_HIWAT = 256 * 1024
/** Fixed cost per request in bytes, so that empty datagrams count too. */
const REQUEST_BYTES = 256
/** Maximum datagrams per super-datagram. */
const SEGMENTS_MAX = 64

/** The endpoint that sends. */
interface Sender {
  readonly q: AnyQueue
  readonly family: 4 | 6
  readonly isBound: boolean
  readonly remote: IpAddress | null
  readonly remotePort: number
  bind(address: IpAddress | null, port: number): void
  /** The socket that a request leaves by. */
  lineFor(words: Int32Array, at: number): KernelUdpSocket
}

export class DatagramOutbox {
  /** Bytes pending in Node, including the fixed cost per request. */
  bytes = 0
  private readonly end: Sender
  private readonly sockets: KernelSockets
  private readonly peers: AddressCache

  constructor(end: Sender, sockets: KernelSockets, peers: AddressCache) {
    this.end = end
    this.sockets = sockets
    this.peers = peers
  }

  /** @param mp - consumed */
  write(mp: Mblk): void {
    const wq = this.end.q.other
    if (wq.first !== null || this.bytes >= SEND_HIWAT) putq(wq, mp)
    else this.send(mp)
  }

  /** The write queue's service procedure: there is room. */
  serve(): void {
    const wq = this.end.q.other
    while (this.bytes < SEND_HIWAT) {
      const mp = getq(wq)
      if (mp === null) return
      this.send(mp)
    }
  }

  /** @param mp - consumed */
  private send(given: Mblk): void {
    const mp = this.toRequest(given)
    if (mp === null) return
    const { words } = mp.dblk.arena
    const at = mp.rptr >> 2
    const error = this.check(words, at, mp)
    if (error !== 0) return this.refuse(mp, error)
    if (!this.end.isBound) {
      try {
        this.end.bind(null, 0)
      } catch (cause) {
        return this.refuse(mp, indicationOf((cause as Error).cause))
      }
    }
    // For a connected socket, Node sends only to the peer and accepts no address.
    const to = this.end.remote === null ? this.peers.textAt(words, at) : null
    if (to === '') return this.refuse(mp, ERROR_ZONE)
    const port = words[at + REMOTE_PORT]!
    const segment = words[at + SEGMENT_SIZE_FIELD]!
    const size = mp.cont === null ? 0 : messageBytes(mp.cont)
    this.bytes += messageBytes(mp) + REQUEST_BYTES
    this.end.lineFor(words, at).send(mp, size, segment, to, port)
  }

  /** @param mp - freed if it is not a valid request */
  private toRequest(mp: Mblk): Mblk | null {
    if (mp.type !== M_DATA) {
      const isRequest = isUnitdata(mp) && mp.dblk.arena.words[(mp.rptr >> 2) + KIND] === UNITDATA_REQ
      if (isRequest && (mp.cont === null || mp.cont.type === M_DATA)) return mp
    } else {
      const block = allocUnitdata(mp.dblk.arena, UNITDATA_REQ)
      if (block !== null) {
        block.cont = mp
        return block
      }
      this.sockets.counters['no-buffers']++
    }
    freemsg(mp)
    return null
  }

  /** Validates a request and fills in its destination. @returns an error code, or 0 */
  private check(words: Int32Array, at: number, mp: Mblk): number {
    const { remote, remotePort, family } = this.end
    const size = mp.cont === null ? 0 : messageBytes(mp.cont)
    const segment = words[at + SEGMENT_SIZE_FIELD]!
    if (size > UDP_PAYLOAD_MAX_V4) return ERROR_TOO_BIG
    if (segment < 0 || (segment > 0 && size > segment * SEGMENTS_MAX)) return ERROR_MALFORMED
    if (words[at + FAMILY] === 0) {
      if (remote === null) return ERROR_MALFORMED
      words[at + FAMILY] = remote.family
      for (let i = 0; i < 4; i++) words[at + REMOTE + i] = remote.words[i]!
      words[at + REMOTE_PORT] = remotePort
      return 0
    }
    const port = words[at + REMOTE_PORT]!
    const mapped =
      words[at + REMOTE] === 0 && words[at + REMOTE + 1] === 0 && words[at + REMOTE + 2] === MAPPED_WORD
    if (port <= 0 || port > 0xffff || (!mapped && family === 4)) return ERROR_MALFORMED
    return remote !== null && !isPeer(words, at, remote.words, remotePort) ? ERROR_MALFORMED : 0
  }

  /** Node is done with a request. @param mp - consumed */
  done(mp: Mblk): void {
    this.bytes -= messageBytes(mp) + REQUEST_BYTES
    const code = mp.dblk.arena.words[(mp.rptr >> 2) + ERROR_CODE]!
    if (code === 0) freemsg(mp)
    else this.refuse(mp, code)
    const wq = this.end.q.other
    if (wq.first !== null && this.bytes < SEND_HIWAT / 2) qenable(wq)
    this.sockets.retryStarved()
  }

  /** Frees the pending requests of a closed socket. @param first - consumed: a list linked by `next` */
  drop(first: Mblk | null): void {
    for (let mp = first; mp !== null;) {
      const { next } = mp
      mp.next = null
      this.bytes -= messageBytes(mp) + REQUEST_BYTES
      freemsg(mp)
      mp = next
    }
  }

  /** Sends a request back as an ERROR_IND. @param mp - consumed: a control block with or without data */
  private refuse(mp: Mblk, code: number): void {
    const { q } = this.end
    const { words } = mp.dblk.arena
    const at = mp.rptr >> 2
    this.sockets.counters['send-refused']++
    if (mp.cont !== null) freemsg(mp.cont)
    mp.cont = null
    words[at + KIND] = ERROR_IND
    words[at + ERROR_CODE] = code
    words[at + ERROR_MTU] = 0
    // "Port unreachable" came from the peer, though the kernel reports it on the next send. Other errors are local.
    words[at + FLAGS] = code === ERROR_PORT_UNREACHABLE ? 0 : UD_REFUSED_HERE
    if (canputnext(q)) putnext(q, mp)
    else freemsg(mp)
  }
}

function isPeer(words: Int32Array, at: number, remote: readonly number[], port: number): boolean {
  if (words[at + REMOTE_PORT] !== port) return false
  for (let i = 0; i < 4; i++) if (words[at + REMOTE + i] !== remote[i]) return false
  return true
}
