/** A server's listening endpoints: a TCP listener, a UDP port, or both on the same port number. */
import { StackError } from '../../../stack/base/errors.ts'
import { type CallerGate, listenerGates } from '../../../stack/socket/caller-gate.ts'
import { forOtherSystems, type SocketHost } from '../../../stack/socket/host.ts'
import { listenDriver } from '../../../stack/socket/listen-driver.ts'
import type { ConnectionSettings } from '../../../stack/transport/settings.ts'
import { admitsPlainText, gateOf, sealedListeners, trustOf } from '../../../stack/transport/trust.ts'
import type { RpcChannel } from '../channel/channel.ts'
import { DatagramChannel } from '../channel/datagram-channel.ts'
import type { RpcmodOptions } from '../channel/rpcmod.ts'
import { ChannelListener } from '../channel/stream-channel.ts'

/** The transport of calls. */
export type RpcTransport = 'tcp' | 'udp'

/** Where a server listens. */
export interface RpcListenOptions {
  /** Port number; 0 picks a free one, the same for all transports. */
  readonly port: number
  /** Local address. Default: `::`, which also accepts IPv4; `0.0.0.0` accepts only IPv4. */
  readonly address?: string
  /** Transports to listen on. Default: TCP and UDP. With `trust`, TCP is always among them. */
  readonly transports?: readonly RpcTransport[]
  /** Settings of TCP connections. */
  readonly settings?: Partial<ConnectionSettings>
  /** Listen on TCP even if the node's file names another `transport`. */
  readonly isForOtherSystems?: boolean
}

/** One endpoint on which a server listens. */
export interface RpcListening {
  readonly transport: RpcTransport
  readonly address: string
  readonly port: number
}

/** A handle that keeps a listening address open. */
export interface OpenListener {
  readonly endpoint: RpcListening
  /** Stops accepting connections. A UDP port is a channel, and is closed with the other channels. */
  close(): void
}

interface ListenOptionsWithRules extends RpcListenOptions {
  /** Names of the rules that admit callers under `trust`. */
  readonly rules: readonly string[]
  readonly gate: CallerGate | undefined
}

interface ListenerEvents {
  channel(channel: RpcChannel): void
  down(error: StackError | null): void
}

/** Maximum attempts to find a port that is free for both TCP and UDP. */
const PORT_TRIES = 16

/** @throws StackError if the stack refuses to listen; nothing is left open then */
export async function openListening(
  host: SocketHost,
  options: ListenOptionsWithRules,
  records: RpcmodOptions,
  events: ListenerEvents,
): Promise<OpenListener[]> {
  const { transports = ['tcp', 'udp'], rules } = options
  // UDP cannot have TLS, so a node keeps the port closed unless the rules admit anyone.
  const mayUseUdp = gateOf(host.runtime) === null || rules.every(rule => admitsPlainText(host.runtime, rule))
  if (transports.length === 0) throw new StackError('ERR_BAD_ARGUMENT', 'listen: no transport')
  for (let left = PORT_TRIES; ; left--) {
    const doors: OpenListener[] = []
    const channels: DatagramChannel[] = []
    try {
      if (transports.includes('tcp') || trustOf(host.runtime) !== null)
        doors.push(await openTcp(host, options, records, events))
      if (transports.includes('udp') && mayUseUdp) {
        const port = doors[0]?.endpoint.port ?? options.port
        const channel = openUdp(host, { ...options, port })
        channels.push(channel)
        if (options.gate !== undefined) listenerGates.set(channel.endpoint.stream, options.gate)
        const hasOnlyIpv4 = channel.endpoint.names.local?.address === '0.0.0.0'
        const address = hasOnlyIpv4 ? '0.0.0.0' : (options.address ?? '::')
        doors.push({ endpoint: { transport: 'udp', address, port: channel.port || port }, close: () => {} })
      }
      for (const channel of channels) events.channel(channel)
      return doors
    } catch (error) {
      for (const handle of doors) handle.close()
      const mayRetry = options.port === 0 && doors.length > 0 && left > 1
      if (!(mayRetry && error instanceof StackError && error.code === 'ERR_ADDR_IN_USE')) throw error
    }
  }
}

async function openTcp(
  host: SocketHost,
  options: ListenOptionsWithRules,
  records: RpcmodOptions,
  events: ListenerEvents,
): Promise<OpenListener> {
  const { port, address = '::', settings = {} } = options
  // The server begins TLS itself, when a client asks for it.
  const isOnKernel = listenDriver(host.runtime, 'tcp', { port, address }) !== null
  const on = isOnKernel || options.isForOtherSystems ? forOtherSystems(host) : host
  const handle = new ChannelListener(on, { port, address, settings, service: null }, records)
  const { listener } = handle
  if (trustOf(host.runtime) !== null) sealedListeners.set(listener.stream, options.rules)
  if (options.gate !== undefined) listenerGates.set(listener.stream, options.gate)
  if (!listener.isOpen) {
    await new Promise<void>((resolve, reject) => {
      listener.onOpen = error => (error === null ? resolve() : reject(error))
    })
  }
  handle.onDown = error => events.down(error)
  handle.onChannel = channel => events.channel(channel)
  const { local } = listener
  return {
    endpoint: { transport: 'tcp', address: local.address, port: local.port },
    close: () => handle.close(),
  }
}

function openUdp(host: SocketHost, { port, address }: RpcListenOptions): DatagramChannel {
  // Without a family, the endpoint covers all that the host has.
  if (address === undefined || address === '::') return new DatagramChannel(host, { bind: { port } })
  return new DatagramChannel(host, { family: address.includes(':') ? 6 : 4, bind: { address, port } })
}
