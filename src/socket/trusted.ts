/** The calls that a service needs on a node with `trust`. Without `trust` they behave as plain TCP does. */
import type { Runtime } from '../streams/runtime.ts'
import { gateOf } from '../transport/gate.ts'
import type { TcpConnectOptions } from '../transport/tcp-options.ts'
import { type Trust, trustOf } from '../transport/trust.ts'
import { TcpConnection } from './tcp-connection.ts'

/** The trust that seals calls to this address; null if they are in plain text. */
export const trustFor = (runtime: Runtime, address: string): Trust | null =>
  gateOf(runtime)?.callsInPlainText(address) === true ? null : trustOf(runtime)

/**
 * Connects to a service: with TLS and the stack's certificate, if the stack has `trust`.
 * @param protocols - application protocols (ALPN)
 * @throws StackError as `TcpConnection.connect`
 */
export function connectTrusted(
  runtime: Runtime,
  options: TcpConnectOptions,
  protocols: readonly string[] = [],
): TcpConnection {
  const tcp = TcpConnection.connect(runtime, options)
  const serverName = options.address
  try {
    trustFor(runtime, serverName)?.seal(tcp.stream, { role: 'client', serverName, protocols })
  } catch (error) {
    tcp.abort()
    throw error
  }
  return tcp
}

/** Whether a service may open ports without TLS: the stack has no `trust`, or the service's rule says `anyone`. */
export const admitsPlainText = (runtime: Runtime, service: string): boolean =>
  (trustOf(runtime)?.refusalOf(service, null) ?? null) === null
