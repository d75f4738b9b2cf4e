/** The calls that a service needs on a node with `trust`. Without `trust` they behave as plain TCP does. */
import { type Prefix, parseAddress, parsePrefix, prefixContains } from '../base/address/address.ts'
import { sharedTable } from '../base/shared-table.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { Stream } from '../streams/stream.ts'
import type { TcpConnectOptions } from '../transport/settings.ts'
import { type Seal, type SealOptions, type Trust, trustOf } from '../transport/trust.ts'
import { TcpConnection } from './tcp/connection.ts'

const plainPeers = sharedTable<Runtime, readonly Prefix[]>('plainPeers')

/** @param plain - addresses and prefixes that the stack calls without TLS */
export function setPlainPeers(runtime: Runtime, plain: readonly string[]): void {
  const prefixOf = (text: string) =>
    parsePrefix(text.includes('/') ? text : `${text}/${text.includes(':') ? 128 : 32}`) ?? []
  plainPeers.set(runtime, plain.flatMap(prefixOf))
}

/** The trust that seals calls to this address; null if they are in plain text. */
export function trustFor(runtime: Runtime, address: string): Trust | null {
  const trust = trustOf(runtime)
  const parsed = trust === null ? null : parseAddress(address.split('%')[0]!)
  const isPlain = parsed !== null && plainPeers.get(runtime)?.some(prefix => prefixContains(prefix, parsed))
  return isPlain === true ? null : trust
}

/** Begins TLS as the client. @returns null if calls to this address are in plain text */
export const sealCall = (stream: Stream, address: string, options: Omit<SealOptions, 'role'>): Seal | null =>
  trustFor(stream.runtime, address)?.seal(stream, { serverName: address, ...options, role: 'client' }) ?? null

export interface TrustedConnectOptions extends TcpConnectOptions {
  /** The name that was called, which the server's certificate must contain. Default: the address. */
  readonly serverName?: string | undefined
}

/** As {@link sealCall}, for a new connection. It is reset if TLS cannot begin. */
export function sealOrAbort(
  tcp: TcpConnection,
  { address, serverName = address }: Pick<TrustedConnectOptions, 'address' | 'serverName'>,
  protocols: readonly string[],
): Seal | null {
  try {
    return sealCall(tcp.stream, address, { protocols, serverName })
  } catch (error) {
    tcp.abort()
    throw error
  }
}

/**
 * Connects to a service: with TLS and the stack's certificate, if the stack has `trust`.
 * @param protocols - application protocols (ALPN)
 * @throws StackError as `TcpConnection.connect`
 */
export function connectTrusted(
  runtime: Runtime,
  { serverName, ...options }: TrustedConnectOptions,
  protocols: readonly string[] = [],
): TcpConnection {
  const tcp = TcpConnection.connect(runtime, options)
  sealOrAbort(tcp, { address: options.address, serverName }, protocols)
  return tcp
}
