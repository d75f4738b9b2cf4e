/** The way out: from the driver's write queue through the outbox to the socket. */

import { formatAddress } from '../../base/address/address.ts'
import { IPV4_DESTINATION, IPV4_HEADER_SIZE, IPV6_DESTINATION, IPV6_HEADER_SIZE } from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_GSO } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { getq } from '../../streams/queue.ts'
import type { Carrier, TunnelOutlet } from './carrier.ts'
import { endpointAddress } from './endpoint.ts'
import { isOwnDatagram } from './loop.ts'
import { DATA_OVERHEAD_BYTES } from './messages.ts'
import type { TunnelOutbox } from './outbox.ts'
import type { TunnelPeer, TunnelSession } from './peer.ts'
import { headerBytesOf, writePacket, writeSegment } from './segments.ts'
import type { Tunnel } from './tunnel.ts'

/** Batches sent in one call, before the link reads again. */
const BATCHES_MAX = 4
/** Most handshake messages that wait for room in the socket. */
const HANDSHAKES_MAX = 4_096

export class TunnelSender {
  /** Whether the socket is full. The carrier reports when it has room again. */
  isBlocked = false
  /** Peers to which a keepalive is due. */
  readonly keepalives = new Set<TunnelPeer>()
  private readonly handshakes: { message: Uint8Array; to: Int32Array; outlet: TunnelOutlet | null }[] = []
  private readonly q: AnyQueue
  private readonly tunnel: Tunnel
  private readonly outbox: TunnelOutbox
  private readonly carrier: Carrier
  private readonly mtu: number
  /** A packet that did not fit the last batch, and how many bytes of its payload have been sent. */
  private packet: Mblk | null = null
  private sentBytes = 0

  /** @param q - the driver's write queue */
  constructor(q: AnyQueue, tunnel: Tunnel, outbox: TunnelOutbox, carrier: Carrier, mtu: number) {
    this.q = q
    this.tunnel = tunnel
    this.outbox = outbox
    this.carrier = carrier
    this.mtu = mtu
  }

  get hasWork(): boolean {
    return this.packet !== null || this.q.first !== null || this.handshakes.length + this.keepalives.size > 0
  }

  /** @param to - borrowed */
  queueHandshake(message: Uint8Array, to: Int32Array, outlet: TunnelOutlet | null): void {
    if (this.handshakes.length === HANDSHAKES_MAX) this.tunnel.counters['tx-full']++
    else this.handshakes.push({ message, to: to.slice(), outlet })
  }

  /** Sends until nothing waits, the socket is full, or {@link BATCHES_MAX} is reached. */
  send(): void {
    if (this.isBlocked) return
    for (let batches = 0; this.outbox.flush(this.carrier); batches++) {
      if (batches === BATCHES_MAX || !this.hasWork) return
      // These go first, so that a link that is always full still renews its sessions.
      if (this.handshakes.length + this.keepalives.size > 0) this.addControlMessages()
      this.addPackets()
    }
    this.isBlocked = true
    this.tunnel.counters['tx-waits']++
  }

  private addControlMessages(): void {
    const { handshakes, outbox, tunnel } = this
    while (handshakes.length > 0 && outbox.hasRoom(handshakes[0]!.message.length)) {
      const { message, to, outlet } = handshakes.shift()!
      outbox.addHandshake(message, to, outlet)
    }
    for (const peer of this.keepalives) {
      if (!outbox.hasRoom(DATA_OVERHEAD_BYTES)) return
      this.keepalives.delete(peer)
      const session = tunnel.sessionTo(peer)
      if (session === null) continue
      outbox.addData(session, 0)
      tunnel.counters['tx-keepalives']++
      tunnel.onDataSent(session, false)
    }
  }

  private addPackets(): void {
    for (;;) {
      const mp = this.packet ?? getq(this.q)
      if (mp === null) return
      this.packet = this.add(mp)
      if (this.packet !== null) return
      this.sentBytes = 0
    }
  }

  /** @param message - consumed @returns the packet again if the outbox had no room for all of it */
  private add(message: Mblk): Mblk | null {
    const { tunnel } = this
    const size = messageBytes(message)
    const headBytes = Math.min(size, IPV6_HEADER_SIZE)
    const mp = message.wptr - message.rptr < headBytes ? pullupmsg(message, headBytes) : message
    if (mp === null) return this.drop(mp, 'tx-full')
    const version = size === 0 ? 0 : mp.bytes[mp.rptr]! >> 4
    const isV4 = version === 4
    if (isV4 ? size < IPV4_HEADER_SIZE : version !== 6 || size < IPV6_HEADER_SIZE)
      return this.drop(mp, 'tx-bad-packet')
    const isSuper = (mp.offload & OFFLOAD_GSO) !== 0
    const headerBytes = isSuper ? headerBytesOf(mp) : 0
    if ((isSuper ? headerBytes + mp.gsoSize : size) > this.mtu || (isSuper && mp.gsoSize < 1))
      return this.drop(mp, 'tx-bad-packet')
    const peer = tunnel.allowed.find(isV4, mp.bytes, mp.rptr + (isV4 ? IPV4_DESTINATION : IPV6_DESTINATION))
    if (peer === null) return this.drop(mp, 'tx-no-peer')
    if (isOwnDatagram(mp, size, isV4, peer)) return this.dropLooped(mp, peer)
    const session = tunnel.sessionTo(peer)
    if (session === null) {
      tunnel.stage(peer, mp)
      return null
    }
    const isDone = isSuper
      ? this.addSegments(session, mp, size, headerBytes)
      : this.addUnsegmented(session, mp, size)
    tunnel.onDataSent(session, true)
    if (!isDone) return mp
    freemsg(mp)
    return null
  }

  private drop(mp: Mblk | null, reason: 'tx-full' | 'tx-bad-packet' | 'tx-no-peer' | 'tx-loop'): null {
    this.tunnel.counters[reason]++
    if (mp !== null) freemsg(mp)
    return null
  }

  private dropLooped(mp: Mblk, peer: TunnelPeer): null {
    const { runtime, name } = this.q.stream
    const to = formatAddress(endpointAddress(peer.endpoint))
    if (this.tunnel.counters['tx-loop'] === 0)
      runtime.event(
        'warn',
        'tunnel.loop',
        `${name}: its own packets enter it again, and are dropped: the machine routes the endpoint ${to} to this ` +
          `node, and the node routes it into ${name}. Give the machine a route to ${to} over another link`,
      )
    return this.drop(mp, 'tx-loop')
  }

  private addUnsegmented(session: TunnelSession, mp: Mblk, size: number): boolean {
    const at = this.reserve(session, size)
    if (at >= 0) writePacket(mp, size, at)
    return at >= 0
  }

  private addSegments(session: TunnelSession, mp: Mblk, size: number, headerBytes: number): boolean {
    for (let start = headerBytes + this.sentBytes; start < size; start += mp.gsoSize) {
      const part = Math.min(mp.gsoSize, size - start)
      const at = this.reserve(session, headerBytes + part)
      if (at < 0) return false
      writeSegment(mp, size, headerBytes, start, part, at)
      this.sentBytes += part
    }
    this.tunnel.counters['tx-super']++
    return true
  }

  /** Adds a message for a packet. @returns the packet's offset in the arena; -1 if the outbox is full */
  private reserve(session: TunnelSession, size: number): number {
    // §5.4.6 of the paper: zeros up to a multiple of 16 hide the exact length, as far as the MTU allows.
    const padded = Math.min((size + 15) & ~15, this.mtu)
    if (!this.outbox.hasRoom(padded + DATA_OVERHEAD_BYTES)) return -1
    const at = this.outbox.addData(session, padded)
    const { bytes } = this.q.stream.runtime.arena
    for (let i = at + size; i < at + padded; i++) bytes[i] = 0
    this.tunnel.counters['tx-packets']++
    this.tunnel.counters['tx-bytes'] += size
    return at
  }

  close(): void {
    if (this.packet !== null) freemsg(this.packet)
    this.packet = null
    this.outbox.close()
  }
}
