/** Applies a node's rules to each call of a connection, for services that speak HTTP or gRPC. */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { StackError } from '../../stack/base/errors.ts'
import type { CallEnds, CallerGate } from '../../stack/socket/caller-gate.ts'
import { clientsOfRequest, OUTSIDE_FIELD } from '../../stack/socket/forwarded.ts'
import { admissionOf, Socket } from '../../stack/socket/net/socket.ts'
import type { TcpConnection } from '../../stack/socket/tcp/connection.ts'
import type { Admission } from '../../stack/transport/trust.ts'
import type { StreamSocket } from './declaration.ts'

/**
 * Time before the end of a client's certificate at which it is asked to reconnect, in ms. Longer than an idle HTTP
 * connection is kept, so that no request meets an expired certificate.
 */
const RECONNECT_MS = 20_000

export const endsOfSocket = (socket: StreamSocket): CallEnds => ({
  protocol: 'tcp',
  remote: { address: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 },
  local: { address: socket.localAddress ?? '', port: socket.localPort ?? 0 },
  stream: socket instanceof Socket ? (socket._handle?.tcp?.connection.stream ?? null) : null,
})

export const formatRefusal = ({ message, hint }: StackError): string =>
  hint === undefined ? message : `${message}: ${hint}`

/**
 * Time until a new connection's client should reconnect with a renewed certificate, in ms; infinite if it has none. A
 * client that has not renewed by then is asked again, after half of the time that it has left.
 */
export function msUntilReconnect(admission: Admission | null): number {
  const leftMs = admission?.leftMs() ?? Number.POSITIVE_INFINITY
  return Math.max(leftMs - RECONNECT_MS, leftMs / 2)
}

/**
 * Checks a request. The connection ends after the response if the client is refused, or its certificate ends soon.
 * @returns the reason for the client; null if it may call
 */
export function admitRequest(request: IncomingMessage, response: ServerResponse): string | null {
  const admission = admissionOf(request.socket)
  if (admission === null) return null
  const refusal = admission.refusal()
  if (refusal !== null || admission.leftMs() <= RECONNECT_MS) response.shouldKeepAlive = false
  return refusal === null ? null : formatRefusal(refusal)
}

/** Checks the clients that a proxy names in a request. @returns the reason for the client; null if it may call */
export function admitForwarded(
  { headers }: IncomingMessage,
  gate: Pick<CallerGate, 'refusalOfClients'>,
): string | null {
  const clients = clientsOfRequest(headers['x-forwarded-for']?.toString(), headers[OUTSIDE_FIELD]?.toString())
  const refusal = gate.refusalOfClients(clients)
  return refusal === null ? null : formatRefusal(refusal)
}

/** Most refused connections that stay open to receive the reason. */
const REFUSED_MAX = 64

/** The connections that a gate has refused. Each of their calls gets the reason, and they cannot crowd others out. */
export class RefusedConnections {
  private readonly open: TcpConnection[] = []

  add(tcp: TcpConnection, refusal: StackError): void {
    tcp.admission = { peer: null, refusal: () => refusal, leftMs: () => Number.POSITIVE_INFINITY }
    if (this.open.push(tcp) > REFUSED_MAX) this.open.shift()!.abort()
  }
}
