/** The checked options of a TUN or TAP stream, and its device's features as link capabilities. */

import { parseMac } from '../base/address/mac.ts'
import { StackError } from '../base/errors.ts'
import { checkKnownKeys } from '../base/text/did-you-mean.ts'
import {
  DEVICE_NAME_RULE,
  isDeviceName,
  OFFLOAD_CSUM,
  OFFLOAD_TSO4,
  OFFLOAD_TSO6,
  OFFLOAD_USO4,
  OFFLOAD_USO6,
  type TunDevice,
} from '../host/tun.ts'
import { LINK_CSUM, LINK_FRAMES, LINK_TSO4, LINK_TSO6, LINK_USO } from '../streams/link-info.ts'

/** `tun` carries IP packets and `tap` Ethernet frames. `ethernet` attaches to an existing interface. */
export type DeviceKind = 'tun' | 'tap' | 'ethernet'

/** Options of `open` for the drivers "tun", "tap" and "ethernet". */
export interface TunOpenOptions {
  /** Interface name, 1 to 15 bytes. */
  readonly name: string
  /** Path of the network namespace; the current one by default. */
  readonly namespace?: string
  /** Use checksum and segmentation offload where the kernel has them; default true. */
  readonly offload?: boolean
  /** "tun" only: under load, write UDP datagrams of one flow as one GSO packet. Needs USO; default false. */
  readonly joinDatagrams?: boolean
  /** Largest packet in bytes, 1500 by default; from 68 (RFC 791) to 65535. */
  mtu: number
  /** "ethernet" only: receive frames for this MAC address. Default: all frames. */
  readonly mac?: string
  /** For a node's internal use: an open device, handed back by a guard or opened by the first processor. */
  readonly descriptor?: number
  /** "tun" and "tap" only, for a node's internal use: the device has a queue for each processor. */
  readonly multiQueue?: boolean
}

const KEYS = ['name', 'namespace', 'offload', 'mtu']

/** @throws StackError `ERR_BAD_CONFIG` naming the key */
export function parseTunOptions(options: unknown, kind: DeviceKind = 'tun'): TunOpenOptions {
  const bad = (text: string): StackError => new StackError('ERR_BAD_CONFIG', `${kind} ${text}`)
  if (typeof options !== 'object' || options === null)
    throw bad('needs options: { name, namespace?, offload?, mtu? }')
  const { descriptor, multiQueue, ...given } = options as Record<string, unknown>
  const keys = kind === 'ethernet' ? [...KEYS, 'mac'] : kind === 'tun' ? [...KEYS, 'joinDatagrams'] : KEYS
  checkKnownKeys(kind, given, keys)
  const { name, namespace, offload = true, joinDatagrams = false, mtu = 1_500 } = given
  if (typeof name !== 'string' || !isDeviceName(name)) throw bad(`"name" must be ${DEVICE_NAME_RULE}`)
  if (namespace !== undefined && typeof namespace !== 'string') throw bad('"namespace" must be a path')
  if (typeof offload !== 'boolean') throw bad('"offload" must be true or false')
  if (typeof joinDatagrams !== 'boolean') throw bad('"joinDatagrams" must be true or false')
  if (joinDatagrams && !offload) throw bad('"joinDatagrams" needs "offload"')
  if (!Number.isInteger(mtu) || (mtu as number) < 68 || (mtu as number) > 65_535)
    throw bad('"mtu" must be 68 to 65535')
  const namespaceOptions = namespace === undefined ? {} : { namespace }
  const open = typeof descriptor === 'number' ? { descriptor } : {}
  if (kind !== 'ethernet')
    return {
      name,
      offload,
      mtu: mtu as number,
      ...namespaceOptions,
      ...open,
      ...(joinDatagrams ? { joinDatagrams } : {}),
      ...(multiQueue === true ? { multiQueue } : {}),
    }
  const { mac } = given
  if (mac === undefined) return { name, offload, mtu: mtu as number, ...namespaceOptions }
  if (typeof mac !== 'string' || parseMac(mac) === null)
    throw bad('"mac" must be a hardware address, as 02:00:5e:10:00:01')
  return { name, offload, mtu: mtu as number, mac, ...namespaceOptions, ...open }
}

/** The `LINK_*` bits for the offloads that are on, and for what the device carries. */
export function linkCapabilities(device: TunDevice, kind: DeviceKind): number {
  const { offloads } = device
  const uso = OFFLOAD_USO4 | OFFLOAD_USO6
  return (
    (kind === 'tun' ? 0 : LINK_FRAMES) |
    ((offloads & OFFLOAD_CSUM) !== 0 ? LINK_CSUM : 0) |
    ((offloads & OFFLOAD_TSO4) !== 0 ? LINK_TSO4 : 0) |
    ((offloads & OFFLOAD_TSO6) !== 0 ? LINK_TSO6 : 0) |
    ((offloads & uso) === uso ? LINK_USO : 0)
  )
}
