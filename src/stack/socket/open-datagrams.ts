/** Opens the stream of a datagram socket, on UDP or on a user's protocol. */
import { StackError } from '../base/errors.ts'
import type { AnyDriver } from '../streams/module.ts'
import type { Runtime } from '../streams/runtime.ts'
import { Stream } from '../streams/stream.ts'
import { protocolHosts } from '../transport/custom.ts'
import type { EndpointOptions } from '../transport/udp-options.ts'
import type { SocketHost } from './host.ts'

/** @throws StackError `ERR_NOT_FOUND` for a protocol */
export function openDatagrams(
  runtime: Runtime,
  name: string,
  given: EndpointOptions,
  udp: AnyDriver | string = 'udp',
): Stream {
  const { protocol = 'udp', ...options } = given
  if (protocol === 'udp') return Stream.open(runtime, udp, { name, options })
  const host = protocolHosts.get(runtime)
  // The driver of an attached program passes the choice to its node; that of the kernel refuses it.
  if (host === undefined) return Stream.open(runtime, udp, { name, options: given })
  const driver = host.installed.get(protocol)?.datagramDriver
  if (driver !== undefined) return Stream.open(runtime, driver, { name, options, isSocket: true })
  throw new StackError('ERR_NOT_FOUND', `this stack has no protocol with sockets named "${protocol}"`, {
    hint: 'give its definition "sockets", and list its file under "modules" of the node',
  })
}

/** @throws StackError if the protocol was given to `withTransport`, where it would have no effect */
export function protocolOf({ runtime, transport = '' }: SocketHost, protocol?: string): EndpointOptions {
  if (protocol !== undefined) return { protocol }
  if (!protocolHosts.get(runtime)?.installed.get(transport)?.datagramDriver) return {}
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `withTransport is for connections: pass { protocol: '${transport}' }`,
  )
}
