/** Health checks of a backend: by a connection, an HTTP request, or a null call. */

import { nullProcedure } from '../../../distributed/rpc/client/call.ts'
import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import type { RpcError } from '../../../distributed/rpc/outcome.ts'
import { joinHostPort } from '../../../stack/base/address/hosts.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { forOtherSystems, type SocketHost } from '../../../stack/socket/host.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { sealOrAbort } from '../../../stack/socket/trusted.ts'
import type { Seal } from '../../../stack/transport/trust.ts'

/**
 * The health check that a balancer runs against each backend.
 *
 * If a backend leaves a new connection unanswered for 50 ms, the balancer probes it at once. The probe times out after
 * 80 ms, or after twice the usual duration of that backend's checks if that is longer. The other backends then get its
 * share, and the connections that it has not answered. If a backend refuses a connection, `nat` moves the connection to
 * another. With `direct`, clients see the refusals for up to 0.1 s.
 *
 * With `none`, a connection moves only when its client retransmits. When an instance's registration ends, the balancer
 * still opens TCP connections to it, to tell whether it has deregistered or died. If its host answers, even with a
 * refusal, its connections may finish. UDP flows move at once.
 */
export type Check =
  | { readonly kind: 'none' }
  /** With `isSealed`, a TLS handshake must succeed too. */
  | { readonly kind: 'tcp'; readonly isSealed?: boolean }
  | { readonly kind: 'http'; readonly path: string }
  | {
      readonly kind: 'rpc'
      readonly program: number
      readonly version: number
      readonly transport: 'tcp' | 'udp'
    }

export interface CheckTarget {
  readonly address: string
  readonly port: number
}

/** Bytes of a response to read: enough for its first line. */
const LINE_BYTES = 64

/** The result of a check: `unwell` if the backend answers wrongly or refuses; `silent` if no answer came in time. */
export type CheckResult = 'well' | 'unwell' | 'silent'

export function runHealthCheck(
  host: SocketHost,
  check: Check,
  target: CheckTarget,
  timeoutMs: number,
): Promise<CheckResult> {
  switch (check.kind) {
    case 'none':
      return Promise.resolve('well')
    case 'rpc':
      return checkRpc(host, check, target, timeoutMs)
    default:
      return checkTcp(host, target, timeoutMs, check)
  }
}

/** Whether the connection was refused. If so, the backend's host is up, and will reset unknown connections itself. */
const isRefusal = (error: unknown): boolean =>
  ['ERR_CONN_REFUSED', 'ERR_CONN_RESET'].includes((error as StackError).code)

async function checkRpc(
  host: SocketHost,
  { program, transport, version }: Extract<Check, { kind: 'rpc' }>,
  target: CheckTarget,
  timeoutMs: number,
): Promise<CheckResult> {
  const client = await RpcClient.connect(forOtherSystems(host), { ...target, transport, lazy: true })
  client.unref()
  try {
    await client.call(nullProcedure(program, version), undefined, { timeoutMs })
    return 'well'
  } catch (error) {
    return (error as RpcError).outcome === 'answered' || isRefusal(error) ? 'unwell' : 'silent'
  } finally {
    client.close()
  }
}

function checkTcp(
  { runtime }: SocketHost,
  target: CheckTarget,
  timeoutMs: number,
  check: Extract<Check, { kind: 'tcp' | 'http' }>,
): Promise<CheckResult> {
  const path = check.kind === 'http' ? check.path : null
  return new Promise(resolve => {
    let connection: TcpConnection
    let seal: Seal | null = null
    try {
      connection = TcpConnection.connect(runtime, target)
      if (check.kind === 'http' || check.isSealed) seal = sealOrAbort(connection, target, ['http/1.1'])
    } catch {
      resolve('silent')
      return
    }
    const end = (result: CheckResult): void => {
      runtime.timers.cancel(timer)
      connection.onClosed = connection.onReadable = connection.onConnect = null
      connection.abort()
      resolve(result)
    }
    const timer = new Timer(() => end('silent'))
    runtime.timers.arm(timer, after(runtime.clock.now(), milliseconds(timeoutMs)))
    connection.onClosed = (_, error) => end(error === null || isRefusal(error) ? 'unwell' : 'silent')
    if (path === null && seal !== null) {
      seal.onSealed = error => end(error === null ? 'well' : 'unwell')
      return
    }
    connection.onConnect = () => {
      if (path === null) return end('well')
      const name = joinHostPort(target.address, target.port)
      connection.write(
        new TextEncoder().encode(`GET ${path} HTTP/1.1\r\nhost: ${name}\r\nconnection: close\r\n\r\n`),
      )
    }
    if (path === null) return
    const line = new Uint8Array(LINE_BYTES)
    let filled = 0
    connection.onReadable = () => {
      filled += connection.fill(line, filled, LINE_BYTES - filled)
      const status = /^HTTP\/1\.[01] ([0-9]{3})/.exec(new TextDecoder().decode(line.subarray(0, filled)))
      if (status !== null) end(/^[23]/.test(status[1]!) ? 'well' : 'unwell')
      else if (filled >= LINE_BYTES) end('unwell')
    }
  })
}
