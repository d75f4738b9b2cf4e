/** A client's `tcp` and `udp` drivers. They open their streams in the node and forward messages in both directions. */

import { formatAddress, parseAddress } from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'
import { driverFlush } from '../streams/flush.ts'
import { nakIoctl } from '../streams/ioctl.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { M_DATA, M_FLUSH, M_IOCTL, M_PROTO } from '../streams/mblk/types.ts'
import { type AnyQueue, builtIn, type DriverInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import type { Queue } from '../streams/queue.ts'
import { formatSocketName, type SocketName } from '../transport/names.ts'
import type { ListeningEnd } from '../transport/primitives.ts'
import { readConnectionSettings } from '../transport/setting-ranges.ts'
import type { TcpConnectOptions, TcpListenOptions } from '../transport/settings.ts'
import { splitAboveUdp } from '../transport/split-unitdata.ts'
import type { ClientPort } from './client-port.ts'
import { CONNECT, ENDPOINT, LISTEN } from './protocol.ts'
import { RemoteConnection } from './remote-connection.ts'
import { RemoteEndpoint } from './remote-endpoint.ts'
import { RemoteListening } from './remote-listening.ts'

type PortStream = RemoteConnection | RemoteListening

type PortOpenOptions =
  | { readonly connect: TcpConnectOptions }
  | { readonly listen: TcpListenOptions }
  | { readonly accept: ListeningEnd }

export function portDriver(port: ClientPort): DriverInfo<PortStream> {
  return builtIn({
    name: 'tcp',
    driver: true,
    isSocket: true,
    streamKind: state => (state instanceof RemoteConnection ? 'connection' : 'listener'),
    // Data without credit from the node waits here; the queue is full from its first byte on.
    hiwat: 1,
    lowat: 1,
    open: (q, options) => openStream(port, q, options as PortOpenOptions | undefined),
    close: q => q.state.close(),
    read: { put: putnext, service: q => q.state.serveRead() },
    write: {
      put: writePut,
      service: q => {
        if (q.state instanceof RemoteConnection) q.state.serveWrite()
      },
    },
    describe: state => ({ local: formatSocketName(state.local), id: state.id }),
    streamName: state =>
      state instanceof RemoteConnection
        ? `tcp:${formatSocketName(state.local)}-${formatSocketName(state.remote)}`
        : `tcp:${formatSocketName(state.local)}`,
  })
}

export function datagramDriver(port: ClientPort): DriverInfo<RemoteEndpoint> {
  return builtIn({
    name: 'udp',
    driver: true,
    isConnectionless: true,
    isSocket: true,
    streamKind: () => 'datagram',
    splitDatagrams: splitAboveUdp,
    // As for TCP: the write queue is full from its first byte, and datagrams that cannot be sent wait there.
    hiwat: 1,
    lowat: 1,
    open: (q, options) => openEndpoint(port, q, options),
    close: q => q.state.close(),
    read: { put: putnext, service: q => q.state.serveRead() },
    write: { put: datagramPut, service: q => q.state.serveWrite() },
    counters: state => state.counters,
    describe: ({ names, id }) => ({ ...names, id }),
  })
}

function openEndpoint(port: ClientPort, q: AnyQueue, options: unknown): RemoteEndpoint {
  const id = port.allocateId()
  port.sendText(id, ENDPOINT, 0, options ?? {})
  const endpoint = new RemoteEndpoint(q, port, id)
  port.add(id, endpoint)
  return endpoint
}

function datagramPut(q: Queue<RemoteEndpoint>, mp: Mblk): void {
  switch (mp.type) {
    case M_DATA:
    case M_PROTO:
      return q.state.write(mp)
    case M_FLUSH:
      return driverFlush(q, mp)
    case M_IOCTL:
      return q.state.request(mp)
    default:
      freemsg(mp)
  }
}

function openStream(port: ClientPort, q: AnyQueue, options: PortOpenOptions | undefined): PortStream {
  if (options === undefined) throw new StackError('ERR_PLUMBING', 'a port has no stack to be plumbed')
  if ('accept' in options) return accept(port, q, options.accept)
  if ('listen' in options) {
    const { address = '::', port: number, settings } = options.listen
    readConnectionSettings(settings ?? {}, port.settings, port.controls)
    const id = port.allocateId()
    port.sendText(id, LISTEN, 0, options.listen)
    const listening = new RemoteListening(
      q,
      port,
      id,
      parseSocketName(address === '' ? '::' : address, number),
    )
    port.add(id, listening)
    return listening
  }
  const { address, port: number } = options.connect
  const remote = parseSocketName(address, number)
  const settings = readConnectionSettings(options.connect.settings ?? {}, port.settings, port.controls)
  const id = port.allocateId()
  port.sendText(id, CONNECT, 0, options.connect)
  const local = { address: remote.family === 4 ? '0.0.0.0' : '::', family: remote.family, port: 0 }
  const connection = new RemoteConnection(q, port, id, { local, remote, settings }, 'SYN-SENT')
  port.add(id, connection)
  return connection
}

/** @throws StackError `ERR_BAD_ADDRESS` */
function parseSocketName(text: string, port: number): SocketName {
  const address = parseAddress(text)
  if (address === null)
    throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not an IP address`)
  return { address: formatAddress(address), family: address.family, port }
}

function accept(port: ClientPort, q: AnyQueue, from: ListeningEnd): RemoteConnection {
  const incoming = from instanceof RemoteListening ? from.take() : null
  if (incoming === null) throw new StackError('ERR_WOULD_BLOCK', 'no connection waits to be accepted')
  const connection = new RemoteConnection(q, port, incoming.id, incoming.names, 'ESTABLISHED')
  port.add(incoming.id, connection)
  connection.replay(incoming.frames)
  return connection
}

function writePut(q: Queue<PortStream>, mp: Mblk): void {
  const { state } = q
  switch (mp.type) {
    case M_DATA:
    case M_PROTO:
      if (state instanceof RemoteConnection) return state.write(mp)
      return freemsg(mp)
    case M_FLUSH:
      return driverFlush(q, mp)
    case M_IOCTL:
      if (state instanceof RemoteConnection) return state.request(mp)
      return nakIoctl(q, mp, new StackError('ERR_IOCTL', 'a listener over a port answers no requests'))
    default:
      freemsg(mp)
  }
}
