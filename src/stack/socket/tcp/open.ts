/** Opens the stream for a connection or a listener, on TCP or on a user's transport. */
import { StackError } from '../../base/errors.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { Stream } from '../../streams/stream.ts'
import { protocolHosts } from '../../transport/custom.ts'
import { checkPort } from '../../transport/rpc-transport.ts'
import type { TcpListenOptions } from '../../transport/settings.ts'

/** @throws StackError `ERR_NETWORK_DOWN` if there is no TCP any more, or none yet; `ERR_NOT_FOUND` for a transport */
export function openTcp(runtime: Runtime, call: 'connect' | 'listen', given: TcpListenOptions): Stream {
  if (!runtime.registry.has('tcp'))
    throw new StackError('ERR_NETWORK_DOWN', 'the stack is closed', {
      hint: 'open sockets before node.close(); a runtime of your own needs an InetStack first',
    })
  if (!Object.hasOwn(given ?? {}, 'transport'))
    return Stream.open(runtime, 'tcp', { options: { [call]: given } })
  const { transport = 'tcp', ...rest } = given
  const host = protocolHosts.get(runtime)
  const driver = transport === 'tcp' ? transport : host?.installed.get(transport)?.driver
  checkPort(runtime, transport, call === 'listen' ? 'served' : 'called', rest.port)
  if (driver !== undefined) return Stream.open(runtime, driver, { options: { [call]: rest }, isSocket: true })
  // The driver of an attached program passes the choice to its node; that of the kernel refuses it.
  if (host === undefined) return Stream.open(runtime, 'tcp', { options: { [call]: given } })
  throw new StackError('ERR_NOT_FOUND', `${call}: this stack has no transport named "${transport}"`, {
    hint: 'list its file under "modules" of the node',
  })
}
