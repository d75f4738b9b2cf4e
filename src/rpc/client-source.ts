/** Opens a client's TCP or UDP channels to an address. The port is either given or looked up. */
import { parseAddress } from '../base/address.ts'
import { StackError } from '../base/errors.ts'
import type { SocketHost } from '../socket/host.ts'
import type { RpcChannel } from './channel.ts'
import type { ChannelSource } from './client-connection.ts'
import type { RpcConnectOptions } from './client-options.ts'
import { DatagramChannel } from './datagram-channel.ts'
import { StreamChannel } from './stream-channel.ts'

const MAX_MESSAGE_BYTES = 4 * 1024 * 1024

/** @throws StackError `ERR_BAD_ARGUMENT` if the options do not say where the server is */
export function channelSource(host: SocketHost, options: RpcConnectOptions): ChannelSource {
  const { address, port, program, version, lookup, transport } = options
  const open = (at: number): RpcChannel | Promise<RpcChannel> =>
    isAddress(host, address)
      ? openChannel(host, options, address, at)
      : addressOf(host, address).then(found => openChannel(host, options, found, at))
  if (transport !== 'tcp' && transport !== 'udp')
    throw new StackError('ERR_BAD_ARGUMENT', `transport is 'tcp' or 'udp', not ${JSON.stringify(transport)}`)
  if (port !== undefined) return () => open(port)
  if (lookup === undefined || program === undefined || version === undefined) {
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      'the server is not specified: without a port, program, version and lookup are needed',
      {
        hint: 'a server that registers with rpcbind is found by rpcbindLookup',
      },
    )
  }
  return async () => open(await lookup(program, version, transport))
}

/** On a host without name lookup, every string is treated as an address, and refused if it is not one. */
const isAddress = (host: SocketHost, address: string): boolean =>
  host.findName === undefined || parseAddress(address.split('%')[0]!) !== null

/**
 * Resolves the name for each connection, so that a service that has moved is found.
 * @throws StackError `ERR_NOT_FOUND`, `ERR_TIMED_OUT`
 */
async function addressOf(host: SocketHost, name: string): Promise<string> {
  const found = await host.findName!(name, 0)
  if (found === null) throw new StackError('ERR_TIMED_OUT', `no name server answers for ${name}`)
  if (found[0] !== undefined) return found[0]
  throw new StackError('ERR_NOT_FOUND', `there is no address for the name ${name}`, {
    hint: 'give an IP address, or see "dns" and "hosts" in the node file',
  })
}

function openChannel(
  host: SocketHost,
  options: RpcConnectOptions,
  address: string,
  port: number,
): RpcChannel {
  const { maxMessageBytes = MAX_MESSAGE_BYTES, program, version, serverRule } = options
  if (options.transport === 'tcp')
    return StreamChannel.connect(
      host,
      { address, port },
      { maxRecordBytes: maxMessageBytes },
      { program, version, serverRule, serverName: options.serverName ?? options.address },
    )
  const family = address.includes(':') ? 6 : 4
  return new DatagramChannel(host, { connect: { address, port }, family })
}
