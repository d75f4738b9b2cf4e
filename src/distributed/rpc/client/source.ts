/** Opens a client's TCP or UDP channels to an address or a name. The port is either given or looked up. */
import { parseAddress } from '../../../stack/base/address/address.ts'
import { delay, pause } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { raceAddresses } from '../../../stack/base/happy-eyeballs.ts'
import { resolveName } from '../../../stack/socket/connect-name.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { AUTH_NONE } from '../auth.ts'
import type { RpcChannel } from '../channel/channel.ts'
import { DatagramChannel } from '../channel/datagram-channel.ts'
import { StreamChannel } from '../channel/stream-channel.ts'
import { makeProbe } from '../channel/tls-probe.ts'
import type { ChannelSource } from './connection.ts'
import { clientSettings, type RpcConnectOptions } from './options.ts'

const MAX_MESSAGE_BYTES = 4 * 1024 * 1024
/** Longest time that an address of a name has to accept a connection, in ms, if the client's timeout is longer. */
const CONNECT_MS_MAX = 120_000
/** Time that each address of a name has to answer a NULL call over UDP, in ms. It doubles while none answers. */
const PROBE_MS = 1_000
const PROBE_MS_MAX = 4_000

/** @throws StackError `ERR_BAD_ARGUMENT` if the options do not say where the server is */
export function channelSource(host: SocketHost, options: RpcConnectOptions): ChannelSource {
  const { address, port, program, version, lookup, transport } = options
  let opening: AbortController | undefined
  const probe = { limitMs: PROBE_MS }
  const end = (): void => opening?.abort()
  const open = (at: number): RpcChannel | Promise<RpcChannel> => {
    if (isAddress(host, address)) return openChannel(host, options, address, at)
    end()
    opening = new AbortController()
    const { signal } = opening
    // The name is resolved for each connection, so that a service that has moved is found.
    return resolveName(host, address).then(found => openFirst(host, options, found, at, probe, signal))
  }
  if (transport !== 'tcp' && transport !== 'udp')
    throw new StackError('ERR_BAD_ARGUMENT', `transport is 'tcp' or 'udp', not ${JSON.stringify(transport)}`)
  if (port !== undefined) return Object.assign(() => open(port), { end })
  if (lookup === undefined || program === undefined || version === undefined) {
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      'the server is not specified: without a port, program, version and lookup are needed',
      {
        hint: 'a server that registers with rpcbind is found by rpcbindLookup',
      },
    )
  }
  return Object.assign(async () => open(await lookup(program, version, transport)), { end })
}

/** On a host without name lookup, every string is treated as an address, and refused if it is not one. */
export const isAddress = (host: SocketHost, address: string): boolean =>
  host.findName === undefined || parseAddress(address.split('%')[0]!) !== null

const recordLimits = ({ maxMessageBytes = MAX_MESSAGE_BYTES }: RpcConnectOptions) => ({
  maxRecordBytes: maxMessageBytes,
})

function probeTarget({ program, version, serverRule, address, serverName, relayedTo }: RpcConnectOptions) {
  return { program, version, serverRule, serverName: serverName ?? relayedTo?.address ?? address, relayedTo }
}

function openChannel(
  host: SocketHost,
  options: RpcConnectOptions,
  address: string,
  port: number,
): RpcChannel {
  if (options.transport === 'tcp')
    return StreamChannel.connect(host, { address, port }, recordLimits(options), probeTarget(options))
  const family = address.includes(':') ? 6 : 4
  return new DatagramChannel(host, { connect: { address, port }, family })
}

function openFirst(
  host: SocketHost,
  options: RpcConnectOptions,
  addresses: readonly string[],
  port: number,
  probe: { limitMs: number },
  signal: AbortSignal,
): RpcChannel | Promise<RpcChannel> {
  const open = (address: string): RpcChannel => openChannel(host, options, address, port)
  if (addresses.length === 1) return open(addresses[0]!)
  if (options.transport === 'tcp') {
    const limitMs = Math.min(clientSettings(options).timeoutUs / 1_000, CONNECT_MS_MAX)
    const race = { addresses, port, limitMs, signal }
    return StreamChannel.connectFirst(host, race, recordLimits(options), probeTarget(options))
  }
  const attempt = async (address: string, lost: AbortSignal): Promise<string> => {
    await expectReply(open(address), options, probe.limitMs, lost)
    return address
  }
  // A UDP client also opens while its server is away: then at the first address that has a route.
  return raceAddresses(addresses, { attempt, wait: ms => delay(host.runtime, ms) }, signal).then(open, () => {
    probe.limitMs = Math.min(PROBE_MS_MAX, 2 * probe.limitMs)
    return raceAddresses(addresses, { attempt: async address => open(address) }, signal)
  })
}

/** UDP has no handshake, so a NULL call shows whether a server is there. @param channel - closed afterwards */
async function expectReply(
  channel: RpcChannel,
  options: RpcConnectOptions,
  limitMs: number,
  lost: AbortSignal,
): Promise<void> {
  const { runtime } = channel
  const decided = new AbortController()
  let hasReply = false
  channel.onTrouble = channel.onClosed = () => decided.abort()
  channel.onReadable = () => {
    const reply = channel.receive()
    if (reply === null) return
    freemsg(reply)
    hasReply = true
    decided.abort()
  }
  try {
    const call = makeProbe(runtime.arena, runtime.identity.int32(), options, AUTH_NONE)
    if (!channel.send(call)) freemsg(call)
    await pause(runtime, limitMs, AbortSignal.any([lost, decided.signal]))
  } finally {
    channel.close()
  }
  if (!hasReply) throw new StackError('ERR_TIMED_OUT', `no server answers at ${options.address}`)
}
