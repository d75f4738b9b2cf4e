/** Checks what a driver's `tunnel` has returned. */

import {
  formatAddress,
  fromV4Word,
  fromWords,
  type IpAddress,
  isMulticast,
  isUnspecified,
  parseAddress,
} from '../../base/address/address.ts'
import type { PacketAddress } from '../../base/address/packet-address.ts'
import { StackError } from '../../base/errors.ts'
import { checkKnownKeys } from '../../base/text/did-you-mean.ts'
import { shown } from '../../base/user-code.ts'
import { IPPROTO_UDP, NH_DESTINATION, NH_FRAGMENT, NH_NONE, NH_ROUTING } from '../../base/wire.ts'
import type { OuterSettings } from '../../transport/tunnels.ts'
import type { DriverTunnel } from './definition.ts'

/** The dynamic ports, which RFC 7348 §5 recommends. */
const SOURCE_PORTS = [49_152, 65_535] as const
const KEY_AT_MAX = 1_020
const NO_KEY = { at: 0, bytes: 0, value: 0 }
const EXTENSION_HEADERS = [NH_ROUTING, NH_FRAGMENT, NH_NONE, NH_DESTINATION]

/** The addresses in a result of `options.address`; none for any other value. */
function parsedAddresses(value: unknown): IpAddress[] {
  const { v4, v6 } = (value ?? {}) as Partial<PacketAddress>
  return [
    ...(v4 instanceof Int32Array ? [fromV4Word(v4[0]!)] : []),
    ...(v6 instanceof Int32Array ? [fromWords(6, v6[0]!, v6[1]!, v6[2]!, v6[3]!)] : []),
  ]
}

/** @param driver - its name @throws StackError `ERR_BAD_CONFIG` */
export function readTunnel(driver: string, given: DriverTunnel): OuterSettings {
  const refuse = (text: string): never => {
    throw new StackError('ERR_BAD_CONFIG', `${driver}: the tunnel's ${text}`)
  }
  const mapping = (name: string, value: unknown, keys: string[]): Record<string, unknown> => {
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      return refuse(`${name} must be an object with ${keys.join(', ')}, not ${shown(value)}`)
    checkKnownKeys(`${driver}: the tunnel's ${name}`, value, keys, 'ERR_BAD_CONFIG', 'key')
    return value as Record<string, unknown>
  }
  const integer = (name: string, value: unknown, min: number, max: number): number =>
    typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max
      ? value
      : refuse(`"${name}" must be a whole number from ${min} to ${max}, not ${shown(value)}`)
  const host = (name: string, text: unknown): IpAddress => {
    const parsed = parsedAddresses(text)
    if (parsed.length > 1) refuse(`"${name}" must be one IP address, not one of each family`)
    const address = typeof text === 'string' ? parseAddress(text) : (parsed[0] ?? null)
    if (address !== null && !isMulticast(address) && !isUnspecified(address)) return address
    return refuse(
      `"${name}" must be the IP address of one host, not ${shown(parsed[0] ? formatAddress(parsed[0]) : text)}`,
    )
  }

  mapping('description', given, ['over', 'remote', 'local', 'key', 'sourcePorts'])
  const transport = mapping('"over"', given.over, ['ip', 'udp'])
  if (Object.keys(transport).length !== 1) refuse('"over" must be { ip: NUMBER } or { udp: PORT }')
  const port = 'udp' in transport ? integer('over.udp', transport['udp'], 1, 65_535) : 0
  const protocol = port === 0 ? integer('over.ip', transport['ip'], 1, 254) : IPPROTO_UDP
  if (EXTENSION_HEADERS.includes(protocol)) refuse(`"over.ip" is ${protocol}, an extension header of IPv6`)
  const remote = host('remote', given.remote)
  const local = given.local === undefined ? null : host('local', given.local)
  if (local !== null && local.family !== remote.family) refuse('"local" and "remote" must be of one family')

  let key = NO_KEY
  if (given.key !== undefined) {
    const { at, bytes, value } = mapping('"key"', given.key, ['at', 'bytes', 'value'])
    const size = integer('key.bytes', bytes, 1, 4)
    key = {
      at: integer('key.at', at, 0, KEY_AT_MAX),
      bytes: size,
      value: integer('key.value', value, 0, 256 ** size - 1),
    }
  }

  if (given.sourcePorts !== undefined && port === 0) refuse('"sourcePorts" needs "over: { udp: PORT }"')
  const ports = given.sourcePorts ?? SOURCE_PORTS
  if (!Array.isArray(ports) || ports.length !== 2) refuse('"sourcePorts" must be [FIRST, LAST]')
  const first = integer('sourcePorts[0]', ports[0], 1, 65_535)
  return {
    protocol,
    port,
    remote,
    local,
    key,
    sourcePorts: [first, integer('sourcePorts[1]', ports[1], first, 65_535)],
  }
}
