/** A client that asks who its server is on each new connection, before any other call travels on it. */
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { RpcChannel } from '../channel/channel.ts'
import type { RpcCaller } from '../stub-types.ts'
import { RpcClient } from './client.ts'
import type { RpcConnectOptions } from './options.ts'
import { channelSource } from './source.ts'

/** Resolves if the server may be used. @param server - calls over the new connection only */
export type ServerCheck = (server: RpcCaller) => Promise<void>

/**
 * Creates a TCP client that connects at its first call. If a check rejects, the calls that wait fail with its code and
 * message: as `refused`, unless an earlier connection carried them.
 */
export function checkedClient(
  host: SocketHost,
  options: Omit<RpcConnectOptions, 'transport'> & { readonly port: number },
  check: ServerCheck,
): RpcClient {
  const { address, port, timeoutMs } = options
  const source = channelSource(host, { ...options, transport: 'tcp' })
  let probe: RpcClient | null = null
  const checkChannel = async (channel: RpcChannel): Promise<void> => {
    const limits = { maxInFlight: 4, maxWaiting: 0, ...(timeoutMs === undefined ? {} : { timeoutMs }) }
    probe?.close()
    const own = (probe = RpcClient.over(host, () => borrowChannel(channel), true, limits))
    own.unref()
    try {
      await check(own)
    } finally {
      own.close()
    }
  }
  const end = (): void => {
    source.end?.()
    probe?.close()
  }
  const checked = Object.assign(() => source(), {
    end,
    check: checkChannel,
    place: `${address} port ${port}`,
  })
  return RpcClient.over(host, checked, true, options)
}

/** A view of an open channel for sending and receiving. Its owner still closes it, and is notified of its end. */
function borrowChannel(channel: RpcChannel): RpcChannel {
  const { runtime, name, maxMessageBytes } = channel
  return {
    ...{ runtime, name, maxMessageBytes, isStream: true, isOpen: true },
    ...{ onOpen: null, onWritable: null, onClosed: null, onTrouble: null },
    get onReadable() {
      return channel.onReadable
    },
    set onReadable(callback) {
      channel.onReadable = callback
    },
    receive: () => channel.receive(),
    send: mp => channel.send(mp),
    reply: (envelope, mp) => channel.reply(envelope, mp),
    peerOf: envelope => channel.peerOf(envelope),
    close() {},
    abort() {},
  }
}
