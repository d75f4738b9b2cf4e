/** A client's connection to one backend, with the calls pending there. */

import { StreamChannel } from '../../../../distributed/rpc/channel/stream-channel.ts'
import type { SocketEnds } from '../../../../stack/socket/forwarded.ts'
import { forOtherSystems, type SocketHost } from '../../../../stack/socket/host.ts'
import { freemsg } from '../../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../../stack/streams/mblk/mblk.ts'
import { type BackendTarget, backendPort } from './backend-targets.ts'
import { type ForwardedCall, freeRecord } from './rpc-calls.ts'

export class RpcUpstream {
  readonly target: BackendTarget
  readonly channel: StreamChannel
  /** Pending calls, by the client's xid. */
  readonly calls = new Map<number, ForwardedCall>()
  /** Whether the connection was ever established. If so, sent calls may have run. */
  wasOpen = false
  /** When the current wait for a reply began, in ms. */
  waitingSince = 0
  wasReported = false
  /** Calls that the connection has not accepted yet. */
  private waiting: Mblk | null = null
  /** The call that names the client, until the connection has accepted it. */
  private clientsCall: Mblk | null = null

  /** @throws StackError as `TcpConnection.connect` */
  constructor(
    host: SocketHost,
    target: BackendTarget,
    client: SocketEnds,
    move: () => void,
    lost: (one: RpcUpstream) => void,
  ) {
    this.target = target
    const backend = { address: target.address, port: backendPort(target, client.local.port) }
    this.channel = StreamChannel.connect(forOtherSystems(host), backend, {}, { isForwarded: true })
    this.channel.onReadable = this.channel.onWritable = move
    this.channel.onOpen = () => {
      this.wasOpen = true
      for (const call of this.calls.values())
        if (!call.isIdempotent && call.incarnation === null) freeRecord(call)
    }
    this.channel.onClosed = () => lost(this)
  }

  /** Names the client. Call it before {@link send}. @param mp - consumed */
  begin(mp: Mblk): void {
    this.clientsCall = mp
  }

  /** Sends a call. Use only after {@link flush} returned true. @param mp - consumed */
  send(call: ForwardedCall, mp: Mblk, now: number): void {
    if (this.calls.size === 0) this.waitingSince = now
    this.target.pending++
    this.calls.set(call.xid, call)
    this.waiting = mp
    this.flush()
  }

  /** @returns whether the connection can accept more */
  flush(): boolean {
    const mp = this.waiting
    if (mp === null) return true
    this.waiting = null
    try {
      if (this.sendClientsCall(mp) && this.channel.send(mp)) return true
      this.waiting = mp
    } catch {
      // The connection has closed, which it reports separately.
    }
    return false
  }

  /** @param call - freed if the connection has closed @returns whether a call may follow */
  private sendClientsCall(call: Mblk): boolean {
    const { clientsCall: naming } = this
    if (naming === null) return true
    this.clientsCall = null
    try {
      if (this.channel.send(naming)) return true
    } catch (error) {
      freemsg(call)
      throw error
    }
    this.clientsCall = naming
    return false
  }

  /** Removes a call from the pending calls. */
  removeCall(call: ForwardedCall): void {
    if (this.calls.delete(call.xid)) this.target.pending--
  }

  close(): void {
    if (this.clientsCall !== null) freemsg(this.clientsCall)
    this.clientsCall = null
    for (const call of [...this.calls.values()]) {
      this.removeCall(call)
      freeRecord(call)
    }
    if (this.waiting === null) return this.channel.close()
    freemsg(this.waiting)
    this.waiting = null
    this.channel.abort()
  }
}
