/** The driver `tcp` of a kernel host: its streams are connections and listeners of the kernel's TCP, by `node:net`. */

import { connect } from 'node:net'
import { formatAddress, UNSPECIFIED_V4, UNSPECIFIED_V6 } from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'
import { onKernel } from '../base/on-kernel.ts'
import type { AnyQueue, DriverInfo } from '../streams/module.ts'
import type { ListeningEnd } from '../transport/primitives.ts'
import type { TcpConnectOptions } from '../transport/settings.ts'
import { type DriverEnd, socketDriver } from '../transport/socket-driver.ts'
import { readConnect, readListen } from '../transport/socket-requests.ts'
import { KernelConnection } from './connection.ts'
import { KernelListening } from './listening.ts'
import type { KernelSockets } from './sockets.ts'
import { KERNEL_READER, nodeName, socketName } from './tcp-options.ts'

export function tcpDriver(sockets: KernelSockets): DriverInfo<DriverEnd> {
  return socketDriver('tcp', {
    counters: sockets.counters,
    connect: (q, options) => begin(sockets, q, options),
    listen: (q, options) => new KernelListening(q, sockets, readListen(options, KERNEL_READER)),
    accept: (q, from) => accept(sockets, q, from),
  })
}

function begin(sockets: KernelSockets, q: AnyQueue, options: TcpConnectOptions): KernelConnection {
  const { remote, remotePort, local, localPort, settings } = readConnect(options, KERNEL_READER)
  const socket = onKernel(() =>
    connect({
      host: formatAddress(remote),
      port: remotePort,
      allowHalfOpen: true,
      ...(local === null ? {} : { localAddress: formatAddress(local) }),
      ...(localPort === 0 ? {} : { localPort }),
    }),
  )
  const unbound = remote.family === 4 ? UNSPECIFIED_V4 : UNSPECIFIED_V6
  const given = { local: socketName(local ?? unbound, localPort), remote: socketName(remote, remotePort) }
  const connection = new KernelConnection(q, sockets, socket, given, settings, 'SYN-SENT')
  sockets.add(socket)
  sockets.counters['out-connections']++
  socket.once('connect', () => {
    const own = nodeName(socket.localAddress, socket.localPort)
    sockets.loop.within(() => connection.connected({ local: own, remote: given.remote }))
  })
  return connection
}

function accept(sockets: KernelSockets, q: AnyQueue, from: ListeningEnd): KernelConnection {
  const listening = from instanceof KernelListening ? from : null
  const socket = listening?.take() ?? null
  if (socket === null) throw new StackError('ERR_WOULD_BLOCK', 'no connection waits to be accepted')
  const local = nodeName(socket.localAddress, socket.localPort)
  const remote = nodeName(socket.remoteAddress, socket.remotePort)
  const connection = new KernelConnection(
    q,
    sockets,
    socket,
    { local, remote },
    listening!.settings,
    'ESTABLISHED',
  )
  // Data starts flowing in a later tick, so modules can be pushed on the stream first.
  socket.resume()
  return connection
}
