/** Flows of UDP and ping that leave through another node. */
import { ICMP_HEADER_SIZE } from '../../../stack/base/wire.ts'
import { UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { messageFrom, readMessage } from '../../../stack/streams/mblk/pullup.ts'
import * as path from '../../../stack/transport/path-errors.ts'
import { PingFlow } from './ping.ts'
import type { DatagramContext } from './udp-flow.ts'
import { OutboundFlow } from './udp-outbound.ts'

/** Errors that are passed on to the program. */
const ERRORS = [
  path.ERROR_NET_UNREACHABLE,
  path.ERROR_HOST_UNREACHABLE,
  path.ERROR_PORT_UNREACHABLE,
  path.ERROR_PROHIBITED,
  path.ERROR_FILTERED,
  path.ERROR_HOP_LIMIT,
]

/** Each side has its own arena, so a datagram crosses as a copy. */
function copyBytes(data: Mblk | null): Uint8Array {
  const bytes = new Uint8Array(data === null ? 0 : messageBytes(data))
  if (data !== null) readMessage(data, 0, bytes, 0, bytes.length, 'edge')
  return bytes
}

function toMessage({ gateway, counters }: DatagramContext, bytes: Uint8Array): Mblk | null {
  const mp = messageFrom(gateway.node.runtime.arena, bytes, 0, bytes.length, 'edge')
  if (mp === null) counters['no-buffers']++
  return mp
}

export class NodeUdpFlow extends OutboundFlow {
  private endpoint: UdpEndpoint | null = null

  protected override toHost(data: Mblk): void {
    const { verdict } = this
    if (verdict?.action !== 'pass' || !this.shared.gateway.options.outside!.carries(verdict.address))
      return super.toHost(data)
    try {
      this.endpoint ??= this.openEndpoint(verdict.address, verdict.port)
      this.drop(
        data,
        this.endpoint.sendOwned(copyBytes(data), null, () => {}) ? 'datagrams-out' : 'send-failed',
      )
    } catch {
      this.sendIcmpError(data, path.ERROR_NET_UNREACHABLE, false)
    }
  }

  private openEndpoint(address: string, port: number): UdpEndpoint {
    const { shared } = this
    const endpoint = UdpEndpoint.open(shared.gateway.options.outside!.client.runtime, {
      family: 6,
      connect: { address, port },
    })
    const fail = (code?: string): void => {
      const quoted = toMessage(shared, copyBytes(null))
      if (quoted !== null)
        this.sendIcmpError(
          quoted,
          ERRORS.find(each => path.describePathError(each).error === code) ?? 0,
          false,
        )
    }
    endpoint.onMessage = mp => {
      const data = toMessage(shared, copyBytes(mp.cont))
      freemsg(mp)
      // The defaults, in place of the hop limit and traffic class of the host's latest datagram.
      shared.host.words.fill(0)
      if (data !== null) this.fromHost(data)
    }
    endpoint.onError = ({ error }) => fail(error.code)
    endpoint.stream.onDown = () => {
      fail(endpoint.stream.poll().error?.code)
      endpoint.close()
      this.endpoint = null
    }
    return endpoint
  }

  override close(): void {
    super.close()
    this.endpoint?.close()
  }
}

/** The node sends a request of the same size, and the program gets its reply only after the node has. */
export class NodePingFlow extends PingFlow {
  protected override toHost(data: Mblk): void {
    const { verdict, shared } = this
    if (verdict?.action !== 'pass' || !shared.gateway.options.outside!.carries(verdict.address))
      return super.toHost(data)
    const request = copyBytes(data)
    this.drop(data, 'datagrams-out')
    void shared.gateway.options
      .outside!.ping(
        verdict.address,
        request.length - ICMP_HEADER_SIZE,
        this.hopLimit,
        this.shared.gateway.node.runtime.drops,
      )
      .then(result => {
        if (result === null || result.kind === 'timeout' || shared.ip.isClosed) return
        const echo = toMessage(shared, request)
        if (echo === null) return
        if (result.kind === 'reply') this.toGuest(echo, result.ttl, 0)
        else
          this.sendIcmpError(
            echo,
            ERRORS.find(each => path.describePathError(each).text === result.reason) ?? 0,
            false,
          )
      })
  }
}
