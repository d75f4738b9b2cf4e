/** Connects a published port's client that is neither the lab's user nor root, so that guarded servers can refuse it. */
import { once } from 'node:events'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { resetSocket } from '../../../stack/base/reset-socket.ts'
import { RelayedPorts } from '../../../stack/host/relayed-ports.ts'
import { relay } from '../../../stack/socket/relay.ts'

const PORT_ATTEMPTS = 16
const ports = new RelayedPorts()

const isPortTaken = (error: unknown): boolean =>
  error instanceof AggregateError
    ? error.errors.some(isPortTaken)
    : ['EADDRINUSE', 'EADDRNOTAVAIL'].includes((error as NodeJS.ErrnoException).code ?? '')

export async function relayExternalClient(
  client: Duplex,
  address: string | undefined,
  connectFrom: (port: number) => Socket,
): Promise<void> {
  client.on('error', () => {})
  for (let attempts = 0; attempts < PORT_ATTEMPTS && address !== undefined; attempts++) {
    const taken = ports.take(address)
    if (taken === null) break
    const inner = connectFrom(taken.port).once('close', taken.release)
    try {
      await once(inner, 'connect')
    } catch (error) {
      if (isPortTaken(error)) continue
      break
    }
    return void relay(client, inner)
  }
  resetSocket(client)
}
