/** Options and settings of connections and listeners, limited to those that Node's kernel sockets support. */
import type { Socket } from 'node:net'
import {
  formatAddress,
  fromV4Word,
  type IpAddress,
  isMapped,
  parseAddress,
  UNSPECIFIED_V6,
} from '../base/address.ts'
import { StackError } from '../base/errors.ts'
import { LINK_LOCAL_WORD } from '../base/zone.ts'
import { fields, integer } from '../transport/arguments.ts'
import type { SocketName } from '../transport/names.ts'
import { readConnectionSettings } from '../transport/setting-ranges.ts'
import { CONNECTION_SETTINGS, type ConnectionSettings } from '../transport/settings.ts'
import { CONNECT_FIELDS, LISTEN_FIELDS } from '../transport/tcp-options.ts'
import { hostLinks, isHostZone } from './host-addresses.ts'

/** Default size of the accept queue. */
const BACKLOG = 511

/** Settings that may differ from their default. `receiveBytes` and `sendBytes` limit the buffers in this process. */
const SUPPORTED: ReadonlySet<string> = new Set([
  'noDelay',
  'keepAlive',
  'keepIdleMs',
  'receiveBytes',
  // Ignored: the kernel tunes its own buffer.
  'firstReceiveBytes',
  'sendBytes',
  // Ignored: the kernel reports no trouble.
  'troubleReports',
])

/**
 * The keep-alive interval and probe count that libuv sets in the kernel. A request for exactly these values is
 * accepted.
 */
const KEPT_ALIVE: Partial<ConnectionSettings> = { keepIntervalMs: 1_000, keepProbes: 10 }

export interface KernelConnect {
  readonly remote: IpAddress
  readonly remotePort: number
  readonly local: IpAddress | null
  readonly localPort: number
  readonly settings: ConnectionSettings
}

export interface KernelListen {
  readonly address: IpAddress
  readonly port: number
  readonly backlog: number
  readonly ipv6Only: boolean
  readonly settings: ConnectionSettings
}

/** @throws StackError `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`, `ERR_NOT_SUPPORTED` */
export function readConnect(options: unknown): KernelConnect {
  const given = fields('connect', options, CONNECT_FIELDS)
  const { localAddress, localPort, settings } = given
  return {
    remote: kernelAddress('connect', given['address']),
    remotePort: integer('connect', 'port', given['port'], 1, 65_535),
    local: localAddress === undefined ? null : kernelAddress('connect', localAddress),
    localPort: localPort === undefined ? 0 : integer('connect', 'localPort', localPort, 0, 65_535),
    settings: readKernelSettings(settings, CONNECTION_SETTINGS),
  }
}

/** @throws StackError as {@link readConnect} */
export function readKernelListen(options: unknown): KernelListen {
  const given = fields('listen', options, LISTEN_FIELDS)
  const { address, backlog, port, settings } = given
  return {
    address: kernelAddress('listen', address === undefined || address === '' ? '::' : address),
    port: port === undefined ? 0 : integer('listen', 'port', port, 0, 65_535),
    backlog: backlog === undefined ? BACKLOG : integer('listen', 'backlog', backlog, 0, 2 ** 31 - 1),
    ipv6Only: given['ipv6Only'] === true,
    settings: readKernelSettings(settings, CONNECTION_SETTINGS),
  }
}

/** Parses an address, converting a v4-mapped one to IPv4. @throws StackError `ERR_BAD_ADDRESS` */
export function kernelAddress(command: string, text: unknown): IpAddress {
  const address = typeof text === 'string' ? parseAddress(text) : null
  if (address === null)
    throw new StackError('ERR_BAD_ADDRESS', `${command}: ${JSON.stringify(text)} is not an IP address`)
  const [w0, w1, w2, w3] = address.words
  if (w0 === LINK_LOCAL_WORD && w1 !== 0) checkZone(text as string)
  return address.family === 6 && isMapped(w0, w1, w2) ? fromV4Word(w3) : address
}

/**
 * Checks an address's zone here, because the kernel reports an unknown link only as an invalid argument.
 * @throws StackError `ERR_BAD_ADDRESS`
 */
function checkZone(text: string): void {
  if (isHostZone(text)) return
  const name = text.slice(text.indexOf('%') + 1)
  throw new StackError('ERR_BAD_ADDRESS', `${text}: this machine has no link named ${name} that is up`, {
    hint: `links: ${hostLinks().join(', ')}`,
  })
}

export function socketName(address: IpAddress, port: number): SocketName {
  return { address: formatAddress(address), family: address.family, port }
}

/** Converts an address and port from Node to a socket name. A missing address becomes the unspecified address. */
export function nodeName(address: string | undefined, port: number | undefined): SocketName {
  const parsed = parseAddress(address ?? '::') ?? UNSPECIFIED_V6
  const [w0, w1, w2, w3] = parsed.words
  return socketName(isMapped(w0, w1, w2) ? fromV4Word(w3) : parsed, port ?? 0)
}

/** @throws StackError `ERR_BAD_ARGUMENT`; `ERR_NOT_SUPPORTED` for a setting that Node's kernel sockets lack */
export function readKernelSettings(given: unknown, before: ConnectionSettings): ConnectionSettings {
  if (given === undefined) return before
  const settings = readConnectionSettings(given, before)
  for (const [key, value] of Object.entries(settings)) {
    const name = key as keyof ConnectionSettings
    if (SUPPORTED.has(name) || value === CONNECTION_SETTINGS[name] || value === KEPT_ALIVE[name]) continue
    throw new StackError('ERR_NOT_SUPPORTED', `connection: ${name} cannot be set on the kernel's sockets`, {
      hint: `supported: ${[...SUPPORTED].join(', ')}`,
    })
  }
  return settings
}

/** Applies changed settings to the socket. @param before - null if the socket has the kernel's defaults */
export function applySettings(
  socket: Socket,
  before: ConnectionSettings | null,
  { noDelay, keepAlive, keepIdleMs }: ConnectionSettings,
): void {
  const was = before ?? CONNECTION_SETTINGS
  if (noDelay !== was.noDelay) socket.setNoDelay(noDelay)
  if (keepAlive !== was.keepAlive || (keepAlive && keepIdleMs !== was.keepIdleMs))
    socket.setKeepAlive(keepAlive, keepIdleMs)
}
