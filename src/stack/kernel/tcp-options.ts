/** Options and settings of connections and listeners, limited to those that Node's kernel sockets support. */
import type { Socket } from 'node:net'
import {
  formatAddress,
  type IpAddress,
  parseAddress,
  UNSPECIFIED_V6,
  unmapped,
} from '../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../base/address/zone.ts'
import { StackError } from '../base/errors.ts'
import { addressArgument } from '../transport/arguments.ts'
import type { SocketName } from '../transport/names.ts'
import { CONNECTION_SETTINGS, type ConnectionSettings } from '../transport/settings.ts'
import { type RequestReader, readSupportedSettings } from '../transport/socket-requests.ts'
import { hostLinks, isHostZone } from './host-addresses.ts'

/** Settings that may differ from their default. `receiveBytes` and `sendBytes` limit the buffers in this process. */
const SUPPORTED: ReadonlySet<string> = new Set([
  'noDelay',
  'keepAlive',
  'keepIdleMs',
  'receiveBytes',
  // Ignored: the kernel tunes its own buffer.
  'firstReceiveBytes',
  'sendBytes',
  // Ignored: the kernel reports no soft errors.
  'troubleReports',
])

/**
 * The keep-alive interval and probe count that libuv sets in the kernel. A request for exactly these values is
 * accepted.
 */
const KEEPALIVE_SETTINGS: Partial<ConnectionSettings> = { keepIntervalMs: 1_000, keepProbes: 10 }

export const KERNEL_READER: RequestReader = { address: kernelAddress, settings: readKernelSettings }

/** Parses an address, converting a v4-mapped one to IPv4. @throws StackError `ERR_BAD_ADDRESS` */
export function kernelAddress(command: string, text: unknown): IpAddress {
  const address = addressArgument(command, text)
  const [w0, w1] = address.words
  if (w0 === LINK_LOCAL_WORD && w1 !== 0) checkZone(text as string)
  return address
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
  return socketName(unmapped(parseAddress(address ?? '::') ?? UNSPECIFIED_V6), port ?? 0)
}

/** @throws StackError `ERR_BAD_ARGUMENT`; `ERR_NOT_SUPPORTED` for a setting that Node's kernel sockets lack */
export function readKernelSettings(given: unknown, before: ConnectionSettings): ConnectionSettings {
  return readSupportedSettings(given, before, SUPPORTED, "the kernel's sockets", KEEPALIVE_SETTINGS)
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
