/** Sends test datagrams over a node's own UDP. Each has its own header, followed by a shared payload. */

import { formatAddress, type IpAddress } from '../../../stack/base/address/address.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import {
  type Destination,
  destination,
  dropRepliesAfterHangup,
  localOf,
  remoteOf,
  type SendOptions,
  UdpEndpoint,
  type UdpError,
} from '../../../stack/socket/endpoint.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import { copyBytes } from '../../../stack/streams/mblk/copy.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { EndpointSettings } from '../../../stack/transport/udp-options.ts'
import { REMOTE_PORT, SEGMENT_SIZE_FIELD } from '../../../stack/transport/unitdata.ts'
import type { PreparedBlock } from '../prepared-block.ts'
import type { DatagramFlow, DatagramListener, EndName } from './bulk.ts'
import { DATAGRAM_HEADER_BYTES } from './datagram-header.ts'

/** Maximum peers per listener: enough for the streams of one test in both directions. */
const FLOWS_MAX = 256

/** Calls `take` for each datagram in a message, which may hold many of equal size. @param mp - consumed */
function eachDatagram(mp: Mblk, head: Uint8Array, take: (head: Uint8Array, size: number) => void): void {
  const { cont } = mp
  const all = cont === null ? 0 : messageBytes(cont)
  const each = mp.dblk.arena.words[(mp.rptr >> 2) + SEGMENT_SIZE_FIELD] || all
  for (let at = 0; cont !== null && at < all; at += each) {
    const size = Math.min(each, all - at)
    readMessage(cont, at, head, 0, Math.min(size, head.length), 'edge')
    take(head, size)
  }
  freemsg(mp)
}

class UdpFlow implements DatagramFlow {
  onDatagram: ((head: Uint8Array, size: number) => void) | null = null
  onWritable: (() => void) | null = null
  onError: ((error: Error) => void) | null = null
  readonly local: EndName
  readonly remote: EndName
  private readonly endpoint: UdpEndpoint
  private readonly block: PreparedBlock
  private readonly to: Destination | null
  private readonly options: SendOptions
  private readonly onClose: () => void

  /**
   * @param localAddress - the local address that the peer sends to, used as the source of replies; null for a connected
   * endpoint
   */
  constructor(
    endpoint: UdpEndpoint,
    block: PreparedBlock,
    remote: EndName,
    localAddress: IpAddress | null,
    onClose: () => void,
  ) {
    this.endpoint = endpoint
    this.block = block
    this.remote = remote
    const local = endpoint.names.local ?? { address: '', port: 0 }
    this.to = localAddress === null ? null : destination(remote.address, remote.port)
    this.options = localAddress === null ? {} : { from: localAddress }
    this.local = localAddress === null ? local : { address: formatAddress(localAddress), port: local.port }
    this.onClose = onClose
  }

  send(head: Uint8Array, size: number): boolean {
    const { arena } = this.endpoint.stream.runtime
    const data = allocb(arena, DATAGRAM_HEADER_BYTES, HEADROOM_BYTES)
    if (data === null) return false
    const own = Math.min(size, head.length)
    copyBytes(arena, 'edge', data.dblk.bytes, data.wptr, head, 0, own)
    data.wptr += own
    if (size > own) data.cont = this.block.share(size - own)
    try {
      if ((size === own || data.cont !== null) && this.endpoint.sendTo(data, this.to, this.options))
        return true
    } catch (error) {
      if ((error as StackError).code === 'ERR_NO_BUFFERS') return false
      throw error
    }
    freemsg(data)
    return false
  }

  close(): void {
    this.onDatagram = null
    this.onWritable = null
    this.onClose()
  }
}

/** Whether a router reported a smaller path MTU. That datagram is lost, and IP fragments the next ones. */
const isPathMtuError = ({ error, refusedHere }: UdpError): boolean =>
  error.code === 'ERR_FRAGMENT_NEEDED' && !refusedHere

/** A node's UDP has no send buffer: it hands each datagram to IP at once. */
export const datagramOptions = (trafficClass: number, windowBytes: number): EndpointSettings => ({
  superDatagrams: true,
  trafficClass,
  ...(windowBytes > 0 && { receiveBytes: windowBytes }),
})

/** @throws StackError */
export function openUdpFlow(
  runtime: Runtime,
  block: PreparedBlock,
  address: string,
  port: number,
  localPort: number,
  options: EndpointSettings,
): DatagramFlow {
  const family = address.includes(':') ? 6 : 4
  const endpoint = UdpEndpoint.open(
    runtime,
    { family, bind: { port: localPort }, connect: { address, port }, ...options },
    'iperf',
  )
  const flow = new UdpFlow(endpoint, block, { address, port }, null, () => endpoint.close())
  const head = new Uint8Array(DATAGRAM_HEADER_BYTES)
  dropRepliesAfterHangup(endpoint)
  endpoint.onMessage = mp => eachDatagram(mp, head, (bytes, size) => flow.onDatagram?.(bytes, size))
  endpoint.onWritable = () => flow.onWritable?.()
  endpoint.onError = error => {
    if (!isPathMtuError(error)) flow.onError?.(error.error)
  }
  return flow
}

/** @throws StackError `ERR_ADDR_IN_USE` */
export function listenForUdpFlows(
  runtime: Runtime,
  block: PreparedBlock,
  port: number,
  address: string | undefined,
  options: EndpointSettings,
): DatagramListener {
  const bind = address === undefined || address === '::' ? { port } : { port, address }
  const endpoint = UdpEndpoint.open(runtime, { bind, service: null, ...options }, 'iperf')
  const flows = new Map<string, UdpFlow>()
  const listener: DatagramListener = { onFlow: null, close: () => endpoint.close() }
  const head = new Uint8Array(DATAGRAM_HEADER_BYTES)
  const flowOf = (mp: Mblk): UdpFlow | null => {
    const remote = {
      address: formatAddress(remoteOf(mp)),
      port: mp.dblk.arena.words[(mp.rptr >> 2) + REMOTE_PORT]!,
    }
    const name = `${remote.address} ${remote.port}`
    const known = flows.get(name)
    if (known !== undefined || listener.onFlow === null || flows.size >= FLOWS_MAX) return known ?? null
    const flow = new UdpFlow(endpoint, block, remote, localOf(mp), () => flows.delete(name))
    flows.set(name, flow)
    if (listener.onFlow(flow)) return flow
    flows.delete(name)
    return null
  }
  dropRepliesAfterHangup(endpoint)
  endpoint.onMessage = mp => {
    if (listener.onDatagram !== undefined) return eachDatagram(mp, head, listener.onDatagram)
    const flow = flowOf(mp)
    if (flow === null) freemsg(mp)
    else eachDatagram(mp, head, (bytes, size) => flow.onDatagram?.(bytes, size))
  }
  endpoint.onWritable = () => {
    for (const flow of flows.values()) flow.onWritable?.()
  }
  return listener
}
