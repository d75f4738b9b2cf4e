/** The driver `udp` of a kernel host: its streams are endpoints of the kernel's UDP, by `node:dgram`. */

import { StackError } from '../base/errors.ts'
import { driverFlush } from '../streams/flush.ts'
import { answerIoctl, readIoctl } from '../streams/ioctl.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { M_DATA, M_FLUSH, M_IOCTL, M_PROTO } from '../streams/mblk/types.ts'
import { type AnyQueue, builtIn, type DriverInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import type { Queue } from '../streams/queue.ts'
import { fields, integer } from '../transport/arguments.ts'
import { splitAboveUdp } from '../transport/split-unitdata.ts'
import { type EndpointOptions, type EndpointSettings, readOpen, SETTINGS } from '../transport/udp-options.ts'
import { KernelEndpoint } from './endpoint.ts'
import { hasIpv6Sockets } from './ipv6.ts'
import type { KernelSockets } from './sockets.ts'
import { kernelAddress } from './tcp-options.ts'

/** High-water mark in bytes for requests queued on an endpoint while Node is full. */
const SEND_HIWAT = 256 * 1024
const SEND_LOWAT = 64 * 1024

export function udpDriver(sockets: KernelSockets): DriverInfo<KernelEndpoint> {
  return builtIn({
    name: 'udp',
    driver: true,
    isConnectionless: true,
    isSocket: true,
    streamKind: () => 'datagram',
    splitDatagrams: splitAboveUdp,
    hiwat: SEND_HIWAT,
    lowat: SEND_LOWAT,
    open: (q, options) => openEndpoint(sockets, q, options),
    close: q => q.state.close(),
    read: { put: putnext },
    write: { put: writePut, service: q => q.state.serveWrite() },
    counters: () => sockets.counters,
    describe: state => state.describe(),
  })
}

/** An endpoint that names no family covers both, or only IPv4 on a kernel without IPv6. */
function readForThisKernel(options: unknown): EndpointOptions {
  const given = readOpen(options)
  const hasFamily = (options as EndpointOptions | undefined)?.family !== undefined
  if (hasFamily || given.ipv6Only === true || hasIpv6Sockets()) return given
  const isAny = given.bind?.address === '::'
  return { ...given, family: 4, ...(isAny && { bind: { ...given.bind, address: '0.0.0.0' } }) }
}

function openEndpoint(sockets: KernelSockets, q: AnyQueue, options: unknown): KernelEndpoint {
  const given = readForThisKernel(options)
  const endpoint = new KernelEndpoint(q, sockets, given)
  try {
    if (given.bind !== undefined) bind(endpoint, given.bind)
    if (given.connect !== undefined) connect(endpoint, given.connect)
  } catch (error) {
    endpoint.close()
    throw error
  }
  return endpoint
}

function bind(endpoint: KernelEndpoint, argument: unknown): void {
  const { address, port } = fields('bind', argument, ['address', 'port'])
  const local = address === undefined || address === '' ? null : kernelAddress('bind', address)
  endpoint.bind(local, port === undefined ? 0 : integer('bind', 'port', port, 0, 65_535), true)
}

function connect(endpoint: KernelEndpoint, argument: unknown): void {
  const { address, port } = fields('connect', argument, ['address', 'port'])
  endpoint.connect(kernelAddress('connect', address), integer('connect', 'port', port, 1, 65_535))
}

function writePut(q: Queue<KernelEndpoint>, mp: Mblk): void {
  switch (mp.type) {
    case M_PROTO:
    case M_DATA:
      return q.state.write(mp)
    case M_FLUSH:
      return driverFlush(q, mp)
    case M_IOCTL:
      return answerRequest(q, mp)
    default:
      freemsg(mp)
  }
}

/** A separate function, because its closure would make the caller allocate a context on every call. */
function answerRequest(q: Queue<KernelEndpoint>, mp: Mblk): void {
  const { command, argument } = readIoctl(mp)
  answerIoctl(q, mp, () => request(q.state, command, argument))
}

/** @throws StackError if the request is invalid */
function request(endpoint: KernelEndpoint, command: string, argument: unknown): unknown {
  switch (command) {
    case 'udp.bind':
      bind(endpoint, argument)
      return endpoint.names
    case 'udp.connect':
      connect(endpoint, argument)
      return endpoint.names
    case 'udp.disconnect':
      endpoint.disconnect()
      return endpoint.names
    case 'udp.name':
      return endpoint.names
    case 'udp.set':
      endpoint.change(fields(command, argument, SETTINGS) as EndpointSettings)
      return endpoint.settings
    case 'udp.join':
    case 'udp.leave': {
      const given = fields(command, argument, ['group', 'interface', 'source'])
      const text = (name: string): string | undefined =>
        given[name] === undefined ? undefined : String(given[name])
      const action = command === 'udp.join' ? 'join' : 'leave'
      endpoint.group(action, text('group') ?? '', text('interface'), text('source'))
      return endpoint.names
    }
    default:
      throw new StackError('ERR_IOCTL', `an endpoint of udp does not know "${command}"`)
  }
}
