/** How commands call a host that the user named: through a node, or over this machine's sockets. */
import { once } from 'node:events'
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { ControlClient } from '../../../node/control/client.ts'
import { callName } from '../../../stack/base/call-name.ts'
import { calledName, type FoundHost, findHost } from './host-port.ts'

/** Longest search for the address that accepts connections, in ms. */
const PROBE_MS = 2_000
const DISCARD_PORT = 9

type DialedSocket = { socket: Duplex; remote: { address: string } }

const wait = (ms: number): Promise<void> => delay(ms, undefined, { ref: false })
const discard = ({ socket }: DialedSocket): void => void socket.on('error', () => {}).destroy()

/** As `ControlClient.openStream`. With `trust`, the server's certificate must contain the name. */
export function dialNode(
  client: ControlClient,
  { name, addresses }: FoundHost,
  query: Readonly<Record<string, string | number>>,
  signal: AbortSignal,
): ReturnType<ControlClient['openStream']> {
  const named = 'trust' in query ? { ...query, ...calledName(name) } : query
  const attempt = (to: string, lost: AbortSignal) => client.openStream({ ...named, to }, lost)
  return callName(addresses, { attempt, discard, wait }, signal)
}

/** The part of a query by which a connection uses the transport of the node's RPC. */
export async function rpcQuery(client: ControlClient): Promise<{ transport?: string }> {
  const { transport } = await client.status()
  return transport === undefined ? {} : { transport }
}

async function connectKernel(host: string, port: number, signal: AbortSignal): Promise<DialedSocket> {
  const socket = connect({ host, port, noDelay: true })
  await once(socket, 'connect', { signal }).catch(error => {
    socket.destroy()
    throw error
  })
  return { socket, remote: { address: host } }
}

/** @throws Error of node:net */
export const dialKernel = (
  { addresses }: FoundHost,
  port: number,
  signal: AbortSignal,
): Promise<DialedSocket> =>
  callName(addresses, { attempt: (to, lost) => connectKernel(to, port, lost), discard, wait }, signal)

/**
 * For a protocol that connects by itself: the address of a name that accepts TCP at `port`, else the first with a route.
 * @param client - null for this machine, whose resolver puts addresses without a route last
 * @param port - null for a protocol without connections
 * @param isRpc - the port speaks RPC, and so uses the node's `transport`
 * @throws StackError as {@link findHost}
 */
export async function chooseAddress(
  client: ControlClient | null,
  name: string,
  port: number | null,
  family: 0 | 4 | 6 = 0,
  isRpc = false,
): Promise<string> {
  const { addresses } = await findHost(client, name, family)
  if (addresses.length === 1) return addresses[0]!
  if (port !== null) {
    const over = isRpc && client !== null ? await rpcQuery(client) : {}
    const attempt = async (to: string, lost: AbortSignal): Promise<string> => {
      discard(
        await (client?.openStream({ to, toPort: port, ...over }, lost) ?? connectKernel(to, port, lost)),
      )
      return to
    }
    const open = await callName(addresses, { attempt, wait }, AbortSignal.timeout(PROBE_MS)).catch(() => null)
    if (open !== null) return open
  }
  for (const to of addresses) {
    // Connecting a UDP endpoint looks for a route, and sends nothing.
    const routed = await client?.datagrams({ to, toPort: DISCARD_PORT }).catch(() => undefined)
    routed?.socket.destroy()
    if (routed !== undefined) return to
  }
  return addresses[0]!
}
