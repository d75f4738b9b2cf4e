/**
 * GET /udp with `Upgrade: putnext-datagrams`: a UDP endpoint of the node's own stack, for `putnext nc`. After the
 * upgrade both directions carry frames: a length (2 bytes, big-endian), then that many bytes of datagram. The peer is
 * `to` and `toPort` of the query, or else the last sender.
 */

import { isIPv6 } from 'node:net'
import type { Duplex } from 'node:stream'
import { StackError } from '../../stack/base/errors.ts'
import { checkRequest } from '../base/check-request.ts'
import type { DatagramEndpoint, DatagramOptions } from '../network/network.ts'
import { portInUse } from '../network/port-in-use.ts'
import type { Node } from '../node.ts'
import { DATAGRAMS_PROTOCOL, DatagramReader, frameDatagram } from './datagram-frames.ts'
import { type UdpRequest, udpRequest } from './requests.ts'

export async function upgradeToDatagrams(node: Node, url: URL, socket: Duplex): Promise<void> {
  const request = udpQuery(url)
  const endpoint = openEndpoint(node, request)
  socket.on('close', () => endpoint.close())
  if (socket.destroyed) return endpoint.close()
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${DATAGRAMS_PROTOCOL}\r\nputnext-port: ${endpoint.port}\r\n\r\n`,
  )
  relayDatagrams(node, endpoint, socket, request)
}

function openEndpoint(node: Node, request: UdpRequest): DatagramEndpoint {
  try {
    return node.network.openDatagrams(endpointOptions(request))
  } catch (error) {
    throw portInUse(node.features, error, 'udp', request.port ?? 0, node.config.services)
  }
}

function udpQuery(url: URL): UdpRequest {
  const query = Object.fromEntries(url.searchParams)
  const numbers = ['port', 'toPort'].filter(key => key in query).map(key => [key, Number(query[key])])
  const request = checkRequest(udpRequest, { ...query, ...Object.fromEntries(numbers) }) as UdpRequest
  if ((request.to === undefined) !== (request.toPort === undefined))
    throw new StackError('ERR_BAD_ARGUMENT', 'to and toPort go together')
  return request
}

function endpointOptions({ to, toPort, port, address }: UdpRequest): DatagramOptions {
  return {
    family: isIPv6(to ?? address ?? '') ? 6 : 4,
    port,
    ...(address === undefined ? {} : { address }),
    ...(to === undefined ? {} : { connect: { address: to, port: toPort! } }),
  }
}

function relayDatagrams(node: Node, endpoint: DatagramEndpoint, socket: Duplex, request: UdpRequest): void {
  const listens = request.to === undefined
  let peer: { address: string; port: number } | null = null
  endpoint.onDatagram = ({ from, port, data }) => {
    if (listens) peer = { address: from, port }
    // Drop datagrams for a slow reader, as any socket does, instead of buffering them.
    if (!socket.writableNeedDrain) socket.write(frameDatagram(data))
  }
  const report = (error: Error): void => node.events.add('warn', 'udp.error', error.message)
  endpoint.onError = report
  const reader = new DatagramReader()
  const forward = async (): Promise<void> => {
    for await (const chunk of socket as AsyncIterable<Buffer>) {
      for (const data of reader.push(chunk)) {
        // A listener has no peer to send to until it has received a datagram.
        if (!listens || peer !== null) await endpoint.send(data, peer).catch(report)
      }
    }
  }
  // The end of the input leaves the endpoint open: answers may still come.
  forward().catch(() => socket.destroy())
}
