/**
 * Probes addresses from inside a network namespace, at an unused UDP port. Any answer will do, including an ICMP "port
 * unreachable": the stack is alive and its addresses work.
 */

import { createSocket, type Socket } from 'node:dgram'
import { StackError } from '../../stack/base/errors.ts'
import { onKernel } from '../../stack/base/on-kernel.ts'
import { insideNamespace } from '../../stack/host/namespace.ts'
import type { Shim } from '../../stack/host/shim.ts'

/** The traceroute port, which has no listener. Port 9 (RFC 6335) would not do: it discards without answering. */
const PROBE_PORT = 33_434
const CHECK_MS = 50

/** Creates the socket synchronously, without a lookup, so that it belongs to the current namespace. */
function openProbe(address: string): Socket {
  const family = address.includes(':') ? 6 : 4
  const socket = onKernel(() =>
    createSocket({
      type: family === 6 ? 'udp6' : 'udp4',
      lookup: (host, _options, found) => found(null, host, family),
    }),
  )
  socket.bind({ port: 0, exclusive: true })
  try {
    // Throws if the socket was not created synchronously.
    socket.address()
  } catch (cause) {
    socket.on('error', () => {}).close()
    throw new StackError('ERR_HOST', `cannot open a socket to probe ${address}`, {
      hint: 'a large lab needs many open files: raise the limit of "ulimit -Hn"',
      cause,
    })
  }
  return socket
}

interface ProbeRequest {
  readonly address: string
  readonly deadlineMs: number
  readonly signal: AbortSignal | undefined
}

/** @returns milliseconds since the probe was sent, or null without an answer */
function probeAddress(socket: Socket, probe: ProbeRequest): Promise<number | null> {
  const { address, deadlineMs, signal } = probe
  return new Promise(resolve => {
    let sentAt: number | null = null
    const finish = (milliseconds: number | null): void => {
      clearInterval(timer)
      socket.removeAllListeners()
      // Sends that are still pending may fail.
      socket.on('error', () => {})
      socket.close()
      resolve(milliseconds)
    }
    const sendProbe = (): void => {
      const now = performance.now()
      if (now > deadlineMs || signal?.aborted === true) return finish(null)
      if (sentAt !== null) return
      sentAt = now
      socket.send(new Uint8Array(1))
    }
    const onReply = (): void => finish(performance.now() - (sentAt ?? performance.now()))
    const timer = setInterval(sendProbe, CHECK_MS)
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNREFUSED') onReply()
    })
    socket.on('message', onReply)
    // Connecting fails at once if there is no route.
    socket.connect(PROBE_PORT, address, (error?: Error) => (error ? finish(null) : sendProbe()))
  })
}

/** Opens all sockets before it sends any probe: a socket stays in the namespace that it was made in. */
function probeAll(
  shim: Shim,
  namespace: string,
  addresses: readonly string[],
  probe: Omit<ProbeRequest, 'address'>,
): Promise<(number | null)[]> {
  const sockets = insideNamespace(shim, namespace, () => addresses.map(openProbe))
  return Promise.all(sockets.map((socket, i) => probeAddress(socket, { ...probe, address: addresses[i]! })))
}

/**
 * Probes each address once.
 * @param namespace - path of the namespace
 * @returns round-trip times in milliseconds, null where no answer came
 */
export function measureRtts(
  shim: Shim,
  namespace: string,
  addresses: readonly string[],
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<(number | null)[]> {
  const deadlineMs = performance.now() + timeoutMs
  return probeAll(shim, namespace, addresses, { deadlineMs, signal })
}
