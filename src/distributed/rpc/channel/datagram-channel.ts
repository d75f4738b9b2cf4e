/** Channels over UDP: a client's, connected to one peer, and a server's, which many peers send to. */

import { formatAddress } from '../../../stack/base/address/address.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { CallEnds } from '../../../stack/socket/caller-gate.ts'
import { localOf, readUdpError, remoteOf, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { BorrowedMblk, Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { ERROR_IND, KIND, REMOTE_PORT } from '../../../stack/transport/unitdata.ts'
import { type RpcChannel, takeEnvelope } from './channel.ts'

/** Largest UDP payload over IPv4, in bytes (RFC 768, RFC 791): 65,535 less the headers. */
export const DATAGRAM_BYTES_MAX = 65_507

interface DatagramOptions {
  /** The peer; without it, datagrams from any sender are accepted. */
  readonly connect?: { readonly address: string; readonly port: number }
  readonly bind?: { readonly address?: string; readonly port?: number }
  /** Address family. Default: 6, which also accepts IPv4. */
  readonly family?: 4 | 6
  /** Bytes that may wait to be received, 1 MiB by default. */
  readonly receiveBytes?: number
}

const RECEIVE_BYTES = 1024 * 1024

export class DatagramChannel implements RpcChannel {
  readonly runtime: Runtime
  readonly isStream = false
  readonly maxMessageBytes = DATAGRAM_BYTES_MAX
  readonly isOpen = true
  readonly endpoint: UdpEndpoint
  onOpen: (() => void) | null = null
  onClosed: ((error: StackError | null) => void) | null = null
  onTrouble: ((error: StackError) => void) | null = null

  /** @throws StackError as `UdpEndpoint.open` */
  constructor(host: SocketHost, options: DatagramOptions) {
    this.runtime = host.runtime
    this.endpoint = UdpEndpoint.open(host.runtime, { receiveBytes: RECEIVE_BYTES, ...options, service: null })
    this.endpoint.stream.release()
    this.endpoint.stream.onDown = () => this.onDown()
  }

  get name(): string {
    const { local, remote } = this.endpoint.names
    const name = remote ?? local
    return name === null ? 'udp' : formatEndpoint(name.address, name.port)
  }

  /** The bound local port. */
  get port(): number {
    return this.endpoint.names.local?.port ?? 0
  }

  set onReadable(callback: (() => void) | null) {
    this.endpoint.stream.onReadable = callback
  }

  set onWritable(callback: (() => void) | null) {
    this.endpoint.onWritable = callback
  }

  receive(): Mblk | null {
    const { endpoint } = this
    for (let mp = endpoint.takeQueued(); mp !== null; mp = endpoint.takeQueued()) {
      if (mp.dblk.arena.words[(mp.rptr >> 2) + KIND] === ERROR_IND) this.onControl(mp)
      // An empty datagram is not a message.
      else if (mp.cont === null || messageBytes(mp.cont) === 0) freemsg(mp)
      else return mp
    }
    return null
  }

  send(mp: Mblk): boolean {
    return this.endpoint.sendTo(mp, null)
  }

  reply(envelope: Mblk | null, mp: Mblk): boolean {
    envelope!.cont = mp
    if (this.endpoint.reply(envelope!)) return true
    takeEnvelope(envelope!)
    return false
  }

  peerOf(envelope: BorrowedMblk | null): string {
    if (envelope === null) return this.name
    const { words } = envelope.dblk.arena
    return formatEndpoint(formatAddress(remoteOf(envelope)), words[(envelope.rptr >> 2) + REMOTE_PORT]!)
  }

  /** @internal */
  endsOf(envelope: BorrowedMblk): CallEnds {
    const port = envelope.dblk.arena.words[(envelope.rptr >> 2) + REMOTE_PORT]!
    return {
      protocol: 'udp',
      remote: { address: formatAddress(remoteOf(envelope)), port },
      local: { address: formatAddress(localOf(envelope)), port: this.port },
      stream: this.endpoint.stream,
    }
  }

  close(): void {
    this.onClosed = null
    this.endpoint.close()
  }

  abort(): void {
    this.close()
  }

  /** @param mp - consumed: an ERROR_IND */
  private onControl(mp: Mblk): void {
    const { error } = readUdpError(mp)
    freemsg(mp)
    this.onTrouble?.(error)
  }

  private onDown(): void {
    const { onClosed } = this
    const { error } = this.endpoint.stream.poll()
    this.onClosed = null
    onClosed?.(error ?? new StackError('ERR_HANGUP', 'the stack was closed'))
  }
}

function formatEndpoint(address: string, port: number): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`
}
