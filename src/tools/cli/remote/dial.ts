/** Parses a host and port of the command line, and calls it: through a node, or over this machine's sockets. */

import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, isIP } from 'node:net'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { ControlClient } from '../../../node/control/client.ts'
import { formerHostHintIn } from '../../../stack/base/address/former-names.ts'
import { addressesOfHost, isPort } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { raceAddresses } from '../../../stack/base/happy-eyeballs.ts'
import { nearest } from '../../../stack/base/text/did-you-mean.ts'
import { UsageError } from '../exit-codes.ts'

/** Maximum number of ports per command. */
const PORTS_MAX = 1_024

/** @throws UsageError */
export function parsePort(text: string | undefined): number {
  const number = /^[0-9]+$/.test(text ?? '') ? Number(text) : 0
  if (isPort(number)) return number
  throw new UsageError(`"${text ?? ''}" is not a port`)
}

/** Parses a port (`80`) or a range (`20-25`). @throws UsageError */
export function parsePorts(text: string | undefined): number[] {
  const [from, to, more] = (text ?? '').split('-')
  if (to === undefined) return [parsePort(from)]
  const [first, last] = [parsePort(from), parsePort(to)]
  if (more !== undefined || last < first)
    throw new UsageError(`"${text}" is not a range of ports`, 'write 20-25')
  if (last - first >= PORTS_MAX) throw new UsageError(`"${text}": at most ${PORTS_MAX} ports at once`)
  return Array.from({ length: last - first + 1 }, (_, i) => first + i)
}

/** A host as the user gave it, and its addresses: at least one, the preferred one first. */
export interface ResolvedHost {
  readonly name: string
  readonly addresses: readonly string[]
}

/**
 * @param client - a node, which may know more names, such as those of its lab; null for this machine's resolver
 * @throws StackError `ERR_NOT_FOUND`
 */
export async function resolveHost(
  client: ControlClient | null,
  name: string,
  family: 0 | 4 | 6 = 0,
): Promise<ResolvedHost> {
  const bare = unbracketed(name)
  if (isIP(bare.replace(/%.*$/, '')) !== 0) return { name, addresses: [bare] }
  return {
    name,
    addresses: await (client === null
      ? resolveLocally(name, family)
      : resolveWithFallback(client, name, family)),
  }
}

async function resolveWithFallback(
  client: ControlClient,
  name: string,
  family: 0 | 4 | 6,
): Promise<readonly string[]> {
  const { hosts, dns } = await client.status()
  const own = addressesOfHost(hosts, name).filter(address => family === 0 || isIP(address) === family)
  if (own.length > 0) return own
  const edit = formerHostHintIn(hosts, name)
  if (edit !== undefined) throw new StackError('ERR_NOT_FOUND', `there is no host ${name}`, { hint: edit })
  const hasServers = dns.servers.length > 0
  const found = hasServers ? resolveOnNode(client, name, family, dns.servers) : resolveLocally(name, family)
  return await found.catch((error: StackError) => {
    const near = error.code === 'ERR_NOT_FOUND' ? nearest(name, Object.keys(hosts)) : null
    if (near === null && hasServers) throw error
    const hint =
      near === null
        ? 'give an IP address, or a name that the node knows: it has no DNS server'
        : `did you mean "${near}"?`
    throw new StackError('ERR_NOT_FOUND', error.message, { cause: error, hint })
  })
}

const unbracketed = (name: string): string => name.replace(/^\[(.*)\]$/, '$1')

/** The option that makes TLS check the name that the user gave; none for an address. */
export const serverNameOption = (host: string): { serverName?: string } =>
  isIP(unbracketed(host).replace(/%.*$/, '')) === 0 ? { serverName: host } : {}

/** Resolves a name as the node's own sockets would, without falling back to this machine's resolver. */
async function resolveOnNode(
  client: ControlClient,
  name: string,
  family: 0 | 4 | 6,
  servers: readonly string[],
): Promise<readonly string[]> {
  const { addresses: found, why } = await client.lookUp(name, family)
  if (found?.[0] !== undefined) return found
  const serverList = servers.join(', ')
  throw found === null
    ? new StackError(
        'ERR_TIMED_OUT',
        why ?? `the node's DNS servers do not answer for ${name}: ${serverList}`,
        {
          hint: 'give an IP address, check those servers, or name others under "dns" in the node file',
        },
      )
    : new StackError('ERR_NOT_FOUND', `the node finds no address for the name ${name}`, {
        hint: `it looks in its hosts, and asks ${serverList}`,
      })
}

async function resolveLocally(name: string, family: 0 | 4 | 6): Promise<readonly string[]> {
  try {
    return [...new Set((await lookup(name, { family, all: true })).map(({ address }) => address))]
  } catch (cause) {
    throw new StackError('ERR_NOT_FOUND', `there is no address for the name ${name}`, {
      cause,
      hint: 'give an IP address; names are looked up by the host that this command runs on',
    })
  }
}

/** Longest search for the address that accepts connections, in ms. */
const PROBE_MS = 2_000
const DISCARD_PORT = 9

type DialedSocket = { socket: Duplex; remote: { address: string } }

const wait = (ms: number): Promise<void> => delay(ms, undefined, { ref: false })
const discard = ({ socket }: DialedSocket): void => void socket.on('error', () => {}).destroy()

/** As `ControlClient.openStream`. With `trust`, the server's certificate must contain the name. */
export function dialNode(
  client: ControlClient,
  { name, addresses }: ResolvedHost,
  query: Readonly<Record<string, string | number>>,
  signal: AbortSignal,
): ReturnType<ControlClient['openStream']> {
  const named = 'trust' in query ? { ...query, ...serverNameOption(name) } : query
  const attempt = (to: string, lost: AbortSignal) => client.openStream({ ...named, to }, lost)
  return raceAddresses(addresses, { attempt, discard, wait }, signal)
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
  { addresses }: ResolvedHost,
  port: number,
  signal: AbortSignal,
): Promise<DialedSocket> =>
  raceAddresses(addresses, { attempt: (to, lost) => connectKernel(to, port, lost), discard, wait }, signal)

/**
 * For a protocol that connects by itself: the address of a name that accepts TCP at `port`, else the first with a route.
 * @param client - null for this machine, whose resolver puts addresses without a route last
 * @param port - null for a protocol without connections
 * @param isRpc - the port speaks RPC, and so uses the node's `transport`
 * @throws StackError as {@link resolveHost}
 */
export async function chooseAddress(
  client: ControlClient | null,
  name: string,
  port: number | null,
  family: 0 | 4 | 6 = 0,
  isRpc = false,
): Promise<string> {
  const { addresses } = await resolveHost(client, name, family)
  if (addresses.length === 1) return addresses[0]!
  if (port !== null) {
    const transport = isRpc && client !== null ? await rpcQuery(client) : {}
    const attempt = async (to: string, lost: AbortSignal): Promise<string> => {
      discard(
        await (client?.openStream({ to, toPort: port, ...transport }, lost) ?? connectKernel(to, port, lost)),
      )
      return to
    }
    const open = await raceAddresses(addresses, { attempt, wait }, AbortSignal.timeout(PROBE_MS)).catch(
      () => null,
    )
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

/**
 * Offers a connection at a port of this machine while `use` runs, to one client of this user. The connection is
 * destroyed afterwards.
 */
export async function onLoopback<T>(
  remote: Duplex,
  use: (near: { readonly address: string; readonly port: number }) => Promise<T>,
): Promise<T> {
  remote.on('error', () => {})
  const { userOfClient } = await import('../../../stack/host/local-user.ts')
  const { relay } = await import('../../../stack/socket/relay.ts')
  const server = createServer(near => {
    if (userOfClient(near) !== 'own') return void near.destroy()
    server.close()
    void relay(near, remote)
  })
  try {
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { address, port } = server.address() as AddressInfo
    return await use({ address, port })
  } finally {
    server.close()
    remote.destroy()
  }
}
