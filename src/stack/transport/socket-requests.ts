/** Reads the options of connections and listeners, for drivers that support only some of TCP's settings. */
import type { IpAddress } from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'
import { fields, integer } from './arguments.ts'
import { readConnectionSettings } from './setting-ranges.ts'
import { CONNECT_FIELDS, CONNECTION_SETTINGS, type ConnectionSettings, LISTEN_FIELDS } from './settings.ts'

/** Default size of the accept queue. */
const BACKLOG = 511

export interface RequestReader {
  address(command: string, text: unknown): IpAddress
  settings(given: unknown, before: ConnectionSettings): ConnectionSettings
}

export interface ConnectParams {
  readonly remote: IpAddress
  readonly remotePort: number
  readonly local: IpAddress | null
  readonly localPort: number
  readonly settings: ConnectionSettings
}

export interface ListenParams {
  readonly address: IpAddress
  readonly port: number
  readonly backlog: number
  readonly ipv6Only: boolean
  readonly reusePort: boolean
  readonly settings: ConnectionSettings
}

/** @throws StackError `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`, `ERR_NOT_SUPPORTED` */
export function readConnect(options: unknown, read: RequestReader): ConnectParams {
  const given = fields('connect', options, CONNECT_FIELDS)
  const { localAddress, localPort, settings } = given
  return {
    remote: read.address('connect', given['address']),
    remotePort: integer('connect', 'port', given['port'], 0, 65_535),
    local: localAddress === undefined ? null : read.address('connect', localAddress),
    localPort: localPort === undefined ? 0 : integer('connect', 'localPort', localPort, 0, 65_535),
    settings: read.settings(settings, CONNECTION_SETTINGS),
  }
}

/** @throws StackError as {@link readConnect} */
export function readListen(options: unknown, read: RequestReader): ListenParams {
  const given = fields('listen', options, LISTEN_FIELDS)
  const { address, backlog, port, settings } = given
  return {
    address: read.address('listen', address === undefined || address === '' ? '::' : address),
    port: port === undefined ? 0 : integer('listen', 'port', port, 0, 65_535),
    backlog: backlog === undefined ? BACKLOG : integer('listen', 'backlog', backlog, 0, 2 ** 31 - 1),
    ipv6Only: given['ipv6Only'] === true,
    reusePort: given['reusePort'] === true,
    settings: read.settings(settings, CONNECTION_SETTINGS),
  }
}

/** @param fixed - values that the driver has anyway @throws StackError `ERR_BAD_ARGUMENT`, `ERR_NOT_SUPPORTED` */
export function readSupportedSettings(
  given: unknown,
  before: ConnectionSettings,
  supported: ReadonlySet<string>,
  driver: string,
  fixed: Partial<ConnectionSettings> = {},
): ConnectionSettings {
  if (given === undefined) return before
  const settings = readConnectionSettings(given, before)
  for (const [key, value] of Object.entries(settings)) {
    const name = key as keyof ConnectionSettings
    if (supported.has(name) || value === CONNECTION_SETTINGS[name] || value === fixed[name]) continue
    throw new StackError('ERR_NOT_SUPPORTED', `connection: ${name} cannot be set on ${driver}`, {
      hint: `supported: ${[...supported].join(', ')}`,
    })
  }
  return settings
}
