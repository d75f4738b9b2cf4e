/** The connections that a node makes to itself for untrusted clients at a published port. They look like its own. */
import { relayedCallers } from '../../stack/socket/caller-gate.ts'
import type { Socket } from '../../stack/socket/net/socket.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'

/** Time for which a server may still read the calls of a closed connection, in ms. */
const LINGER_MS = 5_000

interface UntrustedClient {
  readonly address: string
  readonly inner: Socket
  /** The connection's own end, which a closed socket no longer reports. */
  end?: string
}

const untrustedClients = new WeakMap<Runtime, Set<UntrustedClient>>()

const endpointKey = (address = '', port = 0): string => `${address.replace(/^::ffff:/, '')} ${port}`

function untrustedClientsOf(runtime: Runtime): Set<UntrustedClient> {
  const known = untrustedClients.get(runtime)
  if (known !== undefined) return known
  const all = new Set<UntrustedClient>()
  untrustedClients.set(runtime, all)
  relayedCallers.set(runtime, ({ protocol, remote }) => {
    if (protocol !== 'tcp') return null
    const wanted = endpointKey(remote.address, remote.port)
    for (const { address, inner, end = endpointKey(inner.localAddress, inner.localPort) } of all)
      if (end === wanted) return address
    return null
  })
  return all
}

/** @param inner - still connecting @param address - of the client outside */
export function markUntrusted(runtime: Runtime, inner: Socket, address: string): void {
  const all = untrustedClientsOf(runtime)
  const one: UntrustedClient = { address: address.replace(/^::ffff:/, ''), inner }
  all.add(one)
  inner.once('connect', () => (one.end = endpointKey(inner.localAddress, inner.localPort)))
  inner.once('close', () => {
    if (one.end === undefined) all.delete(one)
    else setTimeout(() => all.delete(one), LINGER_MS).unref()
  })
}
